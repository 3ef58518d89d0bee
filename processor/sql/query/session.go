package query

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// around returns the clauses of the SELECT that has nothing but some windows after FROM, or else none.
func (l *level) around(n *logical.Window) clauses {
	if l.clauses.from == n {
		return l.clauses
	}
	return clauses{}
}

// sessionizer forms the sessions of each key. It holds all rows.
type sessionizer struct {
	*cutter
	keys  []*term
	where []*condition
}

// sessions returns the run of a SESSION. As in a job, the GROUP BY of the SELECT around it gives the keys, and a row that its WHERE
// rejects extends no session.
func (c *cutter) sessions(around clauses) (_ func(request) error, err error) {
	keys := c.at.Partition
	if keys == nil && (around.groups == nil || around.groups.Keys == nil) {
		return nil, sql.Errorf(c.at, sql.Unsupported, "SESSION(TABLE source PARTITION BY key, ...)", "SESSION has neither PARTITION BY nor a GROUP BY of its own")
	}
	isBound := func(e sql.Expr) bool { return slices.Contains(c.at.Bounds, logical.ColumnOf(e)) }
	isOfRow := func(e sql.Expr) bool { return !logical.HasPart(e, isBound) }
	if keys == nil {
		keys = lists.Filter(around.groups.Keys, isOfRow)
	}
	s := &sessionizer{cutter: c}
	s.keys, err = c.rows().sortedBy(keys)
	if err != nil {
		return nil, err
	}
	s.where, err = each(lists.Filter(sql.Conjuncts(around.where), isOfRow), func(e sql.Expr) (*condition, error) { return c.conjunct(e, "WHERE") })
	return s.run, err
}

func (s *sessionizer) run(r request) error {
	held := &store{memory: s.memory.part(), slots: upTo(len(s.input.columns))}
	defer held.memory.release()
	rows, err := s.hold(held, r.again)
	if err != nil {
		return err
	}
	var byKey ordering
	for i, key := range s.keys {
		byKey = append(byKey, keyOf(sql.Order{}, i, key))
	}
	if err := s.sort(rows, append(slices.Clip(byKey), sortKey{value: len(s.keys), of: intType})); err != nil {
		return err
	}
	pass := s.sinkOf(r.row)
	timeOf := func(n int) int64 { return rows[n].row[len(s.keys)].Int() }
	for len(rows) > 0 {
		n := 1
		for n < len(rows) && byKey.compare(rows[0].row, rows[n].row) == 0 && timeOf(n) < timeOf(n-1)+s.window.Size {
			n++
		}
		for _, member := range rows[:n] {
			if err := pass(held.rows[member.number], timeOf(0), timeOf(n-1)+s.window.Size); err != nil {
				return err
			}
		}
		rows = rows[n:]
	}
	return nil
}

// hold stores the rows that are in a session. It returns for each its keys and its time.
func (s *sessionizer) hold(held *store, again bool) (rows []numbered, _ error) {
	err := s.input.run(request{again: again, row: func(row []crdt.Value) error {
		s.row = row
		if ok, err := s.holds(s.where); !ok {
			return err
		}
		ms, ok, err := s.timeOf(row)
		if !ok {
			return err
		}
		keys, err := held.memory.keepAll(s.keys, row)
		rows = append(rows, numbered{append(keys, crdt.Int(ms)), int64(len(rows))})
		return cmp.Or(err, held.memory.take(entryBytes), held.add(row))
	}})
	return rows, err
}
