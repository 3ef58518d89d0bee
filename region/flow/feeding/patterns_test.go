package feeding

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// matching returns a first stage with a pattern, whose v is the sum of a match.
func matching(pattern string) string {
	return `{sources: [{topic: a, ` + events + `}], select: {g: g, v: total}, over: {` + pattern + `}}`
}

func TestAKeyWithSteadyEventsGetsAllItsMatchesAndHoldsTheHorizonUntilItPauses(t *testing.T) {
	const (
		triples = `pattern: "p{3}", within: 1s, lookback: 2s, values: {total: sum(v)}`
		rest    = `sources: [{stage: in, key: [k]}], select: {v: v}`
	)
	afterSelect := `{sources: [{topic: a, ` + events + `}], select: {g: g, v: v}},
		matches: {sources: [{stage: in, key: [k]}], select: {v: total}, over: {` + triples + `}}`
	for name, file := range map[string]string{
		"of a topic": fileOf(matching(triples), rest),
		"of a stage": fileOf(afterSelect, strings.Replace(rest, "stage: in", "stage: matches", 1)),
	} {
		t.Run(name, func(t *testing.T) {
			file = strings.Replace(file, "allowed_lateness: 1h", "allowed_lateness: 4s", 1)
			r := newRegion(t, 1, strings.Replace(file, "forever", "4s", 1), usualLimits)
			whole := newRegion(t, 1, strings.Replace(file, "lookback: 2s", "lookback: 1m, every: 1s", 1), usualLimits)
			now := int64(100_000)
			play := func(seconds int, steady bool) {
				for second := range seconds {
					for range 4 {
						for _, region := range []*region{r, whole} {
							if region.put(0, now, int(now), 0, 1); steady {
								region.put(0, now, 1, 0, now)
							}
							if steady && now%7000 == 0 { // it shifts matches for longer than the lookback
								region.put(0, now-3900, 1, 0, 1)
							}
						}
						now += 250
					}
					if second%5 == 0 {
						r.restart(0)
					}
					r.pass(10 * time.Second)
					r.expire(0)
				}
				r.pass(time.Minute)
				whole.pass(time.Minute)
			}
			play(10, false)
			began := now
			play(25, true)
			r.check()
			r.checkAgainst(whole)
			if horizon := r.generation(0).Horizon; horizon == crdt.MinTime || horizon > began+2000 || r.machines[0].Caveats(r.id) != 1<<rows.NoBreak {
				t.Errorf("during a run since %d the horizon is %d, and the caveats are %b", began, horizon, r.machines[0].Caveats(r.id))
			}
			play(15, false)
			if horizon := r.generation(0).Horizon; horizon < now-15_000 || r.machines[0].Caveats(r.id) != 0 {
				t.Errorf("at %d the horizon is %d, and the caveats are %b", now, horizon, r.machines[0].Caveats(r.id))
			}
		})
	}
}

func TestAPatternThatExplodesLeavesTheShardAndTheCoresToOtherJobs(t *testing.T) {
	const explodes = `pattern: "p* q* r* s", within: 1h, define: {s: "n + m + l == 0 - 1"},
		values: {total: sum(v), n: {of: count(), variable: p}, m: {of: count(), variable: q}, l: {of: count(), variable: r}}`
	other := newRegionOfRounds(t, 1, fileOf(table, sums), usualLimits)
	r := other.beside(fileOf(matching(explodes), `sources: [{stage: in, key: [k]}], select: {v: v}`))
	if r.generation(0).FeedsInline(1) {
		t.Fatal("the command that stores a record would search for its matches")
	}

	// The pattern's job has all turns, and its share of the cores is so small that its first payment outlasts the test.
	m, slow, f := NewMemory(1<<20, nil), pace.NewShare(1e-7), r.feeders[0][0]
	r.withMemory(m)
	other.withMemory(m)
	r.pass(time.Minute)
	for range leastTurns - 1 {
		r.must((&turn{of: m, job: r.id}).take(t.Context(), func() {}))
	}
	for k := range 2 * fewMarks { // no key takes many steps by itself
		for i := range int64(25) {
			r.put(0, 1000+i, k, 0, 1)
		}
	}
	r.flush()
	f.c.Slow, r.clock = slow, r.clock.Add(time.Minute)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		for wait, err := time.Duration(0), error(nil); ; {
			if wait, err = f.step(ctx, f.in(f.c.Replica.State()), r.now); wait > 0 || err != nil {
				ended <- err
				return
			}
		}
	}()
	for slow.Waited() == 0 {
		if runtime.Gosched(); len(ended) > 0 {
			t.Fatalf("the search has not paid for its time: %v", <-ended)
		}
	}
	if reserved(m) == m.most {
		t.Fatal("the search sleeps with its turn")
	}

	for k := range 10 * fewMarks {
		other.put(0, 3000, k, k, k)
	}
	other.pass(time.Minute)
	if other.check() == 0 {
		t.Error("the other job has no rows")
	}
	if cancel(); !errors.Is(<-ended, context.Canceled) {
		t.Error("the search does not end with its feeder")
	}
	found := r.machines[0].TakeSuspects()[shard.Withholder{Generation: r.id}].Row
	if found == nil || !strings.Contains(found.Explain(r.job.First().Key), "takes more than") {
		t.Errorf("the withheld row is %+v", found)
	}
}
