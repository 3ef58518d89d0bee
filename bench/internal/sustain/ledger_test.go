package sustain

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

// small returns a job with two keys.
func small(name string) *Job {
	job, _ := lists.Find(Jobs, func(j Job) bool { return j.Name == name })
	job.keys = 2
	return &job
}

func row(n, v int) []byte { return fmt.Appendf(nil, `{"n":%d,"v":%d}`, n, v) }

func TestARowAnswersOnlyTheEventsThatItStandsFor(t *testing.T) {
	for name, want := range map[string][]time.Duration{
		"aggregate": {1, 0, 1, 0, 1, 0, 1, 0, 1, 0, 1, 0},
		"hopping":   {0, 0, 0, 0, 0, 0, 1, 0, 1, 0, 1, 0},
		"over":      {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0},
	} {
		l := ledger{job: small(name)}
		l.add(12)
		err := l.receive(row(10, 1+2+3+4+5), 1)
		if got := l.between(0, 12); err != nil || !slices.Equal(got, want) || l.progress().pending != slices.Index(want, 0) {
			t.Errorf("%s: %v, %+v, %v", name, got, l.progress(), err)
		}
	}
}

func TestMatchesThatEndTogetherMayArriveInAnyOrder(t *testing.T) {
	l := ledger{job: small("pattern")}
	l.add(16)
	if err := errors.Join(l.receive(row(14, 7), 1), l.receive(row(12, 6+7), 1)); err != nil || l.progress().answered != 2 {
		t.Errorf("%+v, %v", l.progress(), err)
	}
}

func TestAWrongRowIsRefused(t *testing.T) {
	l := ledger{job: small("over")}
	l.add(6)
	if err := l.receive(row(4, 3), 1); err != nil {
		t.Fatal(err)
	}
	for what, wrong := range map[string][]byte{"a repetition": row(4, 3), "a wrong sum": row(5, 2), "a future row": row(6, 6), "a deletion": nil} {
		if l.receive(wrong, 2) == nil {
			t.Errorf("%s is accepted", what)
		}
	}
}

func TestARowIsExpectedOnceItsReleaserIsProduced(t *testing.T) {
	for _, job := range Jobs {
		for n := range 2000 {
			if r := job.releaser(n); job.released(r) > n || job.released(r+1) <= n {
				t.Fatalf("%s: event %d has the releaser %d", job.Name, n, r)
			}
		}
	}
}

// The first burst is as large as a second of the preload. If starting the job has preloaded it all, that rate has no bound.
func TestMostOfAPreloadIsTimed(t *testing.T) {
	for _, job := range Jobs {
		if untimed := job.releaser(partitions-1) + 1; untimed > job.keys*job.rounds/2 {
			t.Errorf("%s: its start takes %d events", job.Name, untimed)
		}
	}
}

type record struct{ ID, Amount, Visitor, Ms int }

// recordsOfAKey returns the records of the key 1, to well beyond the preload.
func recordsOfAKey(t *testing.T, job *Job, from table) []record {
	records := make([]record, job.rounds+200)
	for round := range records {
		if err := json.Unmarshal(from.append(nil, job.event(round*job.keys+1)), &records[round]); err != nil {
			t.Fatal(err)
		}
	}
	return records
}

func TestTheExpectedValuesFollowFromTheRecords(t *testing.T) {
	sumSince := func(records []record, ms int) (sum int) {
		for _, r := range records {
			if r.Ms >= ms {
				sum += r.Amount
			}
		}
		return sum
	}
	allOrders := recordsOfAKey(t, small("interval"), orders)
	for name, recompute := range map[string]func(all []record, last record) int{
		"aggregate":  func(all []record, _ record) int { return sumSince(all, 0) },
		"hopping":    func(all []record, last record) int { return sumSince(all, last.Ms-hourMillis+1) },
		"over":       func(all []record, _ record) int { return sumSince(all[max(0, len(all)-360):], 0) },
		"over-range": func(all []record, last record) int { return sumSince(all, last.Ms-hourMillis) },
		"distinct": func(all []record, _ record) int {
			visitors := lists.Map(all, func(r record) int { return r.Visitor })
			slices.Sort(visitors)
			return len(slices.Compact(visitors))
		},
		"interval": func(_ []record, p record) int {
			return slices.IndexFunc(allOrders, func(o record) bool { return o.ID == p.ID && o.Ms <= p.Ms && p.Ms <= o.Ms+hourMillis })
		},
	} {
		job := small(name)
		records := recordsOfAKey(t, job, job.tables[len(job.tables)-1])
		for round, r := range records {
			if got, want := job.value(job.event(round*job.keys+1)), recompute(records[:round+1], r); got != want {
				t.Fatalf("%s, round %d: expects %d, and the records give %d", name, round, got, want)
			}
		}
	}
}

func TestARepeatedUpdateIsNoNewRow(t *testing.T) {
	l := ledger{job: small("aggregate")}
	l.add(6)
	for range 2 {
		if err := l.receive(row(4, 3), 1); err != nil {
			t.Fatal(err)
		}
	}
	if p := l.progress(); p.rows != 1 || p.answered != 3 {
		t.Errorf("%+v", p)
	}
}

func TestTheLargeJobHasTenTimesItsMemory(t *testing.T) {
	job, _ := lists.Find(Jobs, func(j Job) bool { return j.Large })
	var change struct{ After struct{ Profile string } }
	if err := json.Unmarshal(profiles.append(nil, job.event(1)), &change); err != nil {
		t.Fatal(err)
	}
	if size := job.keys * len(change.After.Profile); size < 10*LargeMemory {
		t.Errorf("its profiles have %d bytes", size)
	}
}

func TestEachRoundOfTheLargeJobUpdatesEveryKeyInItsPartition(t *testing.T) {
	large, _ := lists.Find(Jobs, func(j Job) bool { return j.Large })
	job := large.Scaled(0.01)
	latest := map[int]int{} // by key
	for n := range 3 * job.keys {
		e := job.event(n)
		if e.key%partitions != n%partitions || e.round > 0 && (e.earlier(1).n != latest[e.key] || latest[e.key]/job.keys != e.round-1) {
			t.Fatalf("event %d has the key %d, whose latest event was %d", n, e.key, latest[e.key])
		}
		latest[e.key] = n
	}
}
