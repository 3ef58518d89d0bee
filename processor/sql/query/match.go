package query

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// recognizer runs MATCH_RECOGNIZE. It holds and sorts all rows, and gives each partition to a pattern.Search.
// The row of its level has the values of a match, and then the columns of its input.
type recognizer struct {
	*level
	at               *logical.Match
	input            *table
	rules            pattern.Rules
	keys             []*term // those of PARTITION BY, then those of ORDER BY
	partition, order ordering
	time             *term // a number of units; nil without WITHIN
	unit             int64 // in microseconds; negative for a descending order
}

// matches returns the table of a pattern's matches.
func (l *level) matches(n *logical.Match) (*table, error) {
	r := &recognizer{level: l, at: n, rules: n.Rules}
	values := lists.Map(n.Values, func(v logical.MatchValue) Column { return Column{Type: v.Type} })
	for i, v := range n.Values {
		l.slotFor[v.Column] = l.addSlot(values[i], 1)
	}
	input, err := l.leaf(n.Input)
	if err != nil {
		return nil, err
	}
	r.input = input.table
	for _, clause := range []func() error{r.planOrder, r.planValues, r.planConditions} {
		if err := clause(); err != nil {
			return nil, err
		}
	}
	return &table{columns: slices.Concat(r.input.columns[:len(n.Input.Columns())], values), run: r.run}, nil
}

func (r *recognizer) planOrder() (err error) {
	n := r.at
	r.keys, err = r.rows().sortedBy(slices.Concat(n.Partition, sorted(n.Order)))
	if err != nil {
		return err
	}
	for i, key := range r.keys {
		if i < len(n.Partition) {
			r.partition = append(r.partition, keyOf(sql.Order{}, i, key))
		} else {
			r.order = append(r.order, keyOf(n.Order[i-len(n.Partition)], i, key))
		}
	}
	if n.Rules.Within == 0 {
		return nil
	}
	time, err := r.rows().result(n.Order[0].Expr)
	if err != nil {
		return err
	}
	r.unit = 1000
	if time.Type.Micros {
		r.unit = 1
	}
	if n.Order[0].Descending {
		r.unit = -r.unit
	}
	r.time, err = r.compile(scalar.SortKey(time.Expr).As(intType), time.at)
	return err
}

func (r *recognizer) planValues() error {
	r.rules.Values = slices.Clone(r.rules.Values)
	for i, of := range r.at.Values {
		v := &r.rules.Values[i]
		a := &aggregation{at: of.Aggregate}
		v.Result = func(result crdt.Value, cut bool) (crdt.Value, error) {
			if cut {
				return result, a.tooManyValues()
			}
			return conform(a.at, result, of.Type)
		}
		if v.Picks() {
			picked, err := r.rows().result(a.at.Args[0])
			if err != nil {
				return err
			}
			v.Of = picked.eval
			continue
		}
		plain := *a.at
		plain.Filter = nil
		var err error
		a.filter, err = r.rows().condition(a.at.Filter, "FILTER")
		if err != nil {
			return err
		}
		if err := r.rows().ofCells(a, &plain); err != nil {
			return err
		}
		v.Op, v.Param, v.Of = a.op, a.param, a.value
	}
	return nil
}

func (r *recognizer) planConditions() error {
	r.rules.Conditions = slices.Clone(r.rules.Conditions)
	for i, e := range r.at.Define {
		test, err := r.rows().condition(e, "DEFINE")
		if err != nil {
			return err
		}
		if test != nil {
			r.rules.Conditions[i].Test = test.eval
		}
	}
	return nil
}

func (r *recognizer) run(to request) error {
	held := r.memory.part()
	defer held.release()
	rows, keys, err := r.hold(held, to.again)
	if err = cmp.Or(err, r.sort(keys, slices.Concat(r.partition, r.order))); err != nil {
		return err
	}
	search := pattern.NewSearch[struct{}](&r.rules)
	for len(keys) > 0 {
		n := equalToFirst(keys, r.partition)
		search.Reset()
		if err := r.search(search, rows, keys[:n], to.row); err != nil {
			return err
		}
		keys = keys[n:]
	}
	return nil
}

// hold stores the rows, and returns them and their keys. With WITHIN, a row without a time is in no match.
func (r *recognizer) hold(held *memory, again bool) (rows []pattern.Row[struct{}], keys []numbered, _ error) {
	fields := make([]crdt.Value, len(r.slots))
	err := r.input.run(request{again: again, row: func(row []crdt.Value) (err error) {
		copy(fields[len(r.at.Values):], row)
		time := crdt.Int(0)
		if r.time != nil {
			if time, err = r.time.eval(fields); err != nil || time.IsNull() {
				return err
			}
		}
		own, err := held.keep(fields)
		key, keyErr := held.keepAll(r.keys, fields)
		keys = append(keys, numbered{key, int64(len(rows))})
		rows = append(rows, pattern.Row[struct{}]{Micros: r.unit * time.Int(), Fields: own})
		return cmp.Or(err, keyErr, held.take(entryBytes))
	}})
	return rows, keys, err
}

// search passes on the matches of the partition that has some keys.
func (r *recognizer) search(s *pattern.Search[struct{}], rows []pattern.Row[struct{}], keys []numbered, next sink) (err error) {
	values, width := len(r.at.Values), len(r.at.Input.Columns())
	fields, out := make([]crdt.Value, len(r.slots)), make([]crdt.Value, 0, values+width)
	tell := func(m pattern.Match[struct{}]) {
		if err == nil && m.Err != nil {
			key := strings.Join(lists.Map(keys[0].row[:len(r.partition)], show), ", ")
			err = sql.Errorf(r.at, tooLarge, "", "in the partition (%s), %v", key, m.Err)
		}
		if err == nil {
			err = m.Load(fields)
		}
		if err == nil {
			err = next(append(append(out[:0], fields[values:values+width]...), fields[:values]...))
		}
	}
	for _, key := range keys {
		failure := errors.Unwrap(s.Push(rows[key.number], tell)) // it has its place
		if err = cmp.Or(err, failure, r.tick()); err != nil {
			return err
		}
	}
	s.Advance(pattern.End, tell)
	return err
}
