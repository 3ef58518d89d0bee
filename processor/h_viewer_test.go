package processor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
)

// viewer returns the operator of a source with these members, which keeps the first value of an expression.
func viewer(t *testing.T, members, value string, writers schema.Writers) *Operator {
	t.Helper()
	j, err := job.Parse("job", fmt.Appendf(nil, "name: j\nwindow: {tumbling: 1s}\nsources: [{topic: t, max_future: none, aggregates: {v: 'first(%s)'}, %s}]", value, members))
	if err != nil {
		t.Fatal(err)
	}
	layout := DeclaredLayout(&j.Inputs[0])
	layout.Writers = writers
	o, err := NewOperator(j.Plan().First(), viewed, layout, crdt.FirstPoint(viewed, 0))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// seen returns the time of a record and the value of each of its rows, or why it has none.
func seen(t *testing.T, o *Operator, r log.Record) string {
	t.Helper()
	r.Offset = o.offset() + 10
	l := o.Evaluate(&r)
	v, err := o.settle(r.Offset, l)
	if err != nil {
		t.Fatal(err)
	}
	if v.Outcome != crdt.Counted {
		return strings.TrimSpace(v.Outcome.String() + " " + v.Reason)
	}
	rows := []madeRow{{args: l.args}}
	if l.made != nil {
		rows = l.made.rows
	}
	out := fmt.Append(nil, v.Time)
	for _, row := range rows {
		out = row.args[0].AppendJSON(append(out, ' '))
	}
	return string(out)
}
