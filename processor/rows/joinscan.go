package rows

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// This file reads the records of all joins, through lanes, pages and scans. Two families differ from the equi-join (join.go) mostly in what
// they scan for: interval joins, and joins that give singles.

// The interval join (plan.Interval).
//
// Inputs: two streams of events with the same key, and the bounds Low and High of the second record's time minus the first's.
//
// State: as in an equi-join, but time is cut into slices. A record is stored once, in the slice of its event time. The stage's window is a
// hopping one that covers a slice and all earlier ones within the join's reach. Those slices are its lanes, and its rows are the last lane's.
//
// Invariant: two records with equal keys are partners if their times are within the bounds and they satisfy `on`. Each row is in exactly one
// window: a pair in the slice of its later record, and a single in the slice of its last chance, the latest time that a partner can have.
// That is never before the record's own time. So no row depends on a slice after its own.
//
// Example: a left join of impressions i with the clicks c that follow within 10 s, for one key, in slices of 5 s.
//
//	input           output
//	+i1 at 2 s      +(i1, null) in [10,15), which has its last chance, 12 s
//	+c1 at 7 s      +(i1, c1) in [5,10)  -(i1, null) in [10,15)
//	+c2 at 13 s     none: it is 11 s after i1
//	+i2 at 4 s      +(i2, c1) in [5,10)  +(i2, c2) in [10,15)
//
// passesOf (join.go) makes up to four passes. Two make pairs: the slice's records of one input look back for partners in the other. For equal
// times only the second input does. Two make singles: they take the records whose last chance is in the slice. The example has two passes:
// clicks look back 10 s for impressions, and the impressions of 10 s ago look ahead for any click.
//
// Path of a change, after the steps in changes.go:
//  1. The mark covers every window that has the record's slice as a lane. For c1 these end at 10, 15 and 20 s.
//  2. Changes calls changeKey, which calls changeWindow for each of these windows (joinchanges.go).
//  3. For each pass, ownTimes (join.go) gives the times of the records that it takes. changePairs and changePair go on as in an equi-join,
//     with the pass's low and high as the bounds of each scan for partners. A pass for singles calls changeAlone; see below.
//  4. scan.next visits the lanes in those bounds. nextLane (filters.go) may skip lanes that are known to lack the key. scan.load fills a
//     lane's page with read.

// Outer, semi and anti joins (plan.JoinType).
//
// Inputs and state: those of the equi-join or interval join. No count of partners is stored. Range joins and lookups have these types too,
// with paths of their own.
//
// Invariant: a record of the first input is a single if it has no partner (left, full, anti), or if it has any (semi). A full join also gives
// the second input's records without a partner. Semi and anti joins give no pairs. pairing.Rule decides all of this.
//
// Example: an equi-join of a with b, for one key.
//
//	input      left join                          semi join   anti join
//	+a         +(a, null)                         none        +a
//	+b1        -(a, null)  +(a, b1)               +a          -a
//	+b2        +(a, b2)                           none        none
//	-b1 -b2    +(a, null)  -(a, b1)  -(a, b2)     -a          +a
//
// Path of a change, in joinchanges.go: changeWindow calls changeAlone. That takes the changed records, and the unchanged ones that a changed
// partner matches or did match (touchedTimes, touchedOf). changeSingles calls singlesAt for both moments, which probes for any partner with
// search (join.go). changeSingle withdraws the single that a record was and adds the one that it is, with alone (join.go).

// A page ends when it has this many records or bytes.
const pageRecords, pageBytes = 1024, 1 << 20

// probeRecords is how many records a probe reads at first.
const probeRecords = 2

// maxSeekers bounds the cursors that a join keeps open on each origin. Further lanes share them.
const maxSeekers = 32

// The seekers that follow those of the lanes.
const (
	markedSeeker = maxSeekers + iota
	filterSeeker
	allSeekers
)

// seekerOfMarks returns the seeker that reads an input's changed slots. An inner join has just read the key's first input, which leaves the
// seeker of its only lane in front of the second.
func (r *JoinReader) seekerOfMarks(input int) int {
	if j := r.body.Join; input == 1 && j.Kind == plan.InWindow && j.Type == plan.Inner {
		return 0
	}
	return markedSeeker
}

