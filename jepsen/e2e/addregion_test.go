package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// singleNodeRegion is a region of one node in a deployment whose regions become more.
type singleNodeRegion struct {
	*node
	name, entry string // as the others' files have it
}

func newSingleNodeRegion(t testing.TB, name string, member int, more, kafka string) *singleNodeRegion {
	l := &singleNodeRegion{node: newNode(t, kafka), name: name}
	l.entry = fmt.Sprintf(`{name: %s, member: %d, grpc: ["%s"]%s}`, name, member, l.grpc, more)
	return l
}

// among writes the node's file with some regions, and starts it, again where it runs.
func (l *singleNodeRegion) among(regions ...*singleNodeRegion) {
	l.t.Helper()
	l.write(regions...)
	if l.process != nil {
		l.stop()
	}
	l.start()
}

// write writes the node's file with some regions.
func (l *singleNodeRegion) write(regions ...*singleNodeRegion) {
	l.t.Helper()
	var entries []string
	for _, r := range regions {
		entries = append(entries, r.entry)
	}
	l.file = filepath.Join(l.t.TempDir(), l.name+".yaml")
	text := fmt.Sprintf("deployment: rides\nregion: %s\nnode: %s-1\ndata: %s\nshards: 2\nregions: [%s]\nnodes: [{id: %s-1, raft: \"%s\", "+
		"grpc: \"%s\", http: \"%s\"}]\n", l.name, l.name, l.data, strings.Join(entries, ", "), l.name, l.raft, l.grpc, l.http)
	if l.kafka != "" {
		text += fmt.Sprintf("kafka: {brokers: [\"%s\"]}\n", l.kafka)
	}
	if err := os.WriteFile(l.file, []byte(text+l.more), 0o600); err != nil {
		l.t.Fatal(err)
	}
}

// One that holds data and a witness come to two that run, as docs/operations/regions.md says. The first takes over what
// there is, its own records count in all of them, and it can own shards; with the witness there are four that vote, until it goes again.
func TestAnAddedRegionCatchesUpAndAnAddedWitnessVotes(t *testing.T) {
	t.Parallel()
	binary(t)
	kafka, cl := broker(t, "")
	other, _ := broker(t, "")
	third, there := broker(t, "")
	a, b := newSingleNodeRegion(t, east, 1, "", kafka.ListenAddrs()[0]), newSingleNodeRegion(t, west, 2, "", other.ListenAddrs()[0])
	c, tie := newSingleNodeRegion(t, south, 3, ", added: true", third.ListenAddrs()[0]), newSingleNodeRegion(t, "tie", 4, ", added: true, witness: true", "")
	at := func(l *singleNodeRegion) []string { return []string{"--endpoint", l.grpc} }
	a.among(a, b)
	b.among(a, b)
	createTopic(t, cl, "events", 1)
	must(t, append([]string{"job", "apply", writeJob(t, eventJob)}, at(a)...)...)
	must(t, append([]string{"table", "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n")}, at(a)...)...)
	must(t, append([]string{"table", "put", "drivers", "k", "v"}, at(b)...)...)
	produceEvents(t, cl, "a", 3)
	awaitRows(t, counted("a", 3), at(b)...)

	for _, l := range []*singleNodeRegion{a, b} {
		l.among(a, b, c, tie)
	}
	must(t, append([]string{"region", "add", south}, at(a)...)...)
	createTopic(t, there, "events", 1)
	c.among(a, b, c, tie)
	tie.among(a, b, c, tie)
	produceEvents(t, there, "a", 4)
	for _, l := range []*singleNodeRegion{a, b, c} {
		awaitRows(t, counted("a", 7), at(l)...)
	}
	await(t, settleWithin, "the shards to have four members", func() (bool, string) {
		r := watershed(t, nil, append([]string{"owner", "show"}, at(a)...)...)
		out := string(r.stdout)
		return r.status == 0 && strings.Count(out, `"region":"tie","state":"witness"`) == 8 && !strings.Contains(out, "joining") &&
			strings.Count(out, `"region":"`+south+`","state":"copy"`) == 8, out + string(r.stderr)
	})
	must(t, append([]string{"owner", "flip", "--to", south, "--all"}, at(b)...)...)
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
