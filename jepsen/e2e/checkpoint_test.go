package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/s3"
)

// incarnation returns a region as a member of a number, whose nodes do not run yet. checkpoints is the inside of that section of
// their configuration.
func incarnation(t *testing.T, kafka []string, member, shards int, checkpoints string, nodes ...string) *testRegion {
	t.Helper()
	r := newCluster(t, shards).addRegion(east, 0, kafka...)
	r.Member, r.More = member, "checkpoints: {"+checkpoints+"}\n"
	for _, id := range nodes {
		r.addNode(id)
	}
	return r
}

// checkpointRow is what `checkpoint list` prints.
type checkpointRow struct {
	ID        uint64 `json:"id"`
	Savepoint string `json:"savepoint"`
	Member    int    `json:"member"`
	Bytes     int64  `json:"bytes"`
}

func (d *deployment) checkpoints(args ...string) (rows []checkpointRow) {
	d.t.Helper()
	out := must(d.t, append(append(args, "--output", "jsonl", "--timeout", "60s"), d.endpoint(east)...)...)
	for line := range strings.Lines(string(out)) {
		var r checkpointRow
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			d.t.Fatalf("%q: %v", line, err)
		}
		rows = append(rows, r)
	}
	return rows
}

// restoreLoads are a few jobs of different kinds.
func restoreLoads(t *testing.T) (loads []*caseLoad) {
	t.Helper()
	for _, name := range []string{"wiki-tumbling", "wiki-session", "rides-surge", "mixed-values", "fares-csv"} {
		if l := newCaseLoad(t, name, "", "", east); l != nil {
			loads = append(loads, l)
		} else {
			t.Logf("%s is left out: its data is not there", name)
		}
	}
	return loads
}

// TestAWipedRegionComesBack: three nodes take half of what there is, with checkpoints throughout and an object store that
// fails now and then; then they are gone with their disks. One node of another name continues from the last checkpoint, and its
// workers read on from the points in it. Rows are the oracle's at every answer's points, and at the end.
func TestAWipedRegionComesBack(t *testing.T) {
	t.Parallel()
	binary(t)
	server, proxy := s3.Serve(t)
	url := proxy.Place("e2e")
	loads := restoreLoads(t)
	kafka, _ := broker(t, "")
	brokers := kafka.ListenAddrs()

	first := incarnation(t, brokers, 1, 4, fmt.Sprintf(`url: "%s", interval: 500ms`, url), "a1", "a2", "a3")
	first.start()
	tr := newTraffic(t, first.deployment, partitions(t, loads))
	for _, l := range loads {
		name := filepath.Join(t.TempDir(), l.job+".yaml")
		if err := os.WriteFile(name, l.file, 0o600); err != nil {
			t.Fatal(err)
		}
		first.apply(east, name)
	}
	tr.beside(0, 4, func() {
		server.Kill()
		if err := server.Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	saved := first.checkpoints("savepoint", "create", "early")
	if len(saved) != 1 || saved[0].Savepoint != "early" || saved[0].Bytes == 0 {
		t.Fatalf("%+v", saved)
	}
	n := 0
	proxy.Set(s3.Faults{Delay: func(r *http.Request) time.Duration {
		if r.Method == http.MethodPut {
			return 20 * time.Millisecond
		}
		return 0
	}})
	tr.beside(1, 4, func() {
		for range 3 {
			n = len(first.checkpoints("checkpoint", "now"))
		}
	})
	proxy.Set(s3.Faults{})
	if n != 1 {
		t.Errorf("checkpoint now prints %d rows", n)
	}
	first.lose()

	second := incarnation(t, brokers, 2, 4, fmt.Sprintf(`url: "%s", interval: 500ms, restore: latest`, url), "b1")
	second.start()
	early := map[*caseLoad]*answer{}
	tr.beside(2, 4, func() {
		for _, l := range loads {
			if a, err := second.query(east, l.job); err == nil && !l.shared() {
				early[l] = a
			}
		}
	})
	for _, l := range loads {
		of := shardsOf(t, second.settlePart(east, l, 3, 4))
		if a := early[l]; a != nil {
			l.checkPrefix(t, "right after the restore", a, of)
		}
	}
	list := second.checkpoints("checkpoint", "list")
	if last := list[len(list)-1]; last.Savepoint != "early" || last.Member != 1 {
		t.Errorf("listed last: %+v", last)
	}
	tr.beside(3, 4, nil)
	for _, l := range loads {
		l.checkWhole(t, east, second.settle(east, l))
	}
	second.Nodes.Kill()
	watershed(t, nil, "checkpoint", "restore", "early", "--config", second.nodes[0].config()).refused(t, 1, "already contains data", "--replace")
}

// settlePart waits until the region has taken part i of n of a load.
func (d *deployment) settlePart(region string, l *caseLoad, i, n int) *answer {
	d.t.Helper()
	var last *answer
	await(d.t, settleWithin, "part of "+l.job, func() (bool, string) {
		a, err := d.query(region, l.job)
		if err != nil {
			return false, err.Error()
		}
		last = a
		for name, s := range a.Shards {
			for _, p := range l.logs {
				at := s.Frontiers[p.Region][fmt.Sprintf("%s/%d", l.topics[p.Topic], p.Number)]
				if want := int64(len(p.Records) * i / n); at != want {
					return false, fmt.Sprintf("%s: shard %s is at %d of %d", l.job, name, at, want)
				}
			}
		}
		return len(a.Shards) > 0, "no shard answered"
	})
	return last
}
