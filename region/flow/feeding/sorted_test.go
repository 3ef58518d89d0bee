package feeding

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// allSorted has every aggregate that sorts, and two that subtract.
const allSorted = `aggregates: {n: count(), s: sum(k), lo: min(v), hi: max(v), f: first(v), l: last(v), d: distinct(v), dk: distinct(k), ` +
	`amin: "argmin(k, v)", amax: "argmax(k, v)", b: "bottomn(k, v, 3)", t: "topn(k, row(v, g), 4)", ties: "topn(k, v, 2, 'ties')", ` +
	`c: "collect(v, 3)", often: "topk(v, 2)", about: approx_distinct(g)}`

const leaders = `sources: [{stage: in, ` + allSorted + `}]`

// listed is a rows.Stream over deltas.
type listed struct {
	left []crdt.Delta
	at   crdt.Delta
}

func (l *listed) Next() bool {
	if len(l.left) == 0 {
		return false
	}
	l.at, l.left = l.left[0], l.left[1:]
	return true
}
func (l *listed) Slot() crdt.Slot { return l.at.Slot }
func (l *listed) Cell() []byte    { return l.at.Cell }
func (l *listed) Err() error      { return nil }

func printInto(list *[]string) func(*rows.Row) error {
	return func(row *rows.Row) error {
		if row.Revision > 0 {
			*list = append(*list, fmt.Sprintf("%x %s %d %v", row.Key, crdt.ListOf(row.Values...).AppendJSON(nil), row.Revision, row.Events))
		}
		return nil
	}
}

// rowsIn returns the rows of a stage on the shards where it can be read.
func (r *region) rowsIn(stage int) (list []string) {
	for _, id := range keyspace.Shards(len(r.machines)) {
		r.view(id, stage, func(snap *shard.Snapshot, g *shard.StageView) error {
			if !g.Fed() {
				return nil
			}
			return snap.Rows(g, rows.Everything(), printInto(&list))
		})
	}
	return slices.Sorted(slices.Values(list))
}

// rowsOfCells returns the rows that a stage would have with one plain cell for each key.
func (r *region) rowsOfCells(stage int) (list []string) {
	relay := relay.New(r.job, r.job.Edges()[stage-1], 0, 1)
	relay.OnlyAdds()
	for _, id := range keyspace.Shards(len(r.machines)) {
		r.view(id, stage-1, func(snap *shard.Snapshot, g *shard.StageView) error {
			return snap.Rows(g, fedSpan(g, stage), func(row *rows.Row) error {
				relay.Add(row)
				return nil
			})
		})
	}
	r.must(rows.NewMaker(r.job.Stages[stage]).Rows(rows.Everything(), &listed{left: relay.Drain(0)}, printInto(&list)))
	return slices.Sorted(slices.Values(list))
}

