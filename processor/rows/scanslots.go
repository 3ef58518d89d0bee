package rows

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// read adds slots to a page until it is full or has most records: those from one on that share its time, and that many bytes of its key.
func (in *Scanner) read(p *Page, input, seeker int, from crdt.Slot, shared, most int) {
	group := len(in.Key) + record.InputSize
	present := in.recallOrOpen(input, group, seeker, from, shared)
	past := in.comparesStores(input) && in.Past.recallOrOpen(input, group, seeker, from, shared)
	last := in // the Scanner of the last slot
	for (present || past) && !p.full() && len(p.Records) < most {
		order := 0
		if present && past {
			order = bytes.Compare(in.within.Slot().Key, in.Past.within.Slot().Key)
		}
		first := len(p.Records)
		if present && order <= 0 {
			present = in.takeNext(p, input)
			last = in
		}
		firstPast := len(p.Records)
		if past && order >= 0 {
			past = in.Past.takeNext(p, input)
			last = in.Past
		}
		in.date(p, input, first, firstPast)
	}
	if in.Past != nil {
		in.Fail(in.Past.Err)
	}
	p.last = !present && !past
	if !p.last {
		p.final = append(p.final[:0], last.name()...)
		_, p.until = record.Head(p.final)
	}
}

// recallOrOpen is open, from memory if it can. So many bytes of the key are the same in all slots of the present key and input.
func (in *Scanner) recallOrOpen(input, group, seeker int, from crdt.Slot, shared int) bool {
	var only []byte
	if shared > group {
		only = from.Key[:shared]
	}
	if in.recall == nil || !in.recall.Select(input, from.Key[:group], only) {
		return in.open(seeker, from, shared)
	}
	s := in.recalled
	s.note(&s.origins[0], s.origins[0].SeekGE(from))
	s.settle()
	return in.walk(s, from, shared)
}

// open begins the walk of read in the Scanner's own store, and reports whether it has a slot.
func (in *Scanner) open(seeker int, from crdt.Slot, shared int) bool {
	return in.walk(in.move(&in.seekers[seeker], from.Time, from.Key), from, shared)
}

// walk is open for a seeker that has moved, or nil if that has found nothing.
func (in *Scanner) walk(s *seeker, from crdt.Slot, shared int) bool {
	in.within = within{seeker: s, time: from.Time, prefix: from.Key[:shared]}
	in.records.Reset(&in.within)
	return s != nil && in.within.more()
}

// takeNext adds the next slot of that walk to a page, and reports whether another one follows.
func (in *Scanner) takeNext(p *Page, input int) bool {
	found := in.records.Next()
	if found && in.records.Cell.Patch != nil {
		in.Fail(in.resolve(p, input))
	}
	if found && !Deletes(&in.records.Cell) {
		in.Fail(in.take(p, len(in.body.Kept[input])))
	}
	in.within.walkedPast(in.records.Slot.Key)
	in.Fail(in.records.Err())
	return in.Err == nil && in.within.more()
}

// resolve completes the version that was read last. If it is withheld, it becomes a delete, and the page may get a record in its place.
func (in *Scanner) resolve(p *Page, input int) error {
	cell, values := &in.records.Cell, len(in.body.Kept[input])
	withheld, err := in.patchers[input].resolveIn(&in.Span, in.Key, in.End, cell)
	if err != nil || !withheld || !in.KeepsWithheld {
		return err
	}
	cell.Values = crdt.AppendValues(nil, make([]crdt.Value, values)...)
	if err := in.take(p, values); err != nil {
		return err
	}
	p.Records[len(p.Records)-1].Withheld = true
	return nil
}

// name returns that of the slot that was read last.
func (in *Scanner) name() []byte {
	_, name := record.Cut(in.records.Slot.Key)
	return name
}

// take copies the records of the slot that was read last into a page. Each keeps that many values.
func (in *Scanner) take(p *Page, values int) error {
	name, cell, b := in.name(), &in.records.Cell, &in.bundle
	if cell.Members == nil {
		_, time := record.Head(name)
		start := len(p.bytes)
		if in.DropsPositions {
			p.bytes = record.AppendUnsorted(p.bytes, name)
		} else {
			p.bytes = append(p.bytes, name...)
		}
		p.bytes = append(p.bytes, cell.Values...)
		err := p.add(time, stampOf(cell), start, start+len(name), values)
		if input, _ := record.Head(name); err == nil && in.stage.TellsDue && in.stage.Inputs[input].Staged {
			p.Records[len(p.Records)-1].Due = cell.Due()
		}
		return err
	}
	for b.Reset(name, cell.Members); b.Next(); {
		if p.omits(b.Time) {
			continue
		}
		start, named := len(p.bytes), b.AppendName(p.bytes)
		p.bytes = b.AppendValues(named)
		if err := p.add(b.Time, Stamp{b.Time, b.Offset}, start, len(named), values); err != nil {
			return err
		}
	}
	return b.Err()
}

// add notes the record at the end of the page's bytes: its name from start to end, and then that many values.
func (p *Page) add(time int64, at Stamp, start, end, values int) (err error) {
	first := len(p.values)
	p.values, err = crdt.DecodeValues(p.values, p.bytes[end:])
	if err != nil {
		return err
	}
	p.Records = append(p.Records, Kept{Time: time, Due: crdt.MinTime, Stamp: at, Name: p.bytes[start:end], Values: p.values[first:], encoded: p.bytes[end:]})
	return checkKept(len(p.values)-first, values)
}

