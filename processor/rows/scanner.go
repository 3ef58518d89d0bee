package rows

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// What joins and OVER share: a Scanner reads the records that their stage has stored, and an Output (output.go) makes rows of them.
// Neither knows which records belong together.
//
// A Scanner stands at one key in one window. This file moves it among windows and keys. scan.go reads the records there, in a range of
// times and page by page, and scanslots.go decodes the slots that fill a page.

// Far is later than any event time, and can still be added to one a few times.
const Far = 1 << 60

// maxSeekers bounds the cursors that a Scanner keeps open on each origin. Further lanes share them.
const maxSeekers = 32

// The seekers that follow those of the lanes.
const (
	slotSeeker = maxSeekers + iota // for single slots, and for counting
	filterSeeker
	allSeekers
)

// Scanner reads the records of a stage that has a plan.Join, as OVER has too: it is planned as a join of one input. A Scanner keeps its
// cursors and its memory from key to key, so reading keys in ascending order costs little. It is not safe for concurrent use, and useless
// after an error.
type Scanner struct {
	Span       Span
	Start, End int64  // of the present window, or of its last slice if it has slices
	Key        []byte // the present one
	LeastKey   []byte // that NextKey may find
	Err        error  // the first one, of reading or of whoever takes the rows

	// Onward says that scans seldom go back, so the records of a bundle that precede a scan are not decoded.
	Onward bool
	// DropsPositions leaves the position out of a record's name, so that the name stays when the record moves.
	DropsPositions bool
	// KeepsWithheld gives a table's withheld rows, which are otherwise taken for deleted.
	KeepsWithheld bool

	// While two states are compared, pages have the records of both. See CompareWith.
	Moment Moment   // whose records scans give; Always gives all, changed or not
	Marked [2]bool  // by input: the present key's records may differ
	Past   *Scanner // of the Past's Store; nil without one
	prefix *Prefix
	shown  [2][]Kept // by input: the last run of a scan at one moment

	stage    *plan.Stage
	body     *plan.Select
	store    Store
	recall   Recall     // nil, or what is asked before the store
	recalled *seeker    // of the recall
	upTo     *Prefix    // nil, or all that it sees of the inputs that only grow
	bundles  [2]bool    // by input
	grows    [2]bool    // the same
	patchers [2]Patcher // the same

	lanes   []lane // oldest first; the last has the window's own records
	leading []int  // the lanes whose keys can have rows in the window
	back    int64  // how much further than usual the lanes reach, after a seam
	visit   uint64 // changes with the window or the key
	sieve   sieve

	sweeps  *Sweeps // nil unless the stage FollowsSweeps
	seekers [allSeekers]*seeker
	within  within
	records Records
	bundle  record.Bundle
	sought  []byte
	counted Page
}

// NewScanner returns a Scanner with one lane.
func NewScanner(stage *plan.Stage, store Store) Scanner {
	if stage.IsFed() {
		store = fedStore(store, stage.Keys())
	}
	in := Scanner{stage: stage, body: stage.Selection(), store: store, lanes: make([]lane, 1), leading: []int{0}}
	if FollowsSweeps(stage.Inputs) {
		in.sweeps = new(Sweeps)
		in.store = sweptStore(store, stage.Inputs, in.sweeps)
	}
	for i := range stage.Inputs {
		in.bundles[i] = stage.Bundles(i)
		in.grows[i] = stage.OnlyGrows(i)
		in.patchers[i] = NewPatcher(stage, i)
	}
	return in
}

// ReadSlices gives a new Scanner a lane for each slice of its windows. ages says how much earlier than a window's last slice the records
// are that give it rows, and only their lanes supply keys. After a seam, which may be nil, all lanes do, and there may be more of them.
func (in *Scanner) ReadSlices(ages []int64, seam *plan.Seam) {
	w := &in.body.Window
	if seam != nil {
		in.back = seam.Back(in.body)
	}
	in.lanes, in.leading = make([]lane, w.Size/w.Every+in.back/w.Every), nil
	if seam != nil {
		for i := range in.lanes {
			in.leading = append(in.leading, i)
		}
		return
	}
	own := len(in.lanes) - 1
	for _, age := range ages {
		in.leading = append(in.leading, own-int(age/w.Every), own-int((age+w.Every-1)/w.Every))
	}
	in.leading = slices.Compact(slices.Sorted(slices.Values(in.leading)))
}

// UpTo hides the records beyond a prefix, in the inputs that only grow. nil hides none.
func (in *Scanner) UpTo(p *Prefix) { in.upTo = p }

// CompareWith makes the Scanner give the records of an earlier state too, and tell at which Moment each one exists.
func (in *Scanner) CompareWith(past Past) {
	in.prefix = past.Prefix
	if past.Store != nil && in.Past == nil {
		in.Past = new(NewScanner(in.stage, past.Store))
		in.Past.DropsPositions, in.Past.KeepsWithheld = in.DropsPositions, in.KeepsWithheld
		in.Past.recallFrom(past.Before)
	}
	in.recallFrom(past.After)
}

func (in *Scanner) recallFrom(r Recall) {
	if r == nil {
		return
	}
	var cursor Cursor = r
	if in.stage.IsFed() {
		cursor = fedCursor{r, in.stage.Keys()}
	}
	in.recall, in.recalled = r, &seeker{origins: []origin{{Cursor: cursor}}}
}

// Fail notes an error in reading, if it is one and the first.
func (in *Scanner) Fail(err error) {
	if err != nil && in.Err == nil {
		in.Err = fmt.Errorf("compute the rows of a join: %w", err)
	}
}

