package keyspace

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/crashfs"
	"github.com/watershed-db/watershed/internal/long"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// sums is the schema of the tests' cells.
var sums = &crdt.Schema{Ops: []crdt.Op{crdt.OpSum}, Spans: true}

// cellOf returns the encoded cell of some records of one event time each.
func cellOf(values ...int64) []byte {
	c := crdt.NewCell(sums)
	for _, v := range values {
		c.Touch(v)
		c.Add(0, crdt.Int(v), crdt.Order{})
	}
	return c.AppendTo(nil)
}

// sets is the schema of the cells of partedCopy.
var sets = &crdt.Schema{Ops: []crdt.Op{crdt.OpDistinct, crdt.OpRecords}}

// setOf returns the encoded cell of the members in [from, to).
func setOf(from, to int) []byte {
	c := crdt.NewCell(sets)
	for i := from; i < to; i++ {
		c.Touch(0)
		c.Add(0, crdt.Text(fmt.Sprint(i, "-member")), crdt.Order{})
		c.Add(1, crdt.Null(), crdt.Order{})
	}
	return c.AppendTo(nil)
}

func testOptions(tb testing.TB, fs vfs.FS) Options {
	return Options{
		Dir: "/store/0", FS: fs, TableBytes: 2 << 10, MaxAge: time.Hour,
		Fatal: func(err error) { tb.Errorf("fatal: %v", err) },
	}
}

type failer interface{ Fatal(args ...any) }

