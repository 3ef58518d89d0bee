package election

import (
	"cmp"
	"slices"
)

// Control is an entry that decides who takes part: the first of an epoch, or a change of configuration. Witnesses hold only
// these.
type Control struct {
	EntryID EntryID
	Config  Config
}

// Record is what a member has promised and holds: all of a State that must outlive its node. It is part of the state of the
// region's Raft group for the shard and changes only through Apply. The zero Record holds nothing; see Found.
type Record struct {
	Self     MemberID
	Promised Epoch // appends and claims of lower epochs are refused
	// Control holds the control entries, ascending, from the last one at or below Base on. Never changed in place.
	Control []Control
	Base    Position // entries up to it are gone from the log; the state holds what they did
	Last    Position // of a witness: of its last control entry
	// Confirmed is the position up to which a quorum is known to hold the log. Nothing at or below it is cut off.
	Confirmed Position
}

// founded is the position of the entry that every deployment begins with, which changes nothing.
const founded = 1

// Found returns the record that every member of a new deployment begins with.
func Found(self MemberID, c Config) Record {
	return Record{Self: self, Control: []Control{{EntryID{0, 1}, c}}, Base: 1, Last: 1, Confirmed: 1}
}

// FoundOwned returns the record that every member starts with if a new deployment's first owner is agreed beforehand. All
// hold the first entry of the owner's epoch, of counter 1.
func FoundOwned(self MemberID, c Config, owner MemberID) Record {
	r := Found(self, c)
	r.Promised = EpochOf(1, owner)
	r.Control[0].EntryID.Epoch = r.Promised
	return r
}

// Unwritten reports whether the log has no entry beyond the one that every deployment begins with.
func (r Record) Unwritten() bool { return r.Last <= founded }

// Owns reports whether the member owns the shard according to its record: it has written the first entry of the highest
// epoch that it promised. State.Serves says whether it may serve.
func (r Record) Owns() bool {
	return r.Promised.Owner() == r.Self && r.Self > 0 && r.LastID().Epoch == r.Promised
}

// Rejoin returns the record for a region that returns after it was removed, or was restored from anything but its own Raft
// group. It is a new member without promises, and counts none of its entries as confirmed. Entries that the owner's log
// lacks are cut off as it catches up.
func (r Record) Rejoin(as MemberID) Record {
	r.Self, r.Promised, r.Confirmed = as, 0, 0
	return r
}

// Rebased returns the record of a log whose entries are all gone: only the state reflects them.
func (r Record) Rebased() Record {
	r.Base, r.Control = r.Last, r.Control[max(len(r.Control)-1, 0):]
	return r
}

// Ends returns the last entry of the log, and the last one that only the state reflects.
func (r Record) Ends() []EntryID { return []EntryID{r.LastID(), r.entryIDAt(r.Base)} }

// Stands returns the position of the first entry id in list that this log is known to hold for good, 0 for none. It knows of entries that
// were dropped, too, back to its first control entry.
func (r Record) Stands(list []EntryID) Position {
	for _, m := range list {
		if c, ok := r.controlAt(m.Position); ok && m.Position <= r.Confirmed && m.Epoch == c.EntryID.Epoch {
			return m.Position
		}
	}
	return 0
}

// Affirm returns the command that records, on the authority of an epoch's owner, that the log is confirmed up to a
// position. A rejoining member has forgotten that, and would count those entries as lost when it is sent a state.
func (r Record) Affirm(p Position, by Epoch) Command {
	at := r.entryIDAt(p)
	return Command{Kind: Append, Write: Write{Epoch: max(by, at.Epoch), Prev: at, Last: at.Position, Confirmed: at.Position}}
}

// Yield returns the record of a region that was removed for good, without the entries that it does not know a quorum to hold, and the
// range of those entries.
func (r Record) Yield() (Record, Range) {
	cut := Range{max(r.Confirmed, r.Base) + 1, r.Last}
	if cut.From > cut.To {
		return r, Range{}
	}
	i, _ := slices.BinarySearchFunc(r.Control, cut.From, byPosition)
	r.Last, r.Control = cut.From-1, r.Control[:i:i]
	return r, cut
}

// Config returns the configuration in force: that of the last control entry held.
func (r Record) Config() Config {
	if len(r.Control) == 0 {
		return Config{}
	}
	return r.Control[len(r.Control)-1].Config
}

// controlAt returns the last control entry at or below a position.
func (r Record) controlAt(p Position) (Control, bool) {
	for _, c := range slices.Backward(r.Control) {
		if c.EntryID.Position <= p {
			return c, true
		}
	}
	return Control{}, false
}

// entryIDAt returns the entry at a position, or 0 if it is no longer or not yet known.
func (r Record) entryIDAt(p Position) EntryID {
	c, ok := r.controlAt(p)
	if !ok || p > r.Last || p < r.Base {
		return EntryID{}
	}
	return EntryID{c.EntryID.Epoch, p}
}

// LastID returns the last entry held.
func (r Record) LastID() EntryID { return r.entryIDAt(r.Last) }

// Holds reports whether the log has this very entry, and so all before it, as far back as it is kept.
func (r Record) Holds(m EntryID) bool { return m.Position > 0 && r.entryIDAt(m.Position) == m }

// Write carries entries of one owner's log, or that owner's knowledge of who holds them.
type Write struct {
	Epoch   Epoch     // of the owner that sends or writes it
	Prev    EntryID   // the entry before
	Control []Control // the control entries among them, ascending
	Last    Position  // the last of them, Prev's where there are none
	// Confirmed is the position up to which a quorum holds the log, and Floor that up to which nobody needs it any more.
	Confirmed, Floor Position
}

