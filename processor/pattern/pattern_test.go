package pattern_test

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/pattern"
)

// The matches of random patterns are compared with those of a backtracking search in package rows/over.

func compile(text string) (*pattern.Program, error) {
	tree, err := pattern.Parse(text)
	if err != nil {
		return nil, err
	}
	return pattern.Compile(tree)
}

// rulesOf returns rules in which a variable is satisfied by the rows that have its letter, and x by all.
func rulesOf(t *testing.T, text string) *pattern.Rules {
	t.Helper()
	program, err := compile(text)
	if err != nil {
		t.Fatal(err)
	}
	r := &pattern.Rules{Program: program}
	for _, name := range program.Variables {
		r.Conditions = append(r.Conditions, pattern.Condition{Test: func(fields []crdt.Value) (crdt.Value, error) {
			return crdt.Bool(name[0] == 'x' || fields[len(fields)-1].Text() == name), nil
		}})
	}
	return r
}

// find gives a search a row for each letter, one in each microsecond. It returns each match as first-last@when.
func find(s *pattern.Search[int], from int, letters string) (found []string, err error) {
	tell := func(m pattern.Match[int]) {
		switch {
		case m.Err != nil:
			err = m.Err
		case m.At == pattern.Never:
			found = append(found, fmt.Sprintf("%d-%d@end", m.First().Tag, m.Last().Tag))
		default:
			found = append(found, fmt.Sprintf("%d-%d@%d", m.First().Tag, m.Last().Tag, m.At))
		}
	}
	for i := from; i < len(letters); i++ {
		fields := append(make([]crdt.Value, len(s.Values)), crdt.Text(letters[i:i+1]))
		if failed := s.Push(pattern.Row[int]{Micros: int64(i), Fields: fields, Tag: i}, tell); failed != nil {
			return nil, failed
		}
	}
	s.Advance(pattern.End, tell)
	return found, err
}

func TestAMatchIsToldAsSoonAsNoLaterRowCanChangeIt(t *testing.T) {
	for _, c := range []struct {
		pattern, rows string
		within        int64
		skip          pattern.Target
		want          string
	}{
		{"a{3,} b", "aaaabaab", 100, pattern.PastLastRow, "0-4@4"},
		{"a b+", "abbcab", 0, pattern.PastLastRow, "0-2@3 4-5@end"},
		{"a b+", "abbcab", 10, pattern.PastLastRow, "0-2@3 4-5@13"},
		{"a b+?", "abb", 0, pattern.PastLastRow, "0-1@1"},
		{"a x* b", "abab", 3, pattern.PastLastRow, "0-1@2 2-3@4"},
		{"a x*? c | b", "abd", 5, pattern.PastLastRow, "1-1@4"}, // the attempt before it may take its row
		{"a x*? c | b", "abd", 5, pattern.NextRow, "1-1@1"},
		{"x+ a", "aab", 0, pattern.PastLastRow, "0-1@end"},
		{"a++ x", "aab", 0, pattern.PastLastRow, "0-2@2"},
		{"a{1,2}+ x", "aaab", 0, pattern.PastLastRow, "1-3@3"},
	} {
		r := rulesOf(t, c.pattern)
		r.Within, r.Skip.To = c.within, c.skip
		if got, err := find(pattern.NewSearch[int](r), 0, c.rows); err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%+v gives %v, %v", c, got, err)
		}
	}
}

func TestASearchThatBeginsLateTellsOnlyWhatEarlierRowsCannotChange(t *testing.T) {
	r := rulesOf(t, "a{3}")
	r.Within = 4
	s := pattern.NewSearch[int](r)
	s.BeginAt(2)
	if got, err := find(s, 2, "aaaaaaaaaaaabaaaaaa"); !errors.Is(err, pattern.ErrUnknownStart) || strings.Join(got, " ") != "13-15@15 16-18@18" {
		t.Errorf("it finds %v, %v", got, err)
	}
}

func TestALongRunCostsEachOfItsRowsAFewSteps(t *testing.T) {
	const rows = 20_000
	for _, text := range []string{"a+ b", "a{3,} b", "a x* b", "x* xx* a* b"} {
		r := rulesOf(t, text)
		r.Within = rows / 2
		s := pattern.NewSearch[int](r)
		if got, err := find(s, 0, strings.Repeat("a", rows)+"b"); err != nil || len(got) != 1 || s.Steps() > 40*rows {
			t.Errorf("%s gives %v, %v after %d steps", text, got, err, s.Steps())
		}
	}
}