// kept is a record that a join keeps.
type kept struct {
	time    int64 // of its name: 0 for a row of a table
	due     int64 // as in the Row that the join was fed; crdt.MinTime for a record
	stamp   stamp
	name    []byte
	values  []crdt.Value
	encoded []byte // the same

	only moment // at which it exists like this
	was  *kept  // nil, or what it has replaced
}

// lane is one of the slot times that a window reads. An interval join has one for each slice of its reach, and other joins have one.
type lane struct{ pages [2]page }

// laneTime returns the time of a lane's slots.
func (r *JoinReader) laneTime(lane int) int64 {
	return r.end + int64(lane)*r.body.Window.Every - r.back
}

// laneStart returns a time that none of a lane's records is before.
func (r *JoinReader) laneStart(lane int) int64 {
	return max(r.start, -far) - int64(len(r.lanes)-1-lane)*r.body.Window.Every
}

// page has the records of consecutive slots of one lane, key and input, in the order of time. Most keys have no more than a page, and so are read once.
type page struct {
	visit   uint64 // JoinReader.visit when it was filled
	from    int64  // no earlier page has a record of this time or later
	last    bool   // no page follows
	final   []byte // else the name of its last slot,
	until   int64  // before whose time no later page has a record
	grown   bool   // by a probe, so only each of its steps is in order
	trimmed bool   // it lacks those records of its bundles
	since   int64  // that are before this time
	records []kept
	values  []crdt.Value
	bytes   []byte
}

// between returns those of some records whose times are in [from, to].
func between(run []kept, from, to int64) []kept {
	if len(run) > 0 && run[0].time < from {
		run = run[sort.Search(len(run), func(i int) bool { return run[i].time >= from }):]
	}
	if len(run) > 0 && run[len(run)-1].time > to {
		run = run[:sort.Search(len(run), func(i int) bool { return run[i].time > to })]
	}
	return run
}

// scan walks over the records of the present key and of one input, in a range of times. Only one scan of an input is under way at a time.
type scan struct {
	r        *JoinReader
	input    int
	from, to int64
	lane     int
	more     bool // the lane's next page is due
	probes   bool

	mayDefer bool // see probeAny
	deferred bool // the rest of the bundle time of skipped is yet to be read
	skipped  int64
}

func (r *JoinReader) scan(input int, from, to int64) scan {
	s := scan{r: r, input: input, from: from, to: to}
	if first := r.laneStart(0); len(r.lanes) > 1 && from > first {
		s.lane = int((from - first) / r.body.Window.Every)
	}
	return s
}

// probe is scan for a caller that may stop at the first record. It fills a page in doubling steps, so a busy key costs no more than another.
// A join with MaxPairs reads whole pages, since the pairs that it counts depend on their order.
func (r *JoinReader) probe(input int, from, to int64) scan {
	s := r.scan(input, from, to)
	s.probes = !r.bounded
	return s
}

// probeAny is probe for a caller that takes records in any order. The bundles in which a range begins may have many earlier records.
// If the first step finds only such, these bundles are read last.
func (r *JoinReader) probeAny(input int, from, to int64) scan {
	s := r.probe(input, from, to)
	s.mayDefer = s.probes && r.body.Join.On == nil && record.BundleTime(from) < record.BundleTime(to) // the order decides which errors of `on` are met
	return s
}

// next returns some more records in the order of time, or none at the end and after an error. They are valid until the next call, whose
// records may be earlier by less than a bundle's times.
func (s *scan) next() []kept {
	for r := s.r; s.from <= s.to && r.err == nil; {
		s.lane = r.nextLane(s.lane, s.input, s.to)
		if s.lane >= len(r.lanes) || r.laneStart(s.lane) > s.to {
			break
		}
		p := &r.lanes[s.lane].pages[s.input]
		run := between(s.load(p), s.from, s.to)
		s.more = !p.last && p.until <= s.to
		if !s.more {
			s.lane++
		}
		if r.moment != always {
			run = appendAt(r.shown[s.input][:0], run, r.moment)
			r.shown[s.input] = run
		}
		if len(run) > 0 {
			s.mayDefer = false
			return run
		}
		if s.mayDefer && s.more && p.until < s.from {
			skipped := s.from
			*s = r.probe(s.input, record.BundleTime(skipped)+record.BundleTimes, s.to)
			s.deferred, s.skipped = true, skipped
		}
	}
	if s.deferred {
		*s = s.r.probe(s.input, s.skipped, s.from-1)
		return s.next()
	}
	return nil
}

