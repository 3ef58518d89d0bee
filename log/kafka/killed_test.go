package kafka_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

// copyOf returns a copy of a folder, in the state that a kill would leave now.
func copyOf(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// committed returns the committed records of a topic's two partitions, sorted.
func committed(t *testing.T, c *cluster, topic string) []string {
	t.Helper()
	spans, err := c.client.Spans(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	out := []string{}
	for p := range maps.Keys(spans) {
		for at := int64(0); ; {
			records, next, err := c.client.Fetch(t.Context(), log.Partition{Topic: topic, Index: p.Index}, at, 1)
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range records {
				out = append(out, string(r.Value))
			}
			if next == at {
				break
			}
			at = next
		}
	}
	slices.Sort(out)
	return out
}

// If a broker is killed during a commit, it has committed everything or nothing when it runs again, and another kill does not
// change that.
func TestAnEmbeddedBrokerKilledInACommitKeepsAllOrNothing(t *testing.T) {
	start := func(t *testing.T, dir string) *cluster {
		t.Helper()
		b, err := embedded.Start(embedded.Config{DataDir: dir, NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Close)
		return newCluster(t, b.Addrs())
	}
	write := func(t *testing.T, c *cluster, rows string, before func()) {
		t.Helper()
		tr, err := kafka.NewTransactor(t.Context(), c.client, "sink", logtest.Logger(t))
		if err != nil {
			t.Fatal(err)
		}
		defer tr.Close()
		for p := range int32(2) {
			if err := tr.Produce(t.Context(), []log.Message{{Topic: "rows", Partition: p, Value: fmt.Appendf(nil, "%s%d", rows, p)}}); err != nil {
				t.Fatal(err)
			}
		}
		before()
		if err := tr.Commit(t.Context(), log.Cursor{Topic: "rows", Text: rows}); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	c := start(t, dir)
	if _, err := c.client.CreateTopic(t.Context(), "rows", 2, 1, nil); err != nil {
		t.Fatal(err)
	}
	write(t, c, "a", func() {})
	var open, done string
	write(t, c, "b", func() { open = copyOf(t, dir) })
	done = copyOf(t, dir)
	all, none := []string{"a0", "a1", "b0", "b1"}, []string{"a0", "a1"}
	for _, at := range []struct {
		name string
		of   []string // written before the kill
		rows []string
	}{
		{"before the decision", nil, none},
		{"after it", []string{"decision.json"}, all},
		{"with a marker in one partition", []string{"decision.json", "broker/partitions/rows-0"}, all},
		{"with all markers", []string{"decision.json", "broker/partitions/rows-0", "broker/partitions/rows-1"}, all},
		{"with the cursor", []string{"decision.json", "broker/partitions/rows-0", "broker/partitions/rows-1", "broker/groups.log"}, all},
		{"at the end", []string{"decision.json", "broker"}, all},
	} {
		t.Run(at.name, func(t *testing.T) {
			dir := copyOf(t, open)
			for _, name := range at.of {
				from, to := filepath.Join(done, name), filepath.Join(dir, name)
				if err := os.RemoveAll(to); err != nil {
					t.Fatal(err)
				}
				if info, err := os.Stat(from); err != nil {
					t.Fatal(err)
				} else if info.IsDir() {
					err = os.CopyFS(to, os.DirFS(from))
					if err != nil {
						t.Fatal(err)
					}
					continue
				}
				b, err := os.ReadFile(from)
				if err != nil || len(b) == 0 {
					t.Fatalf("%s: %d bytes, %v", name, len(b), err)
				}
				if err := os.WriteFile(to, b, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			c := start(t, dir)
			if got := committed(t, c, "rows"); !slices.Equal(got, at.rows) {
				t.Errorf("there are %q, want %q", got, at.rows)
			}
			tr, err := kafka.NewTransactor(t.Context(), c.client, "sink", logtest.Logger(t))
			if err != nil {
				t.Fatal(err)
			}
			cursors, err := cursorsOf(t, tr)
			tr.Close()
			if want := at.rows[len(at.rows)-1][:1]; err != nil || cursors["rows"] != want {
				t.Errorf("the cursor is %q, want %q (%v)", cursors["rows"], want, err)
			}
			write(t, c, "c", func() {})
			again := start(t, copyOf(t, dir))
			if got, want := committed(t, again, "rows"), slices.Concat(at.rows, []string{"c0", "c1"}); !slices.Equal(got, want) {
				t.Errorf("after another kill there are %q, want %q", got, want)
			}
		})
	}
}
