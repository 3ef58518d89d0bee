// Package outbox tracks which of a generation's rows still have to be written to its sinks. It is the replicated half of a
// transactional outbox; region/flow/emission does the I/O.
//
// An outbox stores no values. A cursor is the window end up to which rows have been written, and a dirty row is one at or below the
// cursor that has changed since. Rows are written in numbered batches: a Batch command records the range of windows (the batch's plan)
// before anything is written, and Done advances the cursor after the sink has committed. So a new leader always knows which batch may
// be in doubt.
//
// The package is deterministic: the shard's state machine passes it commands in log order, and stores what they write.
package outbox

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// MaxDirty bounds the dirty rows of a generation. One more, and the cursors go back below the oldest dirty row instead: everything above
// them is sent again, and sinks skip what they have.
const MaxDirty = 1 << 16

// State is the outbox of one sink writer (outlet) of a generation. Its cursors advance only in a region that writes to the sink. A
// former owner keeps recording dirty rows, which it hands over to its successor.
type State struct {
	// Outlet is the name of the outlet. Unused says that the job lacks it, so that nothing is sent; see Set.
	Outlet string
	Unused bool
	// SharedTarget says that another region was found in the sink's target; see plan.Plan.FallsBackToOwner.
	SharedTarget bool
	// Full is the cursor: windows that end at or below it were sent complete. Those that end above it, up to Partial,
	// were sent incomplete. Partial is never below Full.
	Full, Partial int64
	// Shown is the window end up to which any region may have written rows. It is at least Partial. Between the cursors and Shown, a row
	// that no longer passes `having` is retracted, since the sink may have it. Theirs is the same bound for the other regions alone.
	Shown, Theirs int64
	// From names the former owner while this region waits for its Handover and sends nothing. Since is the index at which the former
	// owner's cursors were taken over, 0 before that. See Inherit.
	From  crdt.RegionID
	Since uint64
	// Until is the epoch that took over from this region, if this region has a Handover of what it had sent until then; else 0.
	Until election.Epoch
	// Last is the number of the latest batch. Open is set until that batch is done.
	Last uint64
	Open *OpenPlan

	// The next four fields are set only if the sink is shared, or was.
	Share *Share
	Corrections
	// Void says that the open plan is cancelled. It stays open until its transaction has ended, and then moves no cursor.
	Void bool
	// Rescan, if not 0, is the log index at which a lost owner was found to have returned. The next batch retracts the rows of sibling
	// generations that this owner left in the sink.
	Rescan uint64

	Release   Release
	releasing Release // of the open plan

	// Unfilled has a bit for each of the outlet's topics, by its place, that may lack the rows from before it was added.
	Unfilled uint64

	Repairs
	Restatements []Restatement // replaced, never modified
	Handoff
	Feeder

	marks changeMarks
	dirty *dirtySet // shared by all versions of the generation: only the applying goroutine may look inside
	// Pending is at least the number of dirty rows and marks, and Oldest at most the lowest window end among them.
	Pending int
	Oldest  int64
}

// New returns the first outbox of a generation of which nothing was sent.
func New() State {
	return State{Outlet: unnamedOutlet, Full: crdt.MinTime, Partial: crdt.MinTime, Shown: crdt.MinTime, Theirs: crdt.MinTime,
		dirty: newDirtySet()}
}

// OpenPlan is a batch in progress.
type OpenPlan struct {
	Partial bool
	To      int64
	Index   uint64 // of the Batch: its rows are made from a view at or above it
}

// Sent returns the window end up to which nothing is left to send. The horizon waits for it.
func (o *State) Sent() int64 {
	if o.From != "" {
		return crdt.MinTime
	}
	sent := o.Full
	if o.Release.ByRow && sent < GlobalEnd {
		sent = min(sent, o.Release.Final)
	}
	sent = o.Share.Skip(sent)
	if o.PendingRepair.Lacks() {
		sent = min(sent, o.Share.Skip(o.PendingRepair.After))
	}
	if o.Pending > 0 {
		return min(sent, below(o.Oldest))
	}
	return sent
}

// Planned returns the window end that the cursors will have reached when the open batch, if any, is done.
func (o *State) Planned() int64 {
	planned := max(o.Full, o.Partial)
	if o.Open != nil && !o.Void {
		planned = max(planned, o.Open.To)
	}
	return planned
}

// MayHaveShown returns Shown as it is once the open plan is done.
func (o *State) MayHaveShown() int64 { return max(o.Shown, o.Planned()) }

// below returns the time before a window end.
func below(end int64) int64 {
	if end == crdt.MinTime || end == crdt.MaxTime {
		return end
	}
	return end - 1
}

// dirtySet holds the dirty rows of a generation: window end and key to the applied index of the last change.
type dirtySet struct {
	index map[window]uint64
	ends  map[int64]int // dirty rows of each window end
	bytes int           // about what they take in memory
	peak  int           // the most rows that index has had
}

