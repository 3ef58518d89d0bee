package subscriber

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

type message = *watershedv1.WatchResponse

func begin(key string) message {
	return &watershedv1.WatchResponse{Columns: &watershedv1.Columns{Key: []string{key}}, Snapshot: true}
}

var synced = &watershedv1.WatchResponse{Synced: &watershedv1.Synced{}}

// rows returns a message of a shard. Each row is "KEY START END VALUE", without a window if END is 0, and retracted if VALUE is negative.
func rows(shard uint32, horizon int64, list ...string) message {
	m := &watershedv1.WatchResponse{Shard: &watershedv1.ShardState{Shard: shard, HorizonMs: horizon}}
	for _, text := range list {
		var key string
		var start, end, value int64
		if _, err := fmt.Sscan(text, &key, &start, &end, &value); err != nil {
			panic(err)
		}
		row := &watershedv1.Row{Key: []*watershedv1.Value{{Kind: &watershedv1.Value_Text{Text: key}}}, Revision: uint64(max(value, 0)), Retracted: value < 0}
		if end != 0 {
			row.WindowStartMs, row.WindowEndMs = &start, &end
		}
		m.Rows = append(m.Rows, row)
	}
	return m
}

func sessions(after int64, list ...string) message {
	m := rows(0, after, list...)
	m.Shard.SessionsAfterMs = &after
	return m
}

// told returns what a receiver gets of a message. Retractions that follow each other are sorted.
func told(k *Keys, m message) (string, error) {
	if err := k.Take(m); err != nil {
		return "", err
	}
	var got []string
	gone := 0
	for row, err := range k.Rows() {
		if err != nil {
			return "", err
		}
		text := fmt.Sprintf("%s=%s@%d", k.Columns().GetKey()[0], row.GetKey()[0].GetText(), row.GetWindowEndMs())
		if !row.GetRetracted() {
			got, gone = append(got, fmt.Sprintf("%s:%d", text, row.GetRevision())), 0
			continue
		}
		got, gone = append(got, "-"+text), gone+1
		slices.Sort(got[len(got)-gone:])
	}
	if k.Synced() {
		got = append(got, "synced")
	}
	return strings.Join(got, " "), nil
}

type step struct {
	message
	want string
}

func expect(t *testing.T, k *Keys, steps ...step) {
	t.Helper()
	for i, s := range steps {
		if got, err := told(k, s.message); got != s.want || err != nil {
			t.Fatalf("step %d gives %q, %v; want %q", i+1, got, err, s.want)
		}
	}
}

func TestRowsThatVanishBetweenWatchesAreRetracted(t *testing.T) {
	expect(t, New(nil, nil),
		step{begin("k"), ""},
		step{rows(0, 0, "a 0 0 1", "b 0 0 1", "c 0 0 1", "never 0 0 -1"), "k=a@0:1 k=b@0:1 k=c@0:1"},
		step{synced, "synced"},
		step{synced, ""},
		step{begin("k"), ""},
		step{rows(0, 0, "b 0 0 2"), "k=b@0:2"}, // and it is cut before its snapshot is whole
		step{begin("k"), ""},
		step{rows(1, 0, "a 0 0 1"), "k=a@0:1"},
		step{synced, "-k=b@0 -k=c@0 synced"},
		step{begin("other"), "-k=a@0"},
		step{rows(0, 0, "a 0 0 3"), "other=a@0:3"},
		step{synced, "synced"},
		step{rows(0, 0, "a 0 0 -1"), "-other=a@0"},
		step{synced, "synced"},
	)
}

func TestExpiredRowsAreRetractedByTheHorizonOfTheirShard(t *testing.T) {
	expect(t, New(nil, nil),
		step{begin("k"), ""},
		step{rows(0, math.MinInt64, "a 0 10 1", "a 10 20 1", "a 20 30 1"), "k=a@10:1 k=a@20:1 k=a@30:1"},
		step{rows(1, math.MinInt64, "b 0 10 1"), "k=b@10:1"},
		step{rows(0, 9), ""},
		step{rows(0, 20, "a 20 30 2"), "-k=a@10 -k=a@20 k=a@30:2"},
		step{rows(0, 30), "-k=a@30"},
		step{rows(1, 10), "-k=b@10"},
	)
}

