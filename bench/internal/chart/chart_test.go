package chart

import (
	"strings"
	"testing"
)

const page = `Some text.

| job | other |
|---|---|
| x | 1 |

| job | a | b |
|---|---|---|
| a < b | 1,000 / 2,000 | 500 |
| half measured | 7 | |
`

func TestBarsAreProportionalToTheFirstNumbersOfCompleteRows(t *testing.T) {
	svg, err := Spec{Title: "t", Labels: []string{"job"}, Series: []string{"a", "b"}}.Draw(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`width="430"`, `width="215"`, ">a &lt; b<", ">1,000<"} {
		if !strings.Contains(svg, want) {
			t.Errorf("the chart lacks %s:\n%s", want, svg)
		}
	}
	if strings.Contains(svg, "half measured") {
		t.Errorf("the chart has an incomplete row:\n%s", svg)
	}
}

func TestAMissingColumnIsAnError(t *testing.T) {
	if _, err := (Spec{Labels: []string{"job"}, Series: []string{"c"}}).Draw(page); err == nil {
		t.Error("a chart was drawn")
	}
}