// Begin moves in front of the first window of a span.
func (in *Scanner) Begin(span Span) {
	in.Span = span
	in.BeginAfter(crdt.MinTime)
}

// BeginAfter moves in front of the span's first window that ends after a time.
func (in *Scanner) BeginAfter(time int64) { in.End = max(time, in.Span.From, in.Span.Horizon) }

// NextWindow moves to the next window of the span in which a key at or after the given one may have rows, and reports whether there is one.
func (in *Scanner) NextWindow(key []byte) bool {
	w := in.body.Window
	next := w.NextEnd(max(in.End, -Far))
	if in.End >= in.Span.To || next > in.Span.To || in.Err != nil {
		return false
	}
	found := false
	for _, lane := range in.leading {
		ahead := int64(lane)*w.Every - in.back // of the window's end, the lane's slot time is
		s := in.seek(lane, next+ahead, key)
		if s == nil || in.body.Join.Kind == plan.Lookup && s.least.at.Time == VersionsTime { // those are of no window
			continue
		}
		if end := s.least.at.Time - ahead; !found || end < in.End {
			in.End, found = end, true
		}
	}
	if !found || in.End > in.Span.To {
		return false
	}
	in.Enter(in.End)
	in.LeastKey = in.LeastKey[:0]
	return true
}

// NextMarked moves to the span's first window that a mark covers and that ends after a time, and reports whether there is one.
func (in *Scanner) NextMarked(m *ChangeMark, after int64) bool {
	after = max(after, m.End-1, in.Span.From, in.Span.Horizon)
	if after >= m.Last || in.Err != nil {
		return false
	}
	end := in.body.Window.NextEnd(after)
	if end > in.Span.To {
		return false
	}
	in.Enter(end)
	return true
}

// Enter makes the window with an end the present one.
func (in *Scanner) Enter(end int64) {
	w := &in.body.Window
	in.Start, in.End = w.Start(end), end
	in.visit++
	if w.Sliced() {
		in.Start = end - w.Every
	}
}

// NextKey sets the present key to the least one at or after LeastKey that may have a row in the present window, and reports whether there is one.
func (in *Scanner) NextKey() (found bool) {
	for _, lane := range in.leading {
		time := in.laneTime(lane)
		s := in.seek(lane, time, in.LeastKey)
		if s == nil || s.least.at.Time != time {
			continue
		}
		if key, _ := record.Cut(s.least.at.Key); !found || bytes.Compare(key, in.Key) < 0 {
			in.Key, found = append(in.Key[:0], key...), true
		}
	}
	in.LeastKey = record.AppendEnd(append(in.LeastKey[:0], in.Key...))
	return found && in.Err == nil
}

// SetKey makes a key the present one.
func (in *Scanner) SetKey(key []byte) { in.Key = append(in.Key[:0], key...) }

// EachOf calls visit at each of some sorted keys, in each further window of the span that may have one of them.
func (in *Scanner) EachOf(keys [][]byte, visit func()) {
	for len(keys) > 0 && in.NextWindow(keys[0]) {
		for i := 0; i < len(keys) && in.Err == nil; i++ {
			in.SetKey(keys[i])
			visit()
		}
	}
}

// Guide has the slots of one fed input, and no others.
type Guide struct {
	store  Store
	seeker *seeker
}

// NewGuide returns the Guide of such a Store.
func (in *Scanner) NewGuide(store Store) Guide { return Guide{store: fedStore(store, in.stage.Keys())} }

// KeysOf returns the sorted keys that a guide has in the lanes of the present window, unless there are more than most. Some may be repeated.
func (in *Scanner) KeysOf(g *Guide, most int) (keys []string, few bool) {
	if g.seeker == nil && !in.openSeeker(&g.seeker, g.store) {
		return nil, false
	}
	time, last := in.laneTime(0), in.laneTime(len(in.lanes)-1)
	for in.sought = in.sought[:0]; len(keys) <= most; {
		s := in.move(&g.seeker, time, in.sought)
		if s == nil || s.least.at.Time > last {
			slices.Sort(keys)
			return keys, true
		}
		key, _ := record.Cut(s.least.at.Key)
		keys = append(keys, string(key))
		time = s.least.at.Time
		in.sought = record.AppendEnd(append(in.sought[:0], key...))
	}
	return nil, false
}

// lane is one of the slot times that a window reads. A window of slices has one for each, and any other has one.
type lane struct{ pages [2]Page }

// laneTime returns the time of a lane's slots.
func (in *Scanner) laneTime(lane int) int64 {
	return in.End + int64(lane)*in.body.Window.Every - in.back
}

// LaneStart returns a time that none of a lane's records is before.
func (in *Scanner) LaneStart(lane int) int64 {
	return max(in.Start, -Far) - int64(len(in.lanes)-1-lane)*in.body.Window.Every
}

// seek moves a lane's seeker to the first slot at or after a time and key. It returns nil if there is none, and after an error.
func (in *Scanner) seek(lane int, time int64, key []byte) *seeker {
	return in.move(&in.seekers[lane%maxSeekers], time, key)
}

// move is seek for any seeker, which it opens if it is nil.
func (in *Scanner) move(s **seeker, time int64, key []byte) *seeker {
	if *s == nil && !in.openSeeker(s, in.store) {
		return nil
	}
	if !(*s).seek(time, key) {
		in.Fail((*s).err)
		return nil
	}
	return *s
}

// openSeeker sets a seeker to a new one, and reports whether that has worked.
func (in *Scanner) openSeeker(s **seeker, store Store) bool {
	opened, err := newSeeker(store)
	if err != nil {
		in.Fail(err)
		return false
	}
	*s = opened
	return true
}
