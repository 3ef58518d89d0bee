package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const south = "sa-south"

// TestARegionIsRemoved: it is refused while only that region has something, and what it had is in the others when it is gone: every
// record of its logs, and writes to tables. Its nodes are refused by name.
func TestARegionIsRemoved(t *testing.T) {
	t.Parallel()
	binary(t)
	var loads []*caseLoad
	for _, name := range []string{"rides-surge", "fares-csv"} {
		loads = append(loads, newCaseLoad(t, name, "", "", east, west, south))
	}
	c, k := deal(t, loads, layout{nodes: 1, shards: 2})
	k.mustTable(east, "apply", writeTable(t, "hits", "type: counter\n"))
	region := func(args ...string) result {
		return watershed(t, nil, append(append([]string{"region"}, args...), k.endpoint(west)...)...)
	}
	k.beside(0, 2, nil)

	mustFlip(t, append([]string{"--to", south, "--shard", "1"}, k.endpoint(east)...)...)
	region("remove", south).refused(t, 1, "it owns shards 1")
	mustFlip(t, append([]string{"--to", east, "--shard", "1"}, k.endpoint(east)...)...)
	c.killAll(south)
	region("remove", south).refused(t, 1, "ledger of lost writes can't be asked")
	await(t, settleWithin, "nobody to know any more whether all is held elsewhere", func() (bool, string) { // they were level a moment ago
		r := region("remove", south)
		return r.status == 1 && strings.Contains(string(r.stderr), "was not found to hold all"), string(r.stderr)
	})
	c.restartAll(south)

	k.beside(1, 2, nil)
	for range 7 {
		k.mustTable(south, "incr", "hits", "a")
	}
	await(t, settleWithin, "the region to be removed", func() (bool, string) {
		r := region("remove", south)
		return r.status == 0, string(r.stderr)
	})
	if r := region("list"); r.status != 0 || strings.Contains(string(r.stdout), south) {
		t.Errorf("region list: %s%s", r.stdout, r.stderr)
	}
	c.killAll(south)
	delete(k.Regions, south)
	k.check()
	for _, region := range []string{east, west} {
		if got := strings.TrimSpace(string(k.table(region, "get", "hits", "a").stdout)); got != "7" {
			t.Errorf("%s counts %q hits, not 7", region, got)
		}
	}
	k.mustTable(east, "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n"))
	k.mustTable(west, "put", "drivers", "a", "1") // no vote of the region that is gone is missed
	c.node(south, 0).run()
	await(t, settleWithin, "the region to be refused by name", func() (bool, string) {
		said := lastLines(c.node(south, 0).LogFile(), 1<<16)
		return strings.Contains(said, "region "+south+" was removed from the deployment for good"), said
	})
}

// rowsJob emits a row for each 2 ms, and what it has of one when a region can't be reached.
const rowsJob = `name: rows
sources:
  - topic: events
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 0s
    max_future: none
    idle_after: 1h
    key: [who]
    aggregates: {n: count()}
window: {tumbling: 2ms}
emit: {from: owner, unreachable: {partial: 1s}, sinks: [{kafka: {topic: rows}}]}
`

// removedByForce has a region lost that owns everything, with a write to a table that nobody else has, and removed by force. Started
// again it hears so: it emits nothing, though there is something to emit, takes no job and no write, says why, and its ledger holds that
// write, which can be made again where the others are.
func (d *dev) removedByForce(gone, left, table string) {
	t := d.t
	t.Helper()
	tr := newTraffic(t, d.deployment, nil, "events", "rows")
	at := func(region string, args ...string) result {
		return watershed(t, nil, append(args, d.endpoint(region)...)...)
	}
	d.apply(left, writeJob(t, rowsJob))
	for _, region := range []string{gone, left} {
		produceEvents(t, tr.clients[region], "a", 6)
	}
	n := 0
	tr.consume(gone, settleWithin, "its rows", func(*kgo.Record) (bool, string) { n++; return n == 2, fmt.Sprintf("%d rows", n) }, "rows")
	last := ""
	await(t, settleWithin, "a write that nobody else has", func() (bool, string) {
		last += "+" // what was not acknowledged before may have reached the other region
		d.order("cut", gone, left)
		r := d.table(gone, "put", table, last, "seat", "--timeout", "1s")
		if r.status != 0 { // it had no lease any more
			d.order("heal", gone, left)
		}
		return r.status == 0, string(r.stderr)
	})
	d.killAll(gone)
	produceEvents(t, tr.clients[gone], "b", 20)
	mark := func(text string) {
		if err := tr.clients[gone].ProduceSync(t.Context(), &kgo.Record{Topic: "rows", Value: []byte(text)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	mark("removed")
	await(t, settleWithin, left+" to be the owner by force", func() (bool, string) {
		r := at(left, "owner", "force", "--to", left, "--all", "--yes")
		return r.status == 0, string(r.stderr)
	})
	t.Logf("removed by force: %s", must(t, append([]string{"region", "remove", gone, "--force"}, d.endpoint(left)...)...))
	d.order("heal", gone, left)
	d.restartAll(gone)
	await(t, settleWithin, gone+" to hear that it was removed", func() (bool, string) {
		r := at(gone, "owner", "show", "--output", "jsonl")
		return strings.Count(string(r.stdout), `"standing":"removed"`) == 4, string(r.stdout) + string(r.stderr)
	})
	const why = "this region was removed from the deployment"
	at(gone, "job", "apply", writeJob(t, eventJob)).refused(t, 1, why)
	d.table(gone, "put", table, "more", "1").refused(t, 1, why)
	d.table(gone, "get", table, last).refused(t, 1, why)
	(&loadedDeployment{deployment: d.deployment, t: t, loads: []*caseLoad{{job: "rows"}}}).apart(gone, left) // now it would emit what it has
	d.replayed(gone, last, func() bool { return string(d.table(left, "get", table, last).stdout) == "seat\n" })
	mark("done")
	late := false
	tr.consume(gone, settleWithin, "the last mark", func(rec *kgo.Record) (bool, string) {
		text := string(rec.Value)
		if late && text != "done" {
			t.Errorf("%s has emitted after it was removed: %s", gone, text)
		}
		late = late || text == "removed"
		return text == "done", text
	}, "rows")
}

// replayed makes the write of a key again that a region's ledger holds: it stands then, and the ledger has nothing of it.
func (d *deployment) replayed(region, key string, stands func() bool) {
	d.t.Helper()
	find := func() (id string) {
		for _, line := range strings.Split(string(must(d.t, append([]string{"conflicts", "list", "--output", "jsonl"}, d.endpoint(region)...)...)), "\n") {
			var x struct{ ID, Key string }
			if json.Unmarshal([]byte(line), &x) == nil && x.Key == key {
				id = x.ID
			}
		}
		return id
	}
	id := find()
	if id == "" || stands() {
		d.t.Fatalf("the ledger of %s holds %q of %s, and it stands: %t", region, id, key, stands())
	}
	must(d.t, append([]string{"conflicts", "replay", id}, d.endpoint(region)...)...)
	if !stands() || find() != "" {
		d.t.Errorf("written again, it stands: %t, and the ledger holds %q", stands(), find())
	}
}
