package audit

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/wan/digest"
)

const minute = 60_000

// minutely is a log that has one record in each minute, from the first on. Its values are the records' cells.
type minutely struct {
	Logs
	cells [][]byte
}

func (l minutely) delta(offset int) crdt.Delta {
	return crdt.Delta{Slot: crdt.Slot{Time: int64(offset+1) * minute}, Cell: l.cells[offset]}
}

func (l minutely) Reread(_ context.Context, _ crdt.GenerationID, _ crdt.Source, _ crdt.Point, _ []int64, take func(crdt.Point, []crdt.Delta) error) error {
	for i := range l.cells {
		if err := take(crdt.Point{Offset: int64(i + 1), Watermark: int64(i)*minute + minute/2}, []crdt.Delta{l.delta(i)}); err != nil {
			return err
		}
	}
	return nil
}

// storedCopy answers with the cells in a store.
type storedCopy struct {
	source
	view *keyspace.View
}

func (s storedCopy) ask(_ context.Context, in *peerv1.DigestRequest) (*peerv1.DigestResponse, error) {
	r := digest.Range{Above: in.Page.GetAbove(), Through: in.Page.GetThrough()}
	if in.Page.After != nil {
		r.After = new(fromSlot(in.Page.After))
	}
	cells, err := s.view.Iter(keyspace.Copy{Origin: "eu"}, r.Above, r.Through)
	if err != nil {
		return nil, err
	}
	defer cells.Close()
	p, err := digest.Read(cells, r, int(in.Page.GetCells()), false, func([]byte) string { return "a cell" })
	return &peerv1.DigestResponse{Sum: p.Sum[:], Cells: uint32(p.Cells), Last: toSlot(p.Last), More: p.More, Value: p.Value}, err
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openStore(t *testing.T) *keyspace.Store {
	store, err := keyspace.Open(keyspace.Options{Dir: filepath.Join(t.TempDir(), "store"), Fatal: func(err error) { t.Error(err) }})
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	return store
}

// counted returns the log whose minutes have so many events.
func counted(counts ...int) (l minutely) {
	for _, n := range counts {
		cell := crdt.NewCell(&crdt.Schema{Ops: []crdt.Op{crdt.OpRecords}})
		for range n {
			cell.Touch(0)
		}
		l.cells = append(l.cells, cell.AppendTo(nil))
	}
	return l
}

// copyOf returns a shard that has counted a log.
func copyOf(t *testing.T, l minutely, source crdt.Source) *partCopy {
	store, w := openStore(t), keyspace.Writes{Index: 1}
	for i := range l.cells {
		w.Add(keyspace.Copy{Origin: "eu"}, []crdt.Delta{l.delta(i)})
	}
	check(t, store.Apply(&w))
	view, err := store.View()
	check(t, err)
	t.Cleanup(func() { check(t, view.Close()) })
	return &partCopy{source: storedCopy{view: view}, head: digest.Head{Horizon: crdt.MinTime, Points: crdt.Frontier{source: {Offset: int64(len(l.cells))}}}}
}

func TestARecountExcusesOnlyDifferencesFromBeforeAnUpgrade(t *testing.T) {
	p, err := job.LoadJob("j", []byte(`{name: j, window: {tumbling: 1m},
		sources: [{topic: t, format: json, time: ts, out_of_orderness: 0s, key: [], aggregates: {n: count()}}]}`))
	check(t, err)
	region := &workflow.Runner{Region: "eu"}
	source := crdt.Source{Region: "eu", Topic: "t"}
	for name, c := range map[string]struct {
		held              minutely
		cutover           int64
		differences, gaps int
	}{
		"all is equal":          {counted(1, 1, 1), 2, 0, 0},
		"before the cutover":    {counted(1, 2, 1), 2, 0, 1},
		"after the cutover":     {counted(1, 1, 2), 2, 1, 1},
		"before and after":      {counted(2, 1, 2), 2, 1, 1},
		"a job with no upgrade": {counted(1, 2, 1), 0, 1, 0},
	} {
		r := &recount{
			Auditor: &Auditor{o: Options{Logs: counted(1, 1, 1), Room: func() error { return nil }}, region: region},
			subject: &subject{spec: p.First(), shards: keyspace.ShardRange{Count: 1}, asked: digest.Everything()},
			out:     &report{}, store: openStore(t), above: crdt.MinTime, upgraded: map[crdt.Source]int64{},
			copies: map[keyspace.ShardID]*partCopy{0: copyOf(t, c.held, source)},
		}
		check(t, r.read(t.Context(), reading{source: source, cutover: c.cutover}))
		check(t, r.compare(t.Context()))
		found := r.out.sorted()
		if len(found.Differences) != c.differences || len(found.Gaps) != c.gaps || (c.gaps > 0 && found.Gaps[0].GetEndsByMs() != 2*minute) {
			t.Errorf("%s: %v", name, found)
		}
	}
}
