package verdict

import (
	"math"
	"slices"
	"sync"
	"time"
)

// Status is what is known of a promise.
type Status string

// The statuses, from the best to the worst.
const (
	Unchecked Status = "not checked" // no workload has looked at it
	Held      Status = "held"
	Undecided Status = "undecided" // a checker could not finish
	Violated  Status = "violated"
)

// Worse returns the worse of two statuses.
func Worse(a, b Status) Status {
	order := []Status{Unchecked, Held, Undecided, Violated}
	return order[max(slices.Index(order, a), slices.Index(order, b), 0)]
}

// Finding is a violation, or the reason why a checker could not decide.
type Finding struct {
	Status  Status   `json:"status"`
	Summary string   `json:"summary"`           // one sentence: where, what was seen, and what was expected
	Records []string `json:"records,omitempty"` // the rows, operations or log lines that show it
}

// Verdict is all that was found of one promise.
type Verdict struct {
	Promise
	Status   Status    `json:"status"`
	Checks   int       `json:"checks"` // the answers, rows or operations that were found right
	Findings []Finding `json:"findings,omitempty"`
	Omitted  int       `json:"omitted,omitempty"` // findings beyond maxFindings
}

// Bounds on what a verdict keeps.
const (
	maxFindings = 8
	maxRecords  = 40
	maxText     = 2000
)

// Book collects verdicts. Its zero value is empty. It is safe for concurrent use.
type Book struct {
	// Build, if set before the first finding, names the builds that ran at a time. Each violation then begins with that.
	Build func(at time.Duration) string

	mu       sync.Mutex
	verdicts map[Promise]Verdict
}

// Held records that a checker has found n more things right.
func (b *Book) Held(p Promise, n int) {
	if n > 0 {
		b.Add(Verdict{Promise: p, Status: Held, Checks: n})
	}
}

// Violated records a violation, with the records that show it.
func (b *Book) Violated(p Promise, summary string, records ...string) {
	if b.Build != nil {
		summary = "found under " + b.Build(math.MaxInt64) + ": " + summary
	}
	b.found(p, Finding{Violated, summary, records})
}

// ViolatedAt is Violated for what has happened at an earlier time of the journal.
func (b *Book) ViolatedAt(at time.Duration, p Promise, summary string, records ...string) {
	if b.Build != nil {
		summary = "under " + b.Build(at) + ": " + summary
	}
	b.found(p, Finding{Violated, summary, records})
}

// Undecided records that a checker could not decide, and why.
func (b *Book) Undecided(p Promise, why string, records ...string) {
	b.found(p, Finding{Undecided, why, records})
}

func (b *Book) found(p Promise, f Finding) {
	f.Summary, f.Records = shorten(f.Summary), slices.Clone(f.Records[:min(len(f.Records), maxRecords)])
	for i, r := range f.Records {
		f.Records[i] = shorten(r)
	}
	b.Add(Verdict{Promise: p, Status: f.Status, Findings: []Finding{f}})
}

func shorten(text string) string {
	if len(text) > maxText {
		return text[:maxText] + "..."
	}
	return text
}

// Add merges a verdict into the book. Violations come first among its findings.
func (b *Book) Add(v Verdict) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.verdicts == nil {
		b.verdicts = map[Promise]Verdict{}
	}
	sum := b.verdicts[v.Promise]
	sum.Status, sum.Checks, sum.Omitted = Worse(sum.Status, v.Status), sum.Checks+v.Checks, sum.Omitted+v.Omitted
	for _, f := range v.Findings {
		if slices.ContainsFunc(sum.Findings, func(g Finding) bool { return g.Summary == f.Summary }) {
			continue
		}
		at := slices.IndexFunc(sum.Findings, func(g Finding) bool { return f.Status == Violated && g.Status != Violated })
		if at < 0 {
			at = len(sum.Findings)
		}
		sum.Findings = slices.Insert(sum.Findings, at, f)
	}
	if over := len(sum.Findings) - maxFindings; over > 0 {
		sum.Findings, sum.Omitted = sum.Findings[:maxFindings], sum.Omitted+over
	}
	b.verdicts[v.Promise] = sum
}

// Of returns the verdict on a promise.
func (b *Book) Of(p Promise) Verdict {
	b.mu.Lock()
	defer b.mu.Unlock()
	v := b.verdicts[p]
	v.Promise, v.Status, v.Findings = p, Worse(v.Status, Unchecked), slices.Clone(v.Findings)
	return v
}

// All returns a verdict for each of Promises.
func (b *Book) All() (all []Verdict) {
	for _, p := range Promises {
		all = append(all, b.Of(p))
	}
	return all
}

// Worst returns the worst status among verdicts.
func Worst(verdicts []Verdict) Status {
	worst := Unchecked
	for _, v := range verdicts {
		worst = Worse(worst, v.Status)
	}
	return worst
}
