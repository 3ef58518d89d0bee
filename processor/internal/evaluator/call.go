package evaluator

import (
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/sheet"
)

// caller is an evaluator's extra state if its input has a function.
type caller struct {
	Evaluator              // over what key and aggregates read: fields of the function and of the record
	takes     []crdt.Value // of the record that was evaluated last
}

func newCaller(k *Evaluator) *caller {
	in := *k.input
	in.Fields = in.Process.Fields
	return &caller{takes: make([]crdt.Value, len(in.Process.Takes)),
		Evaluator: Evaluator{input: &in, maxKey: k.maxKey, ops: k.ops, takes: k.takes, programs: k.programs, composed: k.composed, event: k.event, keeper: k.keeper,
			row: decode.NewRow(len(in.Fields))}}
}

// ask evaluates what the function takes. It returns why the record is invalid, or nothing.
func (k *Evaluator) ask() (reason string) {
	for i, t := range k.input.Process.Takes {
		v, err := t.Program.Eval(k.row.Values)
		if err != nil {
			return k.because(err)
		}
		k.call.takes[i] = v
	}
	return ""
}

// asked are the records of an Results that wait for the function's answer.
type asked struct {
	sheet       *sheet.Sheet
	evaluations []int32        // by row of the sheet: the record's number
	values      []crdt.Value   // of each, those that key and aggregates read besides
	states      []decode.State // of these
}

// reset empties it for the next records. Its memory is used again: each garbage collection holds up a call.
func (a *asked) reset(takes []sheet.Field, records int) {
	if a.sheet == nil || !slices.Equal(a.sheet.Fields, takes) {
		a.sheet = sheet.NewFor(takes, records)
	}
	a.sheet.Reset()
	a.evaluations, a.values, a.states = a.evaluations[:0], a.values[:0], a.states[:0]
}

// PassOver names the records of the next Evaluate that a verdict has skipped, in ascending order. The function is not called
// for them.
func (l *Results) PassOver(numbers []int) { l.passed = numbers }

// wait notes that the record evaluated last waits for its answer.
func (s *PreEvaluator) wait(to *Results, number int) {
	if _, passed := slices.BinarySearch(to.passed, number); passed {
		l := &to.evaluations[number]
		l.Made, l.Decision.Outcome, l.Decision.Reason = &Made{Passed: true}, crdt.Invalid, outcome.Passed
		return
	}
	a := &to.asked
	for i, v := range s.k.call.takes {
		s.k.call.takes[i] = own(to, v)
	}
	a.sheet.Append(s.k.call.takes)
	a.evaluations = append(a.evaluations, int32(number))
	for _, f := range s.k.input.Process.Record {
		a.values, a.states = append(a.values, own(to, s.k.row.Values[f])), append(a.states, s.k.row.States[f])
	}
}

// own returns a value whose bytes are shared only with to.
func own(to *Results, v crdt.Value) crdt.Value {
	if v.Kind() != crdt.KindText {
		return v.Clone()
	}
	kept := keep(to, v.Text())
	return crdt.Text(unsafe.String(unsafe.SliceData(kept), len(kept)))
}

// Asked returns the batch to pass to the source's function for the records that were evaluated, or nil if there is none. If
// there is one, call Answer before taking the records.
func (l *Results) Asked() *sheet.Sheet {
	if l.asked.sheet == nil || l.asked.sheet.Rows == 0 {
		return nil
	}
	return l.asked.sheet
}

// Record returns the number of the record that is row number i of Asked.
func (l *Results) Record(i int) int { return int(l.asked.evaluations[i]) }

// Answer completes Evaluate's work with the function's answer to the whole of Asked. Every row gets its key and arguments; a
// row for which that fails makes its record invalid. The PreEvaluator takes Asked back.
func (s *PreEvaluator) Answer(to *Results, answer *sheet.Answer) {
	var scratch []byte
	kept := len(s.k.input.Process.Record)
	gives := len(s.k.input.Process.Gives)
	s.k.call.lists = to.lists
	for i, number := range to.asked.evaluations {
		l := &to.evaluations[number]
		l.Made = new(Made)
		l.Made.Hash, scratch = answer.Hash(i, scratch)
		copy(s.k.call.row.Values[gives:], to.asked.values[i*kept:(i+1)*kept])
		copy(s.k.call.row.States[gives:], to.asked.states[i*kept:(i+1)*kept])
		l.Decision.Outcome, l.Decision.Reason = s.answer(to, l.Made, answer, i)
		l.Cause, s.k.cause = s.k.cause, nil
	}
	to.lists, s.k.call.lists = s.k.call.lists, nil
	s.spare, to.asked = to.asked, asked{}
}

// answer decides about one record.
func (s *PreEvaluator) answer(to *Results, m *Made, answer *sheet.Answer, record int) (crdt.Outcome, string) {
	if reason := answer.Refused(record); reason != "" {
		return crdt.Invalid, reason
	}
	from, end := answer.Rows(record)
	if from == end {
		return crdt.Filtered, ""
	}
	k := &s.k.call.Evaluator
	m.Rows = make([]MadeRow, 0, end-from)
	kept := 0
	for row := from; row < end; row++ {
		for i := range s.k.input.Process.Gives {
			k.row.Values[i], k.row.States[i] = answer.Value(row, i), decode.Present
		}
		l := Result{Key: s.key, Args: make([]crdt.Value, k.Width())}
		k.rowNumber = len(m.Rows)
		reason := k.key(&l)
		s.key = l.Key
		if reason == "" {
			reason = k.arguments(&l)
		}
		if reason == "" {
			reason = k.keeper.weigh(&kept, &l)
		}
		if reason != "" {
			return crdt.Invalid, reason
		}
		m.Rows = append(m.Rows, MadeRow{keep(to, l.Key), l.Args, row - from})
	}
	k.keepOrder(m.Rows)
	return crdt.Counted, ""
}
