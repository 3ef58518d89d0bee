package expr

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
)

func TestSkippingToALandmarkKeepsTheFirstMatch(t *testing.T) {
	parts := []string{"a", "b", "ab", "é", "&", "^", "$", `\b`, `\B`, "(?m:^)", ".", "(&|^)", "(a|bb)", "a?", "[^&]*", "(b+)", "(?i:k)", "é{1,2}", "(.{2,})", `\x{fffd}`, "(a(b))"}
	letters := []string{"a", "b", "&", "é", "\n", "K", "\u212a", "\xa9", "\xc3", "😀", "-----"}
	rng, skipped := rand.New(rand.NewPCG(1, 1)), 0
	some := func(of []string, most int) (s string) {
		for range 1 + rng.IntN(most) {
			s += of[rng.IntN(len(of))]
		}
		return s
	}
	for range 3000 {
		re := regexp.MustCompile(some(parts, 4))
		l := landmarkOf(re)
		for range 20 {
			s := some(letters, 20)
			want, got := re.FindStringSubmatch(s), []string(nil)
			if rest, ok := l.skip(s); ok {
				got, skipped = re.FindStringSubmatch(rest), skipped+len(s)-len(rest)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%s in %q: got %q, want %q", re, s, got, want)
			}
		}
	}
	if skipped == 0 {
		t.Error("nothing was skipped")
	}
}
