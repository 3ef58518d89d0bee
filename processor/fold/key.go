// Package fold decides what a user's fold is called with, and checks what it answers. It is pure: processor/bounded and region/flow/folding
// bring the events and keep the keys, processor/remote makes the calls.
package fold

import (
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
)

// Bounds of a key's state and output. SDKs refuse an event that exceeds one.
const (
	MaxState  = 64 << 10  // bytes
	MaxTimers = 256       // set at once
	MaxName   = 128       // bytes of a timer's name
	MaxGiven  = 128 << 10 // bytes of the rows of one event or timer: 8 for each value, plus the strings
	// LastTime is the latest time of a timer, the end of the year 9999.
	LastTime = 253402300799999
)

// Timer calls the fold when event time reaches At. If At is before the place of the key's last event, it is overdue and fires at that place.
type Timer struct {
	Name string
	At   int64
}

// Held is what is kept of a key between steps.
type Held struct {
	State   []byte  // the SDK's own
	Timers  []Timer // by time, then name
	Touched int64   // the place of its last event
}

// Empty reports whether nothing needs to be kept.
func (h *Held) Empty() bool { return len(h.State) == 0 && len(h.Timers) == 0 }

// Due returns when the key needs a step even without an event: at its first timer, or to be forgotten.
func (h *Held) Due(forgetAfter int64) int64 {
	return min(h.firstTimer(), later(h.Touched, forgetAfter))
}

// firstTimer returns when the first timer fires.
func (h *Held) firstTimer() int64 {
	if len(h.Timers) == 0 {
		return crdt.MaxTime
	}
	return max(h.Timers[0].At, h.Touched)
}

// later returns t plus d, capped at the first time after LastTime.
func later(t, d int64) int64 { return t + min(d, LastTime+1-t) }

// Append appends the encoding.
func (h *Held) Append(b []byte) []byte {
	b = wire.AppendList(binary.AppendVarint(b, h.Touched), h.Timers, func(t Timer, b []byte) []byte {
		return binary.AppendVarint(wire.AppendBytes(b, t.Name), t.At)
	})
	return wire.AppendBytes(b, h.State)
}

// Read decodes what Append wrote. The state shares the reader's bytes.
func (h *Held) Read(r *wire.Reader) {
	h.Touched = r.Varint()
	h.Timers = wire.List(r, MaxTimers, func() Timer { return Timer{r.Text(MaxName), r.Varint()} }, nil)
	h.State = r.Bytes(MaxState)
}

// Refusal says that the fold raised an error for an event or a timer, which therefore changed nothing.
type Refusal struct {
	Event  *crdt.Event // nil for a timer
	Timer  string
	Time   int64 // the event's place, or when the timer fired
	Reason string
}

// String says what was refused, and why.
func (r Refusal) String() string {
	if r.Event == nil {
		return fmt.Sprintf("the timer %q: %s", r.Timer, r.Reason)
	}
	return fmt.Sprintf("the event at %s offset %d: %s", r.Event.Source, r.Event.Offset, r.Reason)
}
