package mysql

import (
	"encoding/base64"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/expr"
)

// repertoires says which characters the common character sets have. The server judges the others.
var repertoires = map[string]func(rune) bool{
	"":        utf8.ValidRune,
	"utf8mb4": utf8.ValidRune,
	"utf8mb3": inBasicPlane,
	"utf8":    inBasicPlane,
	"ascii":   func(r rune) bool { return r < 0x80 },
	"latin1": func(r rune) bool {
		return r < 0x80 || (0xa0 <= r && r <= 0xff) || strings.ContainsRune("€‚ƒ„…†‡ˆ‰Š‹ŒŽ‘’“”•–—˜™š›œžŸ", r)
	},
}

func inBasicPlane(r rune) bool { return r <= 0xffff }

// text converts a text for a column of strings. Outside the key it loses the spaces at its end that any INSERT drops.
func (c *column) text(text string) (string, bool) {
	has := repertoires[c.charset]
	switch {
	case !utf8.ValidString(text), has != nil && strings.ContainsFunc(text, func(r rune) bool { return !has(r) }):
		return "", false
	case c.dataType == "enum":
		return text, slices.Contains(c.labels(), text)
	case c.dataType == "set":
		return c.members(text)
	}
	excess := int64(len(text)) - c.octets
	if c.dataType == "char" || c.dataType == "varchar" || c.charset == "latin1" {
		excess = int64(utf8.RuneCountInString(text)) - c.length
	}
	spaces := int64(len(text) - len(strings.TrimRight(text, " ")))
	dropped := max(excess, 0)
	if c.dataType == "char" {
		dropped = max(dropped, spaces)
	}
	if dropped > spaces || (dropped > 0 && c.inKey) {
		return "", false
	}
	return text[:int64(len(text))-dropped], true
}

var (
	label         = regexp.MustCompile(`'(?:[^']|'')*'`)
	labelEscaping = strings.NewReplacer("''", "'", `\\`, `\`, `\n`, "\n", `\r`, "\r", `\0`, "\x00")
)

// labels returns those of an ENUM or a SET. It parses them once.
func (c *column) labels() []string {
	if c.parsedType != c.fullType {
		unquote := func(quoted string) string { return labelEscaping.Replace(quoted[1 : len(quoted)-1]) }
		c.parsedType, c.parsedLabels = c.fullType, lists.Map(label.FindAllString(c.fullType, -1), unquote)
	}
	return c.parsedLabels
}

// members returns the members of a SET as it prints them: each once, in the order of its labels.
func (c *column) members(text string) (string, bool) {
	if text == "" {
		return "", true
	}
	labels, given := c.labels(), strings.Split(text, ",")
	known := lists.All(given, func(member string) bool { return slices.Contains(labels, member) })
	printed := strings.Join(lists.Filter(labels, func(label string) bool { return slices.Contains(given, label) }), ",")
	return printed, known && (!c.inKey || printed == text)
}

// bytes converts a text for a column of bytes. BINARY pads them with zeros, which a key must not need.
func (c *column) bytes(text string) (string, bool) {
	ok := true
	switch {
	case c.declared.Kind == sqltype.Bytes:
		text, ok = encode.BytesOf(text)
	case c.declared.Base64:
		b, err := base64.StdEncoding.DecodeString(text)
		text, ok = string(b), err == nil
	}
	missing := c.octets - int64(len(text))
	if c.dataType == "binary" && missing > 0 {
		return text + strings.Repeat("\x00", int(missing)), ok && !c.inKey
	}
	return text, ok && missing >= 0
}

// identifier converts a text for MariaDB's UUID, INET4 and INET6.
func (f *field) identifier(text string) (string, bool) {
	if f.dataType == "uuid" {
		return expr.CanonicalUUID(text)
	}
	address, err := netip.ParseAddr(text)
	return address.String(), err == nil && address.Zone() == "" && address.Is4() == (f.dataType == "inet4")
}
