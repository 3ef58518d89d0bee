// Package journal keeps operations and faults on one timeline. Times count from the journal's start, by the tester's clock.
package journal

import (
	"slices"
	"sync"
	"time"
)

// Outcome is how an operation has ended.
type Outcome string

// The outcomes.
const (
	OK      Outcome = "ok"
	Failed  Outcome = "failed"  // it had no effect
	Unknown Outcome = "unknown" // it may have had one
)

// Op is a call of a client, or a wait for something that is due, such as rows in a sink.
type Op struct {
	// Series names the kind of work and its place, such as "quorum writes in us-east". A series has service while its operations
	// succeed, so it should begin one at least every few seconds.
	Series  string        `json:"series"`
	Begin   time.Duration `json:"begin"`
	End     time.Duration `json:"end"`
	Outcome Outcome       `json:"outcome"`
}

// Fault is a step of a schedule, as it was played.
type Fault struct {
	Name  string        `json:"name"`
	On    string        `json:"on"` // what it has hit, in words
	Begin time.Duration `json:"begin"`
	End   time.Duration `json:"end"`  // when it was mended; 0 while it lasts
	Seen  bool          `json:"seen"` // whether its effect was seen. Only then it counts
	Note  string        `json:"note"` // the effect, or why there was none

	// Operation says that it is an operator's command or procedure.
	Operation bool `json:"operation,omitempty"`
	// Removes says that it removes a region.
	Removes bool `json:"removes,omitempty"`
	// Abandoned says that a region was removed by force, so nobody has read what it sent last.
	Abandoned bool `json:"abandoned,omitempty"`
	// Forced says that a takeover was forced, and Lacking that the command said that confirmed writes may be lost.
	Forced  bool `json:"forced,omitempty"`
	Lacking bool `json:"lacking,omitempty"`
	// Raised is when an upgrade had put the new format in force in all regions.
	Raised time.Duration `json:"raised,omitempty"`
	// Forgot is set if a whole region went back to an earlier state, from old disks or a checkpoint.
	Forgot *Amnesia `json:"forgot,omitempty"`
	// Starved is set if a whole region could apply no input.
	Starved *Starvation `json:"starved,omitempty"`
}

// Overlaps reports whether the fault has lasted at any time between two.
func (f Fault) Overlaps(from, to time.Duration) bool {
	return f.Begin < to && (f.End == 0 || f.End > from)
}

// Starvation is a time in which a region's nodes answered clients, and their state stood still.
type Starvation struct {
	Region   string        `json:"region"`
	From     time.Duration `json:"from"`
	To       time.Duration `json:"to"`
	Isolated bool          `json:"isolated,omitempty"` // it reached neither its broker nor another region
}

// Amnesia is the time of which a region has forgotten what it did. What other regions had taken by its end is still with them.
type Amnesia struct {
	Region     string        `json:"region"`
	Everywhere bool          `json:"everywhere,omitempty"` // all other regions have gone back too
	From       time.Duration `json:"from"`
	To         time.Duration `json:"to"`
	Restored   bool          `json:"restored,omitempty"` // from a checkpoint, as a new member
}

// Journal is safe for concurrent use.
type Journal struct {
	start time.Time

	mu       sync.Mutex
	ops      []Op
	faults   []Fault
	promises Promises
}

// New starts a journal.
func New() *Journal { return Continue(time.Now(), nil) }

// Continue continues a journal that has started earlier, and has some faults.
func Continue(start time.Time, faults []Fault) *Journal {
	return &Journal{start: start, faults: slices.Clone(faults), promises: Promises{Terms: map[string]Terms{}}}
}

// Start returns when the journal has started.
func (j *Journal) Start() time.Time { return j.start }

// Now returns the time since the journal's start.
func (j *Journal) Now() time.Duration { return time.Since(j.start) }

// Record records an operation that ends now.
func (j *Journal) Record(series string, begin time.Duration, outcome Outcome) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.ops = append(j.ops, Op{series, begin, j.Now(), outcome})
}

// Ops returns the operations, in the order in which they have ended.
func (j *Journal) Ops() []Op {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.ops)
}

// Begin records a fault before it is injected. The function that it returns changes the record.
func (j *Journal) Begin(f Fault) (update func(func(*Fault))) {
	j.mu.Lock()
	defer j.mu.Unlock()
	i := len(j.faults)
	f.Begin = j.Now()
	j.faults = append(j.faults, f)
	return func(change func(*Fault)) {
		j.mu.Lock()
		defer j.mu.Unlock()
		change(&j.faults[i])
	}
}

// Faults returns the faults, in the order in which they have begun.
func (j *Journal) Faults() []Fault {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.faults)
}

// Any reports whether a fault so far matches.
func (j *Journal) Any(match func(Fault) bool) bool { return slices.ContainsFunc(j.Faults(), match) }
