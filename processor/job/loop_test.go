package job

import (
	"strings"
	"testing"
)

// A job that reads what it writes is told so. It can't run where its rows count again.
func TestAJobThatReadsItsOwnOutputIsWarnedOrRefused(t *testing.T) {
	for name, c := range map[string]struct {
		time, key, more string
		endless         bool
		warns           string
	}{
		"another topic":                {"ts", "city", "emit: {sinks: [{kafka: {topic: out}}]}", false, ""},
		"rows without the time":        {"ts", "city", "emit: {sinks: [{kafka: {topic: rides}}]}", false, "reads each of them"},
		"rows without the key":         {"window_end", "city", "emit: {sinks: [{kafka: {topic: rides}}]}", false, "reads each of them"},
		"rows that count":              {"window_end", "n", "emit: {sinks: [{kafka: {topic: rides}}]}", true, "each row counts again"},
		"late records that come back":  {"ts", "city", "side_outputs: {late: {topic: rides}}", false, "side_outputs.late"},
		"late records that stay aside": {"ts", "city", "side_outputs: {late: {topic: late}}", false, ""},
	} {
		j, err := LoadJob("job", []byte("name: loop\nsources: [{topic: rides, format: json, time: "+c.time+", key: {k: "+c.key+"}, "+
			"aggregates: {n: count()}}]\nwindow: {tumbling: 1m}\n"+c.more+"\n"))
		if err != nil {
			t.Fatal(err)
		}
		if why := j.Review.Loop; (why != "") != c.endless {
			t.Errorf("%s: %q", name, why)
		}
		warnings := strings.Join(j.Review.Warnings, "\n")
		if (warnings != "") != (c.warns != "") || !strings.Contains(warnings, c.warns) {
			t.Errorf("%s: warned of %q, want %q", name, warnings, c.warns)
		}
	}
}
