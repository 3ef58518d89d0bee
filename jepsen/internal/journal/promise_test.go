package journal

import (
	"slices"
	"testing"
	"time"
)

func TestAStallIsTheTimeOfAGapInWhichServiceIsPromised(t *testing.T) {
	const s = time.Second
	well := func(from time.Duration) Health {
		return Health{From: from, Whole: true, Regions: []string{"east", "west"}, Targets: []string{"", "s3"}}
	}
	westLost := Health{From: 20 * s, Struck: true, Regions: []string{"east"}, Targets: []string{""}}
	westSick := westLost
	westSick.Gray = true
	east, gap := Terms{Region: "east", Within: s}, Gap{"rows", 10 * s, 60 * s}
	stall := func(from, to, allowed time.Duration) Stall { return Stall{Gap{"rows", from * s, to * s}, allowed * s} }
	for name, c := range map[string]struct {
		terms  Terms
		health []Health
		want   []Stall
	}{
		"without a fault":                  {Terms{}, []Health{well(0)}, []Stall{stall(10, 60, 5)}},
		"a fault starts the clock again":   {east, []Health{well(0), westLost}, []Stall{stall(10, 20, 1), stall(20, 60, 1)}},
		"its end does not":                 {east, []Health{well(0), westLost, well(30 * s)}, []Stall{stall(10, 20, 1), stall(20, 60, 1)}},
		"a sick region may cost more":      {east, []Health{well(0), westSick}, []Stall{stall(10, 20, 1), stall(20, 60, 6)}},
		"unless the terms are firm":        {Terms{Region: "east", Firm: true}, []Health{well(0), westSick}, []Stall{stall(10, 20, 5), stall(20, 60, 5)}},
		"a lost region promises nothing":   {Terms{Region: "west", Within: s}, []Health{well(0), westLost}, []Stall{stall(10, 20, 1)}},
		"one that is back gets more time":  {Terms{}, []Health{well(0), westLost, well(30 * s)}, []Stall{stall(10, 20, 5), stall(30, 60, 10)}},
		"an owner goes on":                 {Terms{Owner: true}, []Health{well(0), westLost}, []Stall{stall(10, 20, 5), stall(20, 60, 5)}},
		"unless its target is lost":        {Terms{Owner: true, Target: "s3"}, []Health{well(0), westLost}, []Stall{stall(10, 20, 5)}},
		"an earlier fault excuses nothing": {Terms{}, []Health{{}, well(5 * s)}, []Stall{stall(10, 60, 5)}},
	} {
		p := Promises{Terms: map[string]Terms{"rows": c.terms}, Health: c.health}
		if got := p.Stalls(gap); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
