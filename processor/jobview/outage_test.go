package jobview

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAnOutageNamesWindowsOnlyIfTheJobHasThem(t *testing.T) {
	for columns, want := range map[*watershedv1.Columns]bool{{}: true, {Selected: true}: false, {Global: true}: false} {
		o := newOutage(&watershedv1.Job{Columns: columns, Outage: &watershedv1.Outage{Regions: []string{"a"}}})
		if text := strings.Join(o.lines(), "\n"); strings.Contains(text, "windows") != want {
			t.Errorf("%v: %s", columns, text)
		}
	}
}

func TestAProjectionHasAWatermarkAndNoWindows(t *testing.T) {
	at := "1970-01-01T00:00:09Z"
	for watermark, want := range map[*string]string{nil: "there is no watermark yet", &at: "the watermark is at " + at} {
		open := newOpenWindows(&watershedv1.Job{Columns: &watershedv1.Columns{Selected: true}}, output.Reflects{Watermark: watermark})
		if got := open.Lines()[0]; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnOutageSaysWhatEachCommandIsFor(t *testing.T) {
	o := newOutage(&watershedv1.Job{Outage: &watershedv1.Outage{Regions: []string{"a"}, Waits: true}})
	text := strings.Join(o.lines(), "\n")
	for _, want := range []string{"in this outage:\n  watershed region away a\n", "don't set emit.unreachable:\n  watershed job defaults "} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}
