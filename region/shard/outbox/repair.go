package outbox

import (
	"encoding/binary"
	"math/bits"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Causes is a set of reasons for a repair.
type Causes uint32

// The causes. The numbers are stored on disk.
const (
	NewOwner    Causes = 1 << iota // who has no handover of what was sent
	LostCommits                    // the sink's cursor is behind the outbox
	OldState                       // the sink's cursor is ahead of the outbox: a restore, or a sink that was added again
	Corrected                      // windows that were sent have gone to another generation
	Rewritten                      // any row may have changed: a state join, a seal, or another trigger
	Requested                      // by an operator
	Flipped                        // the sink may have lost the former owner's last commits
	Returned                       // a region is back whose target could not be read
	Removed                        // a region's target counts as empty from now on
	Overflowed                     // there were too many dirty rows to remember those that are gone
	Remainder                      // the sink has rows of windows that were open during the last pass
	Upgraded                       // the sink was written under rules that retract fewer rows
	Rescaled                       // other shards have written the rows, and may have had others, or lost commits
	Added                          // the outlet has Unfilled topics

	// lacking are the causes after which rows are missing unless a repair sends them.
	lacking = NewOwner | LostCommits | OldState | Corrected | Rewritten
)

var causeNames = []string{"new owner", "lost commits", "older state", "correction", "replaced state", "request", "flip",
	"returned region", "removed region", "too many changes", "open windows", "upgrade", "rescale", "added topic"}

// Has reports whether any of some causes is in the set.
func (c Causes) Has(some Causes) bool { return c&some != 0 }

// Names lists the causes in words.
func (c Causes) Names() (names []string) {
	for ; c != 0; c &= c - 1 {
		names = append(names, causeNames[bits.TrailingZeros32(uint32(c))])
	}
	return names
}

// PendingRepair records that a sink may differ from the shard in a range of windows. It lists no rows: the leader finds those in a
// pass, which reads the sink back and writes the differences. Being replicated, it survives that leader. The zero value means that no
// repair is pending.
type PendingRepair struct {
	// Asked is the log index of the latest request. A pass that began earlier may have missed its cause, and can't complete it.
	Asked  uint64
	Causes Causes
	// The windows that end in (After, UpTo] are to be compared, each once the cursors have passed it. The last pass came up to Seen.
	After, UpTo, Seen int64
	// Skip is the window end up to which batches move the cursors without sending, so that new windows go first. It is at most UpTo.
	Skip int64
	// Again is where one more pass has to begin after the present one; crdt.MaxTime for none.
	Again int64
	// Fresh says that a pass is due wherever the cursors are.
	Fresh bool
	// Unsure is set until a new owner has read the sink's cursors, which determine Skip. No batch opens meanwhile.
	Unsure bool
}

// Owed reports whether there is a pending repair.
func (d *PendingRepair) Owed() bool { return d.Causes != 0 }

// Lacks reports whether the sink may lack rows that no batch will send.
func (d *PendingRepair) Lacks() bool { return d.Causes.Has(lacking) }

// Skipped returns Skip, or crdt.MinTime without a pending repair.
func (d *PendingRepair) Skipped() int64 {
	if !d.Owed() {
		return crdt.MinTime
	}
	return d.Skip
}

// Repairs is the repair state of an outbox.
type Repairs struct {
	PendingRepair PendingRepair
	// Away is set while another region's copy of the sink has not been read. It is handed over with the cursors.
	Away bool
	// Unreadable says that the last pass could not read the region's own target.
	Unreadable bool
	// Written is the number of the last batch that this owner has committed to the sink. An older cursor shows a loss.
	Written uint64
	// Began is the epoch at which this owner began without a handover, or 0. It may have raised its epoch since.
	Began uint64
}

// PassDue reports whether any of the pending repair can be done now. The rest is for windows that are still open.
func (o *State) PassDue() bool {
	d := &o.PendingRepair
	return d.Owed() && (d.Fresh || min(o.Partial, d.UpTo) > d.Seen || min(o.Full, d.Skip) > d.After)
}

// Repaired returns the window end up to which no repair needs the rows any more.
func (o *State) Repaired() int64 {
	switch {
	case o.Away:
		return crdt.MinTime
	case o.PendingRepair.Owed():
		return o.Share.Skip(min(o.PendingRepair.After, o.PendingRepair.Again))
	}
	return crdt.MaxTime
}

// Compares reports whether the sink gets only differences. Otherwise it gets all rows that may have changed.
func (o *State) Compares() bool {
	return sinks.KindOf(o.Outlet).Readable && !o.Unreadable
}

// Serves reports whether the outbox sends any windows at all.
func (o *State) Serves() bool { return o.Share.Skip(crdt.MinTime) < crdt.MaxTime }

// compares reports whether this command may leave rows to a repair.
func (s *Step) compares() bool { return s.Compares() && s.Emits && s.From == "" }

// owe requests a repair of the windows that end after a time, and invalidates a pass in progress. Batches leave the windows up to skip
// to that repair.
func (s *Step) owe(causes Causes, after, skip int64) {
	if !s.Serves() {
		return
	}
	d := &s.PendingRepair
	if !d.Owed() {
		*d = PendingRepair{After: after, UpTo: crdt.MinTime, Skip: crdt.MinTime, Again: crdt.MaxTime}
	}
	if s.Away {
		after = crdt.MinTime
	}
	if skip > s.Full { // all that batches skip is the repair's
		after = min(after, s.Full)
	}
	d.Asked = s.Index
	d.Causes |= causes
	d.After = min(d.After, d.Again, after)
	d.Skip = max(d.Skip, skip)
	d.UpTo = max(d.UpTo, d.Skip, s.Planned())
	d.Seen = crdt.MinTime
	d.Again = crdt.MaxTime
	d.Fresh = true
}

// Revise notes that any row above the horizon may have changed. A repair finds which, or else all are sent again.
func (s *Step) Revise() {
	sent := max(s.Planned(), s.PendingRepair.Skipped())
	s.Rewind(s.Horizon)
	if s.compares() && sent > s.Horizon {
		s.owe(Rewritten, crdt.MinTime, sent)
	}
}

// FollowKeyTypes revises a sink whose key had other types before, since it may now take rows that it has rejected.
func (s *Step) FollowKeyTypes(before []sinks.Sink) {
	if s.Emits && sinks.KeyRetyped(s.Stage.Plan.Emit.SinksOf(s.Outlet), before) {
		s.Revise()
	}
}

// LoseRegion notes that another region was removed.
func (s *Step) LoseRegion() {
	if s.compares() {
		s.owe(Removed, crdt.MinTime, crdt.MinTime)
	}
}

// rowsVanish reports whether a row can go without leaving a cell that names it.
func (s *Step) rowsVanish() bool { return Sweeps(s.Stage) || s.Stage.Window.Kind == keyspace.Session }

// overflow rewinds the cursors to t, because there are too many dirty rows. Writing those windows again can't retract a row that no
// longer exists, so a job whose rows can vanish also gets a repair. A pass in progress is allowed to finish first, or a busy job would
// never complete one.
func (s *Step) overflow(t int64) {
	if s.compares() && s.rowsVanish() {
		if s.PendingRepair.Owed() {
			s.PendingRepair.Again = min(s.PendingRepair.Again, t)
			s.PendingRepair.UpTo = max(s.PendingRepair.UpTo, s.Planned())
		} else {
			s.owe(Overflowed, t, crdt.MinTime)
		}
	}
	s.Rewind(t)
}

// succeedUnsure requests a repair of all windows, for a new owner that gets no handover.
func (s *Step) succeedUnsure() {
	skip := s.PendingRepair.Skipped()
	s.Rewind(s.Horizon)
	s.From, s.Since, s.Until = "", 0, 0
	s.owe(NewOwner, crdt.MinTime, skip)
	s.PendingRepair.Unsure = s.PendingRepair.Owed()
	s.Began = uint64(s.Epoch)
}

// followRepairs is the part of Follow that is about repairs. skip and count are the outbox's from before the edit.
func (s *Step) followRepairs(e Edit, skip int64, count uint64) {
	if !s.Serves() {
		s.PendingRepair = PendingRepair{}
		s.Away = false
		return
	}
	if s.Share.Skip(e.After) == crdt.MaxTime && !s.PendingRepair.Owed() { // it has only lost windows
		return
	}
	s.Away = s.Away || e.Away
	causes := e.Causes
	corrected := e.Shown > e.After || s.Count > count
	// A successor that waits for the handover can't tell that the edit corrects anything, so the handover asks it for the repair.
	// Batches alone would not retract a session that has grown since it was sent. A job that switches by offset has no sessions.
	handsOver := !s.Emits && s.Until > 0
	if corrected && handsOver && !s.Share.ByOffset() && s.Compares() {
		s.Away = true
	}
	if corrected && s.compares() {
		causes |= Corrected
		skip = max(skip, LastEnd(s.Stage, min(e.Shown, s.PartialWatermark)))
		if s.Delivery.ByRow || s.Stage.Stateless { // siblings have sent rows ahead of this watermark
			skip = max(skip, s.endFrom(max(e.Shown, s.Shown)))
		}
	}
	if causes != 0 && s.Emits {
		s.owe(causes, e.After, skip)
	}
}

// endFrom returns the stage's first window end at or after a time.
func (s *Step) endFrom(t int64) int64 {
	if end := LastEnd(s.Stage, t); end >= t || s.Stage.Window.Kind == keyspace.Global {
		return end
	}
	return s.Stage.Window.NextEnd(t)
}

// RepairStep says what a Repair does.
type RepairStep uint8

// The steps. The numbers are stored on disk.
const (
	// RepairAsk owes all windows, for Causes. If the sink may then lack rows, it forgets the dirty rows and the open plan, and batches
	// skip the windows up to UpTo.
	RepairAsk RepairStep = iota + 1
	// RepairAway notes that other regions have sent rows up to Shown which this one does not know.
	RepairAway
	// RepairRaise raises the number of corrections to Count, so that rows outrank what the sink holds.
	RepairRaise
	// RepairReplace notes that a target can't be read, so that all rows are sent again.
	RepairReplace
	// RepairProgress notes that the windows up to Full were sent again.
	RepairProgress
	// RepairEnd ends a pass that began at the cursors Full and Partial, and has seen rows up to UpTo.
	RepairEnd
	// RepairRestate requests the Restatement. Any node may propose it, under any epoch.
	RepairRestate
	// RepairRestated ends a pass of the restatement with the index Asked.
	RepairRestated
	// RepairShared leaves the sink to the owner, since another region writes to its target.
	RepairShared
	// RepairDrained notes that the sink has all rows up to Full and Partial, in the Attempt with the number Asked.
	RepairDrained
	// RepairLapsed gives up the wait for the outcome of a handoff.
	RepairLapsed
	// RepairFenced notes that the Predecessors are fenced.
	RepairFenced
)

// Repair is the command that requests, advances or completes a pending repair.
type Repair struct {
	Generation crdt.GenerationID
	Epoch      election.Epoch // the sender's, which must still be current
	Step       RepairStep
	Asked      uint64 // from RepairReplace on: the PendingRepair's, which must still be current
	Causes     Causes
	Count      uint64

	Full, Partial, UpTo, Shown int64
	// Away and Unreadable say which targets a pass could not read. Whole says that it has read all.
	Away, Unreadable, Whole bool

	Restatement Restatement // only of RepairRestate
}

// Repair applies the command of that name.
func (s *Step) Repair(c *Repair) {
	switch {
	case c.Step == RepairRestate:
		s.askRestatement(c.Restatement)
		return
	case c.Step == RepairRestated:
		s.endRestatementPass(c.Asked)
		return
	case !s.Emits || s.Epoch != c.Epoch:
		s.Refuse("the region does not send under epoch %v", c.Epoch)
		return
	case c.Step == RepairShared:
		s.leaveToOwner()
		return
	case c.Step == RepairDrained:
		s.endDrain(c)
		return
	case c.Step == RepairLapsed:
		s.lapse()
		return
	case c.Step == RepairFenced:
		s.Changed, s.Unfenced = true, Predecessors{}
		return
	case s.From != "" && c.Step != RepairAway:
		s.Refuse("what region %s has sent is not known yet", s.From)
		return
	case c.Step >= RepairReplace && (!s.PendingRepair.Owed() || c.Asked != s.PendingRepair.Asked):
		s.Duplicate("the pass is out of date")
		return
	case c.Step >= RepairReplace && s.Open != nil: // what a plan skips must not change
		s.Refuse("plan %d is open", s.Last)
		return
	}
	s.Changed = true
	s.Count = max(s.Count, c.Count)
	switch c.Step {
	case RepairAsk:
		s.ask(c)
	case RepairAway:
		s.Theirs = max(s.Theirs, c.Shown)
		s.Away = s.Serves()
		s.restartPass()
	case RepairRaise:
		s.restartPass()
	case RepairReplace:
		s.replace(c)
	case RepairProgress:
		s.PendingRepair.After = max(s.PendingRepair.After, c.Full)
	case RepairEnd:
		s.endPass(c)
	}
}

func (s *Step) restartPass() {
	if s.PendingRepair.Owed() {
		s.owe(0, s.PendingRepair.After, crdt.MinTime)
	}
}

func (s *Step) ask(c *Repair) {
	skip := s.PendingRepair.Skipped()
	if c.Causes.Has(lacking) {
		skip = max(skip, c.UpTo)
		s.Rewind(s.Horizon)
		s.Shown = max(s.Shown, skip)
		s.Theirs = max(s.Theirs, c.Shown)
		s.PendingRepair.Unsure = false
	}
	s.owe(c.Causes, crdt.MinTime, skip)
}

// replace leaves the windows beyond the cursors to the batches, which retract and sweep there whatever a lost owner may have sent.
// An owner from old disks has sent those windows itself. If it can read its own target, they stay with the repair.
func (s *Step) replace(c *Repair) {
	s.Unreadable = c.Unreadable
	sentHere := s.PendingRepair.Causes.Has(OldState) && !s.PendingRepair.Causes.Has(NewOwner)
	if !sentHere || c.Unreadable || Sweeps(s.Stage) {
		s.PendingRepair.Skip = crdt.MinTime
		s.PendingRepair.UpTo = min(s.PendingRepair.UpTo, s.Partial)
	}
	s.Shown = max(s.Shown, s.Theirs)
	switch {
	case !s.PendingRepair.Causes.Has(NewOwner) || s.EveryRegion(s.Stage.Plan):
	case Sweeps(s.Stage):
		s.Doubt = uint64(s.Epoch)
	default:
		s.suspect(s.Theirs)
	}
}

// endPass shrinks the pending repair to the windows that were still open during the pass, and clears it if there are none.
func (s *Step) endPass(c *Repair) {
	d := &s.PendingRepair
	if s.OnlyFills() {
		s.endFill()
		return
	}
	if c.Whole && d.After == crdt.MinTime {
		s.Doubt, s.Rescan = 0, 0
		if d.Causes.Has(Added) {
			s.Unfilled = 0
		}
	}
	s.Unreadable = c.Unreadable
	s.Away = c.Away || (s.Away && d.After > crdt.MinTime && !c.Unreadable)
	d.After = max(d.After, c.Full)
	d.UpTo = max(d.UpTo, c.UpTo)
	d.Seen = c.Partial
	d.Fresh = false
	if s.Share.Skip(d.After) >= d.Skip {
		d.Causes = Remainder
	}
	switch {
	case d.Again < crdt.MaxTime:
		s.owe(Overflowed, d.Again, crdt.MinTime)
	case !d.Lacks() && s.Share.Skip(max(d.After, d.Seen)) >= d.UpTo:
		*d = PendingRepair{}
	}
}

// Of returns the generation that the command is about.
func (c *Repair) Of() crdt.GenerationID { return c.Generation }

func (c *Repair) AppendBody(b []byte) []byte {
	b = append(append(b, c.Generation[:]...), byte(c.Step))
	b = wire.AppendNumbers(b, uint64(c.Epoch), c.Asked, uint64(c.Causes), c.Count)
	b = appendTimes(b, c.Full, c.Partial, c.UpTo, c.Shown)
	b = appendBools(b, c.Away, c.Unreadable, c.Whole)
	if c.Step == RepairRestate {
		b = c.Restatement.append(b)
	}
	return b
}

func (c *Repair) ReadBody(r *catalog.Reader) {
	*c = Repair{
		Generation: r.Take16(), Step: RepairStep(r.Byte()),
		Epoch: election.Epoch(r.Uvarint()), Asked: r.Uvarint(), Causes: readCauses(r), Count: r.Uvarint(),
		Full: r.Varint(), Partial: r.Varint(), UpTo: r.Varint(), Shown: r.Varint(),
		Away: r.Bool(), Unreadable: r.Bool(), Whole: r.Bool(),
	}
	if c.Step == RepairRestate {
		c.Restatement = readRestatement(r)
	}
	if c.Step < RepairAsk || c.Step > RepairFenced || (c.Step == RepairAsk) != (c.Causes != 0) {
		r.Fail("step %d of a repair, with causes %b", c.Step, c.Causes)
	}
}

func (x *Repairs) append(b []byte) []byte {
	d := &x.PendingRepair
	b = wire.AppendNumbers(b, d.Asked, uint64(d.Causes))
	b = appendTimes(b, d.After, d.UpTo, d.Seen, d.Skip, d.Again)
	b = appendBools(b, d.Fresh, d.Unsure, x.Away, x.Unreadable)
	return wire.AppendNumbers(b, x.Written, x.Began)
}

func readRepairs(r *catalog.Reader) Repairs {
	pending := PendingRepair{
		Asked: r.Uvarint(), Causes: readCauses(r),
		After: r.Varint(), UpTo: r.Varint(), Seen: r.Varint(), Skip: r.Varint(), Again: r.Varint(),
		Fresh: r.Bool(), Unsure: r.Bool(),
	}
	return Repairs{PendingRepair: pending, Away: r.Bool(), Unreadable: r.Bool(), Written: r.Uvarint(), Began: r.Uvarint()}
}

func readCauses(r *catalog.Reader) Causes { return Causes(r.UvarintTo(1<<len(causeNames) - 1)) }

func appendTimes(b []byte, times ...int64) []byte {
	for _, t := range times {
		b = binary.AppendVarint(b, t)
	}
	return b
}

func appendBools(b []byte, flags ...bool) []byte {
	for _, f := range flags {
		b = wire.AppendBool(b, f)
	}
	return b
}
