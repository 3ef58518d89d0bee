package ledger

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestEachWriteIsInExactlyOnePlace(t *testing.T) {
	key := &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: "k"}}
	stands := map[string]*watershedv1.TableValue{"k": {Kind: &watershedv1.TableValue_Bytes{Bytes: value("k", 0)}}}
	listed := []*watershedv1.Conflict{{Table: "t", Key: key}}
	forgot := func(region string, from, to time.Duration) tables.Losses {
		return tables.Losses{{Forgot: &journal.Amnesia{Region: region, From: from, To: to}}}
	}
	// us-east has acknowledged the write in epoch 5, to a try from 15 to 20. The first try began at 10.
	for name, c := range map[string]struct {
		account
		ack           drill.Ack
		certain, open string
	}{
		"it stands":              {account: account{values: stands}},
		"it is listed":           {account: account{ledger: listed}},
		"it is nowhere":          {open: "ledger"},
		"it is nowhere for good": {account: account{whole: true}, certain: "ledger"},
		"unknown, and nowhere":   {ack: drill.Unknown},
		"it is in both":          {account: account{values: stands, ledger: listed}, open: "ledger"},
		"it may stand":           {account: account{values: stands, ledger: []*watershedv1.Conflict{{Table: "t", Key: key, Doubt: true}}}},
		"in a whole state":       {account: account{ledger: []*watershedv1.Conflict{{Operation: wholeState, Epoch: 5}}}},
		"after a whole state":    {account: account{ledger: []*watershedv1.Conflict{{Operation: wholeState, Epoch: 4}}}, open: "ledger"},
		"refused, and stands":    {account: account{values: stands}, ack: drill.Refused, certain: "ledger"},
		"refused, and listed":    {account: account{ledger: listed}, ack: drill.Refused, certain: "ledger"},
		"its retry met it":       {account: account{values: stands}, ack: drill.Differs, certain: "retries"},
		"another value":          {account: account{values: map[string]*watershedv1.TableValue{"k": {}}}, certain: "durable"},
		"a stranger":             {account: account{values: map[string]*watershedv1.TableValue{"x": {}}}, ack: drill.Unknown, certain: "ledger"},
		"forgotten":              {account: account{losses: forgot("us-east", 0, 30)}},
		"another region forgot":  {account: account{losses: forgot("eu-west", 0, 30)}, open: "ledger"},
		"before the old disks":   {account: account{losses: forgot("us-east", 25, 30)}, open: "ledger"},
		"quorum, gone":           {account: account{quorum: true}, certain: "durable"},
		"quorum, listed":         {account: account{quorum: true, ledger: listed, losses: tables.Losses{{Forced: true}}}, certain: "durable"},
		"quorum, said to lack":   {account: account{quorum: true, ledger: listed, losses: tables.Losses{{Forced: true, Lacking: true}}}},
		"quorum, lacks unlisted": {account: account{quorum: true, losses: tables.Losses{{Forced: true, Lacking: true}}}, open: "ledger"},
		"quorum, only copy":      {account: account{quorum: true, losses: forgot("us-east", 0, 30)}},
		"quorum, two copies":     {account: account{quorum: true, topology: "3x1", losses: forgot("us-east", 0, 30)}, open: "ledger"},
		"quorum, retried after":  {account: account{quorum: true, losses: forgot("us-east", 0, 12)}, open: "ledger"},
		"quorum, begun after":    {account: account{quorum: true, ledger: listed, losses: forgot("us-east", 0, 5)}, certain: "durable"},
	} {
		c.table, c.topology = "t", cmp.Or(c.topology, schedule.Topology("2x1w"))
		c.writes = []write{{Write: tables.Write{Key: "k", Ack: c.ack, Region: "us-east", Epoch: 5, Begin: 10, LastTry: 15, End: 20}}}
		certain, open := c.judge()
		if strings.Join(certain.Promises(), " ") != c.certain || strings.Join(open.Promises(), " ") != c.open {
			t.Errorf("%s: certain %v, open %v; want %q and %q", name, certain, open, c.certain, c.open)
		}
	}
}
