package repair

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/sinks"
)

// Verdict says how a target holds a row.
type Verdict uint8

const (
	unjudged Verdict = iota // neither side has the row, or it is not this pass's
	Rejected                // the target lacks the row, and would not take it
	Equal
	Missing
	Different
	Extra
	// Verdicts is their number.
	Verdicts
)

// Rules say what a Comparison takes for a difference.
type Rules struct {
	// Covers reports whether a row is to be judged.
	Covers func(*Name) bool
	// Sent reports whether a batch has sent a row since the read of the target began.
	Sent func(*Name) bool
	// Spares, if set, reports whether a difference is to stay.
	Spares func(*Name, Verdict) bool
	// Epoch and Revision are the rank of the retraction of a row that the shard does not have.
	Epoch, Revision uint64
	// Counts says that revisions count records, and so are a part of a row.
	Counts bool
	// ByValues says that the target gets no version whose values are those of the last one, so its revisions may lag.
	ByValues bool
	// Appended says that the target keeps the first version of each row, whatever has become of the row since.
	Appended bool
	// Unreported says that appended rows may have changed without a correction, so those with other values count as Different.
	Unreported bool
	// Every is the count of a trigger, or 0. A row is sent only when its records pass a multiple of it.
	Every uint64
	// Sessions says that the entries are sessions, in the order ByKey. Otherwise they are ByWindow.
	Sessions bool
	// KnownFrom is 0 if all targets were read. Otherwise only versions from this epoch on are known to stand.
	KnownFrom uint64
	// Beside says that another region writes the same rows to the target, and may be ahead. What it may know better stays.
	Beside bool
	// Strict says that, even so, rows go which the shard does not have.
	Strict bool
}

// Comparison judges sorted entries by the rule that consumers follow: the highest version of a name stands. A version that a sweep or
// the rules for sessions void equals nothing, since consumers may or may not follow those.
type Comparison struct {
	Rules
	// Found is called with each difference, in order.
	Found func(*Name, Verdict) error
	// Premature, if set, is called with each Undue row of which the target has a version that no batch has just sent.
	Premature func(*Name)
	// Renamed, if set, holds all differences back until Flush, and drops those that it explains. It is not for Sessions.
	Renamed *Renamed

	// Tally counts the rows of each verdict.
	Tally [Verdicts]uint64
	// Withheld counts the rows that the target lacks and is right to lack, although it would take them.
	Withheld uint64
	// Corrections is the number of corrections that rows need to outrank what the target holds; 0 if they do already.
	Corrections uint64

	sweeps []Entry // that reach the present window
	group  []row   // one name, or the sessions of one key
}

// row is both sides of a name. A side that has nothing is of the kind Sweep.
type row struct {
	Name
	version, retraction, own Entry
}

// held returns the highest that the target has, or nil.
func (r *row) held() *Entry {
	switch {
	case r.version.Kind == Version && (r.retraction.Kind != Retraction || byRank(&r.version, &r.retraction) >= 0):
		return &r.version
	case r.retraction.Kind == Retraction:
		return &r.retraction
	}
	return nil
}

// exists reports whether the shard has the row, hidden or not.
func (r *row) exists() bool { return r.own.Kind >= Shown }

// void notes that some consumers drop the row's version, if it ranks below another entry. A repair must reach that rank.
func (r *row) void(by *Entry) {
	if r.version.Kind == Version && r.held() == &r.version && byRevision(&r.version, by) < 0 {
		r.version.Sum = 0
		r.version.Epoch = by.Epoch
		r.version.Revision = max(by.Revision, 1) - 1
	}
}

// Add takes the next entry.
func (c *Comparison) Add(e *Entry) error {
	last := len(c.group) - 1
	same := last >= 0 && e.Kind != Sweep && c.group[last].Equal(&e.Name)
	if last >= 0 && !same && !(c.Sessions && bytes.Equal(c.group[last].Key, e.Key)) {
		if err := c.judgeGroup(); err != nil {
			return err
		}
	}
	if e.Kind == Sweep {
		c.sweeps = slices.DeleteFunc(c.sweeps, func(s Entry) bool { return s.Start < e.End })
		c.sweeps = append(c.sweeps, *e)
		return nil
	}
	if !same {
		c.group = append(c.group, row{Name: e.Name, own: Entry{Epoch: c.Epoch, Revision: c.Revision, Flags: Final}})
	}
	switch r := &c.group[len(c.group)-1]; e.Kind {
	case Version:
		r.version = *e
	case Retraction:
		r.retraction = *e
	default:
		r.own = *e
		if e.Kind == Shown && r.version.is(Displaced) {
			r.version = Entry{}
		}
	}
	return nil
}

// Flush judges what was added. Call it after the last entry.
func (c *Comparison) Flush() error {
	if err := c.judgeGroup(); err != nil || c.Renamed == nil {
		return err
	}
	err := c.Renamed.drain(c.differs)
	c.Tally[Equal] += c.Renamed.matches
	return err
}

func (c *Comparison) judgeGroup() (err error) {
	if c.Sessions {
		c.relateSessions()
	}
	for i := 0; i < len(c.group) && err == nil; i++ {
		r := &c.group[i]
		v, counts := c.judge(r)
		if counts && v <= Equal {
			c.Tally[v]++
		}
		switch {
		case c.Renamed != nil:
			err = c.Renamed.add(r, v, r.held() == &r.version && r.own.Kind != Shown && c.Covers(&r.Name) && !c.Sent(&r.Name))
		case v > Equal:
			err = c.differs(&r.Name, v)
		}
	}
	c.group = c.group[:0]
	return err
}

