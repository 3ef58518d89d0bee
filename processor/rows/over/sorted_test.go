package over_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/over"
)

// score is a row of a leaderboard. Points of 0 are null.
type score struct{ points, v int64 }

// leaderboard is a sorted over with the values a and b. It follows its changes as a feeder does.
type leaderboard struct {
	t      *testing.T
	over   string
	plan   *plan.Plan
	stage  *plan.Stage
	scores map[int64]score // by id

	stored [][]crdt.Delta
	cache  *over.FrameCache
	view   uint64
	held   map[string]rowstest.Row
}

func newLeaderboard(t *testing.T, order, values string) *leaderboard {
	t.Helper()
	members := fmt.Sprintf("{order_by: [%s], values: {%s}}", order, values)
	j, err := job.LoadJob("over.yaml", fmt.Appendf(nil, `{name: j, retention: forever, over: %s, select: {a: a, b: b, id: id, v: v},
		stages: {scores: {window: {global: true}, sources: [{topic: l, format: json, time: ts, key: [k, id], aggregates: {points: max(points), v: max(v)}}]}},
		sources: [{stage: scores, key: [k]}]}`, members))
	if err != nil {
		t.Fatal(err)
	}
	stage := j.StageAt(1)
	return &leaderboard{t: t, over: members, plan: j, stage: stage, scores: map[int64]score{}, stored: [][]crdt.Delta{nil},
		cache: over.NewFrameCache(stage, 0, nil), held: map[string]rowstest.Row{}}
}

func (l *leaderboard) slots() [][]crdt.Delta {
	relay := relay.New(l.plan, l.stage.Edges[0], 0, 1)
	for id, s := range l.scores {
		row := rows.Row{Start: crdt.MinTime, End: crdt.MaxTime, Time: crdt.MaxTime - 1, Key: crdt.Int(id).AppendKey(nil),
			KeyValues: []crdt.Value{crdt.Int(1), crdt.Int(id)}, Values: []crdt.Value{crdt.Null(), crdt.Int(s.v)}}
		if s.points != 0 {
			row.Values[0] = crdt.Int(s.points)
		}
		relay.Add(&row)
	}
	return [][]crdt.Delta{relay.Drain(0)}
}

// follow brings the held rows up to date with the scores. It returns how many it has withdrawn, and how often cursors have moved.
func (l *leaderboard) follow(bySlots bool) (withdrawn, moves int) {
	l.t.Helper()
	is := l.slots()
	marks := rowstest.MarksOf(l.stage, lists.Map(l.stored, l.withoutParts), lists.Map(is, l.withoutParts))
	l.view++
	for i, m := range marks {
		marks[i].Any = !bySlots
		l.cache.Note(l.view, lists.Map(m.Slots, func(s crdt.Slot) crdt.Delta {
			return crdt.Delta{Slot: crdt.Slot{Key: keyspace.AppendPart(slices.Clone(s.Key), 0)}}
		}))
	}
	to := rowstest.Following(l.held)
	withdraw := to.Withdraw
	to.Withdraw = func(r *rows.Row) error { withdrawn++; return withdraw(r) }
	reader := over.NewReader(l.stage, rowstest.StoreOf(is, &moves), nil)
	reader.CacheFrames(l.cache, l.view)
	err := reader.Changes(rows.Past{Store: rowstest.StoreOf(l.stored, &moves)}, marks, rows.Everything(), to)
	if err != nil || !maps.Equal(l.held, rowstest.AllRows(l.t, l.stage, is)) {
		l.t.Fatalf("%s: after %d rounds the rows differ: %v", l.over, l.view, err)
	}
	l.stored = is
	return withdrawn, moves
}

func (l *leaderboard) withoutParts(deltas []crdt.Delta) []crdt.Delta {
	return lists.Map(deltas, func(d crdt.Delta) crdt.Delta {
		d.Slot.Key = l.stage.Keys().WithoutPart(d.Slot.Key)
		return d
	})
}

// naive looks at all scores for one frame of one of them. ids are in order.
func (l *leaderboard) naive(f plan.Frame, ids []int64, own int) crdt.Value {
	var values, before []int64
	for i, id := range ids {
		away := l.place(id) - l.place(ids[own])
		if away < 0 {
			before = append(before, away)
		}
		if !f.ByTime {
			away = int64(i - own)
		}
		bothNull := f.ByTime && away == 0 && l.scores[id].points == 0 // as in PostgreSQL, any range around null has its peers
		if v := l.scores[id].v; (bothNull || (away >= f.From && away <= f.To)) && v != 0 {
			values = append(values, v)
		}
	}
	switch f.Ranks {
	case plan.RankOfRow:
		return crdt.Int(int64(len(before) + 1))
	case plan.RankOfPeers:
		return crdt.Int(int64(len(slices.Compact(before)) + 1))
	}
	return naiveAggregate(f.Op.String(), values)
}

// place returns a number that rises with the order of the scores.
func (l *leaderboard) place(id int64) int64 {
	switch key, points := l.stage.Over().OrderBy[0], l.scores[id].points; {
	case points == 0 && key.NullsFirst:
		return -1 << 60
	case points == 0:
		return 1 << 60
	case key.Descending:
		return -points
	default:
		return points
	}
}

