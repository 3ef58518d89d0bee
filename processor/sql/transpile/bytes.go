package transpile

import (
	"encoding/hex"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/processor/sql"
)

// Watershed reads the bytes of a key, a header or a raw value as a text in UTF-8, and fails for others.

// AsBytes returns the type of a text that stands for bytes. Other types stay.
func (t Type) AsBytes() Type {
	t.bytes = t.kind == text
	return t
}

// IsBytes reports whether the type is that of a text that stands for bytes.
func (t Type) IsBytes() bool { return t.bytes }

// IsBase64 reports whether the type is that of a record's field of bytes, which is handed on in base64.
func (t Type) IsBase64() bool { return t.base64 }

// Decode returns the text that some bytes are in UTF-8.
func (r Rewriter) Decode(x Typed) (Typed, error) {
	w := &rewriting{Rewriter: r}
	x = w.asBytes(x)
	return Typed{x.Expr, r.Engine.TypeOf(sql.Type{Name: "text"})}, w.err
}

// asBytes reads a text in quotes as RisingWave does where it expects bytes. Other values stay.
func (w *rewriting) asBytes(x Typed) Typed {
	s, ok := written(x)
	if !ok || x.Type.bytes || !w.keepsRecords() {
		return x
	}
	s, ok = unescape(s)
	if !ok || !utf8.ValidString(s) || strings.ContainsRune(s, 0) {
		return w.refuse(x.Expr, `a text in UTF-8 without zero bytes, such as '\x6869'`, "bytea of this constant")
	}
	return Typed{quoted(x.Expr, s).Expr, textType.AsBytes()}
}

var byteEscape = regexp.MustCompile(`\\(\\|[0-3][0-7]{2})`)

// unescape reads PostgreSQL's hex format or escape format of bytes.
func unescape(s string) (_ string, ok bool) {
	if digits, isHex := strings.CutPrefix(s, `\x`); isHex {
		b, err := hex.DecodeString(strings.Join(strings.Fields(digits), ""))
		return string(b), err == nil
	}
	if strings.Contains(byteEscape.ReplaceAllString(s, ""), `\`) {
		return "", false
	}
	return byteEscape.ReplaceAllStringFunc(s, func(escape string) string {
		b, _ := strconv.Unquote(`"` + escape + `"`) // Go has both escapes
		return b
	}), true
}

// AsHeaders returns the type of a map of headers, which has null for a value that is no text. bytes says that its values are declared so.
func (t Type) AsHeaders(bytes bool) Type {
	if t.kind == mapping && len(t.parts) == 2 {
		t.headers = true
		t.parts = slices.Clone(t.parts)
		t.parts[1].bytes = bytes
	}
	return t
}

// HeaderAdvice is what to write in place of all values of a map of headers.
const HeaderAdvice = "each header by its name, as in headers['id']"

// IsHeaders reports whether the type is that of a map of headers.
func (t Type) IsHeaders() bool { return t.headers }

// header guards the value that a map of headers has for a name.
func header(value, headers, name Typed) Typed {
	return guarded(value, fill(value.Expr, booleanType, "$1 IS NULL AND array_contains(map_keys($2), $3)", value, headers, name), "this header is no text in UTF-8")
}

var wideBytes = hazard{regexp.MustCompile(`[^[:ascii:]]`), "the engine counts bytes here, and these are beyond ASCII"}

// byPosition lists the functions that take bytes apart.
var byPosition = []string{"substr", "substring", "overlay", "strpos", "reverse", "btrim", "ltrim", "rtrim", "left", "right"}

// ofBytes writes a call whose arguments may be bytes.
func (w *rewriting) ofBytes(write writer, c *sql.Call, args []Typed) Typed {
	switch {
	case len(args) == 0:
	case args[0].Type.headers && c.Name == "map_values":
		return w.refuse(c, HeaderAdvice, "%s of headers", c.Name)
	case args[0].Type.bytes && slices.Contains(byPosition, c.Name):
		args[0] = wideBytes.guard(args[0])
		x := write(w, c, args)
		return Typed{x.Expr, x.Type.AsBytes()}
	}
	return write(w, c, args)
}
