package sqljob

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// knownTypes returns the types of some results. Only write can tell that of a name that is not bound yet.
func (s *stage) knownTypes(items []sql.Item) map[string]sqltype.Type {
	unbound := func(e sql.Expr) bool {
		_, ok := e.(*sql.Column)
		return ok
	}
	types := map[string]sqltype.Type{}
	for _, item := range lists.Filter(items, func(item sql.Item) bool { return first(item.Expr, unbound) == nil }) {
		if t, err := s.typeOf(item.Expr); err == nil {
			types[item.As.Text] = t
		}
	}
	return types
}

// Documents returns the members of a running job's rows that hold JSON, by its SQL. A job file tells only flat sinks of them.
// Keys that a job has begun to write as texts are left out, since a table would then have each row under two.
//
// All texts of a script may, since its engine has the database parse them.
func Documents(ctx context.Context, running *plan.Plan) (members []sinks.FlatColumn) {
	source := sourcemap.Of(running.File)
	if source.Text() == "" {
		return nil
	}
	r := result{ctx: ctx, file: source.File, text: source.SQL, name: running.Name, beside: schemasOf(running.File)}
	types := map[string]sqltype.Type{}
	for _, name := range source.Documents {
		types[name] = sqltype.Of(sqltype.JSON)
	}
	if f, err := r.like(running).open(); err == nil { // which knows of more documents, as those in an aggregate's list
		types = f.types
	}
	columns := running.Last().ValueColumns()
	if source.HasDocumentsInKeys() {
		columns = slices.Concat(running.Last().KeyColumns(), columns)
	}
	isScript := dialect.IsScript(r.text)
	for _, c := range columns {
		member := documentsIn(types[c.Name])
		member.From = c.Name
		if isScript && c.Type == plan.RowText && !member.JSON {
			member.Type, member.JSON = "text", true
		}
		if member.HasJSON() {
			members = append(members, member)
		}
	}
	return members
}

// documentsIn returns a column that says only which parts of a type are JSON.
func documentsIn(t sqltype.Type) sinks.FlatColumn {
	switch {
	case t.Is(sqltype.RowForm):
		return sinks.FlatColumn{Type: "row", Parts: lists.Map(t.Nested.Parts, documentsIn)}
	case t.Is(sqltype.ArrayForm), t.Is(sqltype.MapForm):
		return sinks.FlatColumn{Type: string(t.Nested.Form), Parts: []sinks.FlatColumn{documentsIn(t.Nested.Parts[len(t.Nested.Parts)-1])}}
	}
	return sinks.FlatColumn{JSON: t.IsJSON()}
}