// checkValues compares the rows with those of naive. Peers are in the order of their names, and so of their ids.
func (l *leaderboard) checkValues() {
	ids, seen := lists.SortedKeys(l.scores), 0
	slices.SortStableFunc(ids, func(a, b int64) int { return cmp.Compare(l.place(a), l.place(b)) })
	err := over.NewReader(l.stage, rowstest.StoreOf(l.stored, new(int)), nil).Rows(rows.Everything(), func(r *rows.Row) error {
		for i, f := range l.stage.Over().Frames {
			if want := l.naive(f, ids, seen); r.Values[i] != want || r.Values[2].Int() != ids[seen] {
				return fmt.Errorf("row %d is %v, want %s = %v for id %d", seen, r.Values, f.Name, want, ids[seen])
			}
		}
		seen++
		return nil
	})
	if err != nil || seen != len(ids) {
		l.t.Fatalf("%s: %d of %d rows: %v", l.over, seen, len(ids), err)
	}
}

func anySortedFrame(rng *rand.Rand) string {
	pick := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	to := []int{0, rng.IntN(13) - 6}[rng.IntN(2)]
	bounded, running := fmt.Sprint(to-rng.IntN(12), ", ", to), fmt.Sprint("unbounded, ", to)
	frame := fmt.Sprintf("{of: %s(v), where: v != 0, %s: [%s]}", pick("sum", "count", "min", "max", "first", "last", "distinct"),
		pick("rows", "range"), pick(bounded, bounded, bounded, running, running, "unbounded, unbounded"))
	return pick("rank()", "dense_rank()", frame, frame, frame, frame)
}

func TestSortedFramesFollowRowsThatComeMoveAndGo(t *testing.T) {
	const players = 150
	seeds := uint64(24)
	if long.Wanted() {
		seeds = 100
	}
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(seed, 4))
		order := fmt.Sprintf("{by: points, order: %s, nulls: %s}", []string{"ascending", "descending"}[seed%2], []string{"first", "last"}[seed/2%2])
		l := newLeaderboard(t, order, fmt.Sprintf("a: %s, b: %s", anySortedFrame(rng), anySortedFrame(rng)))
		least := []int64{-100, 1, 1 << 43}[seed%3] // large numbers share their positions
		change := func() {
			id := rng.Int64N(players)
			s := l.scores[id]
			switch kind := rng.IntN(16); {
			case kind == 0:
				s.points = 0
			case kind < 4 || s.points == 0:
				s = score{least + rng.Int64N(250), rng.Int64N(7)}
			case kind < 6:
				delete(l.scores, id)
				return
			case kind < 9:
				s.v = rng.Int64N(7)
			default:
				s.points += rng.Int64N(21) - 10
			}
			l.scores[id] = s
		}
		for _, changes := range []int{2 * players, 1, 1, 2, 2, 3, 30, 1, 2, 3, 5} {
			for range changes {
				change()
			}
			l.follow(rng.IntN(9) > 0)
		}
		l.checkValues()
	}
}

func TestASortedChangeCostsTheRowsThatItChanges(t *testing.T) {
	const size, middle, fewMoves = 1600, 800, 500
	for _, c := range []struct {
		values   string
		id       int64
		becomes  score
		corrects int
	}{
		{"a: rank(), b: dense_rank()", middle, score{10*middle + 35, 1}, 4},
		{"a: count(), b: sum(v)", middle, score{10*middle - 35, 1}, 4},
		{"a: rank(), b: {of: count(), rows: [unbounded, unbounded]}", middle, score{10*middle + 35, 1}, 4},
		{"a: rank(), b: max(v)", middle, score{10 * middle, 0}, 1},
		{"a: rank(), b: sum(v)", -1, score{10*size - 25, 1}, 2},
		{"a: dense_rank(), b: min(v)", -1, score{10 * middle, 2}, 0},
		{"a: lag(id), b: lead(id)", 100, score{10*size - 95, 1}, 5},
		{"a: {of: sum(v), range: [-20, 10]}, b: lag(v)", middle, score{10 * middle, 2}, 4},
	} {
		l := newLeaderboard(t, "points", c.values)
		for id := int64(1); id < size; id++ {
			l.scores[id] = score{10 * id, 1}
		}
		l.follow(true)
		names := lists.SortedKeys(l.held)
		l.scores[c.id] = c.becomes
		if withdrawn, moves := l.follow(true); withdrawn != c.corrects || moves > fewMoves {
			t.Errorf("%+v: it corrects %d rows after %d moves", c, withdrawn, moves)
		}
		if c.id > 0 && !slices.Equal(names, lists.SortedKeys(l.held)) {
			t.Errorf("%+v: a row has changed its key", c)
		}
	}
}

func TestTheRowsThatAreSortedInMemoryAreBounded(t *testing.T) {
	for points, fails := range map[int64]bool{1: true, 300: false} {
		l := newLeaderboard(t, `points, "repeat('xxxxxxxxxx', 100000)"`, "a: rank(), b: max(v)")
		for id := range int64(300) {
			l.scores[id] = score{points: 1 + id%points, v: 1}
		}
		err := over.NewReader(l.stage, rowstest.StoreOf(l.slots(), new(int)), nil).Rows(rows.Everything(), func(*rows.Row) error { return nil })
		if (err != nil) != fails || (fails && !strings.Contains(err.Error(), "more than 256 MiB")) {
			t.Errorf("with %d different points: %v", points, err)
		}
	}
}
