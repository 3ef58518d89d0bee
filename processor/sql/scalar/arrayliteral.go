package scalar

import (
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

var (
	arrayItem = regexp.MustCompile(`(?s)^\s*(?:"((?:[^"\\]|\\.)*)"|((?:[^"\\,{}\s]|\\.)(?:[^"\\,{}]|\\.)*?))\s*([,}])`)
	escaped   = regexp.MustCompile(`(?s)\\(.)`)
)

// ArrayItems returns the texts and nulls of an array that is written as {a,"b c",NULL}. It reports whether s is one, of one dimension.
func ArrayItems(s string) (items []crdt.Value, ok bool) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(s), "{")
	if !ok || strings.TrimSpace(rest) == "}" {
		return nil, ok
	}
	for {
		m := arrayItem.FindStringSubmatch(rest)
		if m == nil {
			return nil, false
		}
		item := crdt.Text(escaped.ReplaceAllString(m[1]+m[2], "$1"))
		if strings.EqualFold(m[2], "null") {
			item = crdt.Null()
		}
		items = append(items, item)
		rest = rest[len(m[0]):]
		if m[3] == "}" {
			return items, rest == ""
		}
	}
}

// arrayLiteral translates a text in quotes where an array is wanted.
func (t *translator) arrayLiteral(e *sql.Literal, want Type) Expr {
	items, ok := ArrayItems(e.Text)
	if !ok {
		return t.fail(e, sql.WrongValue, "'{a,b}' or ARRAY['a', 'b']", "'%s' is no array", strict.Shorten(e.Text))
	}
	element := want.Element()
	if element.Kind == Any || element.Kind == Unknown {
		element = Type{Kind: Text}
	}
	elements := make([]Expr, len(items))
	for i, item := range items {
		elements[i] = Null
		if !item.IsNull() {
			elements[i] = t.literal(&sql.Literal{Pos: e.Pos, Kind: sql.String, Text: item.Text()}, element).As(element)
		}
	}
	return flatRow(elements).As(sqltype.ArrayOf(element))
}
