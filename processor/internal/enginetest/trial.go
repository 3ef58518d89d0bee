package enginetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/operator"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// Viewed is the source that a Trial and a Viewer read.
var Viewed = crdt.Source{Region: "east", Topic: "t", Partition: 3}

// AnyTime declares a time for records that have none.
const AnyTime = "time: {field: $offset, unit: ms}, "

// Trial runs records through a job with one source and one key.
type Trial struct {
	t       *testing.T
	Job     *plan.Plan
	op      *operator.Operator
	Last    *evaluator.Result // of the record that was taken last
	schemas Numbered
	cell    *crdt.Cell
}

// NewTrial returns the Trial of a source with these members. The schemas get the ids from 1.
func NewTrial(t *testing.T, source string, schemas ...string) *Trial {
	t.Helper()
	return NewStoredTrial(t, plan.Stored{}, source, schemas...)
}

// NewStoredTrial is NewTrial for a job that keeps the layout of an earlier release.
func NewStoredTrial(t *testing.T, stored plan.Stored, source string, schemas ...string) *Trial {
	t.Helper()
	file := fmt.Appendf(nil, "name: j\nwindow: {global: true}\nsources: [{topic: t, max_future: none, %s}]", source)
	j, err := job.Begin("job", file, stored)
	if err != nil {
		t.Fatal(err)
	}
	r := &Trial{t: t, Job: j, cell: crdt.NewCell(j.Last().Schema())}
	for _, text := range schemas {
		s, err := schema.Parse(j.Last().Inputs[0].Encoding.Format, []schema.File{{Name: "r.proto", Text: text}})
		if err != nil {
			t.Fatal(err)
		}
		r.schemas = append(r.schemas, s)
	}
	layout := input.DeclaredLayout(&j.Last().Inputs[0])
	layout.Writers = r.schemas
	r.op, err = operator.New(j.First(), Viewed, layout, crdt.FirstPoint(Viewed, 0))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Take judges a JSON object, written with the schema of an id if that is not 0.
func (r *Trial) Take(id int32, object string) outcome.Decision {
	r.t.Helper()
	value := []byte(object)
	if id > 0 {
		s := r.schemas[id-1]
		convert, err := encode.FromJSON(s, s.Types[0])
		if err == nil {
			value, err = convert(schema.AppendHeader(nil, s.Format, id, []int{0}), value)
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
	at := crdt.Order{Source: &Viewed, Offset: r.op.Offset()}
	r.Last = r.op.Evaluate(&log.Record{Offset: at.Offset, Value: value})
	v, err := r.op.Settle(at.Offset, r.Last)
	if err != nil {
		r.t.Fatal(err)
	}
	rows := []evaluator.MadeRow{{Args: r.Last.Args}}
	if r.Last.Made != nil {
		rows = r.Last.Made.Rows
	}
	for i := 0; i < len(rows) && v.Outcome == crdt.Counted; i++ {
		for a, arg := range rows[i].Args {
			r.cell.Add(a, arg, at)
		}
	}
	return v
}

// Want compares the results of the aggregates so far.
func (r *Trial) Want(results string) {
	r.t.Helper()
	var got []string
	for a := range r.cell.Columns() {
		got = append(got, string(r.cell.Result(a).AppendJSON(nil)))
	}
	if strings.Join(got, " ") != results {
		r.t.Errorf("%s: got %s, want %s", r.Job.File, got, results)
	}
}

// taken returns what the aggregates take of a record, or why it is invalid. A decoder learns from its first records, so the record is
// given several times.
func (r *Trial) taken(id int32, object string) string {
	r.t.Helper()
	first := ""
	for i := range 4 {
		v := r.Take(id, object)
		got := v.Reason
		if v.Outcome == crdt.Counted {
			rows := []evaluator.MadeRow{{Args: r.Last.Args}}
			if r.Last.Made != nil {
				rows = r.Last.Made.Rows
			}
			var all []string
			for _, row := range rows {
				for _, arg := range row.Args {
					all = append(all, string(arg.AppendJSON(nil)))
				}
			}
			got = strings.Join(all, " ")
		}
		if i > 0 && got != first {
			r.t.Errorf("%s gives %s, and then %s", object, first, got)
		}
		first = got
	}
	return first
}

// Gives checks what taken returns: all of it, or a part of a reason that is marked with a "!".
func (r *Trial) Gives(id int32, object, want string) {
	r.t.Helper()
	got := r.taken(id, object)
	if reason, invalid := strings.CutPrefix(want, "!"); got != want && !(invalid && strings.Contains(got, reason)) {
		r.t.Errorf("%s\n%s: got %s, want %s", r.Job.File, object, got, want)
	}
}

// Changes declares Debezium's changes, with their deletes.
const Changes = AnyTime + "envelope: debezium-with-deletes, "
