package processor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/job"
)

var viewed = crdt.Source{Region: "east", Topic: "t", Partition: 3}

const anyTime = "time: {field: $offset, unit: ms}, "

// trial runs records through a job with one source and one key, as a shard format has it.
type trial struct {
	t       *testing.T
	job     *job.Job
	op      *Operator
	last    *evaluation // of the record that was taken last
	schemas numbered
	cell    *crdt.Cell
}

func newTrial(t *testing.T, format uint32, source string, schemas ...string) *trial {
	t.Helper()
	file := fmt.Appendf(nil, "name: j\nwindow: {global: true}\nsources: [{topic: t, max_future: none, %s}]", source)
	j, err := job.ParsePinned("job", file, job.BuiltinsAt(format))
	if err == nil { // nodes have only what the job has pinned
		j, err = job.ParsePinned("job", file, j.Builtins())
	}
	if err != nil {
		t.Fatal(err)
	}
	r := &trial{t: t, job: j, cell: crdt.NewCell(j.Schema())}
	for _, text := range schemas {
		s, err := schema.Parse(j.Inputs[0].Encoding.Format, []schema.File{{Name: "r.proto", Text: text}})
		if err != nil {
			t.Fatal(err)
		}
		r.schemas = append(r.schemas, s)
	}
	layout := DeclaredLayout(&j.Inputs[0])
	layout.Writers = r.schemas
	r.op, err = NewOperator(j.Plan().First(), viewed, layout, crdt.FirstPoint(viewed, 0))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// take judges a JSON object, written with the schema of an id if that is not 0.
func (r *trial) take(id int32, object string) Decision {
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
	at := crdt.Order{Source: &viewed, Offset: r.op.offset()}
	r.last = r.op.Evaluate(&log.Record{Offset: at.Offset, Value: value})
	v, err := r.op.settle(at.Offset, r.last)
	if err != nil {
		r.t.Fatal(err)
	}
	rows := []madeRow{{args: r.last.args}}
	if r.last.made != nil {
		rows = r.last.made.rows
	}
	for i := 0; i < len(rows) && v.Outcome == crdt.Counted; i++ {
		for a, arg := range rows[i].args {
			r.cell.Add(a, arg, at)
		}
	}
	return v
}

func (r *trial) want(results string) {
	r.t.Helper()
	var got []string
	for a := range r.cell.Columns() {
		got = append(got, string(r.cell.Result(a).AppendJSON(nil)))
	}
	if strings.Join(got, " ") != results {
		r.t.Errorf("%s: got %s, want %s", r.job.File, got, results)
	}
}

// taken returns what the aggregates take of a record, or why it is invalid. A decoder learns from its first records, so the record is
// given several times.
func (r *trial) taken(id int32, object string) string {
	r.t.Helper()
	first := ""
	for i := range 4 {
		v := r.take(id, object)
		got := v.Reason
		if v.Outcome == crdt.Counted {
			rows := []madeRow{{args: r.last.args}}
			if r.last.made != nil {
				rows = r.last.made.rows
			}
			var all []string
			for _, row := range rows {
				for _, arg := range row.args {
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

// gives checks what taken returns: all of it, or a part of a reason that is marked with a "!".
func (r *trial) gives(id int32, object, want string) {
	r.t.Helper()
	got := r.taken(id, object)
	if reason, invalid := strings.CutPrefix(want, "!"); got != want && !(invalid && strings.Contains(got, reason)) {
		r.t.Errorf("%s\n%s: got %s, want %s", r.job.File, object, got, want)
	}
}

const changes = anyTime + "envelope: debezium-with-deletes, "
