package enginetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/operator"
)

// Viewer returns the operator of a source with these members, which keeps the first value of an expression.
func Viewer(t *testing.T, members, value string, writers schema.Writers) *operator.Operator {
	t.Helper()
	j, err := job.LoadJob("job", fmt.Appendf(nil, "name: j\nwindow: {tumbling: 1s}\nsources: [{topic: t, max_future: none, aggregates: {v: 'first(%s)'}, %s}]", value, members))
	if err != nil {
		t.Fatal(err)
	}
	layout := input.DeclaredLayout(&j.Last().Inputs[0])
	layout.Writers = writers
	o, err := operator.New(j.First(), Viewed, layout, crdt.FirstPoint(Viewed, 0))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// Seen returns the time of a record and the value of each of its rows, or why it has none.
func Seen(t *testing.T, o *operator.Operator, r log.Record) string {
	t.Helper()
	r.Offset = o.Offset() + 10
	l := o.Evaluate(&r)
	v, err := o.Settle(r.Offset, l)
	if err != nil {
		t.Fatal(err)
	}
	if v.Outcome != crdt.Counted {
		return strings.TrimSpace(v.Outcome.String() + " " + v.Reason)
	}
	rows := []evaluator.MadeRow{{Args: l.Args}}
	if l.Made != nil {
		rows = l.Made.Rows
	}
	out := fmt.Append(nil, v.Time)
	for _, row := range rows {
		out = row.Args[0].AppendJSON(append(out, ' '))
	}
	return string(out)
}
