package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// valuesEnv is how many values are acknowledged through a forced takeover, instead of a sample.
const valuesEnv = "WATERSHED_LEDGER_VALUES"

// writeOutcome is what a client was told of a write.
type writeOutcome int

const (
	taken writeOutcome = iota + 1
	refused
	unknown
)

// writeOutcomes is what became of writes, each of a key of its own.
type writeOutcomes struct {
	mu    sync.Mutex
	said  map[string]writeOutcome
	taken int
	last  time.Time // when one was taken
}

func (a *writeOutcomes) note(key string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case err == nil:
		a.said[key], a.taken, a.last = taken, a.taken+1, time.Now()
	case errors.Is(err, client.ErrOutcomeUnknown):
		a.said[key] = unknown
	default:
		a.said[key] = refused
	}
}

func (a *writeOutcomes) count() (taken int, quiet time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.taken, time.Since(a.last)
}

// check compares what clients were told with where the values are: among those that stand, or in the ledger.
func (a *writeOutcomes) check(stands, lost map[string]bool) (wrong []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for key, s := range a.said {
		switch {
		case stands[key] && lost[key]:
			wrong = append(wrong, key+" stands and is in the ledger")
		case s == taken && !stands[key] && !lost[key]:
			wrong = append(wrong, key+" was acknowledged, and is nowhere")
		case s == refused && (stands[key] || lost[key]):
			wrong = append(wrong, key+" was refused, and was written")
		}
	}
	slices.Sort(wrong)
	return wrong
}

// TestEveryAcknowledgedValueIsAccountedFor: the region that owns a table of region durability is cut off, goes on for as long as its
// lease lasts, and is lost; the other one is made the owner by force. When the lost one is back, every value that was acknowledged
// stands, or is in the divergence ledger, and none is in both: also those that were tried again in the new owner. At last that one is
// removed by force.
func TestEveryAcknowledgedValueIsAccountedFor(t *testing.T) {
	t.Parallel()
	const shards = 4
	n := int(numberFrom(t, valuesEnv, 1500))
	d := startDev(t, filepath.Join(t.TempDir(), "deployment"),
		append(farApart(), "--regions", east+","+west, "--nodes", "1", "--shards", fmt.Sprint(shards))...)
	d.mustTable(west, "apply", writeTable(t, "seats", "type: owned\ndurability: region\n"))
	c, err := client.New(append(slices.Clone(d.Regions[east].GRPC), d.Regions[west].GRPC...), client.WithPatience(settleWithin))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	a := &writeOutcomes{said: map[string]writeOutcome{}, last: time.Now()}
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer cancel()
	for writer := range 16 {
		writing.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				key := fmt.Sprintf("%d.%d", writer, i)
				_, err := c.Table("seats").Put(ctx, key, []byte(key))
				a.note(key, err)
			}
		})
	}
	reach := func(what string, n int, patience time.Duration) {
		await(t, settleWithin, what, func() (bool, string) {
			taken, quiet := a.count()
			return taken >= n || quiet > patience, fmt.Sprintf("%d of %d", taken, n)
		})
	}
	reach("values in "+east, n/2, settleWithin)
	d.order("cut", east, west)
	before, _ := a.count()
	reach("values that only "+east+" has", before+n/10, 5*time.Second)
	d.killAll(east)
	await(t, settleWithin, west+" to be the owner by force", func() (bool, string) {
		r := watershed(t, nil, append([]string{"owner", "force", "--to", west, "--all", "--yes"}, d.endpoint(west)...)...)
		return r.status == 0, string(r.stderr)
	})
	reach("values in "+west, n, settleWithin)
	d.order("heal", east, west)
	d.restartAll(east)
	cancel()
	writing.Wait()

	lost := map[string]bool{}
	await(t, settleWithin, "every value to be accounted for", func() (bool, string) {
		stands := map[string]bool{}
		err := c.Table("seats").Scan(t.Context(), "", 0, func(v *watershedv1.TableValue) error {
			stands[v.GetKey().GetText()] = true
			return nil
		})
		if lost = d.ledger(c, shards); lost == nil || err != nil {
			return false, fmt.Sprintf("a ledger does not answer: %v", err)
		}
		wrong := a.check(stands, lost)
		return len(wrong) == 0, fmt.Sprintf("%d wrong: %.500q; %d stand, %d in the ledger", len(wrong), wrong, len(stands), len(lost))
	})
	taken, _ := a.count()
	t.Logf("%d values were acknowledged, %d writes are in the ledger", taken, len(lost))
	if len(lost) == 0 {
		t.Error("nothing was lost: the ledger was not put to the test")
	} else {
		d.settleTwo(west)
	}
	d.removedByForce(west, east, "seats")
}

// settleTwo settles two entries of a region's ledger as the runbook says: one write is made again, one is given up.
func (d *deployment) settleTwo(region string) {
	d.t.Helper()
	page := readProcedure(d.t, "runbook.md", "Writes were lost", map[string]string{"E": d.Regions[region].GRPC[0], "TEXT": "known"})
	var ids, keys []string
	for line := range strings.Lines(page.must("watershed conflicts list")) {
		var x struct{ ID, Key string }
		if err := json.Unmarshal([]byte(line), &x); err != nil {
			d.t.Fatalf("%q: %v", line, err)
		}
		ids, keys = append(ids, x.ID), append(keys, x.Key)
	}
	if len(ids) < 2 {
		d.t.Fatalf("%d entries", len(ids))
	}
	page.as["ID"] = ids[0]
	if shown := page.must("watershed conflicts show"); !strings.Contains(shown, fmt.Sprintf(`"value":%q,"before":null`, keys[0])) {
		d.t.Errorf("%s is shown as %s", keys[0], shown)
	}
	page.must("watershed conflicts replay")
	page.as["ID"] = ids[1]
	page.must("watershed conflicts discard")
	page.run("watershed conflicts discard").refused(d.t, 1)
	page.run("watershed conflicts replay").refused(d.t, 1)
	if left := page.must("watershed conflicts list"); strings.Contains(left, ids[0]+`"`) || strings.Contains(left, ids[1]+`"`) {
		d.t.Errorf("%v are still there", ids[:2])
	}
	if all := string(must(d.t, append([]string{"conflicts", "list", "--settled"}, d.endpoint(region)...)...)); strings.Contains(all, ids[0]+`"`) ||
		!strings.Contains(all, `"settled":true,"reason":"known"`) {
		d.t.Errorf("what was settled is listed as %s", all)
	}
}

// ledger returns the keys of all lost writes, nil if a region does not answer.
func (d *deployment) ledger(c *client.Client, shards uint32) map[string]bool {
	d.t.Helper()
	keys := map[string]bool{}
	for shard := range shards {
		out, err := c.Conflicts(d.t.Context(), &watershedv1.ConflictsRequest{Shard: &shard})
		if err != nil || len(out.GetMissing()) > 0 {
			return nil
		}
		if out.GetMore() {
			d.t.Fatalf("the ledger of shard %d is longer than a list", shard)
		}
		for _, x := range out.GetConflicts() {
			keys[x.GetKey().GetText()] = true
		}
	}
	return keys
}
