package query

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// link ties a subquery to the place where it stands. The outer columns that it reads are its arguments.
type link struct {
	scope  scope
	args   []*term
	values []crdt.Value // of the run under way
	used   int          // how often the subquery has named something that may differ between its runs
	// volatile says that it also reads a query of WITH whose rows change, so that equal arguments may give other rows.
	volatile bool
}

func (k *link) inside() surroundings { return surroundings{outer: k, with: k.scope.with} }

// uses rises while anything is planned that depends on the outside. k may be nil.
func (k *link) uses() int {
	if k == nil {
		return 0
	}
	return k.used
}

// origins returns what the subquery reads of the level where it stands.
func (k *link) origins() origins {
	if k.volatile {
		return needsOf(k.args) | outside
	}
	return needsOf(k.args)
}

// bind sets the arguments for a run.
func (k *link) bind(row []crdt.Value) error { return evalAll(k.values, k.args, row) }

// outerColumn translates a subquery's reference to a column of the query around it. It fails if no query surrounds this one.
func (l *level) outerColumn(c *sql.Ref) (scalar.Expr, error) {
	k := l.outer
	switch name := logical.ColumnOf(c).Name.Text; {
	case k != nil:
	case slices.Contains(logical.BoundNames, name): // the rows don't have their windows here
		return scalar.Expr{}, bind.MisplacedBound(c, name)
	default: // DISTINCT has left it out, and LIMIT names it
		return scalar.Expr{}, notConstant(c)
	}
	t, err := k.scope.result(c)
	if err != nil {
		return scalar.Expr{}, err
	}
	k.used++
	i := slices.IndexFunc(k.args, func(arg *term) bool { return arg.Equal(t.Expr) })
	if i < 0 {
		i = len(k.args)
		k.args = append(k.args, t)
		k.values = append(k.values, crdt.Null())
	}
	return l.compute("outer "+strconv.Itoa(i), t.Type, outside, func([]crdt.Value) (crdt.Value, error) { return k.values[i], nil }), nil
}

// maxRemembered bounds the earlier results that a subquery keeps beside its last one.
const maxRemembered = 2 << 20

// remembered returns a function that gives a subquery's result for a row. It runs the subquery only for arguments that are new.
func remembered[T any](k *link, run func(*memory) (T, error)) func(row []crdt.Value) (T, error) {
	results := map[string]T{}
	memory := k.scope.memory.part()
	var id []byte
	return func(row []crdt.Value) (result T, err error) {
		if err := k.bind(row); err != nil {
			return result, err
		}
		_, id = crdt.AppendList(id[:0], k.values...) // unlike a key, this tells 1.0 from 1.00
		if result, ok := results[string(id)]; ok && !k.volatile {
			return result, nil
		}
		if k.volatile || memory.bytes > maxRemembered {
			clear(results)
			memory.release()
		}
		if result, err = run(memory); err != nil {
			return result, err
		}
		results[string(id)] = result
		return result, memory.take(2*entryBytes + len(id))
	}
}

// subquery translates a query within an expression. It runs only when its value is asked for, so CASE can guard it.
func (s scope) subquery(e *sql.Subquery) (scalar.Expr, error) {
	k := &link{scope: s}
	t, err := s.subqueryTable(e.Plan.(logical.Node), k)
	if err != nil {
		return scalar.Expr{}, err
	}
	rows := func(row sink) error { return t.run(request{again: k.used > 0, row: row}) }
	if e.In != nil {
		return s.inSubquery(e, k, t.columns, rows)
	}
	gives, result := boolType, exists
	switch {
	case e.Exists:
	case len(t.columns) != 1:
		return scalar.Expr{}, sql.Errorf(e, sql.Syntax, "one column", "subquery has the wrong number of columns: %d", len(t.columns))
	case e.Array:
		gives = sqltype.ArrayOf(t.columns[0].Type)
		result = func(at sql.Node, rows func(sink) error, m *memory) (crdt.Value, error) {
			return allValues(at, rows, m, t.columns[0].Type)
		}
	default:
		gives, result = t.columns[0].Type, onlyValue
	}
	return s.compute("", gives, k.origins(), remembered(k, func(m *memory) (crdt.Value, error) { return result(e, rows, m) })), nil
}

// subqueryTable translates the plan of a subquery. For its type alone, the plan's own columns will do.
func (l *level) subqueryTable(plan logical.Node, k *link) (*table, error) {
	if l.onlyTypes {
		return &table{columns: lists.Map(plan.Columns(), func(c *logical.Column) Column { return Column{c.Name.Text, c.Type} })}, nil
	}
	return l.table(plan, k.inside())
}

func exists(_ sql.Node, rows func(sink) error, _ *memory) (crdt.Value, error) {
	err := rows(func([]crdt.Value) error { return ErrEnough })
	if errors.Is(err, ErrEnough) {
		return crdt.Bool(true), nil
	}
	return crdt.Bool(false), err
}

func onlyValue(at sql.Node, rows func(sink) error, m *memory) (v crdt.Value, _ error) {
	found := false
	err := rows(func(row []crdt.Value) error {
		if found {
			return sql.Errorf(at, manyRows, "an aggregate, LIMIT 1, or IN before it", "the subquery gives more than one row")
		}
		found = true
		v = row[0].Clone()
		return m.take(len(v.Text()))
	})
	return v, err
}

func allValues(at sql.Node, rows func(sink) error, m *memory, of sqltype.Type) (crdt.Value, error) {
	var items []crdt.Value
	err := rows(func(row []crdt.Value) error {
		items = append(items, row[0].Clone())
		return m.take(sizeOf(row))
	})
	if err != nil {
		return crdt.Null(), err
	}
	return listOf(at, items, of)
}

// inSubquery translates x IN (SELECT ...), and the same for (x, y).
func (s scope) inSubquery(e *sql.Subquery, k *link, columns []Column, rows func(sink) error) (scalar.Expr, error) {
	written := sql.ItemsOf(e.In)
	if written == nil {
		written = []sql.Expr{e.In}
	}
	if len(written) != len(columns) {
		return scalar.Expr{}, sql.Errorf(e, sql.Syntax, strconv.Itoa(len(written)), "subquery has the wrong number of columns: %d", len(columns))
	}
	sought, err := each(upTo(len(written)), func(i int) (*term, error) { return s.term(written[i], columns[i].Type) })
	if err != nil {
		return scalar.Expr{}, err
	}
	match, err := s.matching(e, sought, typesOf(columns))
	if err != nil {
		return scalar.Expr{}, err
	}
	membersFor := remembered(k, func(m *memory) (*members, error) {
		set := match.members(m)
		return set, cmp.Or(m.take(tallyBytes), rows(set.add))
	})
	return s.compute("", boolType, k.origins()|needsOf(sought), func(row []crdt.Value) (crdt.Value, error) {
		set, err := membersFor(row)
		if err != nil {
			return crdt.Null(), err
		}
		return set.contain(row)
	}), nil
}

func typesOf(columns []Column) []sqltype.Type {
	return lists.Map(columns, func(c Column) sqltype.Type { return c.Type })
}
