package sourcemap

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
)

// Errors returns the mistakes in a job file as those in what its author wrote, in that order. It changes the list.
func (m *Map) Errors(list strict.ErrorList) strict.ErrorList {
	if m != nil {
		for i := range list {
			m.translate(&list[i])
			list[i] = WithNote(list[i], m.Dialect)
		}
	}
	return list.Sorted()
}

// WithNote returns a mistake that ends with a note about its whole file, unless that is "".
func WithNote(e strict.Error, note string) strict.Error {
	switch {
	case note == "":
	case e.Expected == "":
		e.What += " (" + note + ")"
	default:
		e.Expected += " (" + note + ")"
	}
	return e
}

func (m *Map) translate(e *strict.Error) {
	mark := m.markAt(e.Line, e.Column)
	from := mark.place(e.Character - 1)
	e.File, e.Line = m.Parts.Locate(e.File, from[0])
	e.Column = from[1]
	switch at := m.split(mark.Path); {
	case e.Code == strict.UnknownField:
		m.unknownOption(e)
	case e.Code == strict.MissingField && m.split(e.Path).field == "":
		e.What = fmt.Sprintf("%s lacks the option %s", m.split(e.Path).of, e.Value)
	case mark.Spans != nil && strings.HasPrefix(e.What, mark.Path):
		e.What = at.String() + e.What[len(mark.Path):]
	default:
		e.What = at.shorten(e.What)
	}
	option := m.split(e.Path).field
	if fields, ok := strings.CutPrefix(e.Expected, "a mapping with "); ok && option != "" {
		e.Expected = "one of its fields: " + option + "." + strings.ReplaceAll(fields, ", ", ", "+option+".")
	}
}

// shorten takes the statement's path out of a message about one of its parts. A message has its path before any text of the user's.
func (p path) shorten(message string) string {
	before, after, found := strings.Cut(message, p.prefix)
	if p.prefix == "" || !found || (p.prefix == "from" && before != "") { // that one is also a word
		return message
	}
	if field, ok := strings.CutPrefix(after, "."); ok {
		return before + field
	}
	return before + string(p.of) + after
}

// unknownOption offers only the fields that SQL has as options.
func (m *Map) unknownOption(e *strict.Error) {
	parent := m.split(e.Path)
	var says map[string]string
	switch {
	case parent.of == source:
		says = SourceOptionSays
	case m.Pipe:
		says = PipeSays
	case parent.of == view:
		says = ViewSays
	}
	options := lists.Filter(strings.Fields(e.Known), func(name string) bool {
		return says[strings.TrimPrefix(parent.field+"."+name, ".")] == ""
	})
	e.What = fmt.Sprintf("unknown option %q", e.Value)
	if parent.field != "" {
		e.What += " in " + parent.field
	} else if says == nil {
		e.What += " in " + string(parent.of)
	}
	e.What += strict.DidYouMean(e.Value, options)
	e.Expected = "one of " + strings.Join(options, ", ")
}
