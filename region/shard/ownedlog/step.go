package ownedlog

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
)

// Shard is what a command on the owned log needs of the machine that applies it. A command that is not ended otherwise was applied.
type Shard interface {
	// Get returns a small value as the last command left it.
	Get(key []byte) (value []byte, ok bool)
	// Fail reports that the stored state is unusable.
	Fail(err error)
	Set(key, value []byte)
	Clear(from, to []byte)

	Refuse(reason string, args ...any)
	Malformed(reason string, args ...any)
}

// Home says what the shard knows of its region beside the log.
type Home struct {
	Region  crdt.RegionID
	Witness bool // also before the log's members say so
	Removed bool // the shard was told that the region is removed
	Alone   bool // no other region holds data, and no job relies on FirstEpoch, which every restore of all regions must raise
	Tables  bool // the shard was ever told of a table
}

// Step applies one command. Copy and Entries are a part of its result.
type Step struct {
	Shard
	State            // the next one
	Copy    uint32   // Stage: the number of the copy
	Answers [][]byte // Change: what each entry that it added to the log is answered, in order
	Whole   bool     // any row may have changed
	home    Home
}

// Step begins to apply a command.
func (o State) Step(s Shard, home Home) *Step { return &Step{Shard: s, State: o, home: home} }

// setRecord makes a record the region's.
func (s *Step) setRecord(r election.Record, incarnation election.MemberID) {
	s.State = State{r, incarnation, s.Revision + 1}
	s.Set(Key(), s.Append(nil))
}

// values gives a command the values of failover/ownedtable, and takes what it writes.
type values struct {
	Shard
	prefix []byte // of all keys, with room for the rest of one that is read
}

func (v values) Get(key []byte) ([]byte, error) {
	value, ok := v.Shard.Get(append(v.prefix, key...))
	if !ok {
		return nil, nil
	}
	return value, nil
}

func (v values) Clear(from, to []byte) { v.Shard.Clear(rowKey(from), rowKey(to)) }

func (v values) Set(key, value []byte) { v.Shard.Set(rowKey(key), value) }

// log lets a command change what the owned log did.
func (s *Step) log(f func(l *ownedtable.Log)) {
	v := &values{s.Shard, append(make([]byte, 0, 96), rowKey(nil)...)}
	l := ownedtable.Open(v)
	f(l)
	if err := l.Close(v); err != nil {
		s.Fail(fmt.Errorf("owned log: %w", err))
	}
}

// holdsEntries reports whether the region keeps what entries of its log did: a witness does not.
func (s *Step) holdsEntries(r election.Record) bool {
	m, _ := r.Config().Find(r.Self)
	return m.Role != election.Witness && !s.home.Witness
}

// Change carries out a step of the owned log, or refuses it.
func (s *Step) Change(c *Change) {
	before := s.Record
	if c.Revision != s.Revision {
		s.Refuse("the record of ownership has revision %d, not %d", s.Revision, c.Revision)
		return
	}
	if s.home.Removed && c.Command.Kind == election.Append && c.Command.Write.Epoch.Owner() == before.Self {
		s.Refuse("the region was removed from the deployment") // nobody will confirm it, and the ledger is written
		return
	}
	if !s.staged(c.Command) {
		s.Refuse("the state at %v is not there", c.Command.EntryID)
		return
	}
	next := before
	out := next.Apply(c.Command)
	switch out.Code {
	case election.Applied:
	case election.Refused:
		s.Refuse("epoch %v is promised", before.Promised)
		return
	case election.Gap:
		s.Refuse("the entry before %v is not held", c.Command.Write.Prev)
		return
	default:
		s.Refuse("it would cut off what is confirmed")
		return
	}
	s.Whole = !out.Cut.Empty()
	if s.holdsEntries(next) {
		s.log(func(l *ownedtable.Log) { s.applyEffects(l, c, next.Base, out) })
	}
	s.setRecord(next, s.Incarnation)
}

// staged reports whether a state that a step installs stands in the open copy, or need not.
func (s *Step) staged(c election.Command) (ok bool) {
	if c.Kind != election.Install || s.Record.Holds(c.EntryID) || !s.holdsEntries(s.Record) {
		return true
	}
	s.log(func(l *ownedtable.Log) { ok = l.Staged(c.EntryID) })
	return ok
}

// applyEffects does to rows, sessions and ledger what a step of the owned log has done to the record.
func (s *Step) applyEffects(l *ownedtable.Log, c *Change, base election.Position, out election.Result) {
	by := c.Command.Epoch
	if c.Command.Kind == election.Append {
		by = c.Command.Write.Epoch
	}
	if !out.Cut.Empty() {
		l.Cut(out.Cut.From, by)
	}
	switch {
	case c.Command.Kind == election.Append:
		s.take(l, c, out)
	case c.Command.Kind == election.Install && !s.Record.Holds(c.Command.EntryID):
		// A log that is not Timed has only the catalog's entries, which the region offers again.
		aside := out.Aside && l.MayLoseWrites(s.home.Tables) && l.Timed()
		l.Install(c.Command.EntryID, aside, by)
		s.Whole = true
	}
	l.Drop(base)
}

