package registry

import (
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
)

func TestAcknowledgedChangesLastUnlessTheManualAllowsTheirLoss(t *testing.T) {
	const first = id("\x00\x00\x00\x00\x00\x01\x00\x01") // in epoch 1@1
	everywhere, partly, unknown := change{10, 20, true, nil}, change{10, 20, true, []string{"eu-west"}}, change{begin: 10, end: 20}
	flip, takeover := past{turns: tables.Turns{{Epoch: 2<<16 | 2}: true}}, past{turns: tables.Turns{{Epoch: 2<<16 | 2}: false}}
	there := map[string]id{"a": first}
	for name, c := range map[string]struct {
		past
		item
		listed map[string]id
		wrong  int
	}{
		"there":                     {takeover, item{applied: everywhere}, there, 0},
		"gone":                      {takeover, item{applied: everywhere}, nil, 1},
		"perhaps applied":           {flip, item{applied: unknown}, nil, 0},
		"lacking at a takeover":     {takeover, item{applied: partly}, nil, 0},
		"lacking at a flip":         {flip, item{applied: partly}, nil, 1},
		"forgotten":                 {past{losses: tables.Losses{{Forgot: &journal.Amnesia{From: 5, To: 30}}}}, item{applied: everywhere}, nil, 0},
		"applied after old disks":   {past{losses: tables.Losses{{Forgot: &journal.Amnesia{From: 1, To: 5}}}}, item{applied: everywhere}, nil, 1},
		"perhaps deleted":           {flip, item{applied: everywhere, deleted: unknown}, nil, 0},
		"deleted":                   {flip, item{applied: everywhere, deleted: everywhere, existed: true}, nil, 0},
		"deleted, and back":         {flip, item{applied: everywhere, deleted: everywhere, existed: true}, there, 1},
		"deleted before it arrived": {takeover, item{applied: partly, deleted: everywhere}, there, 0},
		"a stranger":                {flip, item{applied: unknown}, map[string]id{"b": first}, 1},
	} {
		c.name, c.id = "a", first
		if flaws, _ := c.judge([]*item{&c.item}, c.listed); len(flaws) != c.wrong {
			t.Errorf("%s: %v", name, flaws)
		}
	}
}