// judge returns the verdict on a row. A difference that stays, or that a batch removes, is unjudged and does not count.
func (c *Comparison) judge(r *row) (v Verdict, counts bool) {
	for k := range c.sweeps {
		if r.End <= c.sweeps[k].Start {
			r.void(&c.sweeps[k])
		}
	}
	if c.Premature != nil && r.own.is(Undue) && r.held() == &r.version && c.Covers(&r.Name) && !c.Sent(&r.Name) {
		c.Premature(&r.Name)
	}
	v = c.verdict(r)
	if v > Equal && c.Spares != nil && c.Spares(&r.Name, v) {
		return unjudged, false
	}
	if !c.Appended {
		c.checkRank(r, v)
	}
	if v == unjudged && r.own.is(Optional) && r.held() == nil && c.Covers(&r.Name) && !r.own.is(Coming) {
		c.Withheld++
	}
	if v > Equal && (r.own.is(Coming) || c.Sent(&r.Name)) {
		return unjudged, false
	}
	return v, true
}

func (c *Comparison) differs(n *Name, v Verdict) error {
	c.Tally[v]++
	return c.Found(n, v)
}

func (c *Comparison) verdict(r *row) Verdict {
	held := r.held()
	stands := held == &r.version
	unknown := c.KnownFrom > 0 && (held == nil || held.Epoch < c.KnownFrom)
	switch {
	case !c.Covers(&r.Name):
		return unjudged
	case stands && held.is(Presumed) && r.own.Kind == Shown && !r.own.is(Optional):
		return Missing
	case c.Unreported && stands && r.own.Kind == Shown && held.Sum != 0 && held.Sum != r.own.Sum:
		return Different
	case c.Appended && stands, r.own.Kind == Shown && stands && !unknown && c.equal(r):
		return Equal
	case held != nil && c.notOurs(r, held):
		return unjudged
	case r.own.Kind == Shown && stands:
		return Different
	case r.own.Kind == Shown && !r.own.is(Optional):
		return Missing
	case r.own.Kind == Shown && r.own.Sum == 0:
		return Rejected
	case r.own.Kind != Shown && (stands || unknown):
		return Extra
	}
	return unjudged
}

// records returns how many records a revision counts.
func records(e *Entry) uint64 { return e.Revision % sinks.Correction }

// corrections returns how many corrections a revision has.
func corrections(e *Entry) uint64 { return e.Revision / sinks.Correction }

// equal reports whether the version that stands is the shard's row. One that a former owner knew to be complete may stay so.
func (c *Comparison) equal(r *row) bool {
	held := &r.version
	switch {
	case held.Sum == 0 || (r.own.is(Final) && !held.is(Final)):
		return false
	case r.own.Timestamp != 0 && held.Timestamp != r.own.Timestamp: // without one, a record has the time of writing
		return false
	case r.retraction.Kind == Retraction && byRank(held, &r.retraction) == 0:
		return false
	case !c.Counts || c.ByValues || records(held) == records(&r.own):
		return held.Sum == r.own.Sum
	}
	return c.Every > 1 && corrections(held) == corrections(&r.own) &&
		records(held) < records(&r.own) && records(held)/c.Every == records(&r.own)/c.Every
}

// notOurs reports whether a version is not this region's to replace.
func (c *Comparison) notOurs(r *row, held *Entry) bool {
	switch {
	case (c.Beside && held.Epoch > c.Epoch) || (held.is(Guessed) && !r.exists()):
		return true
	case !c.Beside || corrections(held) < corrections(&r.own):
		return false
	case c.Strict && records(&r.own) == 0:
		return false
	}
	return records(held) > records(&r.own)
}

// checkRank notes if the target would ignore the row's repair, or its next change.
func (c *Comparison) checkRank(r *row, v Verdict) {
	held := r.held()
	if held == nil || held.is(Guessed) || held.Epoch > c.Epoch || !c.Covers(&r.Name) || c.notOurs(r, held) {
		return
	}
	// A retracted session keeps the revision of what it had become, and retention may have taken that.
	past := c.Sessions && v == unjudged && !r.exists() && corrections(held) <= corrections(&r.own)
	if (byRevision(held, &r.own) <= 0 || past) && (v <= Equal || byRank(held, &r.own) < 0) {
		return
	}
	needed := corrections(held) + 1
	if c.Beside && corrections(held) > corrections(&r.own) { // the two regions would else outbid each other
		needed--
	}
	c.Corrections = max(c.Corrections, needed)
}

// relateSessions applies the rules between the sessions of one key. One that is gone is retracted with the revision of what it has
// become. A version voids the lower sessions that it overlaps, and a retraction those within it, also one that this repair sends.
func (c *Comparison) relateSessions() {
	var present []*row // they don't overlap, so both their bounds ascend
	for i := range c.group {
		if c.group[i].exists() {
			present = append(present, &c.group[i])
		}
	}
	for i := range c.group {
		gone := &c.group[i]
		if gone.exists() {
			continue
		}
		first, _ := slices.BinarySearchFunc(present, gone.Start+1, func(r *row, end int64) int { return cmp.Compare(r.End, end) })
		for _, r := range present[first:] {
			if r.Start >= gone.End {
				break
			}
			c.relate(gone, r)
		}
	}
}

// relate is relateSessions for a session that is gone and one that it overlaps.
func (c *Comparison) relate(gone, r *row) {
	if r.Start <= gone.Start && gone.End <= r.End {
		gone.own.Revision = r.own.Revision
	}
	if c.Beside && c.notOurs(gone, gone.held()) { // the other region has more records
		r.own.Flags |= Coming
		return
	}
	if gone.version.Kind == Version {
		r.void(&gone.version)
	}
	if r.Start < gone.Start || gone.End < r.End {
		return
	}
	if gone.retraction.Kind == Retraction {
		r.void(&gone.retraction)
	}
	if c.verdict(gone) == Extra {
		r.void(&gone.own)
	}
}
