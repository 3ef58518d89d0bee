package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
)

// Pipe is the body that writes the answers of its one input's function to a topic. The input has no time and no key.
type Pipe struct {
	To   string // a topic
	Keep []Kept // in the order of the file
	// Select is nil, or stands in place of the function: it gives the members of the flat record that is written, over the input's Fields.
	Select []*expr.Program
	Gives  []RowColumn // their names and types
	// Copies says that each record is written as it is, without being read. The topic may then be compacted.
	Copies bool
	// Resume says that a source whose cursor Kafka has lost continues from the region's point, and does not wait.
	Resume bool
}

// Kept is a field of the record that a pipe writes beside what the function gives.
type Kept struct {
	Name    string
	Members []Kept // of a JSON object of which only some members are kept
	Field   int    // index into Input.Fields; not set for JSON, which is copied as it is written
}

// Columns implements Body. A pipe writes records, and has no rows.
func (*Pipe) Columns() []RowColumn { return nil }

// Needs implements Body.
func (b *Pipe) Needs() Needs { return Needs{Verbatim: b.Copies} }

func (*Pipe) cells() Cells {
	return Cells{Window: keyspace.Window{Kind: keyspace.Global}, Schema: &crdt.Schema{}}
}

// describe adds only what the pipe reads and where it writes. Written records never change, so all else can change in place.
func (b *Pipe) describe(d *description, s *Stage) {
	d.meaning("from.topic", "%s", s.Inputs[0].Topic)
	d.meaning("from.format", "%s", s.Inputs[0].Format)
	d.meaning("to.topic", "%s", b.To)
	if b.Copies {
		d.meaning("copy", "true")
	}
}

// Kind returns "job" or "pipe".
func (p *Plan) Kind() string {
	if p.Pipe != nil {
		return "pipe"
	}
	return "job"
}

// OverFiles returns a job whose rows are the records that a pipe with select writes, by region, partition and offset if all have one
// timestamp. It is for `watershed run`, and nil for any other pipe or job.
func (p *Plan) OverFiles() *Plan {
	if p.Pipe == nil || p.Pipe.Select == nil {
		return nil
	}
	job := p.clone()
	s := job.First()
	in := s.Inputs[0]
	in.Time = Time{Field: slices.IndexFunc(in.Fields, func(f Field) bool { return f.Own == OwnTimestamp }), Unit: "ms", Given: true, Shared: true}
	if in.Time.Field < 0 {
		in.Time.Field, in.Time.Shared = len(in.Fields), false
		in.Fields = append(slices.Clip(in.Fields), Field{Name: "$timestamp", Own: OwnTimestamp})
	}
	s.Inputs, s.Key = []Input{in}, []string{RowMember}
	s.Body = &Select{Window: s.Window, Kept: [][]*expr.Program{p.Pipe.Select}, Gives: p.Pipe.Gives}
	return New(*job)
}