const (
	// dirtyRowBytes is about the memory of a dirty row besides its key.
	dirtyRowBytes = 64
	// keptRoom is for how many rows an empty dirtySet keeps its maps, which never shrink.
	keptRoom = 1024
)

func newDirtySet() *dirtySet { return &dirtySet{index: map[window]uint64{}, ends: map[int64]int{}} }

// window is a window of one key.
type window struct {
	end int64
	key string
}

func compareWindows(a, b window) int {
	return cmp.Or(cmp.Compare(a.end, b.end), cmp.Compare(a.key, b.key))
}

func (m *dirtySet) put(k window, index uint64) {
	before := len(m.index)
	m.index[k] = index
	if len(m.index) > before {
		m.ends[k.end]++
		m.bytes += len(k.key) + dirtyRowBytes
		m.peak = max(m.peak, len(m.index))
	}
}

func (m *dirtySet) delete(k window) {
	delete(m.index, k)
	m.ends[k.end]--
	if m.ends[k.end] == 0 {
		delete(m.ends, k.end)
	}
	m.bytes -= len(k.key) + dirtyRowBytes
	if len(m.index) == 0 {
		m.clear()
	}
}

func (m *dirtySet) clear() {
	if m.peak > keptRoom {
		*m = *newDirtySet()
	}
	clear(m.index)
	clear(m.ends)
	m.bytes = 0
}

// DirtyBytes returns about the memory of the dirty rows. Only the applying goroutine may call it, and no command may depend on it.
func (o *State) DirtyBytes() int { return o.dirty.bytes }

// Note recomputes Pending and Oldest.
func (o *State) Note() {
	o.Pending, o.Oldest = len(o.dirty.index), 0
	if o.Pending > 0 {
		o.Oldest = slices.Min(slices.Collect(maps.Keys(o.dirty.ends)))
	}
	all := tally{o.Pending, o.Oldest}.with(o.marks.sealed).with(o.marks.open)
	o.Pending, o.Oldest = all.count, all.oldest
}

func (o *State) dirtyKey(id crdt.GenerationID, end int64, key string) []byte {
	return window{end, key}.appendTo(o.key(id))
}

// endSize is the size of a window end in the name of a dirty row.
const endSize = 8

// appendTo appends what follows the outbox's key in the name of a dirty row.
func (k window) appendTo(b []byte) []byte {
	return append(appendTime(b, k.end), k.key...)
}

func appendTime(b []byte, t int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(t)^1<<63) }

func readTime(b []byte) int64 { return int64(binary.BigEndian.Uint64(b) ^ 1<<63) }

// load loads a stored dirty row, given the part of its name after the outbox's key.
func (o *State) load(name, value *catalog.Reader) {
	end := int64(name.Fixed64() ^ 1<<63)
	o.dirty.put(window{end, string(name.Rest())}, value.Uvarint())
}

// DirtyRows lists the dirty rows in a view of the store, in order of window end and key, at most limit.
func (o *State) DirtyRows(view *keyspace.View, id crdt.GenerationID, limit int) ([]DirtyRow, error) {
	list := slices.Grow([]DirtyRow(nil), min(limit, o.Dirty()))
	err := o.EachDirtyRow(view, id, func(m DirtyRow) bool {
		if len(list) == limit {
			return false
		}
		list = append(list, m.Clone())
		return true
	})
	return list, err
}

// EachDirtyRow calls see with the same rows until it returns false. A Key is valid during the call.
func (o *State) EachDirtyRow(view *keyspace.View, id crdt.GenerationID, see func(DirtyRow) bool) (failed error) {
	for m := range scanStored(view, o.key(id), 0, false, &failed) {
		if !see(DirtyRow{m.end, m.key, m.index}) {
			break
		}
	}
	return failed
}

// Clone returns a copy with its own Key.
func (m DirtyRow) Clone() DirtyRow {
	m.Key = append([]byte{}, m.Key...)
	return m
}

// Append appends all but the dirty rows.
func (o *State) Append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendVarint(binary.AppendVarint(b, o.Full), o.Partial), o.Last)
	b = wire.AppendBool(b, o.Open != nil)
	if o.Open != nil {
		b = binary.AppendUvarint(binary.AppendVarint(wire.AppendBool(b, o.Open.Partial), o.Open.To), o.Open.Index)
	}
	b = wire.AppendBytes(binary.AppendVarint(binary.AppendVarint(b, o.Shown), o.Theirs), o.From)
	return o.Feeder.append(binary.AppendUvarint(binary.AppendUvarint(b, o.Since), uint64(o.Until)))
}

// Read decodes what Append wrote.
func (o *State) Read(r *catalog.Reader) {
	o.Full, o.Partial, o.Last = r.Varint(), r.Varint(), r.Uvarint()
	if r.Bool() {
		o.Open = &OpenPlan{r.Bool(), r.Varint(), r.Uvarint()}
	}
	o.Shown, o.Theirs = r.Varint(), r.Varint()
	o.From, o.Since, o.Until = r.Region(), r.Uvarint(), election.Epoch(r.Uvarint())
	o.Feeder.read(r)
}
