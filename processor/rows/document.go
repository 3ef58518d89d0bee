package rows

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
)

// AppendAsDocument appends a value as JSON, in which the texts that its column knows as documents have no quotes.
func AppendAsDocument(b []byte, c *sinks.FlatColumn, v crdt.Value) []byte {
	if c.JSON && v.Kind() == crdt.KindText {
		return append(b, v.Text()...)
	}
	if c.Parts == nil || v.Kind() != crdt.KindList || v.IsObject() == (c.Form == sqltype.ArrayForm) || !c.HasJSON() {
		return v.AppendJSON(b)
	}
	if c.Form == sqltype.ArrayForm {
		b = append(b, '[')
		for item := range v.Items() {
			b = append(AppendAsDocument(b, &c.Parts[0], item), ',')
		}
		return closed(b, ']')
	}
	b = append(b, '{')
	i := 0
	for name, member := range v.Members() { // those of a row go by position
		b = append(crdt.AppendQuoted(b, name), ':')
		b = append(AppendAsDocument(b, &c.Parts[min(i, len(c.Parts)-1)], member), ',')
		i++
	}
	return closed(b, '}')
}

// closed ends an array or an object each of whose parts has a comma after it.
func closed(b []byte, bracket byte) []byte {
	if b[len(b)-1] == ',' {
		b = b[:len(b)-1]
	}
	return append(b, bracket)
}