// count returns the number of the scan's records, or some number above limit.
func (s scan) count(limit int) (n int) {
	for n <= limit {
		run := s.next()
		if len(run) == 0 {
			break
		}
		n += len(run)
	}
	return n
}

// load returns the next records of the scan's lane, which it reads into the lane's page unless they are there.
func (s *scan) load(p *page) []kept {
	r := s.r
	from := max(s.from, r.laneStart(s.lane))
	grain := int64(1) // a slot's records are later than its name's time by less than this
	if r.bundles[s.input] {
		from, grain = record.BundleTime(from), record.BundleTimes
	}
	switch {
	case s.more:
		if p.full() {
			s.begin(p, p.until+grain)
		}
		return s.resume(p)
	case p.visit != r.visit || from < p.from || p.omits(s.from) || !p.last && from > p.until:
		s.begin(p, from)
		r.sought = record.AppendSeek(append(r.sought[:0], r.key...), s.input, from)
		return s.fill(p)
	case !s.probes && !p.last && !p.full():
		s.resume(p)
	}
	if p.grown {
		sortByTime(p.records)
		p.grown = false
	}
	return p.records
}

// resume is fill for the slots after the last one that the page has had.
func (s *scan) resume(p *page) []kept {
	s.r.sought = append(record.AppendName(append(s.r.sought[:0], s.r.key...), p.final), 0)
	return s.fill(p)
}

// fill adds the slots from the key r.sought on to a page, and returns their records.
func (s *scan) fill(p *page) []kept {
	r, had, most := s.r, len(p.records), pageRecords
	if s.probes {
		most = max(2*had, probeRecords)
	}
	r.read(p, s.input, s.lane%maxSeekers, crdt.Slot{Time: r.laneTime(s.lane), Key: r.sought}, len(r.key)+record.InputSize, most)
	p.grown = had > 0
	sortByTime(p.records[had:])
	return p.records[had:]
}

// read adds slots to a page until it is full or has most records: those from one on that share its time, and that many bytes of its key.
func (r *JoinReader) read(p *page, input, seeker int, from crdt.Slot, shared, most int) {
	present := r.open(seeker, from, shared)
	past := r.comparesStores(input) && r.past.open(seeker, from, shared)
	last := r // the reader of the last slot
	for (present || past) && !p.full() && len(p.records) < most {
		order := 0
		if present && past {
			order = bytes.Compare(r.within.Slot().Key, r.past.within.Slot().Key)
		}
		first := len(p.records)
		if present && order <= 0 {
			present = r.takeNext(p, input)
			last = r
		}
		firstPast := len(p.records)
		if past && order >= 0 {
			past = r.past.takeNext(p, input)
			last = r.past
		}
		r.date(p, input, first, firstPast)
	}
	if r.past != nil {
		r.fail(r.past.err)
	}
	p.last = !present && !past
	if !p.last {
		p.final = append(p.final[:0], last.name()...)
		_, p.until = record.Head(p.final)
	}
}

// open begins the walk of read in the reader's own store, and reports whether it has a slot.
func (r *JoinReader) open(seeker int, from crdt.Slot, shared int) bool {
	s := r.move(&r.seekers[seeker], from.Time, from.Key)
	r.within = within{seeker: s, time: from.Time, prefix: from.Key[:shared]}
	r.records.Reset(&r.within)
	return s != nil && r.within.more()
}

// takeNext adds the next slot of that walk to a page, and reports whether another one follows.
func (r *JoinReader) takeNext(p *page, input int) bool {
	found := r.records.Next()
	if found && r.records.Cell.Patch != nil {
		r.fail(r.patchers[input].resolveIn(&r.span, r.end, &r.records.Cell))
	}
	if found && !Deletes(&r.records.Cell) {
		r.fail(r.take(p, len(r.body.Kept[input])))
	}
	r.within.passed(r.records.Slot.Key)
	r.fail(r.records.Err())
	return r.err == nil && r.within.more()
}

func (p *page) reset() {
	*p = page{final: p.final, records: p.records[:0], values: p.values[:0], bytes: borrowed.Release(p.bytes)}
}

// begin empties a page for the scan. OVER seldom goes back, so it does not decode the earlier records that a join's next scan may want.
func (s *scan) begin(p *page, from int64) {
	p.reset()
	p.visit, p.from = s.r.visit, from
	p.trimmed, p.since = s.r.over != nil, s.from
}

