package job

import (
	"strings"
	"testing"
)

func TestLocalDaysThatSplitTheWindowsBeforeAreWarnedOf(t *testing.T) {
	for _, c := range []struct {
		inner, zone string
		warns       bool
	}{
		{"1h", "Asia/Kathmandu", true},
		{"15m", "Asia/Kathmandu", false},
		{"1h", "Europe/Zurich", false},
		{"1d", "Europe/London", true}, // in summer only
		{"1d, zone: Europe/London", "Europe/London", false},
	} {
		j, err := Parse("j.yaml", []byte(`name: j
stages:
  parts:
    sources: [{topic: t, format: json, time: ts, aggregates: {c: count()}}]
    window: {tumbling: `+c.inner+`}
sources: [{stage: parts, aggregates: {c: sum(c)}}]
window: {tumbling: 1d, zone: `+c.zone+`}`))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(j.Warnings(), "\n"); strings.Contains(got, c.zone) != c.warns {
			t.Errorf("%+v: the warnings are %q", c, got)
		}
	}
}
