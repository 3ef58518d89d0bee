package sqltype

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Job files and the API have a type as a text, such as decimal(2) or array<row<sku text, "Unit Price" double>>.

// Notations describes those texts for messages.
const Notations = "boolean, int, bigint, double, decimal, decimal(38,s), text, jsonb, json, uuid, time, inet, bytes, interval, date, " +
	"timestamp(p), timestamptz(p), array<type>, map<type, type>, row<name type, ...>, list or any"

// Bounds of a notation.
const (
	maxDepth = 64
	maxScale = 38
)

var plainNotations = map[string]Type{
	"boolean": {Kind: Bool}, "int": {Kind: Int, Narrow: true}, "bigint": {Kind: Int}, "double": {Kind: Float}, "decimal": Of(Decimal),
	"text": {Kind: Text}, "jsonb": {Kind: JSON}, "json": {Kind: JSON, Verbatim: true}, "uuid": {Kind: UUID}, "time": {Kind: TimeOfDay},
	"inet": {Kind: Inet}, "bytes": {Kind: Bytes}, "interval": {Kind: Interval}, "date": {Kind: Date}, "timestamp": Of(Timestamp),
	"timestamptz": Of(Timestamptz), "list": {Kind: List}, "any": {Kind: Any},
}

// Notation returns the text that Parse reads as the type of a column with these values.
func (t Type) Notation() string { return t.notation(0) }

func (t Type) notation(depth int) string {
	switch {
	case t.Kind == Unknown:
		return "text"
	case t.Total, t.Wide, t.Unscaled, t.Kind == Decimal && (t.Scale < 0 || t.Scale > maxScale): // no other type holds all their digits
		return "decimal"
	case t.Kind == Decimal:
		return fmt.Sprintf("decimal(%d,%d)", maxScale, t.Scale)
	case t.Nested != nil && depth < maxDepth && t.Nested.hasNotation():
		return t.Nested.notation(depth)
	}
	plain := Type{Kind: t.Kind, Narrow: t.Narrow && t.Kind == Int, Verbatim: t.Verbatim && t.Kind == JSON}.Widened()
	for name, named := range plainNotations {
		if named == plain && plain.Micros && !t.Micros {
			return name + "(3)"
		}
		if named == plain {
			return name
		}
	}
	return "any"
}

func (n *Nested) hasNotation() bool {
	return n.Form == ArrayForm || n.Form == MapForm || (n.Form == RowForm && len(n.Names) > 0)
}

var (
	word       = regexp.MustCompile(`^[A-Za-z_]\w*`)
	parameters = regexp.MustCompile(`^\((\d\d?)(?:, ?(\d\d?))?\)`)
)

func (n *Nested) notation(depth int) string {
	parts := make([]string, len(n.Parts))
	for i, part := range n.Parts {
		parts[i] = part.notation(depth + 1)
		if n.Form != RowForm {
			continue
		}
		name := n.Names[i].Written
		if name == "" || word.FindString(name) != name {
			name = strconv.Quote(name)
		}
		parts[i] = name + " " + parts[i]
	}
	return string(n.Form) + "<" + strings.Join(parts, ", ") + ">"
}

// Parse returns the type that a text stands for, and reports whether it stands for one.
func Parse(text string) (Type, bool) {
	t, rest, ok := cutType(text, 0)
	return t, ok && rest == ""
}

// cutType reads the type that a text begins with.
func cutType(text string, depth int) (t Type, rest string, ok bool) {
	name := word.FindString(text)
	rest = text[len(name):]
	if parts, nested := strings.CutPrefix(rest, "<"); nested && depth < maxDepth {
		return cutParts(Form(name), parts, depth)
	}
	t, ok = plainNotations[name]
	given := parameters.FindStringSubmatch(rest)
	if given == nil {
		return t, rest, ok
	}
	first, _ := strconv.Atoi(given[1]) // the pattern has checked both
	second, _ := strconv.Atoi(cmp.Or(given[2], "0"))
	switch t.Kind {
	case Decimal:
		t.Scale, ok = second, second <= min(first, maxScale)
	case Timestamp, Timestamptz:
		t.Micros, ok = first > 3, first <= 6 && given[2] == ""
	default:
		ok = false
	}
	return t, rest[len(given[0]):], ok
}

// cutParts reads what follows the opening bracket of a nested type.
func cutParts(form Form, text string, depth int) (_ Type, rest string, ok bool) {
	n := &Nested{Form: form}
	for more := true; more; text, more = strings.CutPrefix(text, ",") {
		text = strings.TrimLeft(text, " ")
		if form == RowForm {
			var name string
			name, text = cutName(text)
			n.Names = append(n.Names, Name{Text: name, Written: name})
		}
		var part Type
		if part, text, ok = cutType(text, depth+1); !ok {
			return Type{}, text, false
		}
		n.Parts = append(n.Parts, part)
	}
	rest, ok = strings.CutPrefix(text, ">")
	complete := form == RowForm || (form == ArrayForm && len(n.Parts) == 1) || (form == MapForm && len(n.Parts) == 2)
	return Type{Kind: List, Nested: n}, rest, ok && complete
}

// cutName reads the name of a row's member, and the spaces after it.
func cutName(text string) (name, rest string) {
	if quoted, err := strconv.QuotedPrefix(text); err == nil {
		name, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
		return name, strings.TrimLeft(text[len(quoted):], " ")
	}
	name = word.FindString(text)
	return name, strings.TrimLeft(text[len(name):], " ")
}
