package expr

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr/internal/jsonpath"
)

// This file treats JSON as a value. A value does not know which of its texts are JSON, so a call says that with a pattern.

// Why a function of documents fails.
const (
	noJSON   = "of a text that is not JSON"
	deepJSON = "of JSON that nests more than 10,000 levels deep"
	noName   = "has a name that is null: add FILTER (WHERE name IS NOT NULL)"
)

// places says where a value has JSON. Without parts it has none, or is JSON itself.
type places struct {
	json     bool
	each     bool // the one part is for all items of an array, or all values of a map
	numbered bool // the list is a row without names, whose JSON calls its fields f1, f2 and so on
	parts    []places
}

const somePlaces = `a pattern in quotes: j for JSON, _ for another value, [j] for an array or a map, and (_j) for a row`

// cutPlaces reads the pattern that a text begins with.
func cutPlaces(s string, depth int) (p places, rest string, ok bool) {
	if s == "" || depth > maxPlacesDepth {
		return p, s, false
	}
	closing, nested := map[byte]string{'[': "]", '(': ")", '{': "}"}[s[0]]
	if !nested {
		return places{json: s[0] == 'j'}, s[1:], s[0] == 'j' || s[0] == '_'
	}
	p.each, p.numbered = s[0] == '[', s[0] == '{'
	for rest, ok = s[1:], true; ok && !strings.HasPrefix(rest, closing); {
		var part places
		part, rest, ok = cutPlaces(rest, depth+1)
		p.parts = append(p.parts, part)
	}
	return p, strings.TrimPrefix(rest, closing), ok && (!p.each || len(p.parts) == 1)
}

const maxPlacesDepth = 32

// places returns the pattern that is the second argument of a call. Without one the first argument is JSON.
func (c *check) places(call *Node) places {
	pattern, written := c.literal(call, 1, crdt.KindText, somePlaces)
	if !written {
		return places{json: true}
	}
	p, rest, ok := cutPlaces(pattern.Text(), 0)
	if !ok || rest != "" {
		c.fail(call.Args[1].At, somePlaces, "%s has the pattern %.40q", call.Name, pattern.Text())
	}
	return p
}

// part returns the places within a list's value at a position.
func (p places) part(i int) places {
	switch {
	case p.each:
		return p.parts[0]
	case i < len(p.parts):
		return p.parts[i]
	}
	return places{}
}

// rewrite replaces each JSON in a value.
func (p places) rewrite(v crdt.Value, f func(text string) (string, bool)) (_ crdt.Value, ok bool) {
	if p.json && isText(v) {
		text, ok := f(v.Text())
		return crdt.Text(text), ok
	}
	if p.parts == nil || v.Kind() != crdt.KindList {
		return v, true
	}
	items := slices.Collect(v.Items())
	stride, list := 1, crdt.ListOf
	if v.IsObject() { // names and values in turn
		stride, list = 2, crdt.ObjectOf
	}
	for i := stride - 1; i < len(items); i += stride {
		if items[i], ok = p.part(i/stride).rewrite(items[i], f); !ok {
			return v, false
		}
	}
	return list(items...), true
}

// rewriting prepares a function that replaces each JSON in its argument. f fails only for what is too deep.
func rewriting(f func(text string) (string, bool)) func(*check, *Node) evaluator {
	return func(c *check, call *Node) evaluator {
		p := c.places(call)
		if !p.json {
			call.Type = call.Type&Null | List
		}
		return func(x, _, _ crdt.Value) (crdt.Value, string) {
			v, ok := p.rewrite(x, f)
			switch {
			case !ok:
				return x, deepJSON
			case len(v.Text()) > MaxValue:
				return crdt.Null(), longerText
			}
			return v, ""
		}
	}
}

// IsJSON reports whether a text is valid JSON.
func IsJSON(text string) bool { return jsonpath.Read(text) != "" }

// CanonicalJSON returns the one spelling of equal JSON. Any other text stays, and so equals only itself. It fails for what nests too deep.
func CanonicalJSON(text string) (_ string, ok bool) {
	if v := jsonpath.Read(text); v != "" {
		return v.Canonical(), true
	}
	return text, !jsonpath.TooDeep(text)
}

