package report

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

const second = time.Second

// played returns a play whose writes succeed, except in an outage that begins at 5 s.
func played(seed uint64, status verdict.Status, outage time.Duration) *Play {
	p := &Play{Schedule: schedule.Schedule{Seed: seed, Topology: "2x3w", Workloads: []string{"owned"}}, Network: "proxies on loopback",
		Healed: 5*second + outage, Verdicts: []verdict.Verdict{{Promise: verdict.Durable, Status: status, Checks: 1000}},
		Faults: []journal.Fault{{Name: "kill", On: "us-east", Begin: 5 * second, End: 5*second + outage, Seen: true}, {Name: "delay", Begin: second, End: 2 * second}},
		Ops: []journal.Op{{Series: "writes", Begin: 4900 * time.Millisecond, End: 5 * second, Outcome: journal.OK},
			{Series: "writes", Begin: 5 * second, End: 5*second + outage, Outcome: journal.OK}}}
	if status != verdict.Held {
		p.Verdicts[0].Findings = []verdict.Finding{{Status: status, Summary: "key k is gone", Records: []string{"write k=1 ok", "read k: none"}}}
		p.Repeat, p.Kept = fmt.Sprint("go run ./jepsen --seed ", seed), "kept/folder"
	}
	return p
}

func runOf(plays ...*Play) *Run {
	r := new(Run)
	for _, p := range plays {
		r.Add(p)
	}
	return r
}

func html(t *testing.T, r *Run) string {
	t.Helper()
	var out strings.Builder
	if err := r.WriteHTML(&out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func wantInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest, found := text, false
	for _, part := range parts {
		if _, rest, found = strings.Cut(rest, part); !found {
			t.Fatalf("%q is missing, or too early, in:\n%s", part, text)
		}
	}
}

func TestARunIsAsBadAsItsWorstPlay(t *testing.T) {
	held, undecided, violated := played(1, verdict.Held, second), played(2, verdict.Undecided, second), played(3, verdict.Violated, second)
	for _, c := range []struct {
		run    *Run
		status verdict.Status
		says   string
	}{
		{runOf(), verdict.Undecided, "No schedule was played."},
		{runOf(held), verdict.Held, "Every promise that was checked held through 1 schedule."},
		{runOf(held, undecided), verdict.Undecided, "1 of 2 schedules could not be decided."},
		{runOf(&Play{Trouble: "no node started"}, held), verdict.Undecided, "no node started"},
		{runOf(&Play{}), verdict.Undecided, "nothing was checked"},
		{runOf(held, violated, undecided), verdict.Violated, "A promise was violated, in 1 of 3 schedules."},
	} {
		if got := c.run.Status(); got != c.status {
			t.Errorf("%q: the status is %s, want %s", c.says, got, c.status)
		}
		var text strings.Builder
		c.run.WriteText(&text)
		wantInOrder(t, text.String(), c.says)
		wantInOrder(t, html(t, c.run), c.says)
	}
}

func TestTheTextSumsUpAllPlays(t *testing.T) {
	violated := played(7, verdict.Violated, 2*second)
	violated.LeftOut = []string{"power loss: no FUSE"}
	r := runOf(played(6, verdict.Held, 12500*time.Millisecond), violated)
	r.Interrupted = true
	var text strings.Builder
	r.WriteText(&text)
	wantInOrder(t, text.String(), "not checked  answers", "violated     durable", "2,000 checks", verdict.Durable.Says, "seed 7: key k is gone",
		"1 held, 1 violated, 0 undecided", "4 played, 2 with an effect", "12.5 s at most (writes, seed 6)", "proxies on loopback\n",
		"power loss: no FUSE (in 1 schedule)", "Interrupted", "go run ./jepsen --seed 7", "kept/folder")
	if got := violated.Verdicts[0].Findings[0].Summary; got != "key k is gone" {
		t.Errorf("Add has changed the play's finding to %q", got)
	}
}

func TestThePageBeginsWithAViolationAndHowToRepeatIt(t *testing.T) {
	violated := played(3, verdict.Violated, second)
	violated.Shrunk = &schedule.Schedule{Steps: []schedule.Step{{Fault: "freeze"}}}
	wantInOrder(t, html(t, runOf(played(1, verdict.Held, second), played(2, verdict.Undecided, second), violated)),
		"<h1>A promise was violated", "seed 3", "key k is gone", "write k=1 ok", "read k: none", "go run ./jepsen --seed 3", "fault: freeze",
		"kept/folder", "<figure>", `class="fault"`, `class="fault unseen"`, `class="longest"`, "seed 2", "<h2>Promises", "proxies on loopback", "seed 1")
}

// fill sets every string in a value to a text, except statuses and outcomes.
func fill(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.String:
		if name := v.Type().Name(); name != "Status" && name != "Outcome" && v.CanSet() {
			v.SetString(text)
		}
	case reflect.Pointer:
		fill(v.Elem(), text)
	case reflect.Slice:
		for i := range v.Len() {
			fill(v.Index(i), text)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), text)
		}
	}
}

