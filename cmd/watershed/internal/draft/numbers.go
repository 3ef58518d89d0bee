package draft

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// notation is how CSV writes numbers.
type notation struct {
	decimal   byte
	thousands rune
}

// notations are those that are tried, the plainest first.
var notations = []notation{{'.', 0}, {',', 0}, {'.', ','}, {',', '.'}, {'.', '\''}, {'.', ' '}, {',', ' '}}

// nullWords are what exports write where a number is missing.
var nullWords = []string{"NULL", "null", "Null", `\N`, "N/A", "n/a", "#N/A", "NA", "NaN", "nan", "None", "-"}

// read returns the number that a text spells. Digits after a zero are a code, such as 08123.
func (n notation) read(text string) (crdt.Value, bool) {
	v, ok := crdt.RawIn(text, crdt.NewNotation(n.decimal, n.thousands)).Spelled()
	return v, ok && v.Kind() != crdt.KindBig && (v.Kind() != crdt.KindInt || text[0] != '0' || text == "0")
}

// fits reports whether a column holds numbers, and besides them only nulls.
func (n notation) fits(f *field) bool {
	some := false
	for _, v := range f.values {
		if v.Kind() == crdt.KindText && !slices.Contains(nullWords, v.Text()) {
			if _, some = n.read(v.Text()); !some {
				return false
			}
		}
	}
	return some
}

// findNumbers finds the notation of a CSV file, and turns the texts of columns that hold numbers into numbers.
func (s *Sample) findNumbers(decimal string) error {
	var best []notation // those under which the most columns are numbers
	var columns []*field
	for _, n := range notations {
		if decimal != "" && decimal != string(n.decimal) {
			continue
		}
		switch fit := lists.Filter(s.fields, n.fits); {
		case best == nil || len(fit) > len(columns):
			best, columns = []notation{n}, fit
		case len(fit) == len(columns):
			best = append(best, n)
		}
	}
	if best == nil {
		return fmt.Errorf("--csv-decimal %q: want \".\" or \",\"", decimal)
	}
	// Between commas a point is a decimal one, and between semicolons a comma is.
	usual := map[byte]notation{',': {'.', 0}, ';': {',', 0}}[s.csv.dialect.Separator]
	if best[0] != usual {
		for _, other := range best[1:] {
			if err := best[0].agrees(other, columns); err != nil {
				return err
			}
		}
	}
	s.csv.notation = best[0]
	s.convert(columns)
	return nil
}

// agrees fails if two notations read a text of some columns as different numbers.
func (n notation) agrees(other notation, columns []*field) error {
	for _, f := range columns {
		for _, v := range f.values {
			a, ok := n.read(v.Text())
			if b, both := other.read(v.Text()); ok && both && a != b {
				return fmt.Errorf("the number %q in column %s can be %s or %s: give --csv-decimal %c or --csv-decimal %c", v.Text(), scalar(f.name()),
					a.AppendJSON(nil), b.AppendJSON(nil), n.decimal, other.decimal)
			}
		}
	}
	return nil
}

// convert gives columns their numbers. A word for null holds for all columns, so one that may also be a text, as NA is for
// Namibia, leaves its column as it is.
func (s *Sample) convert(columns []*field) {
	inTexts := func(word string) bool {
		return !strings.EqualFold(word, "null") && word != `\N` && slices.ContainsFunc(s.fields, func(f *field) bool {
			return !slices.Contains(columns, f) && slices.Contains(f.values, crdt.Text(word))
		})
	}
	nulls := &s.csv.dialect.Nulls
	for _, f := range columns {
		words := lists.Filter(nullWords, func(word string) bool { return slices.Contains(f.values, crdt.Text(word)) })
		if slices.ContainsFunc(words, inTexts) {
			continue
		}
		*nulls = append(*nulls, lists.Filter(words, func(word string) bool { return !slices.Contains(*nulls, word) })...)
		for i, v := range f.values {
			if n, ok := s.csv.notation.read(v.Text()); ok {
				f.values[i] = n
			}
		}
	}
	for _, f := range s.fields {
		for i, v := range f.values {
			if v.Kind() == crdt.KindText && slices.Contains(*nulls, v.Text()) {
				f.values[i] = crdt.Null()
			}
		}
	}
}
