package rows

import (
	"iter"

	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// The range join (plan.Range): a value of one input lies within bounds that the other gives, as in p.x BETWEEN b.low AND b.high.
//
// Inputs: two earlier stages, joined in the global window. One gives the points, and the other one or two bounds.
//
// State: as in an equi-join (join.go), but sorted by position. A point has the position of its value. A record with one bound is sorted by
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
// Path of a change: changeKey (joinchanges.go) calls rangeJoin.change (rangechanges.go). moved (moves.go) yields the changed records, and
// matches the old slot of each with its new one. For a point, changePoint seeks the candidates around its old and its new position. For
// bounds, crossed gives the positions of the affected points, and within reads those. Each pair goes to changePair, as in an equi-join.
// rangeJoin.changeSingles handles singles, and rangeJoin.all makes all rows of a key.

// rangeJoin is the part of a JoinReader for a join with a plan.Range. The times of its records are their positions.
type rangeJoin struct {
	r *JoinReader
	*plan.Range
	bounds int     // the input that has them
	passes [2]pass // by input; they bound no times
	read   []bool  // by slot of the pair: `on` or the row reads it
}

func newRangeJoin(r *JoinReader) *rangeJoin {
	join := r.body.Join
	j := &rangeJoin{r: r, Range: join.Range, bounds: 1 - join.Range.Points, read: make([]bool, len(r.pair))}
	for input := range j.passes {
		j.passes[input] = pass{input: input, Rule: pairing.RuleOf(join.Type, input)}
	}
	for _, p := range append([]*expr.Program{join.On}, join.Values...) {
		if p == nil {
			continue
		}
		for _, slot := range expr.Slots(p) {
			j.read[slot] = true
		}
	}
	return j
}

// all makes the rows of the present key. Pairs are found from their bounds, which takes one seek each.
func (j *rangeJoin) all() {
	everywhere := record.Span{First: -far, Last: far}
	if p := &j.passes[j.bounds]; p.Pairs {
		for own := range j.within(j.bounds, everywhere) {
			for point := range j.candidates(j.bounds, own) {
				copy(j.r.side(j.bounds), own.values)
				j.r.pairWith(p, own, point)
			}
		}
	}
	for input := range j.passes {
		if p := &j.passes[input]; p.Singles {
			for own := range j.within(input, everywhere) {
				if j.isSingle(p, own, always) {
					j.r.alone(input, own)
				}
			}
		}
	}
}

// within yields the records of an input in some sorted spans. It counts as a scan of that input.
func (j *rangeJoin) within(input int, spans ...record.Span) iter.Seq[*kept] {
	return func(yield func(*kept) bool) {
		for _, span := range spans {
			s := j.r.probe(input, span.First, span.Last)
			for run := s.next(); len(run) > 0; run = s.next() {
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
func (j *rangeJoin) candidates(input int, of *kept) iter.Seq[*kept] {
	return func(yield func(*kept) bool) {
		if of == nil || j.r.null {
			return
		}
		if input == j.bounds {
			j.within(j.Points, j.pointsWithin(of))(yield)
			return
		}
		for span := j.BoundsAround(of.time, -far); !span.Empty(); span = j.nextBins(of.time, span) {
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
	rest := j.r.probe(j.bounds, last.Last+1, far)
	if run := rest.next(); len(run) > 0 {
		return j.BoundsAround(point, run[0].time)
	}
	return record.NoSpan
}

// pointsWithin is that of the Range for a record of bounds, which may be nil.
func (j *rangeJoin) pointsWithin(bounds *kept) record.Span {
	if bounds == nil {
		return record.NoSpan
	}
	copy(j.r.side(j.bounds), bounds.values)
	span, _ := j.PointsWithin(j.r.pair) // a failure was reported when the record was stored
	return span
}

// isSingle reports whether a record is a row by itself at a moment.
func (j *rangeJoin) isSingle(p *pass, k *kept, m moment) bool {
	r, own := j.r, k.at(m)
	if own == nil {
		return false
	}
	for candidate := range j.candidates(p.input, own) {
		partner := candidate.at(m)
		if partner == nil {
			continue
		}
		copy(r.side(p.input), own.values)
		copy(r.side(1-p.input), partner.values)
		if j.matches(p) {
			return p.Single(true)
		}
	}
	return p.Single(false)
}

// matches reports whether the pair meets the join's conditions. A join with pairs reports an error where its pair belongs.
func (j *rangeJoin) matches(p *pass) bool {
	if !p.Pairs {
		return j.r.meets()
	}
	fits, _ := j.r.fits()
	return fits
}
