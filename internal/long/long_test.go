package long

import (
	"flag"
	"slices"
	"testing"
)

var checks = flag.Int("rapid.checks", 100, "stands in for the flag of rapid")

func TestOnlyQuickRunsHaveFewerRounds(t *testing.T) {
	for _, value := range []string{"", "1"} {
		t.Run(Env+"="+value, func(t *testing.T) {
			t.Setenv(Env, value)
			wantRounds, wantChecks := []int{0, 3}, 20
			if Wanted() {
				wantRounds, wantChecks = []int{0, 1, 2, 3, 4}, 100
			}
			FewerChecks(t)
			if got := slices.Collect(Rounds(5)); !slices.Equal(got, wantRounds) || *checks != wantChecks {
				t.Errorf("got the rounds %v and %d checks, want %v and %d", got, *checks, wantRounds, wantChecks)
			}
		})
		if *checks != 100 {
			t.Errorf("later tests get %d checks", *checks)
		}
	}
}
