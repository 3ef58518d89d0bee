package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

// Findings are what the end of a drill has shown.
type Findings struct {
	Counts []Count
	// Complete is how long after the last step every region held everything; negative where that was not seen.
	Complete time.Duration
	// Problems are what went wrong beside the steps, such as what could not be read back.
	Problems []string
	// Warnings are what the reader should know, and that fails no drill.
	Warnings []string
	// Sink counts the events by the rows that consumers hold.
	Sink Count
	// Jobs says for each job that was compared with its sinks whether they are equal.
	Jobs []Check
	// Group is nil without a consumer group.
	Group *GroupResult
}

// Report is a drill, judged. Times are milliseconds since it began.
type Report struct {
	Drill    string            `json:"drill"`
	OK       bool              `json:"ok"`
	Started  time.Time         `json:"started"`
	Checks   []Check           `json:"checks"`
	Problems []string          `json:"problems"`
	Steps    []ReportedStep    `json:"steps"`
	Counts   []Count           `json:"writes"`
	Timeline []ReportedWriters `json:"timeline"`
	Results  *Results          `json:"results,omitempty"`
	Group    *GroupResult      `json:"group,omitempty"`
	Warnings []string          `json:"warnings,omitempty"`
}

// Check is an expectation and what was found.
type Check struct {
	What string `json:"what"`
	Want string `json:"want"`
	Got  string `json:"got"`
	OK   bool   `json:"ok"`
}

// ReportedStep is a step and its result.
type ReportedStep struct {
	Line   int     `json:"line"` // in the file
	Step   string  `json:"step"`
	Began  float64 `json:"began_ms"`
	Took   float64 `json:"took_ms"`
	Waited float64 `json:"longest_wait_ms"`  // of a writer for an acknowledgement, from the step on
	RTO    float64 `json:"rto_ms,omitempty"` // the longest time without new rows, from the step on
	Note   string  `json:"note,omitempty"`
	Error  string  `json:"error,omitempty"`
}

// ReportedWriters is what writers of one kind in one region had acknowledged, in steps of the same width.
type ReportedWriters struct {
	Kind         string  `json:"kind"`
	Region       string  `json:"region"`
	Width        float64 `json:"width_ms"`
	Acknowledged []int   `json:"acknowledged"`
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// Judge checks what happened against the expectations.
func (d *Drill) Judge(started time.Time, h *History, f Findings) *Report {
	r := &Report{Drill: d.Name, Started: started.UTC(), Problems: append([]string{}, f.Problems...), Counts: f.Counts, Warnings: f.Warnings}
	loaded := false
	for _, s := range h.Steps {
		r.Steps = append(r.Steps, ReportedStep{Line: s.Line, Step: s.String(), Began: millis(s.Began), Took: millis(s.Ended - s.Began),
			Waited: millis(s.Waited), RTO: millis(s.rto()), Note: s.Note, Error: s.Err})
		if s.Err != "" {
			r.Problems = append(r.Problems, fmt.Sprintf("line %d: %s: %s", s.Line, s, s.Err))
		}
		if s.Idle {
			r.Problems = append(r.Problems, fmt.Sprintf("line %d: %s did nothing, since that region was the owner: flip to %s, and back to %s",
				s.Line, s, Standby, Owner))
		}
		loaded = loaded || s.Verb == Begin
	}
	if n := len(d.Steps) - len(h.Steps); n > 0 {
		r.Problems = append(r.Problems, fmt.Sprintf("%d steps were not played", n))
	}
	writers := slices.Clone(h.Writers)
	slices.SortStableFunc(writers, func(a, b *Writers) int { return strings.Compare(b.Kind, a.Kind) }) // values first
	for _, l := range writers {
		r.Timeline = append(r.Timeline, ReportedWriters{l.Kind, l.Region, millis(cmp.Or(l.Width, firstWidth)), append([]int{}, l.Counts...)})
	}
	if loaded {
		r.Checks = d.Expect.checks(h, f)
	}
	if h.Canary != nil {
		var checks []Check
		r.Results, checks = d.Expect.results(h, f.Sink)
		r.Checks = append(r.Checks, checks...)
	}
	if f.Group != nil {
		r.Group = f.Group
		r.Checks = append(r.Checks, d.Expect.groupChecks(*f.Group)...)
	}
	r.Checks = append(r.Checks, f.Jobs...)
	r.OK = len(r.Problems) == 0 && lists.All(r.Checks, func(c Check) bool { return c.OK })
	return r
}

func (e Expect) checks(h *History, f Findings) (out []Check) {
	var sum Count
	for _, c := range f.Counts {
		sum.Acknowledged += c.Acknowledged
		sum.Lost += c.Lost
		sum.Doubled += c.Doubled
		sum.Diverged += c.Diverged
	}
	out = append(out, Check{"acknowledged", "some", strconv.Itoa(sum.Acknowledged), sum.Acknowledged > 0})
	out = append(out, atMost("lost", e.Lost, sum.Lost), atMost("doubled", e.Doubled, sum.Doubled))
	if e.Divergence != nil {
		out = append(out, atMost("divergence", *e.Divergence, sum.Diverged))
	}
	if e.Recover != nil {
		wait, step := h.longest()
		got := round(wait)
		if step >= 0 {
			got += fmt.Sprintf(" (%s)", h.Steps[step])
		}
		out = append(out, Check{"time to recover", "within " + round(*e.Recover), got, wait <= *e.Recover})
	}
	complete := Check{What: "complete", Want: "within " + round(e.Complete), Got: "never", OK: f.Complete >= 0 && f.Complete <= e.Complete}
	if f.Complete >= 0 {
		complete.Got = round(f.Complete)
	}
	return append(out, complete)
}

func atMost(what string, most, got int) Check {
	want := "none"
	if most > 0 {
		want = fmt.Sprintf("at most %d", most)
	}
	return Check{what, want, strconv.Itoa(got), got <= most}
}

// round formats a duration with a useful precision.
func round(d time.Duration) string {
	if d < 10*time.Second {
		return d.Round(time.Millisecond).String()
	}
	return d.Round(100 * time.Millisecond).String()
}

// FirstFailure says the first thing that is wrong, "" where nothing is.
func (r *Report) FirstFailure() string {
	for _, c := range r.Checks {
		if !c.OK {
			return fmt.Sprintf("%s: %s, wanted %s", c.What, c.Got, c.Want)
		}
	}
	if len(r.Problems) > 0 {
		return r.Problems[0]
	}
	return ""
}
