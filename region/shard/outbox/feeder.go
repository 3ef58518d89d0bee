package outbox

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// feederPrefix begins the name of a feeder's outlet. No kind of sink has that name.
const feederPrefix = "stage "

// FeederOutlet returns the name of the outlet that feeds along an edge.
func FeederOutlet(edge int) string { return feederPrefix + strconv.Itoa(edge) }

// Feeder is what only the outbox of a feeder has. It is zero in a sink's.
type Feeder struct {
	// Feeds is the number of its plan.Edge.
	Feeds int
	// Fed is the cursor that all shards had when the last plan was done. It is zero before that, and after a Rewind.
	Fed Cursor
	// Base is an applied index. The dirty rows name all that has changed since any view from there on.
	Base uint64
	// Floor is the highest horizon that all shards allowed for the fed stage, when they were last asked.
	Floor int64
	// Eager says that the feeder is idle, and wants the next command that gives it rows to open its plan.
	Eager bool
}

// feederOf returns the Feeder of an outlet that the command at index adds.
func feederOf(outlet string, index uint64) Feeder {
	number, ok := strings.CutPrefix(outlet, feederPrefix)
	stage, err := strconv.Atoi(number)
	if !ok || err != nil {
		return Feeder{}
	}
	return Feeder{Feeds: stage, Base: index, Floor: crdt.MinTime}
}

// Cursor says what a stage holds of one feeding shard: the rows of the windows up to To, as one view of that shard had them.
// The zero Cursor says that it holds nothing.
type Cursor struct {
	Index uint64 // of the view
	Chain uint64 // of the view: the head of its hash chain. A restored shard counts the same indexes again
	To    int64
	// Chunk is 0, unless the stage holds only some of that. Then it is a hash of the last chunk that the stage has.
	Chunk uint64
}

// AppendTo appends the cursor's encoding.
func (c Cursor) AppendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(binary.AppendUvarint(b, c.Index), c.Chain)
	return binary.AppendUvarint(binary.AppendVarint(b, c.To), c.Chunk)
}

// ReadCursor decodes what Cursor.AppendTo wrote.
func ReadCursor(r *catalog.Reader) Cursor {
	return Cursor{r.Uvarint(), r.Fixed64(), r.Varint(), r.Uvarint()}
}

// Behind is a shard that holds as much as the cursor Fed says, under an earlier cursor: the Feeds since then would have been empty.
type Behind struct {
	Shard  keyspace.ShardID
	Cursor Cursor
}

// AppendBehind ends a record or a command with a list, which takes no bytes if it is empty.
func AppendBehind(b []byte, list []Behind) []byte {
	for _, x := range list {
		b = x.Cursor.AppendTo(binary.AppendUvarint(b, uint64(x.Shard)))
	}
	return b
}

// ReadBehind decodes what AppendBehind wrote.
func ReadBehind(r *catalog.Reader) (list []Behind) {
	for r.Err == nil && len(r.B) > 0 {
		list = append(list, Behind{keyspace.ShardID(r.Uint32()), ReadCursor(r)})
	}
	return list
}

// Behind lists the shards that a feeder's last round has skipped, in a view of the store.
func (o *State) Behind(view *keyspace.View, id crdt.GenerationID) (list []Behind, err error) {
	if o.Fed != (Cursor{}) {
		err = readRecord(view, o.records(id, behindRecord), func(r *catalog.Reader) { list = ReadBehind(r) })
	}
	return list, err
}

func (f *Feeder) append(b []byte) []byte {
	if f.Feeds == 0 {
		return b
	}
	return binary.AppendVarint(binary.AppendUvarint(f.Fed.AppendTo(b), f.Base), f.Floor)
}

func (f *Feeder) read(r *catalog.Reader) {
	if f.Feeds > 0 {
		f.Fed, f.Base, f.Floor = ReadCursor(r), r.Uvarint(), r.Varint()
	}
}

// disown makes a feeder account for no cursor that a shard has now.
func (s *Step) disown() {
	if s.Feeds > 0 {
		s.Fed, s.Base = Cursor{}, s.Index
	}
}

