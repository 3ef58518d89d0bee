package expr

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr/internal/jsonpath"
)

// PathProblem returns what is wrong with a path in JSON, or nil.
func PathProblem(path string) *Problem {
	if _, ok := jsonpath.Parse(path); ok {
		return nil
	}
	return &Problem{At: Whole, What: fmt.Sprintf("the path %.40q is not supported", path), Expected: somePath}
}

const somePath = "a path to one value in quotes, such as $.items[0].name"

func ofJSON(f func(jsonpath.Value) crdt.Value) evaluator {
	return func(x, _, _ crdt.Value) (crdt.Value, string) { return f(jsonpath.Read(x.Text())), "" }
}

func atPath(f func(jsonpath.Value) crdt.Value) func(*check, *Node) evaluator {
	return func(c *check, call *Node) evaluator {
		text, written := c.literal(call, 1, crdt.KindText, somePath)
		path, ok := jsonpath.Parse(text.Text())
		if written && !ok {
			c.fail(call.Args[1].At, somePath, "%s", PathProblem(text.Text()).What)
		}
		return ofJSON(func(v jsonpath.Value) crdt.Value { return f(path.Find(v)) })
	}
}

func jsonText(v jsonpath.Value) crdt.Value {
	if v == "" || v == "null" {
		return crdt.Null()
	}
	return crdt.Text(v.Text())
}

func jsonScalar(v jsonpath.Value) crdt.Value {
	if v.Kind() == "object" || v.Kind() == "array" {
		return crdt.Null()
	}
	if v.Kind() == "number" {
		return normalJSON(v)
	}
	return jsonText(v)
}

func normalJSON(v jsonpath.Value) crdt.Value {
	if v == "" {
		return crdt.Null()
	}
	return crdt.Text(v.Normal())
}

func compactJSON(v jsonpath.Value) crdt.Value {
	var b bytes.Buffer
	if json.Compact(&b, []byte(v)) != nil {
		return crdt.Null()
	}
	return crdt.Text(b.String())
}

func jsonType(v jsonpath.Value) crdt.Value {
	if v == "" {
		return crdt.Null()
	}
	return crdt.Text(v.Kind())
}

func jsonLength(v jsonpath.Value) crdt.Value {
	if v.Kind() != "array" {
		return crdt.Null()
	}
	return crdt.Int(int64(v.Len()))
}

func fnJSONGet(x, at, _ crdt.Value) (crdt.Value, string) {
	v := jsonpath.Read(x.Text())
	if isText(at) {
		return compactJSON(v.Member(at.Text())), ""
	}
	index, ok := integer(at)
	if !ok {
		return at, notWhole
	}
	return compactJSON(v.Item(int(index))), ""
}

func fnJSONItems(x, asTexts, _ crdt.Value) (crdt.Value, string) {
	v := jsonpath.Read(x.Text())
	switch {
	case v.Kind() != "array":
		return crdt.Null(), ""
	case len(v) > maxText:
		return x, longText
	}
	write := compactJSON
	if asTexts.Bool() {
		write = jsonText
	}
	var items []crdt.Value
	for _, item := range v.Parts() {
		items = append(items, write(item))
	}
	return crdt.ListOf(items...), ""
}

// fnJSONEntries has the fields as jsonb does: the last one of each name, and shorter names first.
func fnJSONEntries(x, asTexts, _ crdt.Value) (crdt.Value, string) {
	v := jsonpath.Read(x.Text())
	switch {
	case v.Kind() != "object":
		return crdt.Null(), ""
	case len(v) > maxText:
		return x, longText
	}
	write := compactJSON
	if asTexts.Bool() {
		write = jsonText
	}
	fields, name := map[string]jsonpath.Value{}, ""
	for i, part := range v.Parts() {
		if i%2 == 0 {
			name = part.Text()
		} else {
			fields[name] = part
		}
	}
	var entries []crdt.Value
	for _, name := range slices.SortedFunc(maps.Keys(fields), func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) }) {
		entries = append(entries, crdt.ListOf(crdt.Text(name), write(fields[name])))
	}
	return crdt.ListOf(entries...), ""
}

