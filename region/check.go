package region

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/node/migrate"
)

// TryData returns why a node would refuse its data folder. It changes nothing, and the node may be running.
func TryData(c config.Config) error { return datadir.Try(c) }

// UpgradePath says how a node gets from the release that has written its data folder to this build. It is "" if this build has run on
// the folder, or nothing has. It changes nothing, and the node may be running.
func UpgradePath(c config.Config) string {
	s, err := migrate.Inspect(c.Data, c.Shards)
	for try := 0; err != nil && try < inspectAgain; try++ {
		s, err = migrate.Inspect(c.Data, c.Shards)
	}
	if err != nil {
		return fmt.Sprintf("can't tell whether the data needs a conversion; if a node runs on it, try again, or stop that node first: %v", err)
	}
	return s.Advice()
}

// inspectAgain is how often a folder is read again, since a running node may have replaced a file.
const inspectAgain = 3

// check implements service.Options.Check.
func (n *Node) check(ctx context.Context) *reportv1.Checks {
	if n.o.Parts.Check == nil {
		return nil
	}
	return n.o.Parts.Check(ctx, n.env)
}

// LastResidency returns the residency rules with which a node was last started, or nil if its data folder does not say.
func LastResidency(c config.Config) *watershedv1.Region {
	rules := &watershedv1.Region{}
	if stored, known := datadir.ReadResidency(c.Data); !known || proto.Unmarshal(stored, rules) != nil {
		return nil
	}
	return rules
}

// recordResidency stores what LastResidency returns. The node itself does not need that, so it starts on a full disk too.
func (n *Node) recordResidency() {
	rules := &watershedv1.Region{}
	n.rules().Report(rules)
	stored, err := proto.Marshal(rules)
	if err == nil {
		err = datadir.WriteResidency(n.o.Config.Data, stored)
	}
	if err != nil {
		n.o.Logger.Warn("the residency rules can't be recorded for `node --check`", "error", err)
	}
}
