package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/proto/client"
)

// The partition tests account for every write. This test has what an operator does next: an owner is lost with writes that only it
// has, the other region is forced, and the ledger is settled as the runbook says. At last the new owner is removed by force.
func TestLostWritesAreSettledAsTheRunbookSays(t *testing.T) {
	t.Parallel()
	d := startDev(t, filepath.Join(t.TempDir(), "deployment"), "--regions", east+","+west, "--nodes", "1", "--shards", "4")
	d.mustTable(west, "apply", writeTable(t, "seats", "type: owned\ndurability: region\n"))
	c, err := client.New(d.Regions[east].GRPC, client.WithPatience(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	keys := 0
	put := func() error {
		keys++
		key := fmt.Sprint("k", keys)
		_, err := c.Table("seats").Put(t.Context(), key, []byte(key))
		return err
	}
	await(t, settleWithin, "two writes that only "+east+" has", func() (bool, string) {
		if err := put(); err != nil { // it has no lease yet
			return false, err.Error()
		}
		d.order("cut", east, west)
		err := errors.Join(put(), put())
		if err != nil { // its lease has ended
			d.order("heal", east, west)
		}
		return err == nil, fmt.Sprint(err)
	})
	d.killAll(east)
	await(t, settleWithin, west+" to be the owner by force", func() (bool, string) {
		r := watershed(t, nil, append([]string{"owner", "force", "--to", west, "--all", "--yes"}, d.endpoint(west)...)...)
		return r.status == 0, string(r.stderr)
	})
	d.order("heal", east, west)
	d.restartAll(east)
	await(t, settleWithin, "both writes to be listed", func() (bool, string) {
		r := watershed(t, nil, append([]string{"conflicts", "list"}, d.endpoint(west)...)...)
		listed := func(key int) bool { return strings.Contains(string(r.stdout), fmt.Sprintf(`"k%d"`, key)) }
		return listed(keys-1) && listed(keys), string(r.stdout) + string(r.stderr)
	})
	d.settleTwo(west)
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