func (p *page) omits(time int64) bool { return p.trimmed && time < p.since }

func (p *page) full() bool { return len(p.records) >= pageRecords || len(p.bytes) >= pageBytes }

func sortByTime(run []kept) {
	if !slices.IsSortedFunc(run, byTime) {
		slices.SortStableFunc(run, byTime)
	}
}

func byTime(a, b kept) int { return cmp.Compare(a.time, b.time) }

func byName(a, b kept) int { return bytes.Compare(a.name, b.name) }

// name returns that of the slot that was read last.
func (r *JoinReader) name() []byte {
	_, name := record.Cut(r.records.Slot.Key)
	return name
}

// take copies the records of the slot that was read last into a page. Each keeps that many values.
func (r *JoinReader) take(p *page, values int) error {
	name, cell, b := r.name(), &r.records.Cell, &r.bundle
	if cell.Members == nil {
		_, time := record.Head(name)
		start := len(p.bytes)
		if r.ranged != nil { // so a record's rows keep their names when it moves
			p.bytes = record.AppendUnsorted(p.bytes, name)
		} else {
			p.bytes = append(p.bytes, name...)
		}
		p.bytes = append(p.bytes, cell.Values...)
		err := p.add(time, stampOf(cell), start, start+len(name), values)
		if input, _ := record.Head(name); err == nil && r.timing.tellsDue && r.stage.Inputs[input].Staged {
			p.records[len(p.records)-1].due = cell.Due()
		}
		return err
	}
	for b.Reset(name, cell.Members); b.Next(); {
		if p.omits(b.Time) {
			continue
		}
		start, named := len(p.bytes), b.AppendName(p.bytes)
		p.bytes = b.AppendValues(named)
		if err := p.add(b.Time, stamp{b.Time, b.Offset}, start, len(named), values); err != nil {
			return err
		}
	}
	return b.Err()
}

// add notes the record at the end of the page's bytes: its name from start to end, and then that many values.
func (p *page) add(time int64, at stamp, start, end, values int) (err error) {
	first := len(p.values)
	p.values, err = crdt.DecodeValues(p.values, p.bytes[end:])
	if err != nil {
		return err
	}
	p.records = append(p.records, kept{time: time, due: crdt.MinTime, stamp: at, name: p.bytes[start:end], values: p.values[first:], encoded: p.bytes[end:]})
	return checkKept(len(p.values)-first, values)
}

// checkKept fails if a cell has another number of values than the join keeps.
func checkKept(has, wanted int) error {
	if has != wanted {
		return fmt.Errorf("%w: corrupt job state: a record in join state has %d values, want %d. Check the job with `watershed audit JOB --recount`", crdt.ErrEncoding, has, wanted)
	}
	return nil
}

// seek moves a lane's seeker to the first slot at or after a time and key. It returns nil if there is none, and after an error.
func (r *JoinReader) seek(lane int, time int64, key []byte) *seeker {
	return r.move(&r.seekers[lane%maxSeekers], time, key)
}

// move is seek for any seeker, which it opens if it is nil.
func (r *JoinReader) move(s **seeker, time int64, key []byte) *seeker {
	if *s == nil && !r.openSeeker(s, r.store) {
		return nil
	}
	if !(*s).seek(time, key) {
		r.fail((*s).err)
		return nil
	}
	return *s
}

// openSeeker sets a seeker to a new one, and reports whether that has worked.
func (r *JoinReader) openSeeker(s **seeker, store Store) bool {
	opened, err := newSeeker(store)
	if err != nil {
		r.fail(err)
		return false
	}
	*s = opened
	return true
}

// nextKey sets the present key to the least one at or after r.after that may have a row in the present window, and reports whether there is one.
func (r *JoinReader) nextKey() (found bool) {
	for _, lane := range r.leading {
		time := r.laneTime(lane)
		s := r.seek(lane, time, r.after)
		if s == nil || s.least.at.Time != time {
			continue
		}
		if key, _ := record.Cut(s.least.at.Key); !found || bytes.Compare(key, r.key) < 0 {
			r.key, found = append(r.key[:0], key...), true
		}
	}
	r.after = record.AppendEnd(append(r.after[:0], r.key...))
	return found && r.err == nil
}
