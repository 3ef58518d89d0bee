package expr

import (
	"math"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Positions and lengths in texts count characters, and positions begin at 0.

func length(s string) int64 { return int64(utf8.RuneCountInString(s)) }

// cut returns the first n characters of a text, and the others.
func cut(s string, n int64) (head, tail string) {
	for i := range s {
		if n <= 0 {
			return s[:i], s[i:]
		}
		n--
	}
	return s, ""
}

// integer returns a number that is whole as an integer, since rows and floor give such floats.
func integer(v crdt.Value) (int64, bool) {
	if v.Kind() == crdt.KindInt {
		return v.Int(), true
	}
	f := asFloat(v)
	return int64(f), f == math.Trunc(f) && math.Abs(f) <= 1<<53
}

// counting makes an evaluator of a function whose second argument is an integer.
func counting(f func(s string, n int64, z crdt.Value) (string, string)) evaluator {
	return func(x, y, z crdt.Value) (crdt.Value, string) {
		n, ok := integer(y)
		if !ok {
			return x, notWhole
		}
		s, reason := f(x.Text(), n, z)
		return crdt.Text(s), reason
	}
}

// substring takes nothing for the positions that lie before or after the text.
func substring(s string, from int64, z crdt.Value) (string, string) {
	_, s = cut(s, from)
	if z.IsNull() {
		return s, ""
	}
	count, ok := integer(z)
	if !ok {
		return "", notWhole
	}
	if count < 0 {
		return "", negativeCount
	}
	s, _ = cut(s, count+min(from, 0))
	return s, ""
}

func left(s string, n int64, _ crdt.Value) (string, string) {
	if n < 0 {
		n += length(s)
	}
	s, _ = cut(s, n)
	return s, ""
}

func right(s string, n int64, _ crdt.Value) (string, string) {
	if n < 0 {
		_, s = cut(s, -max(n, -math.MaxInt64))
	} else {
		_, s = cut(s, length(s)-n)
	}
	return s, ""
}

// padding fills a text up to a length, before it or after it. A longer text is cut.
func padding(before bool) evaluator {
	return counting(func(s string, n int64, z crdt.Value) (string, string) {
		fill := " "
		if !z.IsNull() {
			fill = z.Text()
		}
		s, _ = cut(s, n)
		missing := max(n, 0) - length(s)
		if missing <= 0 || fill == "" {
			return s, ""
		}
		if missing > MaxValue { // before the fill is repeated
			return "", longerText
		}
		rest, _ := cut(fill, missing%length(fill))
		pad := strings.Repeat(fill, int(missing/length(fill))) + rest
		switch {
		case len(pad)+len(s) > MaxValue:
			return "", longerText
		case before:
			return pad + s, ""
		}
		return s + pad, ""
	})
}

// trimming takes white space off a text, or the characters of a second argument.
func trimming(trim func(string, func(rune) bool) string) evaluator {
	return func(x, y, _ crdt.Value) (crdt.Value, string) {
		characters := y.Text()
		switch {
		case y.IsNull():
			return crdt.Text(trim(x.Text(), unicode.IsSpace)), ""
		case len(characters) > MaxPattern:
			return x, longPattern
		}
		return crdt.Text(trim(x.Text(), func(r rune) bool { return strings.ContainsRune(characters, r) })), ""
	}
}

func fnPosition(x, part, _ crdt.Value) (crdt.Value, string) {
	before, _, found := strings.Cut(x.Text(), part.Text())
	if !found {
		return crdt.Int(-1), ""
	}
	return crdt.Int(length(before)), ""
}

func fnReplace(x, old, with crdt.Value) (crdt.Value, string) {
	s := x.Text()
	if old.Text() == "" {
		return x, ""
	}
	if more := len(with.Text()) - len(old.Text()); more > 0 && len(s)+more*strings.Count(s, old.Text()) > max(MaxValue, len(s)) {
		return x, longerText
	}
	return crdt.Text(strings.ReplaceAll(s, old.Text(), with.Text())), ""
}

func prepareSplit(_ *check, call *Node) evaluator {
	if len(call.Args) > 2 {
		return fnPart
	}
	call.Type = call.Type&Null | List
	return fnParts
}

// partBytes is what a list takes for a text, beside the text itself.
const partBytes = 4

func fnCharacters(x, _, _ crdt.Value) (crdt.Value, string) {
	s := x.Text()
	if len(s)+partBytes*utf8.RuneCountInString(s) > maxText {
		return x, longText
	}
	return crdt.ListOf(lists.Map(strings.Split(s, ""), crdt.Text)...), ""
}

func fnParts(x, separator, _ crdt.Value) (crdt.Value, string) {
	s, sep := x.Text(), separator.Text()
	switch {
	case len(s)+partBytes*strings.Count(s, sep) > maxText:
		return x, longText
	case s == "":
		return crdt.ListOf(), ""
	case sep == "":
		return crdt.ListOf(x), ""
	}
	return crdt.ListOf(lists.Map(strings.Split(s, sep), crdt.Text)...), ""
}

// fnPart returns one part of a text, which is empty if there is no such part. The last one is -1 too.
func fnPart(x, separator, z crdt.Value) (crdt.Value, string) {
	n, ok := integer(z)
	if !ok {
		return x, notWhole
	}
	s, sep := x.Text(), separator.Text()
	if sep == "" { // nothing parts the text
		if n != 0 && n != -1 {
			s = ""
		}
		return crdt.Text(s), ""
	}
	if n < 0 {
		n += int64(strings.Count(s, sep)) + 1
	}
	for part := range strings.SplitSeq(s, sep) {
		if n == 0 {
			return crdt.Text(part), ""
		}
		n--
	}
	return crdt.Text(""), ""
}

// fnConcat appends a value to the text so far, which is null at first.
func fnConcat(sofar, v, _ crdt.Value) (crdt.Value, string) {
	s := ""
	if !v.IsNull() {
		s = plain(v)
	}
	if len(sofar.Text())+len(s) > MaxValue {
		return v, longerText
	}
	return crdt.Text(sofar.Text() + s), ""
}
