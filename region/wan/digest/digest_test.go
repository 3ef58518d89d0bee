package digest

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

var unlimited = Budget{Bytes: math.MaxInt64, Differences: math.MaxInt}

// cells is a copy in memory, in slot order.
type cells []crdt.Delta

type cursor struct {
	cells
	at int
}

func (c *cursor) SeekGE(s crdt.Slot) bool {
	c.at, _ = c.find(s)
	return c.at < len(c.cells)
}

func (c *cursor) Next() bool {
	c.at++
	return c.at < len(c.cells)
}

func (c *cursor) Slot() crdt.Slot { return c.cells[c.at].Slot }
func (c *cursor) Cell() []byte    { return c.cells[c.at].Cell }
func (c *cursor) Err() error      { return nil }

func (c cells) find(s crdt.Slot) (int, bool) {
	return slices.BinarySearchFunc(c, s, func(d crdt.Delta, s crdt.Slot) int { return crdt.CompareSlots(d.Slot, s) })
}

func (c cells) page(r Range, limit int) (Page, error) {
	return Read(&cursor{cells: c}, r, limit, false, func(cell []byte) string { return fmt.Sprintf("%x", cell) })
}

type record struct {
	time int64
	key  byte
}

// world is a job's window, and its sources' logs.
type world struct {
	window   keyspace.Window
	lateness int64
	logs     [][]record
}

var windows = []keyspace.Window{
	{Kind: keyspace.Tumbling, Size: 10}, {Kind: keyspace.Tumbling, Size: 10, Offset: 3}, {Kind: keyspace.Hopping, Size: 20, Every: 5},
	{Kind: keyspace.Hopping, Size: 17, Every: 5}, {Kind: keyspace.Cumulative, Size: 20, Every: 5}, {Kind: keyspace.Session, Size: 7},
	{Kind: keyspace.Global},
}

func randomLog(r *rand.Rand, log []record, n int) []record {
	for log = slices.Clone(log); len(log) < n; {
		log = append(log, record{int64(2*len(log)) - r.Int64N(1+r.Int64N(60)), byte(r.IntN(4))})
	}
	return log
}

// region is a copy that has read some of each log, in batches of its own.
type region struct {
	Head
	cells cells
	marks map[crdt.Mark]bool
}

// read returns a region that has read so many records of each log. It does not know a log with a count below 0.
func (w world) read(t *testing.T, r *rand.Rand, counts []int, horizon int64) *region {
	out := &region{Head: Head{Horizon: horizon, Points: crdt.Frontier{}, Passed: crdt.Frontier{}}, marks: map[crdt.Mark]bool{}}
	schema := &crdt.Schema{Ops: []crdt.Op{crdt.OpSum}, Spans: w.window.Kind == keyspace.Session}
	for _, i := range r.Perm(len(w.logs)) {
		if counts[i] < 0 {
			continue
		}
		source := crdt.Source{Region: "a", Topic: "events", Partition: int32(i)}
		at := crdt.FirstPoint(source, 0)
		for offset, x := range w.logs[i][:counts[i]] {
			out.marks[at.Mark()] = true
			time, class, ok := w.window.Place(x.time, at.Watermark, w.lateness)
			outcome := crdt.Late
			if ok {
				outcome = crdt.Counted
			}
			at.Step(int64(offset), crdt.Hash{1, byte(x.time), x.key}, max(at.Watermark, x.time-3), outcome)
			if ok && time > horizon {
				cell := crdt.NewCell(schema)
				cell.Touch(x.time)
				cell.Add(0, crdt.Int(x.time), crdt.Order{})
				out.add(t, crdt.Delta{Slot: crdt.Slot{Time: time, Class: class, Key: []byte{x.key}}, Cell: cell.AppendTo(nil)})
			}
		}
		out.Points[source] = at
	}
	return out
}

func (c *region) add(t *testing.T, d crdt.Delta) {
	i, found := c.cells.find(d.Slot)
	if !found {
		c.cells = slices.Insert(c.cells, i, d)
		return
	}
	var err error
	c.cells[i].Cell, err = crdt.MergeCells(nil, c.cells[i].Cell, d.Cell)
	if err != nil {
		t.Fatal(err)
	}
}

func (c *region) meet(other *region) {
	for source, p := range other.Points {
		if c.marks[p.Mark()] {
			c.Passed[source] = p
		}
	}
}

func TestRegionsAtAnyPointsAndHorizonsNeverDiffer(t *testing.T) {
	compared, refused := map[keyspace.Window]int64{}, map[error]int{}
	for seed := range uint64(6000) {
		r := rand.New(rand.NewPCG(seed, 0))
		w := world{window: windows[r.IntN(len(windows))], lateness: r.Int64N(3) * 8}
		for range 1 + r.IntN(3) {
			w.logs = append(w.logs, randomLog(r, nil, 60))
		}
		other := w
		other.logs = slices.Clone(w.logs)
		if r.IntN(10) == 0 { // a log was cut, and written again
			other.logs[0] = randomLog(r, w.logs[0][:r.IntN(30)], 60)
		}
		var own, theirs []int
		for range w.logs {
			own, theirs = append(own, r.IntN(63)-2), append(theirs, r.IntN(63)-2)
			if last := len(own) - 1; r.IntN(2) == 0 { // idle, or level
				theirs[last] = own[last]
			}
		}
		a, b := w.read(t, r, own, r.Int64N(90)-60), other.read(t, r, theirs, r.Int64N(90)-60)
		a.meet(b)
		b.meet(a)
		overlap, err := Overlap(a.Head, b.Head, w.lateness)
		if refused[err]++; err != nil {
			continue
		}
		found, err := Compare(a.cells.page, b.cells.page, overlap, unlimited)
		if err != nil || len(found.Differences) > 0 {
			t.Fatalf("seed %d: %+v at %v and %v, in %+v: %+v, %v", seed, w.window, own, theirs, overlap, found.Differences, err)
		}
		compared[w.window] += found.Cells
	}
	for _, w := range windows {
		if compared[w] < 500 {
			t.Errorf("%+v: only %d cells were compared", w, compared[w])
		}
	}
	if refused[ErrSources] == 0 || refused[ErrHistory] == 0 || refused[nil] < 5000 {
		t.Errorf("pairs by why they were not compared: %v", refused)
	}
}

