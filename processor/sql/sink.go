package sql

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// Option returns an option of a sink of any kind, such as form for kafka.form. Its Text is "" if it is not set,
// except for the form of a MySQL sink, which has only one.
func (c *CreateSink) Option(name string) *Literal {
	o, _ := lists.Find(c.Options, func(o Option) bool { return len(o.Path) == 2 && o.Path[1] == name })
	if o.Value == nil && name == "form" && len(c.Options) > 0 && c.Options[0].Path[0] == "mysql" {
		return &Literal{Pos: c.Pos, Text: "upsert"}
	}
	return cmp.Or(o.Value, new(Literal))
}

// Upserts reports whether the sink's form is upsert.
func (c *CreateSink) Upserts() bool { return c.Option("form").Text == "upsert" }

// keyColumn matches a name in a list of them. It needs quotes if it has a comma, or spaces at its ends.
var keyColumn = regexp.MustCompile(`\s*"((?:[^"]|"")+)"\s*(?:,|$)|[^,]+`)

// Key returns the columns of the sink's option key.
func (c *CreateSink) Key() (names []Name) {
	key := c.Option("key")
	for _, m := range keyColumn.FindAllStringSubmatch(key.Text, -1) {
		if inQuotes := strings.ReplaceAll(m[1], `""`, `"`); inQuotes != "" {
			names = append(names, Name{Pos: key.Pos, Text: inQuotes, Written: inQuotes})
			continue
		}
		name := strings.TrimSpace(m[0])
		names = append(names, Name{Pos: key.Pos, Text: strings.ToLower(name), Written: name})
	}
	return names
}
