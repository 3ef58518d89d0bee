package plan

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr"
)

// Process is a user's function between where and key: one record in, any number of rows out.
type Process struct {
	Processor string // the program that has the function
	Function  string
	Version   uint16 // of the function's meaning, from 1
	Takes     []Taken
	Gives     []Column
	// Recorded says that its answers are logged, as a pipe's are, so they may depend on more than the record.
	Recorded bool

	// Fields are what key and aggregates are evaluated over, instead of Input.Fields: first all of Gives, then the fields
	// of the record that they also read. Record has the index in Input.Fields of each of the latter.
	Fields []Field
	Record []int
}

// Taken is an argument of a function.
type Taken struct {
	Column
	Program *expr.Program // over Input.Fields; gives null or a value of the column's type
}

// Call returns processor.function.
func (p *Process) Call() string { return p.Processor + "." + p.Function }

// Signature returns all that a processor must agree with to have the function: names, version, and the fields with their types.
// Nodes of different builds compare it, so its form never changes.
func (p *Process) Signature() string {
	field := func(c Column) string { return fmt.Sprintf("{%s %s}", c.Name, c.Type) }
	takes := lists.Map(p.Takes, func(t Taken) string { return field(t.Column) })
	return fmt.Sprint(p.Call(), " ", p.Version, " ", takes, " ", lists.Map(p.Gives, field))
}

func (p *Process) describe(d *description, prefix string) {
	d.meaning(prefix+"process.call", "%s", p.Call())
	d.meaning(prefix+"process.version", "%d", p.Version)
	d.meaning(prefix+"process.takes", "%s", describeTakes(p.Takes))
	d.meaning(prefix+"process.gives", "%s", describeColumns(p.Gives))
}

// describeTakes returns the canonical form of a function's arguments.
func describeTakes(takes []Taken) string {
	return strings.Join(lists.Map(takes, func(t Taken) string { return fmt.Sprintf("%q %s %s", t.Name, t.Type, canon(t.Program)) }), ", ")
}

// RecordID is the argument of a pipe's function that gets the record's id.
var RecordID = expr.Placeholder("$id")

// IsID reports whether the argument is the record's id. Its Program must not be evaluated then.
func (t Taken) IsID() bool { return t.Program == RecordID }
