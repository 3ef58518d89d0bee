package e2e

import (
	"strings"
	"testing"
)

// One that holds data and a witness come to two that run, as docs/operations/regions.md says. The first takes over what
// there is, its own records count in all of them, and it can own shards; with the witness there are four that vote, until it goes again.
func TestAnAddedRegionCatchesUpAndAnAddedWitnessVotes(t *testing.T) {
	t.Parallel()
	binary(t)
	kafka, cl := broker(t, "")
	other, _ := broker(t, "")
	third, there := broker(t, "")
	all := newCluster(t, 2)
	a, b := all.addSingle(east, kafka.ListenAddrs()...), all.addSingle(west, other.ListenAddrs()...)
	at := func(l *node) []string { return []string{"--endpoint", l.GRPC} }
	a.start()
	b.start()
	createTopic(t, cl, "events", 1)
	must(t, append([]string{"job", "apply", writeJob(t, eventJob)}, at(a)...)...)
	must(t, append([]string{"table", "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n")}, at(a)...)...)
	must(t, append([]string{"table", "put", "drivers", "k", "v"}, at(b)...)...)
	produceEvents(t, cl, "a", 3)
	awaitRows(t, counted("a", 3), at(b)...)

	c, tie := all.addSingle(south, third.ListenAddrs()...), all.addSingle("tie")
	c.Region.Added, tie.Region.Added = true, true
	restart(a, b)
	must(t, append([]string{"region", "add", south}, at(a)...)...)
	createTopic(t, there, "events", 1)
	c.start()
	tie.start()
	produceEvents(t, there, "a", 4)
	for _, l := range []*node{a, b, c} {
		awaitRows(t, counted("a", 7), at(l)...)
	}
	await(t, settleWithin, "the shards to have four members", func() (bool, string) {
		r := watershed(t, nil, append([]string{"owner", "show"}, at(a)...)...)
		out := string(r.stdout)
		return r.status == 0 && strings.Count(out, `"region":"tie","state":"witness"`) == 8 && !strings.Contains(out, "joining") &&
			strings.Count(out, `"region":"`+south+`","state":"copy"`) == 8, out + string(r.stderr)
	})
	mustFlip(t, append([]string{"--to", south, "--all"}, at(b)...)...)
	if got := string(must(t, append([]string{"table", "get", "drivers", "k"}, at(c)...)...)); got != "v\n" {
		t.Errorf("the new owner has %q", got)
	}
	if r := watershed(t, nil, append([]string{"region", "add", east}, at(b)...)...); r.status != 0 || len(r.stderr) > 0 {
		t.Errorf("to add a region that was always there: %d %s", r.status, r.stderr)
	}
	for region, why := range map[string]string{"tie": "tie is a witness", "mars": `no region "mars"`} {
		r := watershed(t, nil, append([]string{"owner", "flip", "--to", region, "--all"}, at(b)...)...)
		if r.status != 1 || !strings.Contains(string(r.stderr), why) {
			t.Errorf("a flip to %s: %d %s", region, r.status, r.stderr)
		}
	}
	must(t, append([]string{"region", "remove", "tie"}, at(b)...)...)
	produceEvents(t, there, "a", 1)
	awaitRows(t, counted("a", 8), at(a)...)
}
