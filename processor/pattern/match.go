package pattern

import (
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Match is what a Search tells. It is valid only during that call.
type Match[T any] struct {
	// At is the time of the row that has made the match certain, or the last time at which a row could have changed it, or Never.
	At int64
	// Err is ErrTooComplex or ErrUnknownStart if the search can't tell whether there is a match. It then has only its First row.
	Err error

	search     *Search[T]
	first, end int64
}

// First returns the first row.
func (m Match[T]) First() *Row[T] { return &m.search.at(m.first).Row }

// Last returns the last row.
func (m Match[T]) Last() *Row[T] { return &m.search.at(m.end - 1).Row }

// Rows yields all rows.
func (m Match[T]) Rows() iter.Seq[*Row[T]] {
	return func(yield func(*Row[T]) bool) {
		for n := m.first; n < m.end && yield(&m.search.at(n).Row); n++ {
		}
	}
}

// Load fills some fields with the Values of the match, and then with its last row.
func (m Match[T]) Load(fields []crdt.Value) (err error) {
	s := m.search
	copy(fields, m.Last().Fields)
	for i := range s.Values {
		if fields[i], err = m.value(&s.Values[i]); err != nil {
			return err
		}
	}
	return nil
}

func (m Match[T]) value(v *Value) (crdt.Value, error) {
	var g register
	fieldsOf := m.search.stepper.fieldsOf
	for i, variable := range m.variables() {
		if !v.takes(variable) {
			continue
		}
		row := m.first + int64(i)
		if err := g.add(v, row, fieldsOf(row)); err != nil {
			return crdt.Null(), err
		}
	}
	return g.result(v, fieldsOf)
}

// variables returns the variable of each row.
func (m Match[T]) variables() []int {
	s := m.search
	if len(s.path) == 0 {
		s.path = s.stepper.trace(s.path, m.first, m.end)
	}
	return s.path
}

// target returns the row at which the search goes on.
func (m Match[T]) target() int64 {
	skip := m.search.Skip
	if skip.To == PastLastRow {
		return m.end
	}
	rows := slices.All(m.variables())
	if skip.To == LastOf {
		rows = slices.Backward(m.variables())
	}
	for i, variable := range rows {
		if variable == skip.Variable {
			return m.first + int64(max(i, 1))
		}
	}
	return m.end
}