// planFeed is OpenBatch for a feeder. A stage takes complete and partial windows alike, so there is one cursor. A plan may have no rows,
// since a Feed also carries watermarks. It never ends below an earlier one, or the next stage would lose rows until they come again.
func (s *Step) planFeed(command Command) {
	c, ok := command.(*Batch)
	least, limit := s.Shown, s.PartialWatermark
	if s.Stage.Window.Kind == keyspace.Global {
		least, limit = GlobalEnd, GlobalEnd
	} else if s.Stage.Plan.FlowOf(s.Feeds).Ahead {
		limit = GlobalEnd - 1
	}
	switch {
	case !ok:
		s.Refuse("the outbox of a feeder takes only a Plan and a FeedDone")
	case s.Open != nil && c.N == s.Last && c.To == s.Open.To:
		s.Duplicate("")
	case s.Open != nil:
		s.Refuse("plan %d is open", s.Last)
	case c.N != s.Last+1:
		s.Refuse("the next plan is %d", s.Last+1)
	case c.To < least || c.To > min(limit, GlobalEnd):
		s.Refuse("it must end in [%d, %d]", least, limit)
	default:
		s.openFeed(c.To)
	}
}

func (s *Step) openFeed(to int64) {
	s.Changed, s.Eager = true, false
	s.Last++
	s.Open = &OpenPlan{To: to, Index: s.Index}
	s.sealMarks()
}

// maxEagerSlots bounds the slots of a command that opens a plan. More are of a backlog, which the feeder passes on window by window.
const maxEagerSlots = 1024

// OpenEagerly ends a command that has changed some slots of an Eager feeder's stage. It opens the plan for them, which saves the
// feeder a commit.
func (s *Step) OpenEagerly(deltas []crdt.Delta) {
	if !s.Eager || s.Open != nil || s.Fed == (Cursor{}) || len(deltas) > maxEagerSlots {
		return
	}
	to := s.Shown
	for i := 0; i < len(deltas) && to < GlobalEnd; i++ {
		if slot := deltas[i].Slot; slot.Time < rows.SweepsTime {
			first, _ := s.Stage.Window.Windows(slot.Time, slot.Class)
			to = max(to, first)
		}
	}
	if to > s.Shown || s.Pending > 0 {
		s.openFeed(to)
	}
}

// FeedDone closes plan n of a feeder, since all shards have a cursor, and records their least floor. If that plan is not open, it only
// records the floor. If the feeder is eager, the next plan opens as soon as it has rows.
func (s *Step) FeedDone(n uint64, at Cursor, behind []Behind, floor int64, eager bool) {
	closes := s.Open != nil && n == s.Last
	switch {
	case closes && (at.Index < s.Open.Index || at.Index >= s.Index || at.To != s.Open.To || at.Chunk != 0):
		s.Refuse("its cursor must end at %d, and be of an index in [%d, %d)", s.Open.To, s.Open.Index, s.Index)
		return
	case !closes && floor == s.Floor:
		s.Duplicate("plan %d is not open", n)
		return
	}
	s.Changed, s.Floor = true, floor
	if closes {
		s.Full, s.Partial, s.Shown, s.Open = at.To, at.To, at.To, nil
		s.Fed, s.Base = at, at.Index
		if s.marking() {
			s.Set(s.records(s.Generation, behindRecord), AppendBehind(nil, behind))
		}
		s.clearMarks(at.Index, at.Index)
		s.cleanUpTo(at.Index)
		s.Eager = eager
		s.OpenEagerly(nil)
	}
}

// FedInline notes that the command has brought its changes to the fed stage itself. The feeder was idle, and its cursor now stands for the
// present rows.
func (s *Step) FedInline() {
	s.sealMarks()
	s.clearMarks(s.Index, s.Index)
	s.Base = s.Index
}

// cleanUpTo removes the dirty rows that have not changed after an index. If those are many, it clears all and stores the others again:
// each deleted key would slow the next readers down.
func (s *Step) cleanUpTo(index uint64) {
	isClean := func(changed uint64) bool { return changed <= index }
	clean := 0
	for _, changed := range s.dirty.index {
		if isClean(changed) {
			clean++
		}
	}
	clears := clean >= manyClean && 2*clean >= len(s.dirty.index)
	var written []window
	for k, changed := range s.dirty.index {
		if isClean(changed) != clears {
			written = append(written, k)
		}
		if isClean(changed) {
			s.dirty.delete(k)
		}
	}
	if clears {
		s.wipe()
	}
	slices.SortFunc(written, compareWindows)
	for _, k := range written {
		s.store(k, s.dirty.index[k])
	}
	s.Note()
}

// manyClean is the least number of dirty rows that are worth the deletion of a range.
const manyClean = 256

// Restart makes a feeder forget how far it has fed, and what it was told.
func (s *Step) Restart() {
	s.Rewind(crdt.MinTime)
	s.Shown, s.Floor = crdt.MinTime, crdt.MinTime
}
