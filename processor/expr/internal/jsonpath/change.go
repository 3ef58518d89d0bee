package jsonpath

import (
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// With returns the value with another at a path, as PostgreSQL's jsonb_set does: only the last step may add a part. It fails for a path
// that is too long, or that has no number where it meets an array.
func (v Value) With(path []string, to Value) (_ Value, ok bool) {
	switch {
	case len(path) > maxSteps:
		return v, false
	case len(path) == 0:
		return v, true
	case v.Kind() == "array":
		return v.withItem(path, to)
	case v.Kind() != "object":
		return v, true
	}
	if len(path) > 1 {
		if to, ok = v.Member(path[0]).With(path[1:], to); to == "" || !ok {
			return v, ok
		}
	}
	return Value(merge([]Value{v, "{" + Value(crdt.AppendQuoted(nil, path[0])) + ":" + to + "}"})), true
}

func (v Value) withItem(path []string, to Value) (_ Value, ok bool) {
	index, err := strconv.Atoi(path[0])
	if err != nil {
		return v, false
	}
	items := appendItems(nil, v)
	if index < 0 {
		index += len(items)
	}
	switch within := index >= 0 && index < len(items); {
	case within && len(path) > 1:
		if items[index], ok = items[index].With(path[1:], to); !ok {
			return v, false
		}
	case within:
		items[index] = to
	case len(path) == 1:
		items = slices.Insert(items, min(max(index, 0), len(items)), to)
	}
	return Value("[" + strings.Join(lists.Strings(items), ",") + "]"), true
}

// Without returns an object without the members of some names, or an array without those strings.
func (v Value) Without(names map[string]bool) string {
	var kept []string
	var name Value
	for i, part := range v.Parts() {
		switch {
		case v.Kind() == "array":
			if part.Kind() != "string" || !names[part.Text()] {
				kept = append(kept, string(part))
			}
		case i%2 == 0:
			name = part
		case !names[name.Text()]:
			kept = append(kept, string(name+":"+part))
		}
	}
	return string(v[:1]) + strings.Join(kept, ",") + string(v[len(v)-1:])
}

// WithoutNulls returns the value without the members that are null, at any depth. Arrays keep their nulls.
func (v Value) WithoutNulls() string { return string(outlineOf(v).appendWithoutNulls(nil, 0)) }

func (o *outline) appendWithoutNulls(b []byte, i int32) []byte {
	separator := ""
	switch v := o.value(i); v.Kind() {
	case "array":
		b = append(b, '[')
		for item := range o.parts(i) {
			b = o.appendWithoutNulls(append(b, separator...), item)
			separator = ","
		}
		return append(b, ']')
	case "object":
		b = append(b, '{')
		for _, m := range o.members(i) {
			if o.value(m.value) != "null" {
				b = crdt.AppendQuoted(append(b, separator...), m.name)
				b = o.appendWithoutNulls(append(b, ':'), m.value)
				separator = ","
			}
		}
		return append(b, '}')
	default:
		return append(b, v...)
	}
}
