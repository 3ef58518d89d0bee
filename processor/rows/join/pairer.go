package join

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// slowPairs is how many pairs of one key `on` is evaluated for between two calls of Span.Slow.
const slowPairs = 1_000_000

// pairer is what every kind of join works with. It has the records to read, tests the conditions of a pair, and makes the rows of pairs
// and singles. Which records to try is for the kind to say.
type pairer struct {
	in     rows.Scanner
	out    rows.Output // its Fields are the pair: what is kept of the first input, then of the second
	marked marked
	to     rows.Changes

	stage  *plan.Stage
	body   *plan.Select
	join   *plan.Join
	seam   *plan.Seam // nil, unless the windows follow one
	tables [2]bool    // by input
	// timed, which a kind sets, gives a row a record's time in place of its window's last: a pair has that of the first input's record,
	// and a single or a lookup's row that of its own. A single is then due when its record has waited for partners.
	timed bool

	null     bool // the present key has a null, and so matches nothing
	compared int  // pairs of the key, by `on`

	wanted func(key []byte) bool // nil for all rows
	named  [][]byte              // their keys
	sorter sorter
}

func (j *pairer) init(stage *plan.Stage, store rows.Store, seam *plan.Seam) {
	j.stage, j.body, j.join, j.seam = stage, stage.Selection(), stage.Join(), seam
	j.tables = [2]bool{stage.LikeTable(0), stage.LikeTable(1)}
	j.in = rows.NewScanner(stage, store)
	j.out = rows.NewOutput(&j.in, len(j.body.Kept[0])+len(j.body.Kept[1]))
	j.marked = marked{in: &j.in, secondIsNext: j.join.Kind == plan.InWindow && j.join.Type == plan.Inner}
}

// beginKey precedes the work on the present key.
func (j *pairer) beginKey() { j.null, j.compared = j.out.BeginKey(), 0 }

// side returns the part of the pair that one input gives.
func (j *pairer) side(input int) []crdt.Value {
	if input == 0 {
		return j.out.Fields[:len(j.body.Kept[0])]
	}
	return j.out.Fields[len(j.body.Kept[0]):]
}

// fits reports whether the range and `on` are true of the pair.
func (j *pairer) fits() (bool, error) {
	within := j.join.Range == nil || j.join.Range.Holds(j.out.Fields)
	if within && j.join.On == nil {
		return true, nil
	}
	j.compared++
	if j.compared%slowPairs == 0 && j.in.Span.Slow != nil {
		j.in.Fail(j.in.Span.Slow(j.in.End))
	}
	if !within {
		return false, nil
	}
	v, err := j.join.On.Eval(j.out.Fields)
	return err == nil && v.Kind() == crdt.KindBool && v.Bool(), err
}

// meets is fits for a pair that would be a row, and tells of an error.
func (j *pairer) meets() (bool, error) {
	fits, err := j.fits()
	if err != nil {
		j.out.LeaveOut(fmt.Errorf("join.on: %w", err))
	}
	return fits, err
}

// mayMeet reports whether a pair for which `on` has failed keeps its records from being singles, as a withheld partner does.
func (j *pairer) mayMeet(failure error) bool {
	return failure != nil && j.in.KeepsWithheld && j.out.WithholdsFailed()
}

// parted reports whether a seam keeps a record of an input from a partner.
func (j *pairer) parted(input int, own, partner *rows.Kept) bool {
	switch {
	case j.seam == nil:
		return false
	case input == 0:
		return !j.seam.Pairs(j.join, own.Time, partner.Time)
	}
	return !j.seam.Pairs(j.join, partner.Time, own.Time)
}

// pairWith makes the row of a record of an input, whose values the pair has, with a partner. It reports whether they meet.
func (j *pairer) pairWith(input int, own, partner *rows.Kept) bool {
	if own.Withheld || partner.Withheld { // they may meet, so neither is a single
		return true
	}
	copy(j.side(1-input), partner.Values)
	if j.parted(input, own, partner) {
		return false
	}
	if meets, err := j.meets(); !meets {
		return j.mayMeet(err)
	}
	first, second := own, partner
	if input == 1 {
		first, second = partner, own
	}
	j.out.Row.Key = record.AppendOfPair(j.out.OpenKey(), first.Name, second.Name)
	j.give(first, second)
	return true
}

// alone makes the single of a record.
func (j *pairer) alone(input int, of *rows.Kept) {
	if of.Withheld {
		return
	}
	copy(j.side(input), of.Values)
	clear(j.side(1 - input))
	j.out.Row.Key = append(j.out.OpenKey(), of.Name...)
	j.give(of, nil)
}

// give evaluates the select list over the pair, and hands on its row, whose key ends with its name. second is nil unless two records make it.
func (j *pairer) give(first, second *rows.Kept) {
	if !j.skips() && j.out.Select() {
		j.handOn(first, second)
	}
}

// handOn is give for a row that has its values.
func (j *pairer) handOn(first, second *rows.Kept) {
	if j.out.Row.Events != nil {
		j.out.Row.Events[0] = j.eventOf(first, second)
	}
	if j.out.TellsDue {
		j.out.Row.Due = j.dueOf(first, second)
	}
	time := j.in.End - 1
	if j.timed {
		time = first.Time
	}
	j.out.HandOn(time)
}

// eventOf returns the event of the row of a record, or of a pair if second is not nil. Beside an event, a table's row does not count.
func (j *pairer) eventOf(first, second *rows.Kept) rows.Event {
	switch {
	case second == nil || j.tables == [2]bool{false, true}:
		return rows.Event{first.Stamp.Time, first.Stamp.Offset}
	case j.tables == [2]bool{true, false}:
		return rows.Event{second.Stamp.Time, second.Stamp.Offset}
	}
	return rows.Event{first.Stamp.Time, first.Stamp.Offset, second.Stamp.Time, second.Stamp.Offset}
}

// dueOf returns the Due of such a row. No row waits beyond the end of its window.
func (j *pairer) dueOf(first, second *rows.Kept) int64 {
	due := first.Due
	switch {
	case second != nil:
		due = max(due, second.Due)
	case j.timed:
		input, _ := record.Head(first.Name)
		due = max(due, first.Time+j.join.Wait(input)+j.out.Margin)
	}
	return min(due, j.in.End)
}

// changePair withdraws the row that two records gave before, and adds the one that they give after, as far as they exist and meet then.
func (j *pairer) changePair(input int, own, partner *rows.Kept) {
	for m := rows.Before; m <= rows.After; m++ {
		if own, partner := own.At(m), partner.At(m); own != nil && partner != nil {
			j.tell(m)
			copy(j.side(input), own.Values)
			j.pairWith(input, own, partner)
		}
	}
	j.settle()
}

// tellSingle tells the row of a record, given whether it was one by itself, and whether it is.
func (j *pairer) tellSingle(input int, k *rows.Kept, had, has bool) {
	if k.Only == rows.Always && had == has {
		return
	}
	if had {
		j.tell(rows.Before)
		j.alone(input, k.At(rows.Before))
	}
	if has {
		j.tell(rows.After)
		j.alone(input, k.At(rows.After))
	}
	j.settle()
}

// tell makes the next rows those of a moment.
func (j *pairer) tell(m rows.Moment) {
	j.out.Withdraws = m == rows.Before
	j.out.Emit = j.to.Add
	if j.out.Withdraws {
		j.out.Emit = j.to.Withdraw
	}
}

// settle says that no withdrawn row is yet to be added.
func (j *pairer) settle() {
	if j.in.Err == nil {
		j.in.Err = j.to.Settle()
	}
}
