package keyspace

import (
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

// WindowKind says how event time is divided.
type WindowKind uint8

// The kinds of windows. The numbers are stored: never reuse one.
const (
	Tumbling WindowKind = 1 // [k*Size, (k+1)*Size)
	Hopping  WindowKind = 2 // [k*Every, k*Every+Size), stored as slices [k*Every, (k+1)*Every)
	Session  WindowKind = 3 // runs of events closer than Size, stored as cells [k*Size, (k+1)*Size)
	Global   WindowKind = 4 // all of time
	// [k*Size, k*Size+i*Every) for i up to Size/Every, stored as slices, which differ only in their class
	Cumulative WindowKind = 5
)

// String returns the kind's name in a job file.
func (k WindowKind) String() string {
	switch k {
	case Tumbling:
		return "tumbling"
	case Hopping:
		return "hopping"
	case Session:
		return "session"
	case Global:
		return "global"
	case Cumulative:
		return "cumulative"
	}
	return fmt.Sprintf("WindowKind(%d)", uint8(k))
}

// MaxSlices is the greatest number of windows that hold one instant: the minutes of a day.
const MaxSlices = 1440

// Window is how a job divides event time. Windows begin at whole multiples of their step from 1970-01-01, plus Offset, also
// before it. A window or slice that reaches past crdt.MaxTime ends there.
type Window struct {
	Kind  WindowKind
	Size  int64 // ms: the length; the greatest length for Cumulative; the gap for Session; 0 for Global
	Every int64 // ms: the step of Hopping, at most Size, and of Cumulative, a divisor of Size; 0 for the others
	// Offset, in ms, is below the distance of window starts and not negative. 0 for Session and Global.
	Offset int64
	// Zone is the time zone whose clocks Size, Every and Offset are measured by; nil for UTC, and for Session and Global.
	Zone *time.Location
	// Months says that Size, Every and Offset are measured by the calendar, on which every month counts as a Month.
	Months bool
	// Of is set only by Unsliced. It says where the windows begin.
	Of Extent
}

// Extent is what Unsliced remembers of a hopping or cumulative window.
type Extent struct {
	Kind         WindowKind
	Size, Offset int64
}

// Unsliced returns the same windows with a slot for each. It is for rows that belong to one window, whose last millisecond places them.
// The result is tumbling from one end of w to the next, except that Start is that of w.
func (w Window) Unsliced() Window {
	if !w.Sliced() {
		return w
	}
	return Window{Kind: Tumbling, Size: w.Every, Offset: (w.Offset + w.Size) % w.Every, Zone: w.Zone, Months: w.Months, Of: Extent{w.Kind, w.Size, w.Offset}}
}

// Original undoes Unsliced.
func (w Window) Original() Window {
	if w.Of.Kind == 0 {
		return w
	}
	return Window{Kind: w.Of.Kind, Size: w.Of.Size, Every: w.Size, Offset: w.Of.Offset, Zone: w.Zone, Months: w.Months}
}

// ErrWindow marks a Window that breaks a rule of its kind.
var ErrWindow = errors.New("bad window")

// Validate checks that w can be used: all other methods require a valid Window.
func (w Window) Validate() error {
	w = w.Original()
	switch w.Kind {
	case Tumbling, Session:
		if w.Size <= 0 || w.Every != 0 {
			return fmt.Errorf("%w: a %s window needs a positive size and no slide, but has size %d ms and slide %d ms", ErrWindow, w.Kind, w.Size, w.Every)
		}
	case Hopping, Cumulative:
		if w.Every <= 0 || w.Size < w.Every {
			return fmt.Errorf("%w: a %s window of size %d ms can't advance every %d ms: the step must be positive and at most the size", ErrWindow, w.Kind, w.Size, w.Every)
		}
		if w.Kind == Cumulative && w.Size%w.Every != 0 {
			return fmt.Errorf("%w: a %s window of size %d ms can't advance every %d ms: the size must be a multiple of the step", ErrWindow, w.Kind, w.Size, w.Every)
		}
		if w.slices() > MaxSlices {
			return fmt.Errorf("%w: the %s window consists of %d slices (panes), and the limit is %d: use a larger step or a smaller size", ErrWindow, w.Kind, w.slices(), MaxSlices)
		}
	case Global:
		if w.Size != 0 || w.Every != 0 {
			return fmt.Errorf("%w: a global window covers all time, so it must have no size or slide, but got size %d ms and slide %d ms", ErrWindow, w.Size, w.Every)
		}
	default:
		return fmt.Errorf("%w: %s", ErrWindow, w.Kind)
	}
	if w.Offset < 0 || w.Offset > 0 && w.Offset >= w.Period() {
		return fmt.Errorf("%w: the %s window's offset of %d ms must be at least 0 and less than the interval between window starts", ErrWindow, w.Kind, w.Offset)
	}
	if w.Zone != nil && (w.Period() == 0 || w.Period()%Day != 0 || w.Size%Day != 0) {
		return fmt.Errorf("%w: a %s window with a time zone must have a size and step of whole days", ErrWindow, w.Kind)
	}
	if w.Months && (w.Period() == 0 || w.Period()%Month != 0 || w.Size%Month != 0 || w.Offset%Month >= ShortestMonth) {
		return fmt.Errorf("%w: a %s window in calendar months must have a size and step of whole months, and an offset that starts it on one of the days 1 to 28, which every month has", ErrWindow, w.Kind)
	}
	return nil
}

// Period returns the distance of neighbouring window starts in ms, by the zone's clocks: 0 for Session and Global.
func (w Window) Period() int64 {
	switch w.Kind {
	case Tumbling, Cumulative:
		return w.Size
	case Hopping:
		return w.Every
	}
	return 0
}

// Plain reports whether w has no offset, zone or months, is not cumulative, and has slices of one length.
func (w Window) Plain() bool {
	return w.Offset == 0 && w.regular() && w.Kind != Cumulative && (w.Kind != Hopping || w.Size%w.Every == 0)
}

// Place returns the Time and Class of the slot for a record at event time et. ok is false if the record is late for all its
// windows. A window is closed to the record if end + lateness is at or below watermark, the source's watermark before this
// record. A session's record is judged by its own [et, et + gap). A global window's record is never late.
func (w Window) Place(et, watermark, lateness int64) (time int64, class uint16, ok bool) {
	if !w.Plain() {
		return w.placeOnGrid(et, watermark, lateness)
	}
	switch w.Kind {
	case Tumbling:
		end := addTime(et, w.Size-floorMod(et, w.Size))
		return end, 0, addTime(end, lateness) > watermark
	case Session:
		time = addTime(addTime(et, w.Size-floorMod(et, w.Size)), w.Size)
		return time, 0, addTime(addTime(et, w.Size), lateness) > watermark
	case Global:
		return crdt.MaxTime, 0, true
	}
	n, rest := w.Size/w.Every, floorMod(et, w.Every)
	closed := int64(0)
	switch {
	case watermark == crdt.MaxTime:
		closed = n
	case watermark > crdt.MinTime:
		// Window i of the slice, from 0, ends at start + (i+1)*Every.
		past := subTime(subTime(watermark, lateness), subTime(et, rest))
		closed = min(max(past, 0)/w.Every, n)
	}
	return addTime(et, w.Size-rest), uint16(min(closed, n-1)), closed < n
}

// SlotStart returns where the cell of a slot at time begins, or the last window that the slot serves; crdt.MinTime for Global.
func (w Window) SlotStart(time int64) int64 {
	if w.Kind == Session {
		return subTime(subTime(time, w.Size), w.Size)
	}
	return w.Start(time)
}

// NextSlot returns the next possible slot time after a slot's, or the same time if there is none.
func (w Window) NextSlot(time int64) int64 {
	if w.Kind == Cumulative {
		return w.EndOfLast(time)
	}
	return w.NextEnd(time)
}

// Sliced reports whether a slot can serve several windows. Only then do slots have classes.
func (w Window) Sliced() bool { return w.Every > 0 }

// Windows returns the ends of the first and the last window that a slot serves; it serves every window between them too. A session's
// windows are not known from a slot: for a cell both are its slot's time, above every end that a session whose last event lies in it
// can have.
func (w Window) Windows(time int64, class uint16) (firstEnd, lastEnd int64) {
	if !w.Sliced() {
		return time, time
	}
	if w.regular() {
		return subTime(time, (w.slices()-1-int64(class))*w.Every), time
	}
	return w.instant(addTime(w.firstEnd(time), int64(class)*w.Every)), time
}

// SlotRange returns the least and the greatest time of the slots that the window ending at end reads. Not every slot
// in the range serves it: Serves tells by the class. For a session that ends at end, last event + gap,
// the range begins at crdt.MinTime, since nothing bounds where the session began.
func (w Window) SlotRange(end int64) (from, to int64) {
	switch {
	case w.Sliced():
		return end, max(end, w.EndOfLast(subTime(w.LastEnd(end), 1)))
	case w.Kind == Session:
		to, _, _ = w.Place(subTime(end, w.Size), crdt.MinTime, 0)
		return crdt.MinTime, to
	}
	return end, end
}

// Serves reports whether the window ending at end reads the slot. For sessions it is true of every slot in SlotRange.
func (w Window) Serves(time int64, class uint16, end int64) bool {
	if w.Kind == Session {
		_, to := w.SlotRange(end)
		return time <= to
	}
	first, last := w.Windows(time, class)
	return first <= end && end <= last && (!w.Sliced() || w.LastEnd(end) == end)
}

// Start returns where the window that ends at end begins: crdt.MinTime for Global. It means nothing for Session, whose
// rows carry their own bounds.
func (w Window) Start(end int64) int64 {
	switch {
	case w.Kind == Global:
		return crdt.MinTime
	case w.Of.Kind != 0:
		return w.Original().Start(end)
	case w.Kind == Cumulative:
		return w.instant(w.lastStart(subTime(end, 1)))
	case !w.regular():
		return w.instant(subTime(w.endAfter(subTime(end, 1)), w.Size))
	}
	return subTime(end, w.Size)
}

// FinalAt returns the watermark that all sources must reach before the window ending at end is final: end + lateness.
// Sessions are final a gap later, since a record within the gap extends them. It returns crdt.MaxTime for Global.
func (w Window) FinalAt(end, lateness int64) int64 {
	if w.Kind == Session {
		end = addTime(end, w.Size)
	}
	return addTime(end, lateness)
}

// HorizonAt returns the greatest horizon that a watermark allows while finished windows are kept for retention ms; for
// sessions a gap less. It returns infinite watermarks unchanged: the caller must not move a horizon to crdt.MaxTime, which
// says only that a source has ended.
// A retention of crdt.MaxTime keeps everything.
func (w Window) HorizonAt(watermark, retention int64) int64 {
	if retention == crdt.MaxTime {
		return crdt.MinTime
	}
	if w.Kind == Session {
		watermark = subTime(watermark, w.Size)
	}
	return subTime(watermark, retention)
}

// HeadLost reports whether a session whose first cell starts at start may have lost earlier cells to the horizon: a cell
// just before it would have expired. Then nobody can say where the session began.
func (w Window) HeadLost(start, horizon int64) bool {
	return w.Kind == Session && addTime(start, w.Size) <= horizon
}

// addTime returns a + b for b >= 0, held within the range of times. The infinite times stay as they are.
func addTime(a, b int64) int64 {
	if a == crdt.MinTime {
		return a
	}
	if c := a + b; c >= a {
		return c
	}
	return crdt.MaxTime
}

// subTime returns a - b, held within the range of times. The infinite times stay as they are.
func subTime(a, b int64) int64 {
	if a == crdt.MinTime || a == crdt.MaxTime {
		return a
	}
	c := a - b
	switch {
	case b > 0 && c > a:
		return crdt.MinTime
	case b < 0 && c < a:
		return crdt.MaxTime
	}
	return c
}

// floorMod returns a - floor(a/b)*b for b > 0: in [0, b).
func floorMod(a, b int64) int64 {
	m := a % b
	if m < 0 {
		m += b
	}
	return m
}
