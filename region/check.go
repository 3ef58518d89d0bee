package region

import (
	"context"

	"google.golang.org/protobuf/proto"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/config"
	"github.com/watershed-db/watershed/region/internal/datadir"
)

// TryData returns why a node would refuse its data folder. It changes nothing, and the node may be running.
func TryData(c config.Config) error { return datadir.Try(c) }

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
