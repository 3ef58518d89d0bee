// Package jsonpath finds a part of a text of JSON without decoding the rest.
package jsonpath

import (
	"encoding/json"
	"iter"
	"regexp"
	"strconv"
	"strings"
)

// Value is valid JSON without space around it, or "" for none.
type Value string

const space = " \t\r\n"

// Read returns the Value of a text, which is none if that is no JSON.
func Read(s string) Value {
	if !json.Valid([]byte(s)) {
		return ""
	}
	return Value(strings.Trim(s, space))
}

// Kind returns object, array, string, number, boolean or null, and "" for none.
func (v Value) Kind() string {
	if v == "" {
		return ""
	}
	switch v[0] {
	case '{':
		return "object"
	case '[':
		return "array"
	case '"':
		return "string"
	case 't', 'f':
		return "boolean"
	case 'n':
		return "null"
	}
	return "number"
}

// Text returns a string without its quotes and escapes, and any other value as it is written.
func (v Value) Text() string {
	switch {
	case v.Kind() != "string":
		return string(v)
	case !strings.Contains(string(v), `\`):
		return string(v[1 : len(v)-1])
	}
	var s string
	_ = json.Unmarshal([]byte(v), &s) // it is valid
	return s
}

// Parts gives the items of an array, or the names and values of an object in turn.
func (v Value) Parts() iter.Seq2[int, Value] {
	return func(yield func(int, Value) bool) {
		var n, depth int
		start := 1
		quoted := false
		for i := 1; i < len(v); i++ {
			switch c := v[i]; {
			case c == '\\':
				i++
			case c == '"':
				quoted = !quoted
			case quoted:
			case depth == 0 && (c == ',' || c == ':' || i == len(v)-1):
				part := strings.Trim(string(v[start:i]), space)
				if part == "" || !yield(n, Value(part)) {
					return
				}
				n++
				start = i + 1
			case c == '{' || c == '[':
				depth++
			case c == '}' || c == ']':
				depth--
			}
		}
	}
}

// Member returns the last member of an object that has a name.
func (v Value) Member(name string) (found Value) {
	if v.Kind() != "object" {
		return ""
	}
	named := false
	for i, part := range v.Parts() {
		if named {
			found = part
		}
		named = i%2 == 0 && part.Text() == name
	}
	return found
}

// Len counts the items of an array.
func (v Value) Len() (n int) {
	for range v.Parts() {
		n++
	}
	return n
}

// Item returns an item of an array. The first is 0, and the last -1 too.
func (v Value) Item(index int) Value {
	if v.Kind() != "array" {
		return ""
	}
	if index < 0 {
		index += v.Len()
	}
	for i, part := range v.Parts() {
		if i == index {
			return part
		}
	}
	return ""
}

// Path leads to one part of a value.
type Path []func(Value) Value

// maxSteps bounds a path, since each step may read the whole text.
const maxSteps = 32

var step = regexp.MustCompile(`^(?:\.([^\s.\[\]*()"']+)|\."([^"\\]*)"|\.?\['([^'\\]*)'\]|\.?\["([^"\\]*)"\]|\.?\[(-?\d{1,9})\])`)

// Parse reads a path such as $.a['b c'][0], and reports whether it is one.
func Parse(s string) (p Path, ok bool) {
	s, ok = strings.CutPrefix(s, "$")
	for ok && s != "" {
		m := step.FindStringSubmatch(s)
		if m == nil || len(p) == maxSteps {
			return nil, false
		}
		if index, err := strconv.Atoi(m[5]); err == nil {
			p = append(p, func(v Value) Value { return v.Item(index) })
		} else {
			name := strings.Join(m[1:], "")
			p = append(p, func(v Value) Value { return v.Member(name) })
		}
		s = s[len(m[0]):]
	}
	return p, ok
}

// Find returns the part of a value that the path leads to.
func (p Path) Find(v Value) Value {
	for _, next := range p {
		v = next(v)
	}
	return v
}