// Command is one change of a Record, as the region's Raft group logs it. The payload of entries goes beside it.
type Command struct {
	Kind    CommandKind
	Epoch   Epoch   // of a promise
	Write   Write   // of a write
	Control Control // of an install: the last control entry at or below EntryID
	EntryID EntryID // of an install: the entry that the installed state reflects last
}

// CommandKind says what a Command does.
type CommandKind uint8

// The kinds of commands.
const (
	Promise CommandKind = iota + 1 // take no part in any lower epoch
	Append                         // append entries, or note that they are confirmed
	Install                        // restart the log after a state that was sent
)

// Code is the result of a Command.
type Code uint8

// The codes.
const (
	Applied Code = iota
	Refused      // the member has promised a higher epoch, or this one already
	Gap          // the preceding entry is missing
	Broken       // it would cut off what is confirmed: a rule was broken somewhere, and the member says so
)

// Result is what a Command did.
type Result struct {
	Code Code
	// Cut holds the entries that the log had and has no more: their effects are rolled back and they go to the divergence
	// ledger with the same command. After an Install, the surviving history may hold some of them too.
	Cut Range
	// Aside says that the state replaced by an Install may hold writes, beyond those in Cut, that the surviving history
	// lacks: the region rejoined, and its log no longer reaches back to the fork. The state is kept for the ledger.
	Aside bool
}

// Apply executes a command, or refuses it and leaves the record unchanged. It depends on nothing else, so all replicas of
// the region reach the same result, whatever their leader believed.
func (r *Record) Apply(c Command) Result {
	switch c.Kind {
	case Promise:
		if c.Epoch <= r.Promised {
			return Result{Code: Refused}
		}
		r.Promised = c.Epoch
		return Result{}
	case Append:
		return r.append(c.Write)
	case Install:
		return r.install(c)
	}
	return Result{Code: Refused}
}

func (r *Record) append(w Write) Result {
	if w.Epoch < r.Promised {
		return Result{Code: Refused}
	}
	if w.Prev.Position < r.Confirmed {
		if !r.sameConfirmed(w) {
			return Result{Code: Broken}
		}
		w = w.behind(r.entryIDAt(r.Confirmed))
	}
	if !r.Holds(w.Prev) {
		return Result{Code: Gap}
	}
	own, _ := slices.BinarySearchFunc(r.Control, w.Prev.Position+1, byPosition) // from here on, logs may differ
	i, at := own, Position(0)
	for _, c := range w.Control {
		if i < len(r.Control) && r.Control[i].EntryID == c.EntryID {
			i++
			continue
		}
		at = c.EntryID.Position
		break
	}
	if i < len(r.Control) && (at == 0 && r.Control[i].EntryID.Position <= w.Last || at > r.Control[i].EntryID.Position) {
		at = r.Control[i].EntryID.Position
	}
	out := Result{}
	if at > 0 && at <= r.Last {
		if at <= r.Confirmed {
			return Result{Code: Broken}
		}
		out.Cut = Range{at, r.Last}
		r.Last = at - 1
	}
	if at > 0 || w.Last > r.Last {
		r.Control = append(r.Control[:own:own], w.Control...)
		r.Last = w.Last
	}
	r.Promised = max(r.Promised, w.Epoch)
	r.Confirmed = max(r.Confirmed, min(w.Confirmed, w.Last))
	r.drop(w.Floor)
	return out
}

// sameConfirmed reports whether the entries that are confirmed here are the same as an owner's, as every owner's are.
func (r *Record) sameConfirmed(w Write) bool {
	if w.Prev.Position >= r.Base && !r.Holds(w.Prev) {
		return false
	}
	for _, c := range w.Control {
		if c.EntryID.Position > r.Base && c.EntryID.Position <= r.Confirmed && !r.Holds(c.EntryID) {
			return false
		}
	}
	return true
}

// diverged reports whether an owner's entries differ from confirmed entries that were since dropped here; their epochs can't
// be above those of later entries. That happens only after a member has forgotten entries. No command
// depends on it, so older builds reach the same state.
func (r *Record) diverged(w Write) bool {
	last := r.entryIDAt(r.Confirmed)
	other := func(m EntryID) bool { return m.Position <= last.Position && m.Epoch > last.Epoch }
	return other(w.Prev) || slices.ContainsFunc(w.Control, func(c Control) bool { return other(c.EntryID) })
}

// behind leaves out what comes before an entry that both sides hold.
func (w Write) behind(m EntryID) Write {
	i, _ := slices.BinarySearchFunc(w.Control, m.Position+1, byPosition)
	w.Prev, w.Control, w.Last = m, w.Control[i:], max(w.Last, m.Position)
	return w
}

func byPosition(c Control, p Position) int { return cmp.Compare(c.EntryID.Position, p) }

// drop forgets the log up to a position that nobody needs any more.
func (r *Record) drop(floor Position) {
	floor = min(floor, r.Confirmed)
	if floor <= r.Base {
		return
	}
	r.Base = floor
	for len(r.Control) > 1 && r.Control[1].EntryID.Position <= floor {
		r.Control = r.Control[1:]
	}
}

func (r *Record) install(c Command) Result {
	switch {
	case c.Epoch < r.Promised || c.EntryID.Position <= r.Confirmed:
		return Result{Code: Refused}
	case r.Holds(c.EntryID):
		r.Promised, r.Confirmed = max(r.Promised, c.Epoch), c.EntryID.Position
		return Result{}
	}
	out := Result{Aside: r.Base > r.Confirmed}
	if first := max(r.Base, r.Confirmed) + 1; first <= r.Last {
		out.Cut = Range{first, r.Last}
	}
	r.Promised, r.Control = max(r.Promised, c.Epoch), []Control{c.Control}
	r.Base, r.Last, r.Confirmed = c.EntryID.Position, c.EntryID.Position, c.EntryID.Position
	return out
}