func must[T any](t failer) func(T, error) T {
	return func(v T, err error) T {
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func check(t failer, err error) {
	if err != nil {
		t.Fatal(err)
	}
}

// slotID and twin are the obvious store: maps, written to command by command.
type slotID struct {
	copy  Copy
	time  int64
	key   string
	class uint16
}

type twin struct {
	slots map[slotID][]byte
	meta  map[string]string
}

func twinOf(history []*Writes) *twin {
	w := &twin{map[slotID][]byte{}, map[string]string{}}
	for _, h := range history {
		for _, op := range h.ops {
			w.apply(op)
		}
	}
	return w
}

func (w *twin) apply(op write) {
	switch op.kind {
	case writeAdd:
		for _, d := range op.deltas {
			id := slotID{op.copy, d.Slot.Time, string(d.Slot.Key), d.Slot.Class}
			if old, ok := w.slots[id]; ok {
				sum, err := crdt.MergeCells(nil, old, d.Cell)
				if err != nil {
					panic(err)
				}
				w.slots[id] = sum
			} else {
				w.slots[id] = d.Cell
			}
		}
	case writeReplace:
		for _, d := range op.deltas {
			id := slotID{op.copy, d.Slot.Time, string(d.Slot.Key), d.Slot.Class}
			w.slots[id] = d.Cell
			if d.Cell == nil {
				delete(w.slots, id)
			}
		}
	case writeCut:
		maps.DeleteFunc(w.slots, func(id slotID, _ []byte) bool { return id.copy == op.copy && id.time <= op.cut })
	case writeDropGeneration:
		maps.DeleteFunc(w.slots, func(id slotID, _ []byte) bool { return id.copy.Generation == op.copy.Generation })
	case writePut, writeOverwrite:
		w.meta[string(op.key)] = string(op.value)
	case writePutAll:
		for name := range op.names.All() {
			w.meta[string(op.key)+string(name)] = string(op.value)
		}
	case writeDelete:
		delete(w.meta, string(op.key))
	case writeDeleteRange:
		maps.DeleteFunc(w.meta, func(k, _ string) bool { return string(op.key) <= k && k < string(op.value) })
	}
}

var (
	partedCopy = Copy{Generation: crdt.GenerationID{1}, Origin: "aa"}
	testCopies = []Copy{
		{crdt.GenerationID{1}, "a", 0, "", nil}, {crdt.GenerationID{1}, "a", 1, "", nil}, {crdt.GenerationID{1}, "ab", 0, "", nil},
		{crdt.GenerationID{2}, "a", 0, "", nil}, partedCopy,
	}
	testTimes = []int64{-10, 0, 10, 20, crdt.MaxTime}
	testKeys  = []string{"k1", "k2", "k3", "k4"}
	metaKeys  = [][]byte{MetaKey(nil), MetaKey([]byte("a")), MetaKey([]byte("b")), PeerEntryKey(1), PeerEntryKey(2), PeerEntryKey(300)}
	// namedKeys are below the prefixes of PutAll, which have three bytes.
	namedKeys = [][]byte{MetaKey([]byte("an")), MetaKey([]byte("an1")), MetaKey([]byte("an2")), MetaKey([]byte("ao1")), MetaKey([]byte("ao12"))}
)

func genDelta() *rapid.Generator[crdt.Delta] {
	return rapid.Custom(func(t *rapid.T) crdt.Delta {
		return crdt.Delta{
			Slot: crdt.Slot{
				Time: rapid.SampledFrom(testTimes).Draw(t, "time"), Class: rapid.Uint16Range(0, 2).Draw(t, "class"),
				Key: []byte(rapid.SampledFrom(testKeys).Draw(t, "key")),
			},
			Cell: cellOf(rapid.SliceOfN(rapid.Int64Range(-9, 9), 1, 2).Draw(t, "values")...),
		}
	})
}

func compareDeltas(a, b crdt.Delta) int {
	return cmp.Or(cmp.Compare(a.Slot.Time, b.Slot.Time), bytes.Compare(a.Slot.Key, b.Slot.Key),
		cmp.Compare(a.Slot.Class, b.Slot.Class))
}

// drawDeltas draws the slots of one write, in order.
func drawDeltas(t *rapid.T) []crdt.Delta {
	deltas := rapid.SliceOfNDistinct(genDelta(), 1, 8, func(d crdt.Delta) string { return fmt.Sprint(d.Slot) }).Draw(t, "deltas")
	slices.SortFunc(deltas, compareDeltas)
	return deltas
}

// genWrites draws a command; most add, some delete.
func genWrites(index uint64) *rapid.Generator[*Writes] {
	return rapid.Custom(func(t *rapid.T) *Writes {
		w := &Writes{Index: index, Chain: crdt.Hash{0: byte(index), 15: byte(rapid.Byte().Draw(t, "chain"))}}
		w.LendsCells = index%2 == 0
		for range rapid.IntRange(0, 4).Draw(t, "ops") {
			c := rapid.SampledFrom(testCopies).Draw(t, "copy")
			key := rapid.SampledFrom(metaKeys).Draw(t, "meta key")
			ops := []string{"add", "replace", "add", "add", "replace", "cut", "drop", "generation", "put", "overwrite", "overwrite", "overwrite", "delete", "range",
				"put all", "put all", "range of names"}
			op := rapid.SampledFrom(ops).Draw(t, "op")
			if c == partedCopy && (op == "add" || op == "replace") {
				op = "sets"
			}
			switch op {
			case "sets":
				deltas := drawDeltas(t)
				for i := range deltas {
					from := rapid.IntRange(0, 20).Draw(t, "first member")
					deltas[i].Cell = setOf(from, from+rapid.SampledFrom([]int{0, 1, 2, 3, 4, 5, 6, wideCell}).Draw(t, "members"))
				}
				rapid.SampledFrom([]func(Copy, []crdt.Delta){w.AddInParts, w.AddInParts, w.Add}).Draw(t, "how")(c, deltas)
			case "add":
				w.Add(c, drawDeltas(t))
			case "replace":
				deltas := drawDeltas(t)
				for i := range deltas {
					if rapid.Bool().Draw(t, "deletes") {
						deltas[i].Cell = nil
					}
				}
				w.Replace(c, deltas)
			case "cut":
				w.Cut(c, rapid.SampledFrom(testTimes).Draw(t, "horizon"))
			case "drop":
				w.DropCopy(c)
			case "generation":
				w.DropGeneration(c.Generation)
			case "put":
				w.Put(key, []byte(rapid.StringN(0, 3, 9).Draw(t, "value")))
			case "put all":
				names := new(Names)
				for _, name := range rapid.SliceOfN(rapid.SampledFrom([]string{"", "1", "12", "2"}), 0, 4).Draw(t, "names") {
					names.Add(nil, []byte(name))
				}
				w.PutAll(rapid.SampledFrom(namedKeys).Draw(t, "folder")[:3], names, []byte(rapid.StringN(0, 3, 9).Draw(t, "value")))
			case "range of names":
				from := rapid.IntRange(0, len(namedKeys)-2).Draw(t, "from")
				w.DeleteRange(namedKeys[from], rapid.SampledFrom(namedKeys[from+1:]).Draw(t, "to"))
			case "overwrite":
				w.Overwrite(key, []byte(rapid.StringN(0, 3, 9).Draw(t, "value")))
			case "delete":
				w.Delete(key)
			case "range":
				to := rapid.SampledFrom([][]byte{append(bytes.Clone(key), 0), {key[0] + 1}, PeerEntryKey(2)}).Draw(t, "to")
				if to[0] > key[0]+1 || to[0] == rowOut && key[0] == rowMeta && len(to) > 1 {
					to = []byte{key[0] + 1}
				}
				w.DeleteRange(key, to)
			}
		}
		return w
	})
}

// compare reads a view in every way and holds it against the twin.
func (w *twin) compare(t *rapid.T, v *View) {
	for _, c := range testCopies {
		from, to := rapid.SampledFrom(testTimes).Draw(t, "from"), rapid.SampledFrom(testTimes).Draw(t, "to")
		if rapid.Bool().Draw(t, "all") {
			from, to = crdt.MinTime, crdt.MaxTime
		}
		var want []crdt.Delta
		for id, cell := range w.slots {
			if id.copy == c && from <= id.time && id.time <= to {
				want = append(want, crdt.Delta{Slot: crdt.Slot{Time: id.time, Class: id.class, Key: []byte(id.key)}, Cell: cell})
			}
		}
		slices.SortFunc(want, compareDeltas)
		it := must[*Iter](t)(v.Iter(c, from, to))
		defer func() { check(t, it.Close()) }()
		if last := genDelta().Draw(t, "end").Slot.Key; len(last) > 0 && rapid.Bool().Draw(t, "ends") {
			it.EndAfter(last)
			want = slices.DeleteFunc(want, func(d crdt.Delta) bool {
				tail := appendTail(nil, d.Slot)
				return d.Slot.Time == to && bytes.Compare(tail, last) > 0 && !bytes.HasPrefix(tail, last)
			})
		}
		if rapid.Bool().Draw(t, "omits") {
			low, high := genDelta().Draw(t, "omit from").Slot, genDelta().Draw(t, "omit to").Slot
			it.Omit(low.Time, low.Key, high.Key)
			low.Class, high.Class, high.Time = 0, 0, low.Time
			want = slices.DeleteFunc(want, func(d crdt.Delta) bool {
				return compareDeltas(d, crdt.Delta{Slot: low}) >= 0 && compareDeltas(d, crdt.Delta{Slot: high}) < 0
			})
		}
		if rapid.Bool().Draw(t, "seek") {
			at := genDelta().Draw(t, "seek to")
			i, _ := slices.BinarySearchFunc(want, at, compareDeltas)
			if got := it.SeekGE(at.Slot); got != (i < len(want)) {
				t.Fatalf("%s: seek %+v: %v, want %d of %d", c, at.Slot, got, i, len(want))
			} else if got {
				compareSlot(t, it, want[i])
				compareRest(t, it, want[i+1:])
			}
		} else {
			compareRest(t, it, want)
		}
		for _, d := range want {
			cell, ok, err := v.Slot(c, d.Slot)
			if err != nil || !ok || !bytes.Equal(cell, d.Cell) {
				t.Fatalf("%s: slot %+v: %x %v %v, want %x", c, d.Slot, cell, ok, err, d.Cell)
			}
		}
		absent := genDelta().Draw(t, "probe").Slot
		_, held := w.slots[slotID{c, absent.Time, string(absent.Key), absent.Class}]
		if _, ok, err := v.Slot(c, absent); err != nil || ok != held {
			t.Fatalf("%s: slot %+v: %v %v, want %v", c, absent, ok, err, held)
		}
	}
	w.compareMeta(t, v)
}

func compareSlot(t *rapid.T, it *Iter, want crdt.Delta) {
	s := it.Slot()
	if compareDeltas(crdt.Delta{Slot: s}, want) != 0 || !bytes.Equal(it.Cell(), want.Cell) {
		t.Fatalf("got slot %+v with %x, want %+v with %x", s, it.Cell(), want.Slot, want.Cell)
	}
}

func compareRest(t *rapid.T, it *Iter, want []crdt.Delta) {
	for _, d := range want {
		if !it.Next() {
			t.Fatalf("end before %+v: %v", d.Slot, it.Err())
		}
		compareSlot(t, it, d)
	}
	if it.Next() {
		t.Fatalf("got slot %+v, want the end", it.Slot())
	}
}

// held is a view kept open, and the commands it must show forever.
type held struct {
	view    *View
	history []*Writes
}

// storeModel drives a store by random actions beside the history of commands that it has applied.
type storeModel struct {
	tb          testing.TB
	tableBytes  int64
	ingestBytes int64
	fs          *crashfs.FS
	store       *Store
	history     []*Writes // the replicated log: entry i has index i+1
	views       []held
	checkpoints [][]*Writes // the history of checkpoint i
}

func (m *storeModel) open(t *rapid.T) {
	o := testOptions(m.tb, m.fs)
	o.TableBytes, o.ingestBytes, o.largeBytes = m.tableBytes, m.ingestBytes, len(setOf(0, 4))
	m.store = must[*Store](t)(Open(o))
}

func (m *storeModel) closeViews(t *rapid.T) {
	for _, h := range m.views {
		check(t, h.view.Close())
	}
	m.views = nil
}

// replay applies what the store has lost, as the replicated log would.
func (m *storeModel) replay(t *rapid.T) {
	index, chain := m.store.AppliedIndex()
	if index > uint64(len(m.history)) {
		t.Fatalf("store at %d, log ends at %d", index, len(m.history))
	}
	if index > 0 && m.history[index-1].Chain != chain {
		t.Fatalf("chain %x at %d, want %x", chain, index, m.history[index-1].Chain)
	}
	for _, w := range m.history[index:] {
		check(t, m.store.Apply(w))
	}
}

func (m *storeModel) actions() map[string]func(*rapid.T) {
	return map[string]func(*rapid.T){
		"apply": func(t *rapid.T) {
			w := genWrites(uint64(len(m.history))+1).Draw(t, "command")
			check(t, m.store.Apply(w))
			m.history = append(m.history, w)
		},
		"apply many": func(t *rapid.T) {
			views := rapid.Bool().Draw(t, "with views")
			for range rapid.IntRange(1, 20).Draw(t, "commands") {
				w := genWrites(uint64(len(m.history))+1).Draw(t, "command")
				check(t, m.store.Apply(w))
				m.history = append(m.history, w)
				if views { // leaves a table behind
					check(t, must[*View](t)(m.store.View()).Close())
				}
			}
		},
		"view": func(t *rapid.T) {
			v := must[*View](t)(m.store.View())
			defer func() { check(t, v.Close()) }()
			if v.Index() != uint64(len(m.history)) {
				t.Fatalf("view at %d, want %d", v.Index(), len(m.history))
			}
			twinOf(m.history).compare(t, v)
		},
		"hold view": func(t *rapid.T) {
			m.views = append(m.views, held{must[*View](t)(m.store.View()), slices.Clone(m.history)})
		},
		"look at held view": func(t *rapid.T) {
			if len(m.views) == 0 {
				t.Skip("none")
			}
			h := m.views[0]
			twinOf(h.history).compare(t, h.view)
			m.views = m.views[1:]
			check(t, h.view.Close())
		},
		"get":          func(t *rapid.T) { twinOf(m.history).compareGet(t, m.store) },
		"write behind": func(t *rapid.T) { must[uint64](t)(m.store.awaitWritten()) },
		"flush":        func(t *rapid.T) { check(t, m.store.mu.engine.db.Flush()) },
		"restart": func(t *rapid.T) {
			m.closeViews(t)
			check(t, m.store.Close())
			m.open(t)
			if index, _ := m.store.AppliedIndex(); index != uint64(len(m.history)) {
				t.Fatalf("closed at %d, opened at %d", len(m.history), index)
			}
		},
		"crash": func(t *rapid.T) {
			survive := rapid.SampledFrom([]int{0, 50, 100}).Draw(t, "survive")
			after := m.fs.CrashClone(vfs.CrashCloneCfg{
				UnsyncedDataPercent: survive, RNG: rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)),
			})
			m.closeViews(t)
			check(t, m.store.Close())
			m.fs = after
			m.open(t)
			m.replay(t)
		},
		"checkpoint": func(t *rapid.T) {
			index, chain, err := m.store.Checkpoint(fmt.Sprintf("/checkpoints/%d", len(m.checkpoints)))
			check(t, err)
			if index != uint64(len(m.history)) || index > 0 && chain != m.history[index-1].Chain {
				t.Fatalf("checkpoint at %d, want %d", index, len(m.history))
			}
			m.checkpoints = append(m.checkpoints, slices.Clone(m.history))
		},
		"restore": func(t *rapid.T) {
			if len(m.checkpoints) == 0 {
				t.Skip("none")
			}
			i := rapid.IntRange(0, len(m.checkpoints)-1).Draw(t, "checkpoint")
			check(t, m.store.Restore(fmt.Sprintf("/checkpoints/%d", i)))
			m.history = slices.Clone(m.checkpoints[i])
		},
	}
}

// Whatever is done to a store, it holds what its commands say, once.
func TestAStoreHoldsWhatItsCommandsSayExactlyOnce(t *testing.T) {
	long.FewerChecks(t)
	rapid.Check(t, func(rt *rapid.T) {
		size := rapid.SampledFrom([]int64{2 << 10, 1 << 20}).Draw(rt, "table bytes")
		m := &storeModel{tb: t, tableBytes: size, fs: crashfs.New()}
		m.ingestBytes = rapid.SampledFrom([]int64{1, 500, 0}).Draw(rt, "ingest bytes")
		m.open(rt)
		defer func() {
			m.closeViews(rt)
			check(rt, m.store.Close())
		}()
		rt.Repeat(m.actions())
		v := must[*View](rt)(m.store.View())
		defer func() { check(rt, v.Close()) }()
		twinOf(m.history).compare(rt, v)
	})
}
