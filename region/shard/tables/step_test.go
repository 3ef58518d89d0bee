package tables

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/crdt/wire"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/shardtest"
)

// shard has a State beside what was written of it.
type shard struct {
	*shardtest.Shard
	state  *State
	leaves bool
}

func newShard(t *testing.T, live ...Live) *shard {
	m := &shard{Shard: shardtest.New(t), state: New()}
	apply(m, "", (*Step).Tell, &Tell{tabledef.IDOf(1, 9), live})
	return m
}

// apply applies a command, which must end as is said, and returns why an operation was refused. What was written must make the
// same State again.
func apply[C any](m *shard, want string, command func(*Step, C), c C) Refusal {
	m.T.Helper()
	m.Ended = ""
	s := m.state.Step(m)
	command(s, c)
	m.state = s.End()
	if !strings.HasPrefix(m.Ended, want) || want == "" && m.Ended != "" {
		m.T.Errorf("%T %+v: %s, want %s", c, c, m.Ended, want)
	}
	if stored := text(Load(m.scan)); stored != text(m.state) {
		m.T.Errorf("%T: what is stored makes\n%s, not\n%s", c, stored, text(m.state))
	}
	return s.Refusal
}

// text prints all of a State that is stored.
func text(t *State) string {
	return fmt.Sprintf("%x %x %x %d %d %d %v %v", t.appendHead(nil), t.Tips.Append(nil), t.sessions.Append(nil), t.Closed, t.Open, t.Beyond,
		t.Told.At(), t.Told.Live())
}

func (m *shard) scan(prefix []byte, each func(name, value *catalog.Reader)) {
	for _, key := range slices.Sorted(maps.Keys(m.Values)) {
		if rest, ok := strings.CutPrefix(key, string(prefix)); ok {
			name, value := reader([]byte(rest)), reader([]byte(m.Values[key]))
			if each(name, value); name.Done() != nil || value.Done() != nil {
				m.T.Errorf("value %q: %v %v", key, name.Err, value.Err)
			}
		}
	}
}

func reader(b []byte) *catalog.Reader { return &catalog.Reader{Reader: wire.Reader{B: b}} }

// rows returns how many values of tables there are.
func (m *shard) rows() (n int) {
	for key := range m.Values {
		if strings.HasPrefix(key, string(nameOf(kindValue))) {
			n++
		}
	}
	return n
}

func (m *shard) ForPeers(table.Actor, table.Tip) {}

func (m *shard) Leaves() bool { return m.leaves }

var (
	clicks = Live{tabledef.IDOf(1, 1), tabledef.Def{Name: "clicks", Type: tabledef.Counter, MaxBytes: 1 << 10}}
	tags   = Live{tabledef.IDOf(1, 2), tabledef.Def{Name: "tags", Type: tabledef.Set, MaxBytes: 60}}
)

// add adds an element to the set of key k, as operation n of a session.
func add(n uint64, element string) *Write {
	o := table.Op{ID: table.ID{Session: table.SessionID{Born: 1000, Nonce: 7}, Sequence: n}, Kind: table.Insert, Data: []byte(element)}
	return &Write{1, tags.ID, table.TypeSet, crdt.Text("k").AppendKey(nil), o, 1500, table.Limits{MaxAhead: 1000, Open: 1, Gaps: 1}}
}

// refused applies a write that is refused.
func refused(m *shard, w *Write) Refusal {
	s := m.state.Step(m)
	s.Write(w)
	m.state = s.End()
	return s.Refusal
}