// checkKept fails if a cell has another number of values than the join keeps.
func checkKept(has, wanted int) error {
	if has != wanted {
		return fmt.Errorf("%w: corrupt job state: a record in join state has %d values, want %d. Check the job with `watershed audit JOB --recount`", crdt.ErrEncoding, has, wanted)
	}
	return nil
}

// date finds the moments of the last records of a page, which are of one slot and input. Those from first on were read from the store,
// and those from past on from the Past's.
func (in *Scanner) date(p *Page, input, first, past int) {
	if in.grows[input] {
		p.Records = p.Records[:first+len(in.dateByOffsets(input, p.Records[first:]))]
		return
	}
	if !in.comparesStores(input) {
		return
	}
	now, old := p.Records[first:past], p.Records[past:]
	for i := range now {
		now[i].Only = After
	}
	p.Records = p.Records[:past]
	for _, k := range old {
		k.Only = Before
		switch i, found := slices.BinarySearchFunc(now, k, byName); {
		case !found:
			p.Records = append(p.Records, k)
		case slices.Equal(k.encoded, now[i].encoded) && k.Due == now[i].Due && k.Withheld == now[i].Withheld &&
			(k.Stamp == now[i].Stamp || !in.stage.TellsEvents):
			now[i].Only = Always
		default:
			now[i].Was = new(k)
		}
	}
}

// comparesStores reports whether the present key's records of an input have to be read from the Past's Store too.
func (in *Scanner) comparesStores(input int) bool {
	return in.Past != nil && !in.grows[input] && in.Marked[input]
}

// dateByOffsets is date for an input that only grows. It returns the records that UpTo does not hide.
func (in *Scanner) dateByOffsets(input int, slot []Kept) []Kept {
	if in.upTo != nil && len(slot) > 0 {
		end := in.upTo.end(input, &slot[0])
		slot = slices.DeleteFunc(slot, func(k Kept) bool { return k.Stamp.Offset >= end })
	}
	if in.prefix != nil && len(slot) > 0 {
		end := in.prefix.end(input, &slot[0])
		for i := range slot {
			if slot[i].Stamp.Offset >= end {
				slot[i].Only = After
			}
		}
	}
	return slot
}

// HeadOf returns the input and the time in the name of a slot.
func HeadOf(slot crdt.Slot) (input int, time int64) {
	_, name := record.Cut(slot.Key)
	return record.Head(name)
}

// ReadChanged reads the changed records of some slots of the present key into a page, and returns the slots that did not fit.
// next says that the last scan of the first lane has stopped just in front of them, so that its cursors serve.
func (in *Scanner) ReadChanged(p *Page, input int, slots []crdt.Slot, next bool) []crdt.Slot {
	seeker := slotSeeker
	if next {
		seeker = 0
	}
	for p.reset(); len(slots) > 0 && !p.full() && in.Err == nil; slots = slots[1:] {
		in.read(p, input, seeker, slots[0], len(slots[0].Key), pageRecords)
	}
	p.Records = AppendChanged(p.Records[:0], p.Records)
	sortByTime(p.Records)
	return slots
}

// openGlobal begins a walk over the present key's slots of the first input in the global window, from a time on. It reports whether there is one.
func (in *Scanner) openGlobal(time int64) bool {
	in.sought = record.AppendSeek(append(in.sought[:0], in.Key...), 0, time)
	return in.open(slotSeeker, crdt.Slot{Time: crdt.MaxTime, Key: in.sought}, len(in.Key)+record.InputSize)
}

// FirstTime returns the time in the name of the present key's first slot, of the first input in the global window. No Scan is disturbed.
func (in *Scanner) FirstTime() (time int64, found bool) {
	if !in.openGlobal(-Far) {
		return 0, false
	}
	_, time = HeadOf(in.within.Slot())
	return time, true
}

// CountSlots returns how many records such slots have, if their names have a time in [from, to); or some number from limit on.
func (in *Scanner) CountSlots(from, to int64, limit int) (n int) {
	for more := in.openGlobal(from); more && n < limit; {
		if _, time := HeadOf(in.within.Slot()); time >= to {
			break
		}
		in.counted.reset()
		more = in.takeNext(&in.counted, 0)
		n += len(in.dateByOffsets(0, in.counted.Records))
	}
	return n
}

// FirstBeyond returns a time before which a slot of the first input has only records of a prefix. It decodes no values.
func (in *Scanner) FirstBeyond(p *Prefix, slot crdt.Slot) int64 {
	_, named := HeadOf(slot)
	if !in.open(slotSeeker, slot, len(slot.Key)) {
		return named
	}
	found := in.records.Next()
	in.within.walkedPast(in.records.Slot.Key)
	in.Fail(in.records.Err())
	if !found || in.records.Cell.Members == nil {
		return named
	}
	b, end := &in.bundle, p.end(0, &Kept{Name: in.name()})
	for b.Reset(in.name(), in.records.Cell.Members); b.Next(); {
		if b.Offset >= end {
			return b.Time
		}
	}
	in.Fail(b.Err())
	return Far
}