// fnJSONKeys returns what PostgreSQL's operator ? finds: the names of an object, the strings of an array, or a string itself.
func fnJSONKeys(x, _, _ crdt.Value) (crdt.Value, string) {
	v := jsonpath.Read(x.Text())
	switch {
	case v == "":
		return crdt.Null(), ""
	case len(v) > maxText:
		return x, longText
	case v.Kind() != "array" && v.Kind() != "object":
		v = "[" + v + "]"
	}
	var keys []crdt.Value
	for i, part := range v.Parts() {
		if part.Kind() == "string" && (v.Kind() == "array" || i%2 == 0) {
			keys = append(keys, crdt.Text(part.Text()))
		}
	}
	return crdt.ListOf(keys...), ""
}

// maxCompared bounds the bytes that one call of json_contains reads.
const maxCompared = 64 << 20

func fnJSONContains(x, y, _ crdt.Value) (crdt.Value, string) {
	whole := jsonpath.Read(x.Text())
	part := jsonpath.Read(y.Text())
	if whole == "" || part == "" {
		return crdt.Null(), ""
	}
	contains, ok := whole.Contains(part, maxCompared)
	if !ok {
		return x, longComparison
	}
	return crdt.Bool(contains), ""
}

func fnToJSON(x, _, _ crdt.Value) (crdt.Value, string) {
	return boundedText(string(x.AppendJSON(nil)))
}

// QueryProblem returns what is wrong with a path that may lead to several values, or nil.
func QueryProblem(path string) *Problem {
	if _, ok := jsonpath.ParseQuery(path); ok {
		return nil
	}
	return &Problem{At: Whole, What: fmt.Sprintf("the path %.40q is not supported", path), Expected: someQuery}
}

const someQuery = "a path of names, indexes and [*] in quotes, such as $.items[*].name"

func prepareJSONSelect(c *check, call *Node) evaluator {
	text, written := c.literal(call, 1, crdt.KindText, someQuery)
	query, ok := jsonpath.ParseQuery(text.Text())
	if written && !ok {
		c.fail(call.Args[1].At, someQuery, "%s", QueryProblem(text.Text()).What)
	}
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		switch v := jsonpath.Read(x.Text()); {
		case v == "":
			return x, whyNoJSON(x.Text())
		case len(v) > maxText:
			return x, longText
		default:
			return crdt.ListOf(lists.Map(query.Find(v), compactJSON)...), ""
		}
	}
}

func fnJSONWithout(x, list, _ crdt.Value) (crdt.Value, string) {
	v := jsonpath.Read(x.Text())
	switch {
	case v.Kind() != "object" && v.Kind() != "array":
		return x, noContainer
	case list.Kind() != crdt.KindList:
		return list, noList
	case len(v) > maxText:
		return x, longText
	}
	names := map[string]bool{}
	for name := range list.Items() {
		if isText(name) {
			names[name.Text()] = true
		}
	}
	return crdt.Text(v.Without(names)), ""
}

// Why a change of JSON fails.
const (
	noContainer = "of JSON that is neither an object nor an array"
	wrongStep   = "has a path with a null, with more than 32 steps, or with a name for an item of an array"
)

func fnJSONSet(x, list, to crdt.Value) (crdt.Value, string) {
	v, value := jsonpath.Read(x.Text()), jsonpath.Read(to.Text())
	switch {
	case v.Kind() != "object" && v.Kind() != "array":
		return x, noContainer
	case value == "":
		return to, whyNoJSON(to.Text())
	case list.Kind() != crdt.KindList:
		return list, noList
	}
	var path []string
	for name := range list.Items() {
		if !isText(name) {
			return list, wrongStep
		}
		path = append(path, name.Text())
	}
	changed, ok := v.With(path, value)
	if !ok {
		return list, wrongStep
	}
	return boundedText(string(changed))
}

func fnJSONStripNulls(x, _, _ crdt.Value) (crdt.Value, string) {
	v := jsonpath.Read(x.Text())
	if v == "" {
		return x, whyNoJSON(x.Text())
	}
	return boundedText(v.WithoutNulls())
}