func TestOverlapGoesByTheSourcesThatStandApart(t *testing.T) {
	busy, idle := crdt.Source{Topic: "busy"}, crdt.Source{Topic: "idle"}
	at := func(offset, watermark int64) crdt.Point {
		return crdt.Point{Offset: offset, Watermark: watermark, Counts: crdt.Counts{uint64(offset)}}
	}
	behind := Head{Horizon: 10, Points: crdt.Frontier{busy: at(5, 100), idle: at(1, 20)}}
	ahead := Head{Horizon: 30, Points: crdt.Frontier{busy: at(9, 200), idle: at(1, 20), {Topic: "new"}: {}}, Passed: crdt.Frontier{busy: at(5, 100)}}
	if got, err := Overlap(behind, ahead, 7); got != (Range{Above: 30, Through: 93}) || err != nil {
		t.Errorf("beside an idle source and an unread one: %+v, %v", got, err)
	}
	ended := Head{Horizon: 10, Points: crdt.Frontier{busy: at(5, 100).End(), idle: at(1, 20)}}
	if got, err := Overlap(behind, ended, 7); got != (Range{Above: 10, Through: crdt.MaxTime}) || err != nil {
		t.Errorf("at the same offsets: %+v, %v", got, err)
	}
	ahead.Meaning[0] = 1
	if _, err := Overlap(behind, ahead, 7); !errors.Is(err, ErrMeaning) {
		t.Errorf("with another meaning: %v", err)
	}
}

// many returns cells in windows of a thousand.
func many(n int) (out cells) {
	for i := range n {
		out = append(out, crdt.Delta{Slot: crdt.Slot{Time: int64(i / 1000), Key: fmt.Appendf(nil, "%04d", 2*(i%1000))}, Cell: []byte{7}})
	}
	return out
}

func TestADifferenceIsNarrowedDownToItsCell(t *testing.T) {
	same := many(70_000)
	for _, i := range []int{0, 1, 999, 1000, 28_339, 28_340, 28_341, len(same) - 1} { // the first page ends at 28,340
		slot := same[i].Slot
		changed, moved := slices.Clone(same), slices.Clone(same)
		changed[i].Cell = []byte{6}
		moved[i].Slot.Key = append(slices.Clone(slot.Key[:3]), slot.Key[3]+1)
		for _, x := range []struct {
			name string
			a, b cells
			want [2]string
		}{
			{"a byte of the cell", same, changed, [2]string{"07", "06"}},
			{"a byte of the key", same, moved, [2]string{"07", ""}},
			{"missing there", same, slices.Delete(slices.Clone(same), i, i+1), [2]string{"07", ""}},
			{"missing here", slices.Delete(slices.Clone(same), i, i+1), same, [2]string{"", "07"}},
		} {
			asked := 0
			found, err := Compare(x.a.page, func(r Range, limit int) (Page, error) {
				asked++
				return x.b.page(r, limit)
			}, Everything(), unlimited)
			if d := found.Differences; err != nil || len(d) != 1 || !sameSlot(d[0].Slot, slot) || d[0].Values != x.want || asked > 50 {
				t.Errorf("cell %d, %s: %+v after %d pages, %v", i, x.name, d, asked, err)
			}
		}
	}
}

func TestACopyThatEndsWithAPageDiffersFromALongerOne(t *testing.T) {
	same := many(30_000)
	first, _ := same.page(Everything(), PageCells)
	found, err := Compare(same[:first.Cells].page, same.page, Everything(), Budget{Bytes: math.MaxInt64, Differences: 1})
	if d := found.Differences; err != nil || len(d) != 1 || !sameSlot(d[0].Slot, same[first.Cells].Slot) {
		t.Errorf("%+v, %v", d, err)
	}
}

func TestAnExcusedSlotHidesNoOtherDifference(t *testing.T) {
	all := many(100)
	budget := unlimited
	budget.Excused = func(s crdt.Slot) bool { return sameSlot(s, all[10].Slot) }
	found, err := Compare(slices.Delete(slices.Clone(all), 10, 12).page, all.page, Everything(), budget)
	if d := found.Differences; err != nil || len(d) != 1 || !sameSlot(d[0].Slot, all[11].Slot) {
		t.Errorf("%+v, %v", d, err)
	}
}

func TestAComparisonContinuesWhereItsBudgetEnded(t *testing.T) {
	same := many(70_000)
	var equal, visits int64
	for rest := Everything(); !rest.Empty(); visits++ {
		found, err := Compare(same.page, same.page, rest, Budget{Bytes: 1, Differences: 1})
		if err != nil || len(found.Differences) > 0 {
			t.Fatal(found, err)
		}
		equal, rest = equal+found.Cells, found.Rest
	}
	if equal != 70_000 || visits != 3 {
		t.Errorf("%d cells in %d visits", equal, visits)
	}
}

func BenchmarkRead(b *testing.B) {
	c := many(PageCells)
	for b.Loop() {
		p, _ := c.page(Everything(), PageCells)
		b.SetBytes(p.Bytes)
	}
}