func TestAnAttemptThatExplodesStopsTheSearchUntilItsTimeIsOver(t *testing.T) {
	r := rulesOf(t, "a x1* x2* x3* b")
	for variable := 1; variable <= 3; variable++ {
		r.Values = append(r.Values, pattern.Value{Variable: variable, Op: crdt.OpCount,
			Of:     func([]crdt.Value) (crdt.Value, error) { return crdt.Int(1), nil },
			Result: func(v crdt.Value, _ bool) (crdt.Value, error) { return v, nil }})
	}
	r.Conditions[len(r.Conditions)-1].Reads = []int{0, 1, 2}
	rows := "a" + strings.Repeat("c", 500) + "ab"
	for within, want := range map[int64]int{0: 0, 400: 1} {
		r.Within = within
		s := pattern.NewSearch[int](r)
		got, err := find(s, 0, rows)
		if !errors.Is(err, pattern.ErrTooComplex) || len(got) != want || s.Steps() > 1_100_000 {
			t.Errorf("within %d: it finds %v, %v after %d steps", within, got, err, s.Steps())
		}
	}
}

func TestOpenAttemptsHoldLittleHoweverManyRowsTheirConditionsRead(t *testing.T) {
	const most = 70 << 20
	for name, c := range map[string]struct {
		value   pattern.Value
		rows    int
		width   int
		exceeds bool
	}{
		"an earlier row": {pattern.Value{Op: crdt.OpLast, Offset: 1}, 500, 10, false},
		"all values":     {pattern.Value{Op: crdt.OpDistinct}, 100, 20_000, true},
	} {
		r := rulesOf(t, "x+ b")
		c.value.Of = func(fields []crdt.Value) (crdt.Value, error) { return fields[1], nil }
		c.value.Result = func(v crdt.Value, _ bool) (crdt.Value, error) { return v, nil }
		r.Values, r.Conditions[0].Reads, r.Skip.To = []pattern.Value{c.value}, []int{0}, pattern.NextRow
		s, exceeded := pattern.NewSearch[int](r), false
		for i := range c.rows {
			row := pattern.Row[int]{Micros: int64(i), Fields: []crdt.Value{{}, crdt.Text(fmt.Sprintf("%0*d", c.width, i))}}
			if err := s.Push(row, func(m pattern.Match[int]) { exceeded = exceeded || errors.Is(m.Err, pattern.ErrTooComplex) }); err != nil {
				t.Fatal(err)
			}
		}
		if size := s.Snapshot().Size(); exceeded != c.exceeds || size > most || (!c.exceeds && size > 2000*c.rows) {
			t.Errorf("%s: the search holds %d bytes; a limit is exceeded: %t", name, size, exceeded)
		}
	}
}

func TestWhatAPatternCannotBeIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"":                 "incomplete",
		"a (b":             "incomplete",
		"a**":              `misplaced "*"`,
		"^a":               "anchors",
		"a {- b -}":        "exclusions",
		"permute(a, b)":    "PERMUTE",
		"a{3,2}":           "below its minimum",
		"a* b?":            "can match no rows",
		"(a?)+ b":          "group that can match no rows",
		"(a b)++ c":        "after a group",
		"a++ b?":           "needs a later variable",
		"(a{100}){100}":    "more than 1024",
		"a{2000000000,}":   "more than 1024",
		"(a? b){1,400} c?": "",
	} {
		if _, err := compile(text); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q gives %v, and not %q", text, err, want)
		}
	}
}

func FuzzAPatternIsReadAsItIsPrinted(f *testing.F) {
	for _, text := range []string{"a{3,} b", "a (b | c d)*? (e+){2} f{,3}+ g", "((a) (b c))", "(a | b) | c", "(a{1}?)??"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		tree, err := pattern.Parse(text)
		if err != nil {
			return
		}
		if again, err := pattern.Parse(tree.String()); err != nil || !reflect.DeepEqual(tree, again) {
			t.Fatalf("%q is printed as %q: %v", text, tree, err)
		}
		_, _ = pattern.Compile(tree)
	})
}
