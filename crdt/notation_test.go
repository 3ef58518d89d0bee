package crdt

import (
	"testing"

	"pgregory.net/rapid"
)

func TestNumbersAreReadByTheirDecimalAndThousandsSeparators(t *testing.T) {
	for _, c := range []struct {
		decimal   byte
		thousands rune
		text      string
		want      string // JSON; "" is no number
	}{
		{'.', 0, "1101.25", "1101.25"}, {'.', 0, "1,101.25", ""}, {'.', 0, "99,5", ""}, {'.', 0, "-7", "-7"}, {'.', 0, "", ""},
		{'.', ',', "1,101.25", "1101.25"}, {'.', ',', "12,34,567", "1234567"}, {'.', ',', "1,10", ""}, {'.', ',', "1234,567", ""},
		{'.', ',', "-1,234,567", "-1234567"}, {'.', ',', ",123", ""}, {'.', ',', "1,,234", ""}, {'.', ',', "7", "7"},
		{'.', ',', "1.5,000", ""}, {'.', ',', "1,-23", ""},
		{',', 0, "99,5", "99.5"}, {',', 0, "99.5", ""}, {',', 0, "1,5e3", "1500"}, {',', 0, "1,2,3", ""}, {',', 0, "12", "12"},
		{',', '.', "1.101,25", "1101.25"}, {',', '.', "1.101", "1101"}, {',', '.', "1.10", ""},
		{',', ' ', "1 101,25", "1101.25"}, {',', ' ', "1\u00a0101,25", "1101.25"}, {',', ' ', "1\u202f101,25", "1101.25"},
		{'.', '\'', "1'101.25", "1101.25"}, {'.', '\'', "1\u2019101.25", "1101.25"},
		{EitherDecimal, 0, "99,5", "99.5"}, {EitherDecimal, 0, "99.5", "99.5"}, {EitherDecimal, 0, "1.101,25", ""},
	} {
		got := ""
		if v, ok := RawIn(c.text, NewNotation(c.decimal, c.thousands)).Spelled(); ok {
			got = string(v.AppendJSON(nil))
		}
		if got != c.want {
			t.Errorf("%q with %q and %q: %s, want %s", c.text, c.decimal, c.thousands, got, c.want)
		}
	}
	for s, want := range map[string]bool{"1,101.25": true, "99,5": true, "1.101,25": true, "1'101": true, "192.168.100.200": false, "Smith, John": false,
		"2024-03-05": false, "12, 13": false, "": false, "1,2,3": false} {
		if got := Raw(s).Elsewhere(); got != want {
			t.Errorf("%q is a number elsewhere: %t", s, got)
		}
	}
	for _, s := range [][2]string{{",", ","}, {"x", ""}, {"", "1"}, {"", ".."}, {";", ""}} {
		if _, err := ParseNotation(s[0], s[1]); err == nil {
			t.Errorf("%q is taken", s)
		}
	}
}

func FuzzNotation(f *testing.F) {
	f.Add("1.101,25", byte(','), '.')
	f.Add("1 101", byte('.'), ' ')
	f.Fuzz(func(t *testing.T, s string, decimal byte, thousands rune) {
		if _, err := ParseNotation(string(rune(decimal)), string(thousands)); err != nil {
			return
		}
		v, ok := RawIn(s, NewNotation(decimal, thousands)).Spelled()
		if ok && v.Kind() != KindInt && v.Kind() != KindFloat && v.Kind() != KindBig {
			t.Errorf("%q spells a value of kind %d", s, v.Kind())
		}
	})
}

// What is converted in short is what any text is converted to.
func TestTheFastNumberParserAgreesWithTheGeneralOne(t *testing.T) {
	taken := 0
	rapid.Check(t, func(t *rapid.T) {
		s := rapid.StringMatching(`[-+]?[0-9]{0,10}[.e]?[0-9.]{0,8}`).Draw(t, "text")
		if got, ok := parsePlainDecimal(s); ok {
			taken++
			if want, ok := parseSpelled(s); !ok || got != want {
				t.Fatalf("%s: %s, want %s", s, got.AppendJSON(nil), want.AppendJSON(nil))
			}
		}
	})
	if taken == 0 {
		t.Error("no number was usual")
	}
}

// Every length, with a point or a stranger at every place.
func TestTheFastNumberParserIsRightAtEveryLengthAndPosition(t *testing.T) {
	const digits = "90817263544536271"
	for n := 1; n <= len(digits); n++ {
		for at := range n {
			for _, c := range []string{digits[at : at+1], ".", "/", ":", "\xb9"} {
				s := digits[:at] + c + digits[at+1:n]
				got, ok := parsePlainDecimal(s)
				if want, spells := parseSpelled(s); ok && (!spells || got != want) || !ok && n <= 15 && c[0]-'0' <= 9 {
					t.Errorf("%q: %v, %v; want %v, %v", s, got, ok, want, spells)
				}
			}
		}
	}
}