func TestTextStaysTextAndThePageRefersToNothingOutside(t *testing.T) {
	const hostile = `"'></title></pre></style><script>alert(1)</script><img src=x>`
	p := played(1, verdict.Violated, 2*second)
	p.LeftOut, p.Shrunk = []string{""}, &schedule.Schedule{Steps: []schedule.Step{{}}}
	r := &Run{Options: []string{""}}
	fill(reflect.ValueOf(p), hostile)
	fill(reflect.ValueOf(r), hostile)
	r.Add(p)
	page := html(t, r)
	wantInOrder(t, page, "&lt;script&gt;alert(1)")
	outside := regexp.MustCompile(`(?i)<(script|img|link|iframe|object|embed|image|use)\b|href="[^#]|url\(|@import|://|ZgotmplZ`)
	if found := outside.FindAllString(page, -1); found != nil {
		t.Errorf("the page has %q", found)
	}
}

func TestOfManyPlaysThoseThatFailedAndThoseWithTheLongestGapsAreDrawn(t *testing.T) {
	const plays = 1000
	r := new(Run)
	for seed := range uint64(plays) {
		r.Add(played(seed, verdict.Held, second+time.Duration(seed)*time.Millisecond))
	}
	r.Add(played(5000, verdict.Undecided, second))
	r.Add(played(5001, verdict.Violated, second))
	page := html(t, r)
	wantInOrder(t, page, "<b>seed 5001", "<b>seed 5000", "<b>seed 999", "<b>seed 998", `id="schedules"`, "<td>0<", "<td>500<", ">5001</a>")
	if got := strings.Count(page, "<figure>"); got != maxDrawn {
		t.Errorf("%d plays are drawn, want %d", got, maxDrawn)
	}
	if len(page) > 400*plays {
		t.Errorf("the page has %d bytes", len(page))
	}
}

func TestAFailingPlayThatIsNotDrawnKeepsItsCommand(t *testing.T) {
	r := new(Run)
	for seed := range uint64(maxDrawn + 2) {
		r.Add(played(seed, verdict.Violated, second))
	}
	wantInOrder(t, html(t, r), "has 2 more that did not hold", `id="schedules"`, fmt.Sprint("--seed ", maxDrawn+1))
}

func TestATimelineIsBoundedWhateverWasPlayed(t *testing.T) {
	p, random := played(1, verdict.Held, second), rand.New(rand.NewPCG(1, 1))
	for i := range 50_000 {
		end := 10*second + time.Duration(i)*10*time.Millisecond
		p.Ops = append(p.Ops, journal.Op{Series: fmt.Sprint(i % 100), Begin: end - time.Millisecond<<random.IntN(10), End: end, Outcome: outcomes[random.IntN(50)/48]})
	}
	p.Faults = slices.Repeat(p.Faults[:1], 70)
	page := html(t, runOf(p))
	wantInOrder(t, page, "Faults</h4>", "and 10 more", "Operations</h4>", "and 41 more")
	if len(page) > 200<<10 {
		t.Errorf("the page has %d bytes", len(page))
	}
}

func TestALaneShowsServiceWaitsFailuresAndIdleTime(t *testing.T) {
	var ops []journal.Op
	add := func(begin, end time.Duration, outcome journal.Outcome) {
		ops = append(ops, journal.Op{Begin: begin * second, End: end * second, Outcome: outcome})
	}
	add(0, 0, journal.OK)
	add(2, 2, journal.Failed) // beside a success
	add(2, 2, journal.OK)
	add(3, 8, journal.Unknown)
	add(9, 9, journal.Failed)
	add(10, 10, journal.OK)
	add(20, 20, journal.OK)
	want := []shape{{"waiting", "M3 3v-3H8V3z"}, {"ok", "M0 3v-3H3V3zM10 3v-3H11V3zM20 3v-3H21V3z"}, {"failed", "M9 3v-3H10V3zM2 3v-1H3V3z"},
		{"unknown", "M8 3v-3H9V3z"}}
	if got := availability(axis{0, buckets * second}, ops, journal.Gaps(ops, leastGap)); !slices.Equal(got, want) {
		t.Errorf("the lane is %v, want %v", got, want)
	}
}

func TestTheAxisShowsTheJournalsClock(t *testing.T) {
	if got, want := (axis{7 * second, 27 * second}).ticks(), []tick{{15, "10 s"}, {40, "15 s"}, {65, "20 s"}, {90, "25 s"}}; !slices.Equal(got, want) {
		t.Errorf("the ticks are %v, want %v", got, want)
	}
}

func TestLatenciesAreOnALogarithmicScale(t *testing.T) {
	var ops []journal.Op
	for _, took := range []time.Duration{0, time.Millisecond, 10 * time.Millisecond, second, time.Hour} {
		ops = append(ops, journal.Op{Begin: 7*second - took, End: 7 * second, Outcome: journal.OK})
	}
	if got, want := latencies(axis{0, buckets * second}, ops), []shape{{"ok", "M7 30h0M7 24h0M7 12h0M7 0h0"}}; !slices.Equal(got, want) {
		t.Errorf("the dots are %v, want %v", got, want)
	}
}
