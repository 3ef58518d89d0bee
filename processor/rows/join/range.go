package join

import (
	"iter"

	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// The range join (plan.Range): a value of one input lies within bounds that the other gives, as in p.x BETWEEN b.low AND b.high.
//
// Inputs: two earlier stages, joined in the global window. One gives the points, and the other one or two bounds.
//
// State: as in an equi-join (equi.go), but sorted by position. A point has the position of its value. A record with one bound is sorted by
// that, the widest first, and one with two bounds is in a bin (record.Span.Bin). With Range.Single the bounds are not sorted.
// A record whose position changes moves to another slot.
//
// Invariant: the rows are those of an equi-join that has the range in `on`. Positions only choose the candidates, and Range.Holds decides.
// A row's name has no position, so a record that moves keeps the keys of its rows.
//
// Example: an inner join of one key, which selects the point.
//
//	input                   output
//	+p(5)  +p(15)           none
//	+b[0, 10]               +(5)
//	b becomes [0, 20]       +(15); only the points from 10 to 20 are compared
//	p(5) becomes p(25)      -(5)
//
// Path of a change: changeKey (reader.go) calls rangeJoin.change (rangechanges.go). moved (marked.go) yields the changed records, and
// matches the old slot of each with its new one. For a point, changePoint seeks the candidates around its old and its new position. For
// bounds, crossed gives the positions of the affected points, and within reads those. Each pair goes to changePair (pairer.go).
// rangeJoin.changeSingles handles singles, and rangeJoin.all makes all rows of a key.

// rangeJoin is a join with a plan.Range. The times of its records are their positions.
type rangeJoin struct {
	*pairer
	*plan.Range
	bounds int    // the input that has them
	legs   [2]leg // by input; they bound no times
	read   []bool // by slot of the pair: `on` or the row reads it
}

func newRangeJoin(p *pairer) *rangeJoin {
	p.in.DropsPositions = true // so a record's rows keep their names when it moves
	join := p.join
	j := &rangeJoin{pairer: p, Range: join.Range, bounds: 1 - join.Range.Points, read: make([]bool, len(p.out.Fields))}
	for input := range j.legs {
		j.legs[input] = leg{input: input, Rule: pairing.RuleOf(join.Type, input)}
	}
	for _, program := range append([]*expr.Program{join.On}, join.Values...) {
		if program == nil {
			continue
		}
		for _, slot := range expr.Slots(program) {
			j.read[slot] = true
		}
	}
	return j
}

// all makes the rows of the present key. Pairs are found from their bounds, which takes one seek each.
func (j *rangeJoin) all() {
	everywhere := record.Span{First: -rows.Far, Last: rows.Far}
	if l := &j.legs[j.bounds]; l.Pairs {
		for own := range j.within(j.bounds, everywhere) {
			for point := range j.candidates(j.bounds, own) {
				copy(j.side(j.bounds), own.Values)
				j.pairWith(l.input, own, point)
			}
		}
	}
	for input := range j.legs {
		if l := &j.legs[input]; l.Singles {
			for own := range j.within(input, everywhere) {
				if j.isSingle(l, own, rows.Always) {
					j.alone(input, own)
				}
			}
		}
	}
}

// within yields the records of an input in some sorted spans. It counts as a scan of that input.
func (j *rangeJoin) within(input int, spans ...record.Span) iter.Seq[*rows.Kept] {
	return func(yield func(*rows.Kept) bool) {
		for _, span := range spans {
			s := j.in.Probe(input, span.First, span.Last)
			for run := s.Next(); len(run) > 0; run = s.Next() {
				for i := range run {
					if !yield(&run[i]) {
						return
					}
				}
			}
		}
	}
}

// candidates yields the records of the other input whose positions allow them to match a record. There are none for nil.
func (j *rangeJoin) candidates(input int, of *rows.Kept) iter.Seq[*rows.Kept] {
	return func(yield func(*rows.Kept) bool) {
		if of == nil || j.null {
			return
		}
		if input == j.bounds {
			j.within(j.Points, j.pointsWithin(of))(yield)
			return
		}
		for span := j.BoundsAround(of.Time, -rows.Far); !span.Empty(); span = j.nextBins(of.Time, span) {
			for k := range j.within(j.bounds, span) {
				if !yield(k) {
					return
				}
			}
		}
	}
}

// nextBins returns the bins around a point that follow some others. It skips the levels that have no record.
func (j *rangeJoin) nextBins(point int64, last record.Span) record.Span {
	if !j.Binned() {
		return record.NoSpan
	}
	rest := j.in.Probe(j.bounds, last.Last+1, rows.Far)
	if run := rest.Next(); len(run) > 0 {
		return j.BoundsAround(point, run[0].Time)
	}
	return record.NoSpan
}

// pointsWithin is that of the Range for a record of bounds, which may be nil.
func (j *rangeJoin) pointsWithin(bounds *rows.Kept) record.Span {
	if bounds == nil {
		return record.NoSpan
	}
	copy(j.side(j.bounds), bounds.Values)
	span, _ := j.PointsWithin(j.out.Fields) // a failure was reported when the record was stored
	return span
}

// isSingle reports whether a record is a row by itself at a moment.
func (j *rangeJoin) isSingle(l *leg, k *rows.Kept, m rows.Moment) bool {
	own := k.At(m)
	if own == nil {
		return false
	}
	for candidate := range j.candidates(l.input, own) {
		partner := candidate.At(m)
		if partner == nil {
			continue
		}
		copy(j.side(l.input), own.Values)
		copy(j.side(1-l.input), partner.Values)
		if j.matches(l) {
			return l.Single(true)
		}
	}
	return l.Single(false)
}

// matches reports whether the pair meets the join's conditions. A join with pairs reports an error where its pair belongs.
func (j *rangeJoin) matches(l *leg) bool {
	if !l.Pairs {
		meets, _ := j.meets()
		return meets
	}
	fits, _ := j.fits()
	return fits
}
