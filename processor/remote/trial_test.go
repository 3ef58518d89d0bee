package remote

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sheet"
)

// A record is proved to end the processor only where fresh processes answer another one.
func TestARecordIsBlamedOnlyIfFreshProcessesAnswerAnother(t *testing.T) {
	for _, c := range []struct {
		name     string
		before   int // records that are answered first
		records  int
		die      []int
		recorded bool
		later    bool // it says that a service is at fault
		passed   int  // records, just now
		want     string
	}{
		{name: "one of many", records: 4, die: []int{2}, want: "proved"},
		{name: "alone, after others", before: 1, records: 1, die: []int{0}, want: "proved"},
		{name: "alone", records: 1, die: []int{0}, want: "named"},
		{name: "in a pipe", before: 1, records: 4, die: []int{2}, recorded: true, want: "proved"},
		{name: "in a pipe whose service is down", before: 1, records: 1, die: []int{0}, recorded: true, later: true, want: "named"},
		{name: "in a pipe, once too often", before: 1, records: 1, die: []int{0}, recorded: true, passed: maxPassed, want: "named"},
		{name: "all", records: 3, die: []int{0, 1, 2}, want: "no record"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			p, process, acts := start(t, Config{}), act(t), map[int]string{}
			process.Recorded, p.passed["act"] = c.recorded, slices.Repeat([]time.Time{time.Now()}, c.passed)
			if c.before > 0 {
				if _, err := p.Call(t.Context(), process, records(c.before, nil)); err != nil {
					t.Fatal(err)
				}
			}
			for _, n := range c.die {
				acts[n] = map[bool]string{false: "die", true: "later"}[c.later]
			}
			_, err := p.Call(t.Context(), process, records(c.records, acts))
			got := "no record"
			if fault, ok := errors.AsType[*sheet.Fault](err); ok && fault.Record == c.die[0] {
				got = map[bool]string{true: "proved", false: "named"}[fault.Proved]
			}
			if err == nil || got != c.want || c.passed == 0 && !strings.Contains(err.Error(), "goodbye") {
				t.Errorf("%s: %v; want %s", got, err, c.want)
			}
		})
	}
}

// Only one that ends fresh processes which answer another one, and does not say that a service is at fault.
func TestOnlyAnEventThatCrashesHealthyProcessesIsSkipped(t *testing.T) {
	j, err := job.LoadJob("job.yaml", []byte(`{name: acts, sources: [{topic: acts, format: json, time: {field: ts}, key: [k], takes: {what: text}}],
  fold: {call: tests.acts, version: 1, gives: {said: text}}}`))
	if err != nil {
		t.Fatal(err)
	}
	for acts, want := range map[string]string{ // each event is of another key
		"live die":   "1 refused",
		"die live":   "1 refused",
		"die":        "needs another event to test",
		"die die":    "fails on other events too",
		"live later": "exit status 75",
	} {
		t.Run(acts, func(t *testing.T) {
			t.Parallel()
			var work []*fold.Work
			for i, what := range strings.Fields(acts) {
				work = append(work, &fold.Work{Key: crdt.Int(int64(i)).AppendKey(nil),
					Events: []crdt.Event{{Order: crdt.Order{Source: &crdt.Source{}}, Values: string(crdt.AppendValues(nil, crdt.Text(what)))}}})
			}
			p, refused := start(t, Config{}), 0
			err := (&fold.Folder{Job: j, Functions: p, CrashIsolator: p}).Fold(t.Context(), work, 1)
			for _, w := range work {
				refused += len(w.Refusals)
			}
			if got := fmt.Sprint(refused, " refused: ", err); !strings.Contains(got, want) || (err == nil) != (refused > 0) {
				t.Errorf("%s; want %s", got, want)
			}
		})
	}
}

// The functions by the signatures that jobs have, and why processes end.
func TestANodeReportsItsFunctionsAndWhyProcessesEnded(t *testing.T) {
	var mu sync.Mutex
	var causes []string
	set := Set{start(t, Config{Env: []string{"ONCE=" + t.TempDir() + "/once"}, Ended: func(cause string) {
		mu.Lock()
		defer mu.Unlock()
		causes = append(causes, cause)
	}})}
	if err := set.Check(t.Context(), act(t)); err != nil {
		t.Fatal(err)
	}
	if _, has := set.Functions()[act(t).Signature()]; !has {
		t.Errorf("%q is not among %q", act(t).Signature(), set.Functions())
	}
	if _, err := set.Call(t.Context(), act(t), records(1, map[int]string{0: "die"})); !errors.Is(err, ErrDown) || len(set.Functions()) > 0 {
		t.Errorf("a processor that does not start again has %q: %v", set.Functions(), err)
	}
	mu.Lock()
	defer mu.Unlock()
	if !slices.Equal(slices.Compact(causes), []string{"exit", "start"}) {
		t.Errorf("processes have ended by %q", causes)
	}
}

// This test counts as one that does not start, so that it is started again after growing pauses, and gets no sources.
func TestAProcessorThatEndsAtOnceCountsAsDown(t *testing.T) {
	p := start(t, Config{Env: []string{"START=briefly"}})
	for lives := 0; lives < 20; lives++ {
		p.mu.Lock()
		down, changed := p.mu.down, p.mu.changed
		p.mu.Unlock()
		if errors.Is(down, errUnasked) {
			return
		}
		<-changed
	}
	t.Error("it is started again and again, and never said to be down")
}
