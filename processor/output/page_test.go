package output

import (
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func textOf(p *Page) string {
	var b strings.Builder
	_ = p.Print(&b) // a Builder does not fail
	return b.String()
}

func TestATableLosesColumnsFromTheRightUntilItFits(t *testing.T) {
	for width, want := range map[int]string{
		0:  "SOURCE          OFFSET  LATE  INVALID  STATE\nus-east/cabs/0  12      -     3        idle\n",
		44: "SOURCE          OFFSET  LATE  INVALID  STATE\nus-east/cabs/0  12      -     3        idle\n",
		43: "SOURCE          OFFSET  LATE  STATE\nus-east/cabs/0  12      -     idle\n(--wide adds INVALID)\n",
		30: "SOURCE          OFFSET  STATE\nus-east/cabs/0  12      idle\n(--wide adds LATE, INVALID)\n",
	} {
		p := &Page{Width: width}
		p.Table([]string{"SOURCE", "OFFSET", "LATE", "INVALID", "STATE"}, [][]any{{"us-east/cabs/0", 12, (*int)(nil), 3, "idle"}})
		if textOf(p) != want {
			t.Errorf("in %d columns:\n%swant\n%s", width, textOf(p), want)
		}
	}
}

func TestALongLineBreaksAfterAClause(t *testing.T) {
	p := &Page{Width: 30}
	p.Text("22 events = 10 counted; 0 of the counted have expired")
	if want := "22 events = 10 counted;\n    0 of the counted have\n    expired\n"; textOf(p) != want {
		t.Errorf("got\n%swant\n%s", textOf(p), want)
	}
}

func TestWrappingFitsEveryLineAndLosesOnlySpaces(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := &Page{Width: rapid.IntRange(10, 40).Draw(t, "width")}
		line := rapid.StringOfN(rapid.RuneFrom([]rune("aaaaaaé; ,:\x1b")), 1, 200, -1).Draw(t, "line")
		p.Text(line)
		for got := range strings.SplitSeq(textOf(p), "\n") {
			if utf8.RuneCountInString(got) > p.Width {
				t.Fatalf("%q is longer than %d", got, p.Width)
			}
		}
		bare := strings.NewReplacer(" ", "", "\n", "")
		if got, want := bare.Replace(textOf(p)), bare.Replace(Printable(line)); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}
