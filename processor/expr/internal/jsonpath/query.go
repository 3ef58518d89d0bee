package jsonpath

import (
	"regexp"
	"strconv"
	"strings"
)

// Query is a path of SQL in its lax mode, which leads to any number of parts. A name looks into the items of an array, and an index takes
// any other value for an array of itself.
type Query []func(found []Value, v Value) []Value

var queryStep = regexp.MustCompile(`^(?:\.([\pL_][\pL\d_]*)|\."([^"\\]*)"|\[(\d{1,9}|\*)\])`)

// ParseQuery reads a path such as $.a[*]."b c"[0], and reports whether it is one.
func ParseQuery(s string) (q Query, ok bool) {
	s, ok = strings.CutPrefix(strings.TrimPrefix(s, "lax "), "$")
	for ok && s != "" {
		m := queryStep.FindStringSubmatch(s)
		if m == nil || len(q) == maxSteps {
			return nil, false
		}
		if m[3] == "" {
			q = append(q, membersNamed(m[1]+m[2]))
		} else if index, err := strconv.Atoi(m[3]); err == nil {
			q = append(q, itemAt(index))
		} else {
			q = append(q, appendItems)
		}
		s = s[len(m[0]):]
	}
	return q, ok
}

// Find returns the parts of a value that the query leads to.
func (q Query) Find(v Value) []Value {
	parts := []Value{v}
	for _, step := range q {
		var next []Value
		for _, part := range parts {
			next = step(next, part)
		}
		parts = next
	}
	return parts
}

func appendItems(found []Value, v Value) []Value {
	if v.Kind() != "array" {
		return append(found, v)
	}
	for _, item := range v.Parts() {
		found = append(found, item)
	}
	return found
}

func itemAt(index int) func([]Value, Value) []Value {
	return func(found []Value, v Value) []Value {
		if items := appendItems(nil, v); index < len(items) {
			return append(found, items[index])
		}
		return found
	}
}

func membersNamed(name string) func([]Value, Value) []Value {
	return func(found []Value, v Value) []Value {
		for _, item := range appendItems(nil, v) {
			if member := item.Member(name); member != "" {
				found = append(found, member)
			}
		}
		return found
	}
}