func sortKeyOfJSON(text string) (_ string, ok bool) {
	if v := jsonpath.Read(text); v != "" {
		return v.SortKey(), true
	}
	return jsonpath.SortsLast + text, !jsonpath.TooDeep(text)
}

// PrintedJSON returns JSON as PostgreSQL prints a jsonb. Any other text stays. It fails if the result has more than a limit of bytes.
func PrintedJSON(text string, limit int) (_ string, ok bool) {
	if v := jsonpath.Read(text); v != "" {
		text = v.Printed(limit)
	}
	return text, len(text) <= limit
}

func fnJSONBString(x, _, _ crdt.Value) (crdt.Value, string) {
	text, _ := PrintedJSON(x.Text(), MaxValue)
	return boundedText(text)
}

func fnJSONBText(x, _, _ crdt.Value) (crdt.Value, string) {
	v := jsonpath.Read(x.Text())
	if kind := v.Kind(); kind != "object" && kind != "array" && kind != "number" {
		return jsonText(v), ""
	}
	return boundedText(v.Printed(MaxValue))
}

func fnJSONSpaced(x, _, _ crdt.Value) (crdt.Value, string) {
	v := jsonpath.Read(x.Text())
	if kind := v.Kind(); kind != "object" && kind != "array" {
		return jsonText(v), ""
	}
	return boundedText(v.Spaced())
}

// whyNoJSON returns the reason for a text that is not valid.
func whyNoJSON(text string) string {
	if jsonpath.TooDeep(text) {
		return deepJSON
	}
	return noJSON
}

func fnParseJSON(x, _, _ crdt.Value) (crdt.Value, string) {
	v := jsonpath.Read(x.Text())
	if v == "" {
		return x, whyNoJSON(x.Text())
	}
	return normalJSON(v), ""
}

// prepareToJSON reads the pattern of a call that has one.
func prepareToJSON(c *check, call *Node) evaluator {
	if len(call.Args) == 1 {
		return nil
	}
	p := c.places(call)
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		b, reason := p.appendJSON(nil, x)
		if reason != "" {
			return x, reason
		}
		return boundedText(string(b))
	}
}

// appendJSON is Value.AppendJSON that does not quote JSON.
func (p places) appendJSON(b []byte, v crdt.Value) (_ []byte, reason string) {
	switch {
	case p.json && isText(v) && !IsJSON(v.Text()):
		return b, whyNoJSON(v.Text())
	case p.json && isText(v):
		return append(b, v.Text()...), ""
	case p.parts == nil || v.Kind() != crdt.KindList:
		return v.AppendJSON(b), ""
	}
	stride, brackets := 1, "[]"
	if v.IsObject() {
		stride, brackets = 2, "{}"
	} else if p.numbered {
		brackets = "{}"
	}
	b = append(b, brackets[0])
	items := slices.Collect(v.Items())
	for i := stride - 1; i < len(items) && reason == ""; i += stride {
		if i >= stride {
			b = append(b, ',')
		}
		if v.IsObject() {
			b = append(items[i-1].AppendJSON(b), ':')
		} else if p.numbered {
			b = fmt.Appendf(b, `"f%d":`, i+1)
		}
		b, reason = p.part(i/stride).appendJSON(b, items[i])
	}
	return append(b, brackets[1]), reason
}

func fnJSONPair(name, x, _ crdt.Value) (crdt.Value, string) {
	switch {
	case name.IsNull():
		return name, noName
	case !IsJSON(x.Text()):
		return x, whyNoJSON(x.Text())
	}
	return boundedText("{" + string(crdt.AppendQuoted(nil, plain(name))) + ":" + x.Text() + "}")
}

func fnJSONConcat(list, _, _ crdt.Value) (crdt.Value, string) {
	var values []jsonpath.Value
	for item := range list.Items() {
		if item.IsNull() {
			return item, ""
		}
		v := jsonpath.Read(item.Text())
		if v == "" {
			return item, whyNoJSON(item.Text())
		}
		values = append(values, v)
	}
	return boundedText(jsonpath.Concat(values))
}
