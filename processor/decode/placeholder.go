package decode

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
)

const placeholder = special.Placeholder

// placeholderUUID is the UUID of version 3 that Java derives from its bytes.
const placeholderUUID = "b68a35a7-17ad-35b3-af2a-ae46edb4545a"

// placeholderTexts are that text, and its bytes as JSON holds those of a binary column.
var placeholderTexts = []string{placeholder, base64.StdEncoding.EncodeToString([]byte(placeholder)), hex.EncodeToString([]byte(placeholder))}

// placeholderTraces has a part of each form of it, except for arrays of numbers in a binary format or with spaces.
var placeholderTraces = [][]byte{[]byte("zium_unavailable"), []byte(placeholderTexts[1]), []byte(placeholderTexts[2]), []byte(placeholderUUID), []byte("[95,95,100,")}

// MayHavePlaceholder reports whether a record is worth a closer look. It can miss a placeholder in an array of numbers.
func MayHavePlaceholder(record []byte) bool {
	return slices.ContainsFunc(placeholderTraces, func(trace []byte) bool { return bytes.Contains(record, trace) })
}

// IsPlaceholderText reports whether a text stands for an unchanged string, binary value or hstore.
func IsPlaceholderText(s string) bool {
	return len(s) >= len(placeholder) && (slices.Contains(placeholderTexts, strings.TrimPrefix(s, `\x`)) || s == `{"`+placeholder+`":"`+placeholder+`"}`)
}

// IsPlaceholder reports whether the document stands for an unchanged value of any type. A map has the placeholder as its one key and value.
// An array has it as its one element, or has a number for each of its bytes.
func (d Described) IsPlaceholder() bool {
	if !d.IsArray() && !d.IsObject() {
		return d.isText() && IsPlaceholderText(d.Value().Text())
	}
	var parts []Described
	for part := range d.Parts() {
		if len(parts) == len(placeholder) {
			return false
		}
		parts = append(parts, d.Part("", part))
	}
	text := func(d Described) string { return d.Value().Text() }
	switch {
	case d.IsObject():
		return len(parts) == 2 && text(parts[0]) == placeholder && text(parts[1]) == placeholder
	case len(parts) == 1 && parts[0].IsObject(): // Connect writes a map as an array of entries in Protobuf
		return text(parts[0].Find("key")) == placeholder
	case len(parts) == 1:
		return IsPlaceholderText(text(parts[0])) || text(parts[0]) == placeholderUUID
	}
	return slices.EqualFunc(parts, []byte(placeholder), func(part Described, b byte) bool {
		return part.Single(true).Value().Canonical() == crdt.Int(int64(b))
	})
}

// OriginalOf is DocumentOf for the record as it is written, before a Foreign decoder has converted its values.
func OriginalOf(d Decoder, record []byte) (Described, error) {
	switch d := d.(type) {
	case Framed:
		return OriginalOf(d.DigitKeeper, unframed(record))
	case *Foreign:
		return DocumentOf(d.DigitKeeper, record)
	}
	return DocumentOf(d, record)
}
