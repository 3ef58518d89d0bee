package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// corruptRegion is a region whose third node's disk is bad, with a job that has as many rows as there were events.
type corruptRegion struct {
	*testRegion
	cl   *kgo.Client
	sent int
	rows []byte // as of the last look
}

const corruptNode = 2 // the node

// traffic writes events of keys that there were none of, and ensures that every node of who answers the same.
func (r *corruptRegion) traffic(who ...string) {
	r.t.Helper()
	const n = 800
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var recs []*kgo.Record
	for range n {
		recs = append(recs, &kgo.Record{Topic: "events", Value: fmt.Appendf(nil, `{"ts":1,"who":"somebody-%d"}`, r.sent)})
		r.sent++
	}
	if err := r.cl.ProduceSync(ctx, recs...).FirstErr(); err != nil {
		r.t.Fatal(err)
	}
	r.rows = nil
	for _, endpoint := range who {
		r.look(endpoint)
	}
}

// look waits until a node has counted every event, and compares its answer with that of the one asked before.
func (r *corruptRegion) look(endpoint string, flags ...string) {
	r.t.Helper()
	var rows []byte
	await(r.t, settleWithin, "rows", func() (bool, string) {
		x := watershed(r.t, nil, append([]string{"query", "events", "--output", "jsonl", "--endpoint", endpoint}, flags...)...)
		rows = x.stdout
		n := bytes.Count(rows, []byte("\n"))
		return n == r.sent, fmt.Sprintf("%d of %d rows: %s", n, r.sent, x.stderr)
	})
	lines := bytes.SplitAfter(rows, []byte("\n"))
	slices.SortFunc(lines, bytes.Compare)
	rows = bytes.Join(lines, nil)
	if r.rows != nil && !bytes.Equal(rows, r.rows) {
		r.t.Errorf("%s answers with other rows than were answered before", endpoint)
	}
	r.rows = rows
}

