package expr

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"hash"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// pick returns the entry of a table that the second argument of a call names.
func pick[T any](c *check, call *Node, table map[string]T) T {
	expected := "one of " + strings.Join(lists.SortedKeys(table), ", ") + ", in quotes"
	name, written := c.literal(call, 1, crdt.KindText, expected)
	entry, ok := table[name.Text()]
	if written && !ok {
		c.fail(call.Args[1].At, expected, "%s does not know %.40q", call.Name, name.Text())
	}
	return entry
}

var hashes = map[string]func() hash.Hash{
	"md5": md5.New, "sha1": sha1.New, "sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New,
}

func prepareDigest(c *check, call *Node) evaluator {
	newHash := pick(c, call, hashes)
	return textFunction(func(s string) string {
		h := newHash()
		h.Write([]byte(s))
		return hex.EncodeToString(h.Sum(nil))
	})
}

type encoding struct {
	encode func([]byte) string
	decode func(string) ([]byte, error)
}

// asForms mends the two characters that package url writes otherwise than a browser's forms do.
var asForms = strings.NewReplacer("%2A", "*", "~", "%7E")

var encodings = map[string]encoding{
	"hex": {hex.EncodeToString, hex.DecodeString},
	"base64": {base64.StdEncoding.EncodeToString, func(s string) ([]byte, error) {
		return base64.RawStdEncoding.DecodeString(strings.TrimRight(s, "="))
	}},
	"url": {func(b []byte) string { return asForms.Replace(url.QueryEscape(string(b))) }, func(s string) ([]byte, error) {
		s, err := url.QueryUnescape(s)
		return []byte(s), err
	}},
}

func prepareEncode(c *check, call *Node) evaluator {
	e := pick(c, call, encodings)
	return func(x, _, _ crdt.Value) (crdt.Value, string) { return boundedText(e.encode([]byte(x.Text()))) }
}

func prepareDecode(c *check, call *Node) evaluator {
	e := pick(c, call, encodings)
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		b, err := e.decode(x.Text())
		if err != nil {
			return x, otherForm
		}
		return boundedText(string([]rune(string(b)))) // a byte that is no UTF-8 becomes U+FFFD
	}
}

func fnHex(x, _, _ crdt.Value) (crdt.Value, string) {
	n, ok := integer(x)
	if !ok {
		return x, notWhole
	}
	return crdt.Text(strconv.FormatUint(uint64(n), 16)), ""
}

func fnBool(x, _, _ crdt.Value) (crdt.Value, string) {
	switch strings.ToLower(strings.TrimSpace(x.Text())) {
	case "true", "t", "yes", "y", "on", "1":
		return crdt.Bool(true), ""
	case "false", "f", "no", "n", "off", "0":
		return crdt.Bool(false), ""
	}
	return x, otherForm
}

func fnChr(x, _, _ crdt.Value) (crdt.Value, string) {
	n, ok := integer(x)
	if !ok || n != int64(rune(n)) || !utf8.ValidRune(rune(n)) {
		return x, noCharacter
	}
	return crdt.Text(string(rune(n))), ""
}

func fnCodepoint(x, _, _ crdt.Value) (crdt.Value, string) {
	r, size := utf8.DecodeRuneInString(x.Text())
	if size == 0 {
		r = 0
	}
	return crdt.Int(int64(r)), ""
}

// initcap knows only the letters and digits of ASCII, as Flink and PostgreSQL's collation C do.
func initcap(s string) string {
	inWord := false
	return strings.Map(func(r rune) rune {
		begins := !inWord
		inWord = r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r))
		switch {
		case !inWord:
			return r
		case begins:
			return unicode.ToUpper(r)
		}
		return unicode.ToLower(r)
	}, s)
}

func reverse(s string) string {
	runes := []rune(s)
	slices.Reverse(runes)
	return string(runes)
}

func repeat(s string, n int64, _ crdt.Value) (string, string) {
	if s == "" || n <= 0 {
		return "", ""
	}
	if n > int64(MaxValue/len(s)) {
		return "", longerText
	}
	return strings.Repeat(s, int(n)), ""
}

func fnTranslate(x, y, z crdt.Value) (crdt.Value, string) {
	if max(len(y.Text()), len(z.Text())) > MaxPattern {
		return x, longPattern
	}
	from := []rune(y.Text())
	to := []rune(z.Text())
	return boundedText(strings.Map(func(r rune) rune {
		switch i := slices.Index(from, r); {
		case i < 0:
			return r
		case i < len(to):
			return to[i]
		}
		return -1
	}, x.Text()))
}

// fnSplitAt is fnPart with null for a part that is not there. An empty text has none.
func fnSplitAt(x, separator, z crdt.Value) (crdt.Value, string) {
	if separator.Text() == "" {
		return x, noSeparator
	}
	if n, ok := integer(z); ok && (x.Text() == "" || n < 0 || n > int64(strings.Count(x.Text(), separator.Text()))) {
		return crdt.Null(), ""
	}
	return fnPart(x, separator, z)
}

// fnSplitPairs lists the names and values of a=1,b=2 in turn. A name alone has the value null, and empty pairs at the end don't count.
func fnSplitPairs(x, between, within crdt.Value) (crdt.Value, string) {
	switch {
	case between.Text() == "", within.Text() == "":
		return x, noSeparator
	case len(x.Text()) > maxText:
		return x, longText
	}
	pairs := strings.Split(x.Text(), between.Text())
	for len(pairs) > 0 && pairs[len(pairs)-1] == "" {
		pairs = pairs[:len(pairs)-1]
	}
	items := make([]crdt.Value, 2*len(pairs))
	for i, pair := range pairs {
		name, value, found := strings.Cut(pair, within.Text())
		items[2*i] = crdt.Text(name)
		if found {
			items[2*i+1] = crdt.Text(value)
		}
	}
	return crdt.ListOf(items...), ""
}
