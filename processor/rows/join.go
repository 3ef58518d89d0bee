package rows

import (
	"fmt"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// The equi-join (plan.InWindow). JoinReader also serves all other joins and OVER; doc.go lists their files and defines the terms.
//
// Inputs: two, each a topic, a table or an earlier stage. Both have the join key as their key, so equal keys are on the same shard.
//
// State: the records of both inputs, each in a slot or a bundle. Pairs are not stored. The slot's time is the end of the tumbling or global
// window. Its key is the join key and then the record's name: input, event time, id. Its cell has the columns that the join reads.
//
// Invariant: a window has one row for each two of its records, one of each input, that have equal keys and satisfy `on`. A key with a null
// matches nothing. A pair is named after its two records, so an update of their values changes the row and keeps its key.
//
// Example: an inner join of the tables l and r by id, which selects (l.n, r.n).
//
//	input              output
//	+l(id=1, n=0)      none
//	+r(id=1, n=10)     +(0, 10)
//	l.n becomes 1      -(0, 10)  +(1, 10)
//	-r(id=1)           -(1, 10)
//
// Path of a change, after the steps in changes.go:
//  1. Changes calls changeKey for each marked key, which enters each marked window (joinchanges.go).
//  2. readMarked reads the changed slots with read (joinscan.go). date gives each record its moment: before, after or always.
//     If both inputs have changed, the changed records are found by scanning the whole key instead.
//  3. changeWindow calls changePairs for the join's pass. That pairs the changed records of the first input with all their partners (meet),
//     and then its unchanged records with the changed partners. So each affected pair is found once.
//  4. changePair takes the pair at both moments. For each at which both records exist, tell chooses Withdraw or Add, and pairWith evaluates
//     `on`. Then give evaluates the select list, and handOn emits the row.
//
// Path of a whole window: Rows, nextWindow, nextKey (joinscan.go), joinKey (inorder.go), join, run, pairUp, and again pairWith.

// slowPairs is how many pairs of one key `on` is evaluated for between two calls of Span.Slow.
const slowPairs = 1_000_000

// far is later than any event time, and can still be added to one a few times.
const far = 1 << 60

// JoinReader makes the rows of a stage with a join. It keeps its cursors and its memory between calls, so reading keys in ascending order
// costs little. It is not safe for concurrent use, and useless after an error.
type JoinReader struct {
	stage    *plan.Stage
	body     *plan.Select
	columns  []plan.RowColumn // of the key
	passes   []pass
	leading  []int   // the lanes whose keys can have rows in the window
	bundles  [2]bool // by input
	tables   [2]bool // the same
	grows    [2]bool // the same
	logTimed bool    // the second input has the times of its log
	store    Store
	seam     *plan.Seam // nil, unless the reader is for the windows after one
	back     int64      // its Back
	bounded  bool       // by MaxPairs
	over     *overWalk  // nil with two inputs
	ranged   *rangeJoin // nil without a plan.Range
	timing   timing
	upTo     *Prefix // nil, or all that it sees of the inputs that only grow

	span Span
	emit func(*Row) error
	err  error

	start, end int64  // of the present window
	lanes      []lane // oldest first; the last has the window's own records
	key        []byte // the present one
	visit      uint64 // changes with the window or the key
	null       bool   // the key has a null, and so matches nothing
	compared   int    // pairs of the key, by `on`

	seekers       [allSeekers]*seeker
	sieve         sieve
	guides        []guide
	within        within
	records       Records
	bundle        record.Bundle
	meeting       pairing.Run // of the records that meet their partners
	sought, after []byte

	pair  []crdt.Value // what is kept of the first input, then of the second
	row   Row
	texts textBlocks

	wanted func(key []byte) bool // nil for all rows
	named  [][]byte              // their keys
	sorter sorter
	comparison
	tableReader
}

// pass is one walk over the records of one input, in which each meets its partners in the other.
type pass struct {
	pairing.Rule
	input     int
	ago       int64 // it takes the records that are this much earlier than the window
	low, high int64 // bound a partner's time minus the record's
}

// NewJoinReader returns a reader of the slots of a stage whose Join is not nil.
func NewJoinReader(stage *plan.Stage, store Store) *JoinReader {
	body := stage.Body.(*plan.Select)
	if stage.IsFed() {
		store = fedStore(store, stage.Keys())
	}
	if FollowsSweeps(stage.Inputs) {
		store = sweptStore(store)
	}
	r := &JoinReader{stage: stage, body: body, columns: stage.KeyColumns(), passes: passesOf(body.Join), store: store, lanes: make([]lane, 1)}
	r.row = Row{KeyValues: make([]crdt.Value, len(stage.Key)), Values: make([]crdt.Value, len(body.Join.Values)), Revision: 1}
	r.leading = []int{0}
	r.timing = timingOf(stage)
	for i := range stage.Inputs {
		r.bundles[i] = stage.Bundles(i)
		r.grows[i] = stage.OnlyGrows(i)
		r.patchers[i] = NewPatcher(stage, i)
	}
	if over := body.Join.Over; over != nil {
		r.pair = make([]crdt.Value, len(over.Frames)+len(body.Kept[0]))
		r.over = newOverWalk(r, over)
	} else {
		r.pair = make([]crdt.Value, len(body.Kept[0])+len(body.Kept[1]))
		r.bounded = !body.Join.Unlimited
		r.tables = [2]bool{stage.LikeTable(0), stage.LikeTable(1)}
		r.logTimed = plan.TimedByLog(&stage.Inputs[1])
	}
	if body.Join.Range != nil {
		r.ranged = newRangeJoin(r)
	}
	if stage.TellsEvents {
		r.row.Events = make([]Event, 1)
	}
	if w := body.Window; body.Join.Kind == plan.Interval {
		r.lanes, r.leading = make([]lane, w.Size/w.Every), nil
		for _, p := range r.passes {
			own := len(r.lanes) - 1
			r.leading = append(r.leading, own-int(p.ago/w.Every), own-int((p.ago+w.Every-1)/w.Every))
		}
		r.leading = slices.Compact(slices.Sorted(slices.Values(r.leading)))
	}
	return r
}

// UpTo hides the records beyond a prefix, in the inputs that only grow. nil hides none.
func (r *JoinReader) UpTo(p *Prefix) { r.upTo = p }

// passesOf returns the passes of a join. Those that look for partners in the first input come first, as its slots do.
func passesOf(j *plan.Join) (passes []pass) {
	first := pairing.RuleOf(j.Type, 0)
	second := pairing.RuleOf(j.Type, 1).WithoutPairs()
	pairs := pairing.Rule{Pairs: first.Pairs}
	add := func(wanted bool, p pass) {
		if wanted && (p.Pairs || p.Singles) {
			passes = append(passes, p)
		}
	}
	add(j.Kind == plan.InWindow, pass{input: 0, low: -2 * far, high: 2 * far, Rule: first})
	add(j.Kind == plan.InWindow, pass{input: 1, low: -2 * far, high: 2 * far, Rule: second})
	if j.Kind != plan.Interval {
		return passes
	}
	// A pair belongs to the slice of its later record, or of the second one if their times are equal. A record that is alone belongs to
	// the slice of its last chance.
	before := int64(-1)
	firstWaits, secondWaits := j.Wait(0), j.Wait(1)
	add(j.High >= 0, pass{input: 1, low: -j.High, high: min(-j.Low, 0), Rule: pairs})
	add(second.Singles, pass{input: 1, ago: secondWaits, low: -j.High, high: -j.Low, Rule: second})
	add(j.Low <= before, pass{input: 0, low: j.Low, high: min(j.High, before), Rule: pairs})
	add(first.Singles, pass{input: 0, ago: firstWaits, low: j.Low, high: j.High, Rule: first.WithoutPairs()})
	return passes
}

// Rows calls emit for every row of span, by window end and by the key that the inputs share. Memory does not grow with the records of a
// key. emit must not keep the row. An error of emit ends the walk and is returned as it is.
func (r *JoinReader) Rows(span Span, emit func(*Row) error) error {
	r.span, r.emit = span, emit
	for r.end = max(span.From, span.Horizon); r.nextWindow(nil); {
		r.after = r.after[:0]
		for keys := 1; r.nextKey(); keys++ {
			r.joinKey()
			if keys == fewKeys && r.joinGuided() {
				break
			}
		}
	}
	return r.err
}

// RowsOf is Rows for some sorted keys that the inputs share.
func (r *JoinReader) RowsOf(keys [][]byte, span Span, emit func(*Row) error) error {
	r.span, r.emit = span, emit
	for r.end = max(span.From, span.Horizon); len(keys) > 0 && r.nextWindow(keys[0]); {
		for i := 0; i < len(keys) && r.err == nil; i++ {
			r.key = append(r.key[:0], keys[i]...)
			r.joinKey()
		}
	}
	return r.err
}

// fail notes an error in reading, if it is one and the first.
func (r *JoinReader) fail(err error) {
	if err != nil && r.err == nil {
		r.err = fmt.Errorf("compute the rows of a join: %w", err)
	}
}

// nextWindow moves to the next window of the span in which a key at or after the given one may have rows, and reports whether there is one.
func (r *JoinReader) nextWindow(key []byte) bool {
	w := r.body.Window
	next := w.NextEnd(max(r.end, -far))
	if r.end >= r.span.To || next > r.span.To || r.err != nil {
		return false
	}
	found := false
	for _, lane := range r.leading {
		ahead := int64(lane)*w.Every - r.back // of the window's end, the lane's slot time is
		s := r.seek(lane, next+ahead, key)
		if s == nil || r.body.Join.Kind == plan.Lookup && s.least.at.Time == VersionsTime {
			continue
		}
		if end := s.least.at.Time - ahead; !found || end < r.end {
			r.end, found = end, true
		}
	}
	if !found || r.end > r.span.To {
		return false
	}
	r.enter(r.end)
	return true
}

// enter makes the window with an end the present one.
func (r *JoinReader) enter(end int64) {
	w := &r.body.Window
	r.start, r.end = w.Start(end), end
	if w.Sliced() {
		r.start = end - w.Every
	}
}

// join makes the rows of the present key in the present window.
func (r *JoinReader) join() {
	r.visit++
	r.readKey()
	switch {
	case r.over != nil:
		r.over.all()
	case r.ranged != nil:
		r.ranged.all()
	case r.body.Join.Kind == plan.Lookup:
		r.lookUp()
	case r.bounded && !r.lopsided() && r.crowded():
		r.leaveOut(ErrCrowded)
		r.span.note(PairsCut, r.end)
	case r.partnerless():
	default:
		for i := range r.passes {
			r.run(&r.passes[i])
		}
	}
}

// readKey decodes the present key into the row.
func (r *JoinReader) readKey() {
	members, rest := r.row.KeyValues[:len(r.row.KeyValues)-1], r.key
	r.null, r.compared = false, 0
	for i := range members {
		var err error
		members[i], rest, err = crdt.CutKey(rest)
		r.fail(err)
		r.null = r.null || members[i].IsNull()
	}
	plan.Fit(members, r.columns)
}

// ownTimes returns the least and the greatest time of the records that a pass takes.
func (r *JoinReader) ownTimes(p *pass) (from, to int64) {
	return r.firstOwn(p), min(r.end, far) - 1 - p.ago
}

// own returns the records that a pass takes.
func (r *JoinReader) own(p *pass) scan {
	from, to := r.ownTimes(p)
	first, last := r.namedTimes()
	if p.input == 1 && p.Pairs { // those are the times of its partners
		first, last = first-p.high, last-p.low
	}
	from, to = max(from, first), min(to, last)
	if p.input == 1 && r.named == nil { // their partners of the same times lie before them, and a cursor is slow to go back
		partners := r.scan(0, from+max(p.low, 0), to+min(p.high, 0))
		partners.next()
	}
	return r.scanNamed(p.input, from, to)
}

// meet calls each with a record of a run and some of its partners, until it has had them all or returns false. It reads the partners of
// the whole run once, so a hot key's pages are not read for each record. open is scan or probeAny.
func (r *JoinReader) meet(p *pass, run []kept, open func(input int, from, to int64) scan, each func(i int, partners []kept) bool) {
	if r.null {
		return
	}
	all := open(1-p.input, run[0].time+p.low, run[len(run)-1].time+p.high)
	for some := all.next(); len(some) > 0; some = all.next() {
		for i := range run {
			if partners := between(some, run[i].time+p.low, run[i].time+p.high); len(partners) > 0 && !each(i, partners) {
				return
			}
		}
	}
}

// run makes the rows of a pass.
func (r *JoinReader) run(p *pass) {
	own := r.own(p)
	for run := own.next(); len(run) > 0; run = own.next() {
		if p.Pairs {
			r.pairUp(p, run)
		} else {
			r.search(p, run, math.MaxInt)
		}
		for i := range r.meeting.Singles {
			r.alone(p.input, &run[i])
		}
	}
}

// pairUp makes a row of each record of a run with each of its partners, and notes which have any.
func (r *JoinReader) pairUp(p *pass, run []kept) {
	r.meeting.Begin(p.Rule, len(run))
	r.meet(p, run, r.scan, func(i int, partners []kept) bool {
		copy(r.side(p.input), run[i].values)
		return r.meeting.Meet(i, len(partners), func(j int) (bool, error) {
			paired := r.pairWith(p, &run[i], &partners[j])
			return paired, r.err
		}) == nil
	})
}

// pairWith makes the row of a record, whose values the pair has, with a partner. It reports whether they meet.
func (r *JoinReader) pairWith(p *pass, own, partner *kept) bool {
	copy(r.side(1-p.input), partner.values)
	if r.parted(p, own, partner) || !r.meets() {
		return false
	}
	first, second := own, partner
	if p.input == 1 {
		first, second = partner, own
	}
	r.row.Key = record.AppendOfPair(r.openKey(), first.name, second.name)
	r.give(first, second)
	return true
}

// search notes which records of a run have any partner, and returns how many `on` has rejected. It gives up after more than limit.
func (r *JoinReader) search(p *pass, run []kept, limit int) (rejected int) {
	left := len(run)
	tells := limit == math.MaxInt && r.body.Join.Type.Filters() // other joins tell of an error where its pair belongs
	r.meeting.Begin(p.WithoutPairs(), len(run))
	r.meet(p, run, r.probeAny, func(i int, partners []kept) bool {
		copy(r.side(p.input), run[i].values)
		err := r.meeting.Meet(i, len(partners), func(j int) (bool, error) {
			copy(r.side(1-p.input), partners[j].values)
			fits, err := r.fits()
			if err != nil && tells {
				r.leaveOut(fmt.Errorf("join.on: %w", err))
			}
			if !fits || r.parted(p, &run[i], &partners[j]) {
				rejected++
				return false, nil
			}
			left--
			return true, nil
		})
		return err == nil && left > 0 && rejected <= limit
	})
	return rejected
}

// partnerless reports whether the present key can have no row of an inner or semi join in a window, however many records its first input has.
func (r *JoinReader) partnerless() bool {
	j := r.body.Join
	if j.Kind != plan.InWindow || (j.Type != plan.Inner && j.Type != plan.Semi) {
		return false
	}
	lacks := func(input int) bool { return r.scan(input, -far, far).count(0) == 0 }
	// The first input's slots come first, and a cursor is slow to go back. But a table may spare reading them.
	return r.null || (!r.stage.Inputs[1].Table && lacks(0)) || lacks(1)
}

// side returns the part of the pair that one input gives.
func (r *JoinReader) side(input int) []crdt.Value {
	if input == 0 {
		return r.pair[:len(r.body.Kept[0])]
	}
	return r.pair[len(r.body.Kept[0]):]
}

// fits reports whether the range and `on` are true of the pair.
func (r *JoinReader) fits() (bool, error) {
	within := r.ranged == nil || r.ranged.Holds(r.pair)
	if within && r.body.Join.On == nil {
		return true, nil
	}
	r.compared++
	if r.compared%slowPairs == 0 && r.span.Slow != nil {
		r.fail(r.span.Slow(r.end))
	}
	if !within {
		return false, nil
	}
	v, err := r.body.Join.On.Eval(r.pair)
	return err == nil && v.Kind() == crdt.KindBool && v.Bool(), err
}

// meets is fits for a pair that would be a row, and tells of an error.
func (r *JoinReader) meets() bool {
	fits, err := r.fits()
	if err != nil {
		r.leaveOut(fmt.Errorf("join.on: %w", err))
	}
	return fits
}

// alone makes the row of a record without a partner.
func (r *JoinReader) alone(input int, of *kept) {
	copy(r.side(input), of.values)
	clear(r.side(1 - input))
	r.row.Key = append(r.openKey(), of.name...)
	r.give(of, nil)
}

// openKey returns the row's key up to its name.
func (r *JoinReader) openKey() []byte { return record.Open(append(r.row.Key[:0], r.key...)) }

// give completes the row of the pair, whose key ends with its name, and hands it on. second is nil unless two records make it.
func (r *JoinReader) give(first, second *kept) {
	if r.err != nil || r.skips() {
		return
	}
	row := &r.row
	for i, p := range r.body.Join.Values {
		v, err := p.Eval(r.pair)
		if err != nil {
			r.leaveOut(fmt.Errorf("select.%s: %w", r.body.Gives[i].Name, err))
			return
		}
		if v != row.Values[i] { // the pairs of one record share the copies of its texts
			row.Values[i] = r.texts.own(v)
		}
	}
	plan.Fit(row.Values, r.body.Gives)
	r.handOn(first, second)
}

// handOn is give for a row that has its values.
func (r *JoinReader) handOn(first, second *kept) {
	row := &r.row
	row.KeyValues[len(row.KeyValues)-1] = record.Text(r.texts.keep(row.Key[len(r.key)+1:]))
	row.Key, row.Start, row.End, row.Time = record.Close(row.Key), r.start, r.end, first.time
	r.tellEvent(first, second)
	if r.timing.tellsDue {
		row.Due = r.dueOf(first, second)
	}
	if r.body.Join.Kind == plan.InWindow && r.over == nil {
		row.Time = r.end - 1
	}
	r.err = r.emit(row)
}

// leaveOut tells of rows that can't be made.
func (r *JoinReader) leaveOut(why error) {
	if r.span.LeftOut != nil && r.err == nil && !r.withdraws {
		r.span.LeftOut(r.key, r.end, why)
	}
}
