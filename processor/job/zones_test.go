package job

import (
	"strings"
	"testing"
)

func TestLocalDaysThatSplitTheWindowsBeforeAreRefused(t *testing.T) {
	for _, c := range []struct {
		inner, zone string
		refused     bool
	}{
		{"1h", "Asia/Kathmandu", true},
		{"15m", "Asia/Kathmandu", false},
		{"1h", "Europe/Zurich", false},
		{"1d", "Europe/London", true}, // in summer only
		{"1d, zone: Europe/London", "Europe/London", false},
	} {
		j, err := LoadJob("j.yaml", []byte(`name: j
stages:
  parts:
    sources: [{topic: t, format: json, time: ts, aggregates: {c: count()}}]
    window: {tumbling: `+c.inner+`}
sources: [{stage: parts, aggregates: {c: sum(c)}}]
window: {tumbling: 1d, zone: `+c.zone+`}`))
		if err != nil {
			t.Fatal(err)
		}
		for _, err := range []error{j.Review.Split, j.Review.Unfit} {
			if (err != nil) != c.refused || (c.refused && !strings.HasPrefix(err.Error(), "j.yaml:7:9: the windows in "+c.zone)) {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
}
