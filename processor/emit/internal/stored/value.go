package stored

import (
	"bytes"
	"encoding/json"
	"iter"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
)

// maxDepth is deeper than the lists of any row.
const maxDepth = 16

// Value is the reverse of crdt.Value.AppendJSON. A number with places becomes a decimal, which is the same key as the float.
func Value(text []byte) (v crdt.Value, ok bool) {
	if !json.Valid(text) {
		return v, false
	}
	return valueOf(bytes.TrimSpace(text), maxDepth)
}

// valueOf is Value for valid JSON without spaces around it.
func valueOf(text []byte, depth int) (v crdt.Value, ok bool) {
	switch text[0] {
	case 'n':
		return v, true
	case 't', 'f':
		return crdt.Bool(text[0] == 't'), true
	case '"':
		return crdt.Text(string(unquote(text))), true
	case '[', '{':
		return listOf(text, depth)
	}
	if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return crdt.Int(n), true
	}
	if v, ok = crdt.ParseDecimal(string(text)); ok && !bytes.ContainsAny(text, "eE") {
		return v, true
	}
	f, err := strconv.ParseFloat(string(text), 64)
	return crdt.Float(f), err == nil
}

func listOf(text []byte, depth int) (v crdt.Value, ok bool) {
	if depth == 0 {
		return v, false
	}
	var items []crdt.Value
	for part := range decode.Document(text).Parts() {
		item, ok := valueOf(part, depth-1)
		if !ok {
			return v, false
		}
		items = append(items, item)
	}
	if text[0] == '{' {
		return crdt.ObjectOf(items...), true
	}
	return crdt.ListOf(items...), true
}

// unquote returns the content of a valid string of JSON, and nothing for another value.
func unquote(text []byte) []byte {
	if text[0] == '"' && bytes.IndexByte(text, '\\') < 0 {
		return text[1 : len(text)-1]
	}
	var s string
	_ = json.Unmarshal(text, &s) // then it stays empty
	return []byte(s)
}

// members yields the names and values of valid JSON, if it is an object. Unlike encoding/json, it keeps their order and copies nothing.
func members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		if object[0] != '{' {
			return
		}
		var name []byte
		for part := range decode.Document(object).Parts() {
			if name == nil {
				name = part
				continue
			}
			if !yield(unquote(name), part) {
				return
			}
			name = nil
		}
	}
}
