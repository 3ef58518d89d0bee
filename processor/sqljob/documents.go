package sqljob

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// Documents returns the members of a running job's rows that hold JSON. Keys that a job has begun to write as texts are left out,
// since a table would then have each row under two.
//
// With texts, all texts may be JSON; see sinks.PostgresSink.ParsesTexts.
func Documents(ctx context.Context, running *plan.Plan, texts bool) (members []sinks.FlatColumn) {
	source := sourcemap.Of(running.File)
	types, columns := running.Types.Rows, running.Last().ValueColumns()
	if !running.Types.Partial || source.HasDocumentsInKeys() {
		columns = slices.Concat(running.Last().KeyColumns(), columns)
	}
	if running.Types.Partial {
		types = retyped(ctx, running, source)
		texts = texts || dialect.IsScript(source.Text()) // releases before 0.7.0 did not note that they had detected a script
	}
	for _, c := range columns {
		member := sinks.DocumentsIn(c.Name, types[running.Last().NameOf(c)])
		if texts && c.Type == plan.RowText && !member.JSON {
			member.Kind, member.JSON = sqltype.Text, true
		}
		if member.HasJSON() {
			members = append(members, member)
		}
	}
	return members
}

// retyped returns the types that the SQL of an earlier release's job gives today. They have the JSON in arrays and rows too.
func retyped(ctx context.Context, running *plan.Plan, source *sourcemap.Map) map[string]sqltype.Type {
	if source.Text() == "" {
		return nil
	}
	r := result{ctx: ctx, file: source.File, text: source.SQL, name: running.Name, beside: schemasOf(running.File)}
	f, err := r.like(running).open()
	if err != nil {
		return running.Types.Rows
	}
	p, err := f.Plan()
	if err != nil {
		return running.Types.Rows
	}
	return p.Types.Rows
}