// checkSorted demands that sorted slots and their counters give the rows of plain cells.
func (r *region) checkSorted(stage int) {
	r.t.Helper()
	if !r.job.Stages[stage].Sorts {
		return
	}
	if got, want := r.rowsIn(stage), r.rowsOfCells(stage); !slices.Equal(got, want) {
		r.t.Fatalf("stage %d has\n%s\nin place of\n%s", stage, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestSortedSlotsGiveTheRowsOfCellsThroughFaults(t *testing.T) {
	for i, file := range []string{
		fileOf(table, leaders),
		fileOf("{"+summed+"{hopping: 4s, every: 2s}}", `sources: [{stage: in, key: [g], `+allSorted+`}], window: {global: true}`),
		fileOf("{"+joining+"join: {type: left}, window: {global: true}}", top),
		fileOf(ranked+`, mid: {sources: [{stage: in, explode: v, aggregates: {v: "topn(k, v, 5)"}}]}`, strings.Replace(exploded, "stage: in", "stage: mid", 1)),
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			r := newRegion(t, 3, file, limits{flush: 3000, chunk: 1000, held: 9000, keys: 3, spans: 3})
			if !r.job.Stages[1].Sorts {
				t.Fatal("the stage does not sort")
			}
			playAtRandom(r, uint64(i))
		})
	}
}

func TestValuesOfAllKindsAndLengthsAreSorted(t *testing.T) {
	long := `"` + strings.Repeat("x", 300)
	values := []any{-1, 1, "1.0", 1.5, true, "null", `""`, `"a"`, `"a\u0000"`, long + `"`, long + `a"`, long + `b"`, long + `c"`}
	r := newRegion(t, 2, fileOf(table, leaders), usualLimits)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range int64(60) {
		r.put(0, 1000+i/3, random.IntN(7), 0, values[random.IntN(len(values))])
		r.pass(time.Second)
		r.check()
	}
}

// With so many values, some share a register.
func TestASortedSketchHasTheEstimateOfAPlainOneAsItsValuesGo(t *testing.T) {
	file := fileOf(table, `sources: [{stage: in, aggregates: {vs: approx_distinct(v), ks: approx_distinct(k), hi: max(v)}}]`)
	r := newRegion(t, 2, file, usualLimits)
	if !r.job.Stages[1].Sorts {
		t.Fatal("the stage does not sort")
	}
	random := rand.New(rand.NewPCG(1, 2))
	for round, values := range []int{5000, 5000, 500} {
		for range 1000 {
			r.put(0, 1000*int64(round+1), random.IntN(1500), 0, random.IntN(values))
		}
		r.pass(time.Minute)
		r.check()
	}
	for k := range 1500 { // a wrong height hardly changes a small estimate, but it leaves a counter behind
		r.put(0, 4000, k, 0, 0)
	}
	r.pass(time.Minute)
	r.check()
}

func TestASortedTopKOverflowsAndRecoversAsAPlainOneDoes(t *testing.T) {
	r := newRegion(t, 2, fileOf(table, `sources: [{stage: in, aggregates: {often: "topk(v, 1)"}}]`), usualLimits)
	for k := range 9 {
		r.put(0, 1000, k, 0, fmt.Sprintf(`"%d%s"`, k, strings.Repeat("x", 500<<10)))
	}
	for _, overflows := range []bool{true, false} {
		r.pass(time.Minute)
		r.checkSorted(1)
		if got := r.rowsIn(1); (len(got) == 0) != overflows {
			t.Errorf("it has %.80q, and should overflow: %t", got, overflows)
		}
		r.put(0, 2000, 0, 0, 7)
	}
}

// rowsFed returns how many rows all leaders have read.
func (r *region) rowsFed() (n int) {
	for _, f := range r.feeders[0] { // shards share their metrics
		var m dto.Metric
		r.must(f.series.rows.Write(&m))
		n += int(m.GetCounter().GetValue())
	}
	return n
}

func TestAChangeAmongManySortedRowsCostsThatRowUnderAnyLeader(t *testing.T) {
	r := newRegion(t, 3, fileOf(table, leaders), usualLimits)
	for k := range 500 {
		r.put(0, 1000, k, 0, k)
	}
	r.pass(time.Minute)
	for i, k := range []int{499, 0, 250} {
		before := r.rowsFed()
		r.put(0, 2000, k, 0, 100+i)
		r.flush()
		if i > 0 {
			r.elect(keyspace.ShardOf(crdt.Int(int64(k)).AppendKey(nil), 3))
		}
		if sent := r.pass(2 * time.Second); sent.replaced != 0 || r.rowsFed()-before != 1 {
			t.Errorf("a change of row %d reads %d rows, and sends %+v", k, r.rowsFed()-before, sent)
		}
	}
	r.check()
	r.view(keyspace.ShardOf(nil, 3), 1, func(snap *shard.Snapshot, g *shard.StageView) error {
		checks := 0
		snap.Interrupt(func() error { // once in 32 slots
			if checks++; checks > 2 {
				return fmt.Errorf("the row is made of over %d slots", 32*checks)
			}
			return nil
		})
		return snap.RowsOf(g, nil, rows.Everything(), printInto(new([]string)))
	})
}

func TestARowThatIsTooLargeForACommandIsNotReadUntilItIsWhole(t *testing.T) {
	l := usualLimits
	l.chunk = 2000
	r := newRegionOfRounds(t, 1, fileOf(table, leaders), l)
	put := func(time int64, sign int) {
		for k := range 30 {
			r.put(0, time, k, 0, sign*k)
		}
		r.flush()
	}
	put(1000, 1)
	r.pass(time.Minute)
	put(2000, -1)
	was, want, feeds := r.rowsIn(1), r.rowsOfCells(1), 0
	r.carry = func(_ keyspace.ShardID, f *shard.Feed, apply func()) error {
		feeds++
		apply()
		if got := r.rowsIn(1); got != nil && !slices.Equal(got, was) && !slices.Equal(got, want) {
			t.Errorf("for a while the row is %s", got)
		}
		if size := sizeOf(f.Deltas) + sizeOf(f.Subtract); size > oneRowShare*l.chunk {
			t.Errorf("a Feed has %d bytes", size)
		}
		return nil
	}
	r.pass(time.Minute)
	if r.check(); feeds < 2 {
		t.Errorf("the row has come in %d Feeds", feeds)
	}
}

// A feeder withdraws the rows of an older view, so a total that is not of that view leaves a wrong slot behind.
func TestRunningTotalsAreRankedThroughFaults(t *testing.T) {
	totals := `{sources: [{topic: a, ` + events + `, unique: g, aggregates: {g: distinct(g), v: count()}}], window: {global: true}}`
	r := newRegion(t, 3, fileOf(totals, top), usualLimits)
	for i := range 1200 {
		r.put(0, 1000, i%4, i, 0)
	}
	playAtRandom(r, 1)
}
