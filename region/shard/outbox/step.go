package outbox

import (
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// Shard is the state machine, as a command on an outbox sees it. A command counts as applied unless it calls Duplicate or Refuse.
type Shard interface {
	Set(key, value []byte)
	// Marks returns the list of the names that get a value below a prefix. It is valid until the next write.
	Marks(prefix, value []byte) *keyspace.Names
	Clear(from, to []byte)
	// Wipe is like Clear, but also removes what the command has set.
	Wipe(from, to []byte)

	Duplicate(reason string, args ...any)
	Refuse(reason string, args ...any)
}

// Sources says how far a generation's sources are.
type Sources interface {
	// Reached reports whether the shard is at or above the given point of every source.
	Reached(at crdt.Frontier) bool
	// Latest returns the greatest time that a source is known to have reached, crdt.MinTime for none.
	Latest() int64
	// SourcePoints returns the points of all sources, in order.
	SourcePoints() []crdt.SourcePoint
}

// Step applies one command to the outbox of a generation.
type Step struct {
	Shard
	*State       // the next one
	Changed bool // by the command: else it leaves the generation alone

	Stretches keyspace.Stretches // of the sessions that Touch looks up; may be nil
	SetCache  rows.SetCache      // the same for global windows

	Generation                  crdt.GenerationID
	Stage                       *plan.Stage   // whose rows the outbox sends
	Seams                       []plan.Seam   // of its join
	Delivery                    plan.Delivery // of a sink's outlet
	Held                        bool          // see shard.State.Held
	AwaitsCutover               bool          // see shard.State.AwaitsCutover
	Sources                     Sources
	Index                       uint64 // of the command
	Horizon                     int64
	Watermark, PartialWatermark int64          // the next ones
	Emits                       bool           // the region sends the outbox's rows
	Owns                        bool           // it owns the shard
	AwaitsSibling               bool           // see shard.State.AwaitsSibling
	Epoch                       election.Epoch // that the region has promised
	Format                      uint32         // in force

	prefix, free          []byte   // for store: what the outbox's keys begin with, and memory for more
	markPrefix, markValue []byte   // for mark
	marked                []window // by this command, if the outbox notesBirths
}

// store stores the index of a row's last change; 0 says that it is not dirty. A command may store many, so they share memory.
func (s *Step) store(k window, changed uint64) {
	if s.prefix == nil {
		s.prefix = s.key(s.Generation)
	}
	s.storeUnder(s.prefix, k, changed)
}

func (s *Step) storeUnder(prefix []byte, k window, changed uint64) {
	if size := len(prefix) + endSize + len(k.key) + binary.MaxVarintLen64; size > cap(s.free)-len(s.free) {
		s.free = make([]byte, 0, max(size, min(2*cap(s.free), 64<<10)))
	}
	start := len(s.free)
	s.free = k.appendTo(append(s.free, prefix...))
	key, value := slices.Clip(s.free[start:]), []byte(nil)
	if changed > 0 {
		s.free = binary.AppendUvarint(s.free, changed)
		value = slices.Clip(s.free[start+len(key):])
	}
	s.Set(key, value)
}

// tracks reports whether the outbox notes the changes of a row.
func (s *Step) tracks(k window) bool {
	switch {
	case s.mayGainRows():
		return true
	case s.Share.ByOffset():
		return s.Share.ServesRow(k.end, []byte(k.key))
	}
	return s.Share.Serves(k.end)
}

// mayGainRows reports whether a decision is pending that may give the outbox rows which are not its own yet.
func (s *Step) mayGainRows() bool { return s.AwaitsCutover || s.Role == Prepared }

func (s *Step) markDirty(k window) {
	if !s.tracks(k) {
		return
	}
	if s.marking() {
		s.marks.altered = s.Index
		s.mark(k, k.end)
		if s.notesBirths() {
			s.marked = append(s.marked, k)
		}
		return
	}
	if len(s.dirty.index) >= MaxDirty && s.dirty.index[k] == 0 {
		s.overflow(below(min(s.Oldest, k.end)))
		return
	}
	s.dirty.put(k, s.Index)
	s.store(k, s.Index)
	if s.Pending == 0 || k.end < s.Oldest {
		s.Oldest = k.end
	}
	s.Pending = len(s.dirty.index)
}

// Rewind takes the cursors back to t, forgets all dirty rows, and cancels the open plan: whatever ends above t is sent again.
func (s *Step) Rewind(t int64) {
	if s.Dirty() > 0 {
		s.wipe()
	}
	s.wipeMarks(true)
	s.retreat(t)
	s.disown()
	s.dirty.clear()
	s.Note()
}

// Divide prepares the outbox for a shard split. The sink's cursor and any handover describe the old key range, so the open batch and
// the handover are dropped, and all rows are repaired or written again.
func (s *Step) Divide() {
	if s.Feeds > 0 {
		s.Restart()
		return
	}
	s.Revise()
	s.Open, s.Void, s.From, s.Since, s.Until = nil, false, "", 0, 0
}

// wipe removes all stored dirty rows.
func (s *Step) wipe() {
	_, end := keyspace.PrefixRange(s.key(s.Generation))
	s.Wipe(s.dirtyKey(s.Generation, crdt.MinTime, ""), end)
}

// retreat takes the cursors back to t, and cancels the open plan. That of a shared sink stays Void, since siblings wait for its end.
func (s *Step) retreat(t int64) {
	if s.Role == Prepared && s.Emits {
		s.Role = Standby
	}
	if s.Open != nil {
		s.Shown = max(s.Shown, s.Open.To)
	}
	if s.Stage.Window.Kind == keyspace.Session { // the bounds of what was sent are unknown from here on, as those of another region's rows
		s.Theirs = max(s.Theirs, s.Shown)
	}
	s.Full, s.Partial, s.Void = min(s.Full, t), min(s.Partial, t), s.Open != nil && s.Share != nil
	s.Release.retreat(t)
	if !s.Void {
		s.Open = nil
	}
	if s.PendingRepair.Owed() {
		s.PendingRepair.Skip = min(s.PendingRepair.Skip, t)
	}
}

// Forget removes the dirty rows of windows that end at or below the horizon.
func (s *Step) Forget() {
	if s.Dirty() == 0 || s.Oldest > s.Horizon {
		return
	}
	s.Clear(s.dirtyKey(s.Generation, crdt.MinTime, ""), s.dirtyKey(s.Generation, s.Horizon+1, ""))
	for k := range s.dirty.index {
		if k.end <= s.Horizon {
			s.dirty.delete(k)
		}
	}
	s.Note()
}

// OpenBatch applies a Batch command.
func (s *Step) OpenBatch(c *Batch) {
	cursor, limit := s.Full, s.Watermark
	if c.Partial {
		cursor, limit = max(s.Full, s.Partial), s.PartialWatermark
	}
	switch d := s.Delivery; {
	case (d.Early && c.Partial) || (d.ByRow && (!s.Held || s.Role == Draining)):
		limit = GlobalEnd - 1
	case d.ByRow: // it goes no further ahead while a switch chooses its boundary
		limit = max(cursor, s.PartialWatermark)
	}
	if s.Stage.Trigger.Set() || cursor == GlobalEnd { // dirty rows may be inherited from a region that still had the trigger
		limit = GlobalEnd
	}
	limit = min(limit, max(cursor, s.Share.Clip(limit)))
	switch {
	case !s.Emits:
		s.Refuse("this region does not emit the job")
	case s.Role.Waits():
		s.Refuse("the sink is being handed to other shards")
	case s.From != "":
		s.Refuse("what region %s has sent is not known yet", s.From)
	case s.PendingRepair.Unsure:
		s.Refuse("how far the sink has rows is not known yet")
	case s.Open != nil && c.N == s.Last && c.Partial == s.Open.Partial && c.To == s.Open.To && c.Release == s.releasing:
		s.Duplicate("")
	case s.Open != nil:
		s.Refuse("plan %d is open", s.Last)
	case s.AwaitsSibling:
		s.Refuse("another generation may still write to the sink")
	case c.N != s.Last+1:
		s.Refuse("the next plan is %d", s.Last+1)
	case c.To < cursor || c.To > limit:
		s.Refuse("it must end in [%d, %d]", cursor, limit)
	case !s.mayRelease(c.Release):
		s.Refuse("it must release rows as the outlet gets them, and by the watermark")
	case c.To == cursor && s.Pending == 0 && s.Rescan == 0 && c.Release == s.Release && !s.PendingRepair.Owed() && len(s.Restatements) == 0:
		s.Refuse("nothing is left to send")
	default:
		s.Changed, s.Last, s.Open = true, c.N, &OpenPlan{c.Partial, c.To, s.Index}
		s.releasing = c.Release
		s.sealMarks()
	}
}

// Done closes the open batch and advances the cursors. A row that changed after the batch's snapshot stays dirty.
func (s *Step) Done(c *Done) {
	open := s.Open
	switch {
	case open == nil && c.N <= s.Last:
		s.Duplicate("plan %d is closed", c.N)
		return
	case open == nil || c.N != s.Last:
		s.Refuse("plan %d is not open", c.N)
		return
	case c.Index < open.Index || c.Index >= s.Index:
		s.Refuse("its rows must be of an index in [%d, %d)", open.Index, s.Index)
		return
	case s.Void:
		s.Changed, s.Open, s.Void = true, nil, false
		return
	}
	if s.Rescan > 0 && s.Rescan <= c.Index {
		s.Rescan, s.Doubt = 0, 0
	}
	if !open.Partial {
		s.Full = max(s.Full, open.To)
	}
	s.Changed, s.Partial, s.Open, s.Void = true, max(s.Partial, open.To), nil, false
	s.Shown = max(s.Shown, s.Partial)
	s.Release = s.releasing
	if c.Written && s.Emits {
		s.Written = c.N
	}
	if c.All {
		sent := c.Index
		if s.Stage.Computed != nil { // its batches end at their plans
			sent = open.Index
		}
		s.clearMarks(sent, c.Index)
		s.cleanUpTo(c.Index)
	}
	for _, m := range c.Dirty {
		k := window{m.End, string(m.Key)}
		if index, ok := s.dirty.index[k]; ok && index <= c.Index {
			s.dirty.delete(k)
			s.store(k, 0)
		}
	}
	s.Note()
}

// DoneEagerly is Done, and then opens a batch for the rows of a global window that have changed meanwhile. That saves the outlet a
// commit. Anything else that is due needs the leader's decision. partial is the outlet's partial watermark.
func (s *Step) DoneEagerly(c *Done, partial int64) {
	onlyChanges := s.SendsOnlyChanges()
	s.Done(c)
	if !onlyChanges || s.Open != nil || s.Pending == 0 || !s.Emits || s.AwaitsSibling {
		return
	}
	next := &Batch{N: s.Last + 1, To: GlobalEnd}
	if s.Stage.Plan.Freezes() {
		next.Release = s.Release.To(min(s.Watermark, partial), partial)
	} else if s.Delivery.ByRow {
		next.Release = s.Release.To(partial, partial)
	}
	s.OpenBatch(next)
}

// SendsOnlyChanges reports whether the open batch has the changed rows of a global window, and the outbox owes its sink nothing else.
func (o *State) SendsOnlyChanges() bool {
	repairs := o.PendingRepair.Owed() || o.PendingRepair.Unsure || o.Away || o.Rescan > 0 || len(o.Restatements) > 0
	return o.Open != nil && !o.Void && o.Full == GlobalEnd && o.From == "" && !repairs
}

// Unsent closes a plan of which nothing was sent.
func (s *Step) Unsent(c *Unsent) {
	switch {
	case s.Emits:
		s.Refuse("the region sends, and will try the plan again")
	case s.Open == nil || s.Last != c.N:
		s.Duplicate("plan %d is not open", c.N)
	default:
		if sinks.Exposes(s.Outlet) { // the next owner retracts what `having` hides by then
			s.Shown = max(s.Shown, s.Open.To)
		}
		s.Changed, s.Open, s.Void = true, nil, false
	}
}

// Succeed makes a new owner wait for the handover from the former one, which is "" if there can be none. A region that succeeds itself
// can't trust its own cursors: unknown to it, another region may have owned the shard in between, and written versions that rank
// higher.
func (s *Step) Succeed(former crdt.RegionID, self bool) {
	if Sweeps(s.Stage) || former == "" || self {
		s.succeedUnsure()
		return
	}
	s.From, s.Since, s.Until = former, 0, 0
}

// Cede makes a region that ceases to be the owner keep a handover of what it has sent, for the next owner.
func (s *Step) Cede() {
	was := s.Repairs
	s.Repairs = Repairs{Unreadable: was.Unreadable}
	if Sweeps(s.Stage) {
		s.Doubt = 0
		return
	}
	s.Until = s.Epoch
	s.Away = was.Away || was.PendingRepair.Causes.Has(^Flipped)
	if s.From != "" || was.PendingRepair.Lacks() || s.Delivery.Compared || s.Delivery.Once {
		s.Until = 0 // it does not know what the sink has, or has no list of dirty rows
	}
	s.From, s.Since = "", 0
}

// suspect notes that another region may have sent rows of any window, up to the latest time that a source is known to have reached.
func (s *Step) suspect(shown int64) {
	shown = max(shown, s.Sources.Latest())
	s.Theirs = max(s.Theirs, shown)
	s.doubt(shown)
	s.Shown = max(s.Shown, shown)
}

// Inherit takes over what was sent by other regions.
func (s *Step) Inherit(c *Inherit) {
	if Sweeps(s.Stage) {
		s.inheritSwept(c)
		return
	}
	waits, at := s.From != "", crdt.Frontier{}
	for _, sp := range c.At {
		at[sp.Source] = sp.Point
	}
	switch {
	case !s.Emits || s.Epoch != c.Epoch:
		s.Refuse("the region does not send under epoch %v", c.Epoch)
	case waits == (c.Step >= InheritShown):
		s.Refuse("the region waits to send: %v", waits)
	case c.Step <= InheritEnd && c.Timeline != s.Share.Digest():
		s.Refuse("the former owner follows another timeline")
	case c.Step == InheritReturned && c.Corrections.Doubt != s.Doubt:
		s.Refuse("the owners before epoch %v are in doubt", s.Doubt)
	case (c.Step == InheritDirty || c.Step == InheritEnd) && c.Since != s.Since:
		s.Refuse("cursors were taken over at index %d", s.Since)
	case !s.Sources.Reached(at):
		s.Refuse("the shard is behind")
	default:
		s.Changed = true
		s.takeOver(c)
	}
}

// takeOver applies an Inherit that has passed validation.
func (s *Step) takeOver(c *Inherit) {
	if c.Step == InheritNothing {
		s.succeedUnsure()
		return
	}
	if c.Step == InheritLost {
		s.Rewind(s.Horizon)
		return
	}
	if c.Step == InheritReturned {
		s.returned(c.Shown)
		return
	}
	if c.Step == InheritCursors {
		s.Rewind(crdt.MinTime)
		s.Repairs = Repairs{Unreadable: s.Unreadable}
		s.Corrections, s.Rescan = Corrections{max(s.Count, c.Corrections.Count), c.Corrections.Contested, c.Corrections.Doubt}, 0
		s.Full, s.Partial, s.Since = c.Full, c.Partial, s.Index
		// The former owner's clock was as far, whatever this region holds against it: what it called complete stays so.
		if c.Full < GlobalEnd-1 && !s.Delivery.ByRow { // else the cursor is not a time, or is ahead of it
			s.Watermark = max(s.Watermark, c.Full)
		}
		s.PartialWatermark = max(s.PartialWatermark, s.Watermark)
	}
	if c.Step == InheritEnd {
		s.From, s.Since = "", 0
	}
	s.Shown, s.Theirs = max(s.Shown, c.Shown, s.Partial), max(s.Theirs, c.Shown)
	for _, m := range c.Dirty {
		if m.End > s.Horizon && m.End <= s.Partial { // what lies above will be scanned
			s.markDirty(window{m.End, string(m.Key)})
		}
	}
}