// take takes the entries that a step adds to the log: those after what was held and not cut off.
func (s *Step) take(l *ownedtable.Log, c *Change, out election.Result) {
	held, w := s.Record.Last, c.Command.Write
	if !out.Cut.Empty() {
		held = out.Cut.From - 1
	}
	i, control, epoch := 0, w.Control, w.Prev.Epoch
	for p := w.Prev.Position + 1; p <= w.Last; p++ {
		e := ownedtable.LogEntry{}
		if len(control) > 0 && control[0].EntryID.Position == p {
			epoch, control, e.Control = control[0].EntryID.Epoch, control[1:], true
		} else if i < len(c.Entries) {
			e.Payload = c.Entries[i]
			i++
		}
		if p <= held {
			continue
		}
		e.EntryID = election.EntryID{Epoch: epoch, Position: p}
		if res := l.Take(e); !e.Control {
			s.Answers = append(s.Answers, res.Append(make([]byte, 0, 24)))
		}
	}
}

// Yield moves to the divergence ledger what a removed region had written and does not know to be held by a quorum. The
// region never sees the surviving log, so the ledger may list what the others have too. By is the epoch of the catalog's
// entry about the removal.
func (s *Step) Yield(by election.Epoch) {
	rest, cut := s.Record.Yield()
	if !s.holdsEntries(s.Record) || cut.Empty() {
		return
	}
	s.log(func(l *ownedtable.Log) { l.Yield(cut.From, by) })
	s.Whole = true
	s.setRecord(rest, s.Incarnation)
}

// Rejoin begins the record afresh as another member.
func (s *Step) Rejoin(c *Rejoin) {
	switch {
	case c.Revision != s.Revision:
		s.Refuse("the record of ownership has revision %d, not %d", s.Revision, c.Revision)
		return
	case c.As == s.Record.Self && s.Incarnation != 0: // with 0 it never was one
		s.Refuse("it is member %d", c.As)
		return
	case c.Alone && s.home.Removed:
		s.Malformed("there are other regions")
		return
	}
	next := s.Record.Rejoin(c.As)
	if c.Alone {
		from := uint64(0)
		if !s.home.Alone {
			from = uint64(c.As) * lostEpochs
		}
		next = soleMemberRecord(s.Record, c.As, string(s.home.Region), from)
		s.log(func(l *ownedtable.Log) { l.Rebase(next.Last) })
	}
	s.setRecord(next, c.Incarnation)
}

// lostEpochs is how many epoch counters a deployment has between one loss of all its regions and the next, far more than a
// shard has owners. Other regions may have owned the shard after this region's checkpoint, with epochs recorded in their
// own checkpoints and in sinks, and a deployment may start from the same savepoint twice. So counters are derived from the
// member number, which only rises.
const lostEpochs = 1 << 20

// FirstEpoch returns an epoch that is no higher than any owner's since all regions were last lost, and above all from before, given
// one of those. Flips and takeovers don't change it, unless they use up lostEpochs.
func FirstEpoch(e election.Epoch) election.Epoch {
	return min(e, election.EpochOf(max(e.Counter()/lostEpochs*lostEpochs, 1), 1))
}

// soleMemberRecord returns the record of the only member there is, which owns the shard with an epoch above all that was there, and a counter no
// lower than from.
func soleMemberRecord(r election.Record, as election.MemberID, region string, from uint64) election.Record {
	conf := election.Config{Number: r.Config().Number + 1, Highest: max(as, r.Config().Highest),
		Members: []election.Member{{ID: as, Region: region}}}
	epoch := election.EpochOf(max(max(r.Promised, r.LastID().Epoch).Counter()+1, from), as)
	at := election.EntryID{Epoch: epoch, Position: r.Last + 1}
	return election.Record{Self: as, Promised: epoch, Control: []election.Control{{EntryID: at, Config: conf}},
		Base: at.Position, Last: at.Position, Confirmed: at.Position}
}

// Stage opens a copy.
func (s *Step) Stage(c *Stage) {
	s.log(func(l *ownedtable.Log) { s.Copy = l.Stage(c.EntryID, c.Digest) })
}

// Chunk fills it.
func (s *Step) Chunk(c *Chunk) {
	s.log(func(l *ownedtable.Log) {
		if !l.Fill(c.Copy, c.Number, c.Rows) {
			s.Refuse("chunk %d of copy %d is not the next one", c.Number, c.Copy)
		}
	})
}

// Unstage drops it.
func (s *Step) Unstage(c *Unstage) { s.log(func(l *ownedtable.Log) { l.Unstage(c.Copy) }) }

// Discard settles an entry of the ledger.
func (s *Step) Discard(c *Discard) {
	s.log(func(l *ownedtable.Log) {
		if !l.Discard(c.EntryID, c.Reason) {
			s.Refuse("the ledger has no open entry of %v", c.EntryID)
		}
	})
}
