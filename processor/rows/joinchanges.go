package rows

import (
	"iter"
	"math"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// This file finds the rows of a join that differ between two states. The paths through it are traced at the top of join.go for an equi-join,
// and of joinscan.go for interval, outer, semi and anti joins.

// comparison is what a JoinReader needs only for Changes. Its pages then have the records of both moments.
type comparison struct {
	to     Changes
	prefix *Prefix
	past   *JoinReader // of the Past's Store; nil without one
	marked [2]marked   // by input, of the present key
	moment moment      // whose records scans give
	// withdraws says that the rows which are made are those from before. Their flaws were told when they were added.
	withdraws bool

	shown           [2][]kept // by input: the last run of a scan at one moment
	touched, sample []kept
	had, has        []bool
}

// marked finds the changed records of one input and key.
type marked struct {
	slots []crdt.Slot
	any   bool // they are found among all records, and not by slots
	whole bool // the page has them all
	page  page
}

func (m *marked) some() bool { return m.any || len(m.slots) > 0 }

// Changes tells how the rows of a span differ from those of an earlier state. The marks must name all that has changed of their keys in
// their windows, and be sorted by key. Time and memory don't grow with the rows that stay as they are. The reader serves nothing else afterwards.
func (r *JoinReader) Changes(past Past, marks []ChangeMark, span Span, to Changes) error {
	r.span = span
	if r.over != nil {
		return r.changeFrames(past, marks, to)
	}
	r.to = to
	r.prefix = past.Prefix
	if past.Store != nil && r.past == nil {
		r.past = NewJoinReader(r.stage, past.Store)
	}
	for i := 0; i < len(marks) && r.err == nil; i++ {
		if marks[i].Any || len(marks[i].Slots) > 0 {
			r.changeKey(&marks[i])
		}
	}
	r.changeVersions(lists.Filter(marks, func(m ChangeMark) bool { return m.Versions }))
	return r.err
}

// changeKey tells what the changed records of a key do to its rows.
func (r *JoinReader) changeKey(m *ChangeMark) {
	r.key = append(r.key[:0], m.Key...)
	r.readKey()
	r.mark(m)
	w := &r.body.Window
	read := false
	for end := max(m.End-1, r.span.From, r.span.Horizon); end < m.Last && w.NextEnd(end) <= r.span.To && r.err == nil; end = r.end {
		r.enter(w.NextEnd(end))
		r.visit++
		if r.guideLacksKey() || r.changesMeetNothing() {
			continue
		}
		if !read {
			r.readMarked()
			read = true
		}
		switch {
		case r.body.Join.Kind == plan.Lookup:
			r.changeLookups()
		case r.ranged != nil:
			r.ranged.change()
		default:
			r.changeWindow()
		}
	}
}

// mark notes which slots of the present key have changed.
func (r *JoinReader) mark(m *ChangeMark) {
	seconds := sort.Search(len(m.Slots), func(i int) bool {
		input, _ := headOf(m.Slots[i])
		return input > 0
	})
	j := r.body.Join
	// If both inputs have changed, each is read whole for the sake of the other.
	readsAll := j.Kind == plan.InWindow && j.Range == nil && !j.Type.Filters() && seconds > 0 && seconds < len(m.Slots)
	for input, slots := range [2][]crdt.Slot{m.Slots[:seconds], m.Slots[seconds:]} {
		x := &r.marked[input]
		x.slots = slots
		x.any = m.Any || readsAll
	}
}

// readMarked reads the changed slots of each input, if they fit in a page.
func (r *JoinReader) readMarked() {
	for input := range r.marked {
		x := &r.marked[input]
		x.whole = !x.any && len(r.fillMarked(input, x.slots)) == 0
	}
}

// changesMeetNothing reports whether an inner join has an unchanged input without a record of the present key and window. The changed
// records then need not be read.
func (r *JoinReader) changesMeetNothing() bool {
	if j := r.body.Join; j.Kind != plan.InWindow || j.Type != plan.Inner || j.Range != nil {
		return false
	}
	for input := range r.marked {
		if !r.marked[input].some() {
			return r.null || r.scan(input, -far, far).count(0) == 0
		}
	}
	return false
}

// headOf returns the input and the time in the name of a slot.
func headOf(slot crdt.Slot) (input int, time int64) {
	_, name := record.Cut(slot.Key)
	return record.Head(name)
}

// fillMarked reads the changed records of some slots into the input's page, and returns the slots that did not fit.
func (r *JoinReader) fillMarked(input int, slots []crdt.Slot) []crdt.Slot {
	p := &r.marked[input].page
	for p.reset(); len(slots) > 0 && !p.full() && r.err == nil; slots = slots[1:] {
		r.read(p, input, r.seekerOfMarks(input), slots[0], len(slots[0].Key), pageRecords)
	}
	p.records = appendChanged(p.records[:0], p.records)
	sortByTime(p.records)
	return slots
}

// changed yields runs of an input's changed records whose times are in [from, to]. It counts as a scan of that input.
func (r *JoinReader) changed(input int, from, to int64) iter.Seq[[]kept] {
	return func(yield func([]kept) bool) {
		x := &r.marked[input]
		give := func() bool {
			run := between(x.page.records, from, to)
			return r.err == nil && (len(run) == 0 || yield(run))
		}
		switch {
		case x.whole:
			give()
		case x.any:
			all := r.scan(input, from, to)
			for run := all.next(); len(run) > 0; run = all.next() {
				x.page.records = appendChanged(x.page.records[:0], run)
				if !give() {
					return
				}
			}
		default:
			for slots := x.slots[x.find(record.BundleTime(from)):x.find(max(from, to)+1)]; len(slots) > 0; {
				if slots = r.fillMarked(input, slots); !give() {
					return
				}
			}
		}
	}
}

// find returns the place of the first slot whose name has a time, or a later one.
func (m *marked) find(time int64) int {
	return sort.Search(len(m.slots), func(i int) bool {
		_, own := headOf(m.slots[i])
		return own >= time
	})
}

// tell makes the next rows those of a moment.
func (r *JoinReader) tell(m moment) {
	r.withdraws = m == before
	r.emit = r.to.Add
	if r.withdraws {
		r.emit = r.to.Withdraw
	}
}

func (r *JoinReader) settle() {
	if r.err == nil {
		r.err = r.to.Settle()
	}
}

// changeWindow is changeKey for the present window of a join that is no lookup.
func (r *JoinReader) changeWindow() {
	if !r.reads(0) && !r.reads(1) {
		return
	}
	if r.bounded && !r.lopsided() && (r.crowdedAt(before) || r.crowdedAt(after)) { // no row is at both moments
		r.joinAt(before)
		r.joinAt(after)
		return
	}
	for i := range r.passes {
		p := &r.passes[i]
		from, to := r.ownTimes(p)
		if p.Singles { // first, so that a row is withdrawn before its pair may cancel it
			r.changeAlone(p, from, to)
		}
		if p.Pairs {
			r.changePairs(p, from, to)
		}
	}
}

// reads reports whether the present window may read a changed record of an input.
func (r *JoinReader) reads(input int) bool {
	x := &r.marked[input]
	return !x.whole || len(between(x.page.records, r.laneStart(0), r.end-1)) > 0
}

// changePairs tells the pairs of a pass that have changed: those of its changed records with all partners, and those of its other
// records with changed partners. Its own records have the times in [from, to].
func (r *JoinReader) changePairs(p *pass, from, to int64) {
	for run := range r.changed(p.input, from, to) {
		r.meet(p, run, r.scan, func(i int, partners []kept) bool {
			for j := range partners {
				r.changePair(p, &run[i], &partners[j])
			}
			return r.err == nil
		})
	}
	if r.null {
		return
	}
	for partners := range r.changed(1-p.input, from+p.low, to+p.high) {
		own := r.scan(p.input, max(from, partners[0].time-p.high), min(to, partners[len(partners)-1].time-p.low))
		for run := own.next(); len(run) > 0; run = own.next() {
			for i := range run {
				near := between(partners, run[i].time+p.low, run[i].time+p.high)
				for j := 0; j < len(near) && run[i].only == always; j++ {
					r.changePair(p, &run[i], &near[j])
				}
			}
		}
	}
}

func (r *JoinReader) changePair(p *pass, own, partner *kept) {
	for m := before; m <= after; m++ {
		if own, partner := own.at(m), partner.at(m); own != nil && partner != nil {
			r.tell(m)
			copy(r.side(p.input), own.values)
			r.pairWith(p, own, partner)
		}
	}
	r.settle()
}

// changeAlone is changePairs for the rows of single records.
func (r *JoinReader) changeAlone(p *pass, from, to int64) {
	first, last := r.touchedTimes(p, from, to)
	unsure := r.skipPartnered(p, first, last)
	for run := range r.changed(p.input, from, to) {
		if unsure > first {
			r.changeSingles(p, between(run, from, first-1))
			r.changePartnered(p, between(run, first, unsure-1))
			run = between(run, unsure, to)
		}
		r.changeSingles(p, run)
	}
	own := r.scan(p.input, unsure, last)
	for run := own.next(); len(run) > 0; run = own.next() {
		r.changeSingles(p, r.touchedOf(p, run))
	}
}

// touchedTimes narrows the times of a pass to those whose records may have got their first partner, or lost their last. There may be none.
func (r *JoinReader) touchedTimes(p *pass, from, to int64) (first, last int64) {
	first, last = far, -far
	if r.null || !r.marked[1-p.input].some() || r.keepsPartners(p) {
		return first, last
	}
	for partners := range r.changed(1-p.input, from+p.low, to+p.high) {
		first = min(first, partners[0].time-p.high)
		last = max(last, partners[len(partners)-1].time-p.low)
	}
	return max(from, first), min(to, last)
}

// hasRecords reports whether an input has a record in [from, to] at either moment.
func (r *JoinReader) hasRecords(input int, from, to int64) bool {
	x := &r.marked[input]
	return (x.whole && len(between(x.page.records, from, to)) > 0) || r.probeAny(input, from, to).count(0) > 0
}

// keepsPartners reports whether one look tells that no record has got its first partner, or lost its last.
func (r *JoinReader) keepsPartners(p *pass) bool {
	if j := r.body.Join; j.Kind != plan.InWindow || j.On != nil {
		return false
	}
	r.moment = before
	had := r.probe(1-p.input, -far, far).count(0) > 0
	r.moment = after
	has := r.probe(1-p.input, -far, far).count(0) > 0
	r.moment = always
	return had == has
}

// skipPartnered returns a time before which all records of an interval join's pass in [from, to] have an unchanged partner, so that none of
// them is alone at either moment. The latest such partner serves the most records. Cursors can't step back, so it gallops.
func (r *JoinReader) skipPartnered(p *pass, from, to int64) int64 {
	if j := r.body.Join; j.Kind != plan.Interval || j.On != nil || r.seam != nil || r.bounded || !r.hasRecords(p.input, from, to) {
		return from
	}
	earliest, latest := from+p.low, from+p.high // the partners of the first record
	best := min(to+p.low, latest)               // no later one serves more
	if time, found := r.probeAny(1-p.input, best, latest).firstUnchanged(); found {
		return time - p.low + 1
	}
	for back, since := int64(0), best; since > earliest; back = 4*back + record.BundleTimes {
		since = max(record.BundleTime(best)-back, earliest)
		if time, found := r.probe(1-p.input, since, best).firstUnchanged(); found {
			return time - p.low + 1
		}
	}
	return from
}

// firstUnchanged returns the latest time of an unchanged record in the first of the scan's runs that has one.
func (s scan) firstUnchanged() (time int64, found bool) {
	for run := s.next(); len(run) > 0; run = s.next() {
		for i := range slices.Backward(run) {
			if run[i].only == always {
				return run[i].time, true
			}
		}
	}
	return 0, false
}

// touchedOf returns the unchanged records of a run that a changed partner fits, or did fit.
func (r *JoinReader) touchedOf(p *pass, run []kept) []kept {
	run = appendAt(r.touched[:0], run, always)
	r.touched = run
	if len(run) == 0 {
		return nil
	}
	fits := func(partner *kept) bool {
		if partner == nil {
			return false
		}
		copy(r.side(1-p.input), partner.values)
		ok, err := r.fits()
		return ok || err != nil // the search tells of that
	}
	r.has = append(r.has[:0], make([]bool, len(run))...)
	for partners := range r.changed(1-p.input, run[0].time+p.low, run[len(run)-1].time+p.high) {
		for i := range run {
			copy(r.side(p.input), run[i].values)
			near := between(partners, run[i].time+p.low, run[i].time+p.high)
			for j := 0; j < len(near) && !r.has[i]; j++ {
				r.has[i] = fits(near[j].at(before)) || fits(near[j].at(after))
			}
		}
	}
	touched := run[:0]
	for i := range run {
		if r.has[i] {
			touched = append(touched, run[i])
		}
	}
	return touched
}

// changeSingles tells the rows that the records of a run give by themselves, where those differ between the moments.
func (r *JoinReader) changeSingles(p *pass, run []kept) {
	r.had = r.singlesAt(before, p, run, r.had[:0])
	r.has = r.singlesAt(after, p, run, r.has[:0])
	for i := range run {
		r.changeSingle(p, &run[i], r.had[i], r.has[i])
	}
}

// changeSingle tells the row of a record, given whether it was one by itself, and whether it is.
func (r *JoinReader) changeSingle(p *pass, k *kept, had, has bool) {
	if k.only == always && had == has {
		return
	}
	if had {
		r.tell(before)
		r.alone(p.input, k.at(before))
	}
	if has {
		r.tell(after)
		r.alone(p.input, k.at(after))
	}
	r.settle()
}

// changePartnered is changeSingles for changed records that have a partner at both moments.
func (r *JoinReader) changePartnered(p *pass, run []kept) {
	for i := range run {
		for m := before; m <= after; m++ {
			if k := run[i].at(m); k != nil && p.Single(true) {
				r.tell(m)
				r.alone(p.input, k)
			}
		}
		r.settle()
	}
}

// singlesAt appends for each record of a run whether it is a row by itself at a moment.
func (r *JoinReader) singlesAt(m moment, p *pass, run []kept, list []bool) []bool {
	r.sample = appendAt(r.sample[:0], run, m)
	if len(r.sample) > 0 {
		r.tell(m)
		r.moment = m
		r.search(p, r.sample, math.MaxInt)
		r.moment = always
	}
	sampled := 0
	for i := range run {
		exists := run[i].at(m) != nil
		list = append(list, exists && r.meeting.Single(sampled))
		if exists {
			sampled++
		}
	}
	return list
}

// date finds the moments of the last records of a page, which are of one slot and input. Those from first on were read from the store,
// and those from past on from the Past's.
func (r *JoinReader) date(p *page, input, first, past int) {
	if r.grows[input] {
		p.records = p.records[:first+len(r.dateByOffsets(input, p.records[first:]))]
		return
	}
	if !r.comparesStores(input) {
		return
	}
	now, old := p.records[first:past], p.records[past:]
	for i := range now {
		now[i].only = after
	}
	p.records = p.records[:past]
	for _, k := range old {
		k.only = before
		switch i, found := slices.BinarySearchFunc(now, k, byName); {
		case !found:
			p.records = append(p.records, k)
		case slices.Equal(k.encoded, now[i].encoded) && k.due == now[i].due && (k.stamp == now[i].stamp || r.row.Events == nil):
			now[i].only = always
		default:
			now[i].was = new(k)
		}
	}
}

// comparesStores reports whether the present key's records of an input have to be read from the Past's Store too.
func (r *JoinReader) comparesStores(input int) bool {
	return r.past != nil && !r.grows[input] && r.marked[input].some()
}

// dateByOffsets is date for an input that only grows. It returns the records that the reader sees.
func (r *JoinReader) dateByOffsets(input int, slot []kept) []kept {
	if r.upTo != nil && len(slot) > 0 {
		end := r.upTo.end(input, &slot[0])
		slot = slices.DeleteFunc(slot, func(k kept) bool { return k.stamp.offset >= end })
	}
	if r.prefix != nil && len(slot) > 0 {
		end := r.prefix.end(input, &slot[0])
		for i := range slot {
			if slot[i].stamp.offset >= end {
				slot[i].only = after
			}
		}
	}
	return slot
}
