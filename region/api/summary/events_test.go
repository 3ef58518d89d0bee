package summary

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// saw gives a node an event that is older than those it has.
func (w *world) saw(node string, ago int64, kind, text string) {
	n, e := w.node(node), &watershedv1.Event{TimeMs: now - ago, Region: node[:1], Node: node, Kind: kind, Text: text}
	n.Events = append(n.Events, e)
	if kind == "call" && n.LastCall == nil {
		n.LastCall = e
	}
}

func texts(out *watershedv1.EventsResponse) string {
	return fmt.Sprint(strings.Join(lists.Map(out.Events, (*watershedv1.Event).GetText), " "), " ", out.More)
}

func TestAChangeThatSeveralNodesHaveSeenIsOneEvent(t *testing.T) {
	w := newWorld(1)
	for i, node := range []string{"a0", "a1", "b0"} {
		w.saw(node, 1000+int64(i), "job", "paused")
		w.saw(node, 4000+int64(i), "job", "running")
		w.saw(node, 7000+int64(i), "job", "paused")
	}
	w.saw("a0", 8000, "call", "asked")
	w.saw("b0", 8500, "call", "asked")
	w.saw("b1", 30_000, "job", "paused")
	if got := texts(Events(w.Regions, 0, 100)); got != "paused running paused asked asked paused false" {
		t.Error(got)
	}
}

func TestAPageOfEventsEndsBetweenTwoMillisecondsAndSaysWhetherMoreFollow(t *testing.T) {
	w := newWorld(1)
	w.saw("a0", 1, "call", "1")
	w.saw("a1", 2, "call", "2")
	w.saw("b0", 2, "call", "3")
	w.saw("b0", 9, "call", "4")
	check := func(since int64, limit int, want string) {
		t.Helper()
		if got := texts(Events(w.Regions, since, limit)); got != want {
			t.Errorf("%d since %d: %s", limit, since, got)
		}
	}
	check(0, 2, "1 2 3 true")
	check(0, 4, "1 2 3 4 false")
	w.node("b0").MoreEvents = true
	check(0, 4, "1 2 3 4 true")
	check(now-5, 4, "1 2 3 false")
}

func TestTheLastAnswerTellsTheLastChangeAndWhoAskedLast(t *testing.T) {
	w := newWorld(1)
	for _, step := range []struct {
		node       string
		ago        int64
		kind, want string
	}{
		{"a0", 2 * hour, "call", "No node has seen a change in the last hour."},
		{"a1", 30 * minute, "leader", "The last change, 30 min ago: leader."},
		{"b0", 20 * minute, "call", "The last request, 20 min ago: call."},
		{"b1", 15_000, "owner", "The last change, 15 s ago: owner. The last request, 20 min ago: call."},
	} {
		w.saw(step.node, step.ago, step.kind, step.kind+".")
		if got := w.overview().Answers[4]; got.Text != step.want || got.Level != fine {
			t.Errorf("%s: %s", got.Level, got.Text)
		}
	}
}

func TestARegionsFigureIsThatOfTheNodesThatKnowTheirs(t *testing.T) {
	w := newWorld(1)
	for node, values := range map[string][]float32{"a0": {-1, -1, 2, 5}, "a1": {-1, 1, -1, 3}} {
		for _, name := range []string{Records, "behind_seconds", "disk_free_bytes", "of a later build"} {
			w.node(node).Figures = append(w.node(node).Figures, &watershedv1.Figure{Name: name, Values: values})
		}
	}
	show := func(f *watershedv1.Figure) string { return fmt.Sprint(f.Name, " ", f.Region, f.Node, f.Values) }
	want := []string{"records_per_second a[-1 1 2 8]", "behind_seconds a[-1 1 2 5]", "disk_free_bytes a[-1 1 2 3]"}
	if got := lists.Map(Figures(w.Regions, false), show); !slices.Equal(got, want) {
		t.Error(got)
	}
	if got := lists.Map(Figures(w.Regions, true), show); len(got) != 6 || got[0] != "records_per_second aa0[-1 -1 2 5]" {
		t.Error(got)
	}
}