// flipped changes a byte of the largest file that a pattern finds below the bad node's data folder, and returns its name.
func (r *corruptRegion) flipped(pattern string, at float64) string {
	r.t.Helper()
	found, err := filepath.Glob(filepath.Join(r.nodes[corruptNode].Data, pattern))
	if err != nil || len(found) == 0 {
		r.t.Fatalf("no %s: %v", pattern, err)
	}
	size := func(name string) int {
		info, err := os.Stat(name)
		if err != nil {
			r.t.Fatal(err)
		}
		return int(info.Size())
	}
	name := slices.MaxFunc(found, func(a, b string) int { return size(a) - size(b) })
	b, err := os.ReadFile(name)
	if err != nil {
		r.t.Fatal(err)
	}
	b[int(float64(len(b))*at)] ^= 0x20
	if err := os.WriteFile(name, b, 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.t.Logf("a byte of %s is flipped, which has %d", name, len(b))
	return name
}

// refuses starts the bad node twice, which is to end by itself each time, saying where the damage is.
func (r *corruptRegion) refuses(where string) {
	r.t.Helper()
	for _, when := range []string{"after the damage", "once more"} {
		n := r.nodes[corruptNode]
		n.run()
		if err := wait(n.Process()); err == nil || !strings.Contains(n.Output(), "Raft log is damaged") ||
			!strings.Contains(n.Output(), where) {
			r.t.Fatalf("%s: %v, want %s in:\n%s", when, err, where, n.Output())
		}
	}
}

// damage returns the file in which a replica of the bad node is damaged, as topology has it; "" where none is.
func (r *corruptRegion) damage() (shard int, file string) {
	r.t.Helper()
	var told struct {
		Regions []struct {
			Nodes []struct {
				ID      string `json:"id"`
				Damaged []struct {
					Shard int    `json:"shard"`
					File  string `json:"file"`
				} `json:"damaged"`
			} `json:"nodes"`
		} `json:"regions"`
	}
	out := must(r.t, "topology", "--output", "json", "--endpoint", r.nodes[0].GRPC)
	if err := json.Unmarshal(out, &told); err != nil {
		r.t.Fatal(err)
	}
	for _, n := range told.Regions[0].Nodes {
		if n.ID == r.nodes[corruptNode].ID && len(n.Damaged) > 0 {
			return n.Damaged[0].Shard, n.Damaged[0].File
		}
	}
	return 0, ""
}

// This test flips bytes below a node that is down: in a table of a shard, in its terms and votes, in its log. It says
// what and where, the region serves on, and the replica is rebuilt, or the node replaced, by the commands of the runbook.
func TestACorruptDiskIsReportedAndRepairedByTheRunbook(t *testing.T) {
	t.Parallel()
	binary(t)
	cluster, cl := broker(t, "")
	createTopic(t, cl, "events", 4)
	r := &corruptRegion{testRegion: newThreeNodes(t, cluster.ListenAddrs()[0]), cl: cl}
	r.start()
	first, second, bad := r.nodes[0].GRPC, r.nodes[1].GRPC, r.nodes[corruptNode]
	load := newLoad(t, nil, first, second)
	r.traffic(first, second, bad.GRPC)

	bad.stop() // which leaves tables
	file := r.flipped("shards/0001/data-*/*.sst", 0.5)
	r.traffic(first, second)
	bad.run()
	await(t, settleWithin, "the damage to be told", func() (bool, string) {
		shard, where := r.damage()
		return shard == 1 && where == file, fmt.Sprintf("shard %d: %s", shard, where)
	})
	if said := bad.Output(); !strings.Contains(said, "the replica is damaged and out") || !strings.Contains(said, file) {
		t.Errorf("the node with the flipped byte said:\n%s", said)
	}
	r.traffic(first, second, bad.GRPC)
	mend := readProcedure(t, "runbook.md", "A replica is damaged", map[string]string{"E": first, "NODE": r.nodes[corruptNode].ID})
	if out := mend.must("watershed shard rebuild"); out != "{\"rebuilt\":[1]}\n" {
		t.Errorf("rebuild: %s", out)
	}
	bad.ready()
	r.look(bad.GRPC, "--consistency", "local")

	bad.stop()
	stable := filepath.Join(bad.Data, "raft", "stable.db")
	whole, err := os.ReadFile(stable)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(stable, bytes.ReplaceAll(whole, []byte("LastVoteTerm"), []byte("LastVoteTurm")), 0o600); err != nil {
		t.Fatal(err)
	}
	r.refuses(stable)
	r.traffic(first, second)
	if err := os.WriteFile(stable, whole, 0o600); err != nil { // nothing is forgotten, so the test may take it back
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(bad.Data, "raft", "DAMAGED")); err != nil {
		t.Fatal(err)
	}
	bad.start()
	for range 4 { // damage is told from a torn end by what was written after it
		r.traffic(first, second, bad.GRPC)
	}

	bad.Kill() // which leaves everything in the log's WAL
	r.flipped("raft/log/*.log", 0.1)
	r.refuses(filepath.Join(bad.Data, "raft", "log"))
	r.traffic(first, second)
	r.replace(first)
	r.traffic(first, second)
	load.whole(first, second)
}

// replace gives the bad node's place to one with another id, and looks at its answers.
func (r *corruptRegion) replace(endpoint string) {
	r.t.Helper()
	fresh := r.addNode("solo-4")
	fresh.Join = true
	fresh.run()
	page := readProcedure(r.t, "runbook.md", "The Raft log is damaged", map[string]string{"E": endpoint, "NODE": r.nodes[corruptNode].ID, "NEW": "solo-4",
		"RAFT": fresh.Raft, "GRPC": fresh.GRPC, "HTTP": fresh.HTTP})
	page.must("watershed node add")
	page.must("watershed node remove")
	r.look(fresh.GRPC, "--consistency", "local")
}
