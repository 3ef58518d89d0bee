package expr

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
)

// Bytes are texts as PostgreSQL prints them: \x, and two hexadecimal digits for each byte.

// BytesPrefix begins such a text.
const BytesPrefix = `\x`

// CanonicalBytes reads a text as a cast to bytea does, and reports whether it is valid.
func CanonicalBytes(text string) (string, bool) {
	read := unescapeBytes
	text, isHex := strings.CutPrefix(text, BytesPrefix)
	if isHex {
		read = readHex
	}
	b, ok := read(text)
	return BytesPrefix + hex.EncodeToString(b), ok
}

func bytesOf(v crdt.Value) ([]byte, bool) {
	digits, ok := strings.CutPrefix(v.Text(), BytesPrefix)
	b, err := hex.DecodeString(digits)
	return b, ok && err == nil
}

// byteFormat is a way to spell bytes. Both functions report whether they could.
type byteFormat struct {
	write func([]byte) (string, bool)
	read  func(string) ([]byte, bool)
}

var byteFormats = map[string]byteFormat{
	"base64": {writeBase64, readBase64},
	"escape": {escapeBytes, unescapeBytes},
	"hex":    {func(b []byte) (string, bool) { return hex.EncodeToString(b), true }, readHex},
	"utf8": {
		func(b []byte) (string, bool) { return string(b), utf8.Valid(b) && !slices.Contains(b, 0) },
		func(s string) ([]byte, bool) { return []byte(s), true },
	},
}

var withoutSpaces = strings.NewReplacer(" ", "", "\t", "", "\r", "", "\n", "")

// readHex allows white space between bytes.
func readHex(s string) (b []byte, ok bool) {
	for digits := range strings.FieldsFuncSeq(s, func(r rune) bool { return strings.ContainsRune(" \t\r\n", r) }) {
		var err error
		if b, err = hex.AppendDecode(b, []byte(digits)); err != nil {
			return nil, false
		}
	}
	return b, true
}

func readBase64(s string) ([]byte, bool) {
	b, err := base64.StdEncoding.DecodeString(withoutSpaces.Replace(s))
	return b, err == nil
}

// writeBase64 ends each full line of 76 characters, as PostgreSQL does.
func writeBase64(b []byte) (string, bool) {
	const bytesOfLine = 57
	var text []byte
	for line := range slices.Chunk(b, bytesOfLine) {
		text = base64.StdEncoding.AppendEncode(text, line)
		if len(line) == bytesOfLine {
			text = append(text, '\n')
		}
	}
	return string(text), true
}

func escapeBytes(b []byte) (string, bool) {
	var text []byte
	for _, c := range b {
		switch {
		case c == 0 || c >= utf8.RuneSelf:
			text = fmt.Appendf(text, `\%03o`, c)
		case c == '\\':
			text = append(text, c, c)
		default:
			text = append(text, c)
		}
	}
	return string(text), true
}

// unescapeBytes reads a text in which a backslash stands before another one, or before three octal digits.
func unescapeBytes(s string) (b []byte, ok bool) {
	for {
		plain, rest, found := strings.Cut(s, `\`)
		b = append(b, plain...)
		if !found {
			return b, true
		}
		if strings.HasPrefix(rest, `\`) {
			b, s = append(b, '\\'), rest[1:]
			continue
		}
		if len(rest) < 3 {
			return nil, false
		}
		c, err := strconv.ParseUint(rest[:3], 8, 8)
		if err != nil {
			return nil, false
		}
		b, s = append(b, byte(c)), rest[3:]
	}
}

func fnToBytes(x, _, _ crdt.Value) (crdt.Value, string) {
	text, ok := CanonicalBytes(x.Text())
	if !ok {
		return x, otherForm
	}
	return boundedText(text)
}

func prepareEncodeBytes(c *check, call *Node) evaluator {
	format := pick(c, call, byteFormats)
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		b, isBytes := bytesOf(x)
		text, ok := format.write(b)
		if !isBytes || !ok {
			return x, otherForm
		}
		return boundedText(text)
	}
}

func prepareDecodeBytes(c *check, call *Node) evaluator {
	format := pick(c, call, byteFormats)
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		b, ok := format.read(x.Text())
		if !ok {
			return x, otherForm
		}
		return boundedText(BytesPrefix + hex.EncodeToString(b))
	}
}

func prepareDigestBytes(c *check, call *Node) evaluator {
	newHash := pick(c, call, hashes)
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		b, ok := bytesOf(x)
		if !ok {
			return x, otherForm
		}
		h := newHash()
		h.Write(b)
		return crdt.Text(BytesPrefix + hex.EncodeToString(h.Sum(nil))), ""
	}
}