// Each reason has its case, and what was refused leaves nothing.
func TestARefusedWriteHasItsReasonAndLeavesNothing(t *testing.T) {
	for want, change := range map[Refusal]func(m *shard, w *Write){
		RefusedOperation: func(_ *shard, w *Write) { w.Op.Kind = table.Increment },
		RefusedAhead:     func(_ *shard, w *Write) { w.Op.ID.Session.Born = 3000 },
		RefusedExpired:   func(m *shard, _ *Write) { apply(m, "", (*Step).Close, &Close{1, 1001}) },
		RefusedSessions:  func(_ *shard, w *Write) { w.Op.ID.Session.Nonce, w.Op.ID.Sequence = 8, 1 },
		RefusedGaps:      func(_ *shard, w *Write) { w.Op.ID.Sequence = 9 },
		RefusedSize:      func(_ *shard, w *Write) { w.Op.Data = make([]byte, 60) },
		RefusedActor:     func(_ *shard, w *Write) { w.Actor = 2 },
		RefusedDropped:   func(_ *shard, w *Write) { w.Table = tabledef.IDOf(1, 3) },
		RefusedUnknown:   func(_ *shard, w *Write) { w.Table = tabledef.IDOf(1, 10) },
	} {
		t.Run(want.String(), func(t *testing.T) {
			m := newShard(t, clicks, tags)
			apply(m, "", (*Step).Begin, &Begin{Actor: 1})
			apply(m, "", (*Step).Write, add(1, "a"))
			apply(m, "duplicate", (*Step).Write, add(1, "a"))
			apply(m, "", (*Step).Write, add(3, "c"))
			w := add(2, "b")
			change(m, w)
			before := maps.Clone(m.Values)
			if got := refused(m, w); got != want || !maps.Equal(m.Values, before) {
				t.Errorf("%v (%s)", got, m.Ended)
			}
		})
	}
	m := newShard(t, tags)
	apply(m, "", (*Step).Begin, &Begin{Actor: 1})
	m.leaves = true
	if got := apply(m, "the region is leaving", (*Step).Write, add(1, "a")); got != RefusedActor {
		t.Error(got)
	}
}

// TestDroppedTablesTakeTheirValues: and what other regions still bring of one counts for their tips alone.
func TestDroppedTablesTakeTheirValues(t *testing.T) {
	m := newShard(t, clicks, tags)
	apply(m, "", (*Step).Begin, &Begin{Actor: 1})
	apply(m, "", (*Step).Write, add(1, "a"))
	apply(m, "", (*Step).Tell, &Tell{tabledef.IDOf(1, 10), []Live{tags}})
	if m.rows() != 1 {
		t.Errorf("%d values when another table was dropped", m.rows())
	}
	apply(m, "duplicate", (*Step).Tell, &Tell{tabledef.IDOf(1, 10), nil})
	apply(m, "", (*Step).Tell, &Tell{tabledef.IDOf(1, 11), nil})
	w := add(2, "b")
	apply(m, "", (*Step).Forward, &Forward{2, table.Tip{Position: 1}, &Op{w.Table, w.Type, w.Key, w.Op}})
	if m.rows() != 0 || m.state.Tips[2].Position != 1 {
		t.Errorf("%d values of a table that was dropped, marks %v", m.rows(), m.state.Tips)
	}
	apply(m, "table", (*Step).Tell, &Tell{tabledef.IDOf(1, 12), []Live{tags}})
}

// TestACopyCountsOnceItIsAdopted: then a key has what both copies hold, and merging leaves one row of it.
func TestACopyCountsOnceItIsAdopted(t *testing.T) {
	m, from := newShard(t, tags), newShard(t, tags)
	apply(m, "", (*Step).Begin, &Begin{Actor: 1})
	apply(m, "", (*Step).Write, add(1, "a"))
	apply(from, "", (*Step).Begin, &Begin{Actor: 2})
	w := add(1, "b")
	w.Actor, w.Op.ID.Session.Nonce = 2, 8
	apply(from, "", (*Step).Write, w)
	row := RowName(w.Table, w.Key)
	holds := func() int {
		v, ok := m.state.Step(m).value(row, table.TypeSet)
		if !ok {
			t.Fatal("no set")
		}
		return len(v.(*table.Set).Elements())
	}
	apply(m, "", (*Step).Stage, &Stage{})
	rows := []Row{{row, []byte(from.Values[string(nameOf(kindValue, row))])}}
	apply(m, "chunk 0 is missing", (*Step).Chunk, &Chunk{1, 1, rows, nil})
	apply(m, "", (*Step).Chunk, &Chunk{1, 0, rows, from.state.sessions.Append(nil)})
	if n := holds(); n != 1 {
		t.Errorf("%d elements before the copy is adopted", n)
	}
	apply(m, "", (*Step).Adopt, &Adopt{1, 1, 0, from.state.Tips})
	if n := holds(); n != 2 {
		t.Errorf("%d elements when it is", n)
	}
	apply(m, "copy 1 is being merged", (*Step).Stage, &Stage{})
	apply(m, "", (*Step).Merge, &Merge{1, nil, row, true, [][]byte{row}})
	if n := holds(); n != 2 || m.state.Staged != nil || m.rows() != 1 {
		t.Errorf("%d elements when it is merged, in %d rows", n, m.rows())
	}
	apply(m, "duplicate", (*Step).Forward, &Forward{2, from.state.Tips[2], &Op{w.Table, w.Type, w.Key, w.Op}})
}
