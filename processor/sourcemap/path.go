package sourcemap

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// statement is the kind of SQL's statement that a part of a job file belongs to, as messages call it.
type statement string

const (
	view   statement = "the view"
	source statement = "the source"
	sink   statement = "the sink"
)

// path is the path of a part of a job file, cut where its statement's own fields begin.
type path struct {
	of     statement
	prefix string // such as stages.totals.sources[0]; "" for the file's own fields
	field  string // such as time.unit; "" for the statement itself
}

func (m *Map) split(whole string) path {
	names := strings.Split(whole, ".")
	of, n := view, 0
	if names[0] == "stages" {
		n = min(2, len(names))
	}
	switch {
	case n < len(names) && (strings.HasPrefix(names[n], "sources[") || (m.Pipe && names[n] == "from")):
		of = source
		n++
	case strings.HasPrefix(whole, "emit.sinks["):
		of = sink
		n = 2
	case m.Pipe:
		of = sink
	}
	return path{of, strings.Join(names[:n], "."), strings.Join(names[n:], ".")}
}

// String returns what SQL calls the part.
func (p path) String() string {
	switch group, name, _ := strings.Cut(p.field, "."); {
	case clauses[p.field] != "":
		return clauses[p.field]
	case name != "" && slices.Contains([]string{"aggregates", "columns", "derive", "key", "select"}, group):
		return "column " + strings.TrimSuffix(strings.TrimSuffix(name, ".of"), ".where")
	}
	return cmp.Or(p.field, string(p.of))
}

// Name returns what a message calls the part at a path of the job file: its name in SQL, with its place if the file has the part.
func (m *Map) Name(path string) string {
	if m == nil {
		return path
	}
	for _, mark := range slices.Backward(m.Marks) { // a value's mark follows that of its name
		if mark.Path == path {
			return fmt.Sprintf("%s (%s)", m.split(path), m.spell(mark.From))
		}
	}
	return m.split(path).String()
}

// Sink is Name for one of the job's sinks, from 0.
func (m *Map) Sink(i int) string { return m.Name(fmt.Sprintf("emit.sinks[%d]", i)) }
