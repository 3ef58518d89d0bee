package dialect

import (
	"testing"

	"pgregory.net/rapid"
)

func TestTheCluesOfAMarkRuleOutNoMatchOfItsPattern(t *testing.T) {
	for _, m := range []mark{flinkMark, risingWaveMark, ksqlMark, scriptMark, notFlink} {
		matching := rapid.StringMatching(m.pattern.String())
		rapid.Check(t, func(t *rapid.T) {
			if outline := matching.Draw(t, "outline"); !m.matches(outline) {
				t.Fatalf("%q matches %s, and has none of the clues %q", outline, m.pattern, m.clues)
			}
		})
	}
}
