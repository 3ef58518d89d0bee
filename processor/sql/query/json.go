package query

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// inJSON is the text of a value in JSON, also of null.
const inJSON = "coalesce(to_json($1)::text, 'null')"

func jsonType(sqltype.Type) sqltype.Type { return sqltype.Type{Kind: sqltype.JSON, Verbatim: true} }

// asJSONB returns the aggregate that gives a jsonb where g gives a json.
func asJSONB(g gatherer) gatherer {
	g.gives = func(sqltype.Type) sqltype.Type { return sqltype.Of(sqltype.JSON) }
	return g
}

var (
	jsonArray  = gatherer{usage: "json_agg(x ORDER BY y)", takes: []sqltype.Type{{}}, as: []string{inJSON}, gives: jsonType, finish: enclosing("[", "]")}
	jsonObject = gatherer{usage: "json_object_agg(name, x)", takes: []sqltype.Type{{}, {}}, as: []string{"to_json($1::text)::text", inJSON}, nulls: true,
		gives: jsonType, finish: enclosing("{ ", " }")}
)

// asKey returns a term whose values have one spelling, so that equal ones have equal bytes. It still is the same expression.
func (l *level) asKey(t *term) (*term, error) {
	if !t.Type.HasJSON() {
		return t, nil
	}
	key, err := l.compile(scalar.Key(t.Expr), t.at)
	if err == nil {
		key.Expr = t.Expr
	}
	return key, err
}

// ordered returns a term whose values a sortKey can compare in place of those of t.
func (l *level) ordered(t *term) (*term, error) {
	if !scalar.NeedsOrdering(t.Type) {
		return t, nil
	}
	return l.compile(scalar.Ordered(t.Expr), t.at)
}

// sortedBy translates expressions that are only compared.
func (s scope) sortedBy(list []sql.Expr) ([]*term, error) {
	terms, err := s.results(list)
	if err != nil {
		return nil, err
	}
	return each(terms, s.ordered)
}

// enclosing finishes json_agg and json_object_agg, whose arguments are written in JSON already.
func enclosing(open, end string) finisher {
	return func(a *aggregation, rows []numbered) (crdt.Value, error) {
		entries := make([]string, len(rows))
		size := 0
		for i, r := range rows {
			if r.row[0].IsNull() {
				return crdt.Null(), sql.Errorf(a.at, sql.WrongValue, "coalesce(name, '')", "a name in %s is null", a.at.Name)
			}
			entries[i] = strings.Join(lists.Map(r.row[:len(a.args)], crdt.Value.Text), " : ")
			size += len(entries[i])
			if size > maxValueBytes {
				return crdt.Null(), valueTooLarge(a.at)
			}
		}
		return crdt.Text(open + strings.Join(entries, ", ") + end), nil
	}
}

// rowInJSON translates a call of logical.RowInJSON or logical.RowInJSONB.
func (s scope) rowInJSON(c *sql.Call) (scalar.Expr, error) {
	members := slices.Collect(slices.Chunk(c.Args, 2))
	values, err := each(members, func(member []sql.Expr) (*term, error) { return s.result(sql.Fill(c, inJSON, member[1])) })
	names := lists.Map(members, func(member []sql.Expr) string { return member[0].(*sql.Literal).Text })
	return s.apply(fmt.Sprintf("row %q", names), sqltype.Type{Kind: sqltype.JSON, Verbatim: c.Name == logical.RowInJSON}, values, func(values []crdt.Value) (crdt.Value, error) {
		b := []byte{'{'}
		for i, v := range values {
			b = append(crdt.AppendQuoted(b, names[i]), ":"+v.Text()+","...)
		}
		return crdt.Text(string(b[:len(b)-1]) + "}"), nil
	}), err
}