func TestASessionReplacesThoseThatItOverlaps(t *testing.T) {
	expect(t, New(nil, nil),
		step{begin("k"), ""},
		step{sessions(0, "a 1 10 1", "a 10 20 1", "a 25 40 1", "b 5 15 1"), "k=a@10:1 k=a@20:1 k=a@40:1 k=b@15:1"},
		step{sessions(0, "a 10 40 3"), "-k=a@20 -k=a@40 k=a@40:3"},
		step{sessions(0, "b 5 18 -1"), "-k=b@15"},
		step{sessions(10), "-k=a@10 -k=a@40"},
	)
}

func TestAJudgeLeavesOutRowsThatAreUnwantedOrTheSame(t *testing.T) {
	judge := func(r *watershedv1.Row) (uint64, bool, error) {
		return r.GetRevision() / 10, r.GetRevision() < 100, nil
	}
	expect(t, New(nil, judge),
		step{begin("k"), ""},
		step{rows(0, 0, "a 0 0 1", "b 0 0 100", "c 0 0 1", "a 0 0 2", "a 0 0 10"), "k=a@0:1 k=c@0:1 k=a@0:10"},
		step{rows(0, 0, "a 0 0 100", "a 0 0 101", "b 0 0 5"), "-k=a@0 k=b@0:5"},
		step{begin("k"), ""},
		step{rows(0, 0, "b 0 0 5", "c 0 0 20"), "k=c@0:20"},
		step{synced, "synced"},
	)
}

// memory has room for one step.
type memory struct{ used int64 }

func (m *memory) Take(n int64) error { m.used += n; return nil }
func (m *memory) Give(n int64)       { m.used -= n }
func (*memory) Most() int64          { return 3 * stepBytes }

func TestForgottenKeysEndASubscriptionOnlyWhenTheyAreNeeded(t *testing.T) {
	many := func(end int) message {
		var list []string
		for i := range stepBytes {
			list = append(list, fmt.Sprint("n", i, " 0 ", end, " 1"))
		}
		return rows(0, 0, list...)
	}
	for name, c := range map[string]struct {
		fine []message
		last message
	}{
		"another watch":     {[]message{many(0), synced, rows(0, 50, "n1 0 0 2")}, begin("k")},
		"expiry":            {[]message{many(10), synced, rows(0, 9), rows(1, 10)}, rows(0, 10)},
		"a session":         {[]message{many(0), rows(1, 0)}, &watershedv1.WatchResponse{Rows: rows(2, 0, "a 1 2 1").Rows, Shard: &watershedv1.ShardState{Shard: 2, SessionsAfterMs: new(int64)}}},
		"a second snapshot": {[]message{rows(0, 0, "a 0 0 1"), begin("k")}, many(0)},
	} {
		t.Run(name, func(t *testing.T) {
			m := new(memory)
			k := New(m, nil)
			for _, fine := range append([]message{begin("k")}, c.fine...) {
				if _, err := told(k, fine); err != nil {
					t.Fatal(err)
				}
			}
			if name == "another watch" {
				expect(t, k, step{rows(0, 0, "n2 0 0 -1"), "-k=n2@0"})
			}
			if _, err := told(k, c.last); !errors.Is(err, ErrForgotten) || m.used != 0 {
				t.Errorf("it ends with %v, and holds %d bytes", err, m.used)
			}
		})
	}
}

func TestANodeThatIgnoresTheSnapshotIsNotBelieved(t *testing.T) {
	if err := New(nil, nil).Take(&watershedv1.WatchResponse{Columns: &watershedv1.Columns{}}); !errors.Is(err, errNoSnapshot) {
		t.Error(err)
	}
}
