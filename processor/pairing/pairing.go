// Package pairing decides which rows a join gives, for jobs and for reads in SQL. Its callers find the candidates that share a row's key,
// a job in its store and a read in a hash table. It is pure.
package pairing

import "github.com/watershed-db/watershed/processor/plan"

// Rule says what a join gives for the rows of one input.
type Rule struct {
	Pairs   bool // each row with each of its partners
	Singles bool // some rows by themselves: see Single
	semi    bool
}

// RuleOf returns the rule for input 0 or 1. Both have the same pairs, so a caller takes those from only one.
func RuleOf(t plan.JoinType, input int) Rule {
	return Rule{Pairs: !t.Filters(), Singles: t == plan.Full || (input == 0 && t != plan.Inner), semi: t == plan.Semi}
}

// WithoutPairs returns the rule for a caller that has the pairs from elsewhere.
func (r Rule) WithoutPairs() Rule {
	r.Pairs = false
	return r
}

// Single reports whether a row is given by itself, with nulls for the other input.
func (r Rule) Single(hasPartner bool) bool { return r.Singles && hasPartner == r.semi }

// Run joins some rows of one input, which it knows by their numbers. Their candidates may come in any portions.
type Run struct {
	rule    Rule
	matched []bool
}

// Begin starts with so many rows, of which none has a partner yet.
func (r *Run) Begin(rule Rule, rows int) {
	r.rule = rule
	r.matched = append(r.matched[:0], make([]bool, rows)...)
}

// Meet tries a row with some more candidates. try reports whether one is a partner, and gives the pair if the rule has pairs.
// Without pairs the first partner settles the row.
func (r *Run) Meet(row, candidates int, try func(candidate int) (bool, error)) error {
	for i := 0; i < candidates && (r.rule.Pairs || !r.matched[row]); i++ {
		fits, err := try(i)
		if err != nil {
			return err
		}
		if fits {
			r.matched[row] = true
		}
	}
	return nil
}

// Met notes a partner that the other input's Run has found.
func (r *Run) Met(row int) { r.matched[row] = true }

// Single is that of the rule, for a row that has met all its candidates.
func (r *Run) Single(row int) bool { return r.rule.Single(r.matched[row]) }

// Singles yields the rows of which Single is true.
func (r *Run) Singles(yield func(row int) bool) {
	for row := range r.matched {
		if r.Single(row) && !yield(row) {
			return
		}
	}
}
