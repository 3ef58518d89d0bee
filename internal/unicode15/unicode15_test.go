package unicode15

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"unicode"
)

// The hashes in this file are those that Go 1.26 gives with its own functions in place of this package's. If a later Go changes one,
// compare its tables with 15.0, and add to revised. Never change a hash.

func expectHash(t *testing.T, want string, write func(w io.Writer)) {
	t.Helper()
	h := sha256.New()
	write(h)
	if got := fmt.Sprintf("%.8x", h.Sum(nil)); got != want {
		t.Errorf("the hash is %s with Unicode %s, want %s", got, unicode.Version, want)
	}
}

func TestEveryCharacterIsConvertedAndQuotedAsInGo126(t *testing.T) {
	expectHash(t, "a31169bdb4ed5f07", func(w io.Writer) {
		for r := range rune(unicode.MaxRune + 1) {
			s := string(r)
			fmt.Fprintln(w, ToLower(s), ToUpper(s), Quote(s), IsPrint(r), unicode.IsSpace(r))
		}
		for _, s := range []string{"", "aB", "a\xffB", "\u0264\U0001fae9\"\\\U00010d50\xf0\x9f"} {
			fmt.Fprintln(w, ToLower(s), ToUpper(s), Quote(s), Sprintf("%q %s %.2q %q %d %v", s, s, s, []string{s, "x"}, 7, nil))
		}
	})
}

func TestSprintfEscapesANewerCharacterInAnyValue(t *testing.T) {
	const newer = "\U0001fae9"
	got := Sprintf("%q %.1q %q %q %s %x", []byte(newer), []byte(newer+"x"), struct{ s string }{newer}, errors.New(newer), []byte(newer), []byte(newer))
	if want := `"\U0001fae9" "\U0001fae9" {"\U0001fae9"} "\U0001fae9" ` + newer + " f09faba9"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The names are all categories, the special classes, and scripts that have grown or changed.
func TestNamedClassesHaveTheCharactersOfGo126(t *testing.T) {
	names := strings.Fields(`C Cc Cf Cn Co Cs L LC Ll Lm Lo Lt Lu M Mc Me Mn N Nd Nl No P Pc Pd Pe Pf Pi Po Ps S Sc Sk Sm So Z Zl Zp Zs
		Any Assigned ASCII letter Ahom Arabic Common Cyrillic Greek Han Inherited Latin Myanmar`)
	expectHash(t, "74aa43a613e0f7bc", func(w io.Writer) {
		for _, name := range names {
			for _, form := range []string{`\p{%s}`, `(?i)\p{%s}`, `(?i)[^\P{%s}k]`} {
				re, err := Compile(fmt.Sprintf(form, name))
				if err != nil {
					t.Fatal(err)
				}
				set := class{source: re.String()}.set()
				fmt.Fprintln(w, set.Op, set.Rune)
			}
		}
	})
}

var (
	// samples are characters that have changed since 15.0, their other cases, and some that have not.
	samples = []rune("ak-]^1K\u212a\u0345\u03b9\u019b\ua7dc\u0264\ua7cb\u0295\u0390\u1fd3\ufb05\ufb06\U0001171e\U00010d40\U00010d50\U00010d70\U0001fae9")
	pieces  = strings.Fields(`( ( ) ) (?i) (?i) (?-i) (?i: (?s-i: (?P<n> [ [ [^ ] ] ] - - | * ? {2} { ^ . \Q \E \\ \] \b \d \W \0 \633 \x4b \x{264} \x{a7cb}
		[:alpha:] [:^lower:] \pL \PL \p{Lu} \p{^Ll} \P{LC} \pM \p{Nd} \p{Cn} \p{Latin} \P{Any} \p{Garay} \p{Old_Italic} \p{SignWriting}`)
)

func TestRandomExpressionsMatchAsInGo126(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 5))
	sample := func() string { return string(samples[random.Uint32()%uint32(len(samples))]) }
	expectHash(t, "f44778c281f5c123", func(w io.Writer) {
		for range 4000 {
			source := []string{"", "(?i)"}[random.Uint32()%2]
			for range 1 + random.Uint32()%7 {
				if random.Uint32()%3 == 0 {
					source += sample()
				} else {
					source += pieces[random.Uint32()%uint32(len(pieces))]
				}
			}
			text := string(samples)
			for range 100 {
				text += sample()
			}
			re, err := Compile(source)
			fmt.Fprintln(w, source, err != nil)
			if err == nil {
				fmt.Fprintln(w, re.FindAllStringSubmatchIndex(text, -1), re.SubexpNames())
			}
		}
	})
}

func TestAnExpressionThatIsNotAffectedStaysAsItIs(t *testing.T) {
	for _, source := range []string{`(?i)caf\x{e9}|[^a-z]\W`, "\u0264[\u0390-\u03b0]", `\Q(?i)\pL\E`, `(?i:a)\x{264}`, `\p{Zs}`} {
		if re, err := Compile(source); err != nil || re.String() != source {
			t.Errorf("%s has become %v, %v", source, re, err)
		}
	}
}

// No character of ASCII has changed, so Go's own package is an oracle for such texts.
func FuzzCompile(f *testing.F) {
	f.Add(`(?i)[]\pL-z]+(\Qa.\E)|[+-[:alpha:]]\PN`, "xa.-]A:]b")
	f.Add(`\pLa{\Q2\E}\0\Q1`, "ba{2}\x001")
	f.Fuzz(func(t *testing.T, source, text string) {
		re, err := Compile(source[:min(len(source), 200)])
		if err != nil || !isASCII(text) {
			return
		}
		want := regexp.MustCompile(source[:min(len(source), 200)]).FindAllStringSubmatchIndex(text, -1)
		if got := re.FindAllStringSubmatchIndex(text, -1); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%q in %q: %v, want %v", source, text, got, want)
		}
	})
}
