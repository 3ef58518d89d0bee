package rows

import (
	"bytes"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// OldestLookup returns the earliest time as of which a job can still read a table at a horizon. ok is false if it has no lookup, or has
// dropped no window yet. A job with a global stage over topics never drops any, so all slots at VersionsTime are then those of lookups.
func OldestLookup(p *plan.Plan, horizon int64) (time int64, ok bool) {
	time = horizon
	for _, s := range p.Stages {
		if s.Needs().Versions && horizon != crdt.MinTime && !p.Expires() {
			time = min(time, s.Window.LastEnd(horizon))
			ok = true
		}
	}
	return time, ok
}

// History is a Cursor over the slots of one origin of a lookup that knows which versions are obsolete: those that the origin has
// replaced by the oldest time that can be looked up, and that close none of the gaps of that time's version.
// Horizons only rise and versions only come, so an obsolete one stays so.
type History struct {
	Cursor
	oldest   int64
	key      []byte   // the last primary key whose row as of oldest was passed
	since    int64    // the own time of that row's version
	gaps     openGaps // of that version
	obsolete bool
	err      error
}

// NewHistory returns the History of a cursor. oldest is the OldestLookup.
func NewHistory(c Cursor, oldest int64) *History { return &History{Cursor: c, oldest: oldest} }

// Obsolete reports whether the current slot is a version that no row needs.
func (h *History) Obsolete() bool { return h.obsolete }

// Key returns the primary key of an obsolete version. It is valid until the next move.
func (h *History) Key() []byte { return h.key }

// Next implements Stream.
func (h *History) Next() bool { return h.Cursor.Next() && h.judge() }

// SeekGE implements Cursor.
func (h *History) SeekGE(s crdt.Slot) bool {
	h.key = h.key[:0]
	if key, time, err := CutVersionKey(s.Key); s.Time == VersionsTime && err == nil && time <= h.oldest {
		s.Key = bytes.Clone(s.Key) // it may be the cursor's own
		more := h.Cursor.SeekGE(crdt.Slot{Time: s.Time, Key: AppendVersionKey(bytes.Clone(key), h.oldest)})
		for more && (len(h.key) == 0 || len(h.gaps.items) > 0) && crdt.CompareSlots(h.Slot(), s) < 0 {
			more = h.judge() && h.Cursor.Next()
		}
	}
	return h.Cursor.SeekGE(s) && h.judge()
}

// judge finds out whether the current slot is obsolete. It returns false for a slot that it can't read.
func (h *History) judge() bool {
	slot := h.Slot()
	h.obsolete = false
	if slot.Time != VersionsTime {
		return true
	}
	key, time, err := CutVersionKey(slot.Key)
	h.err = err
	if err != nil || time > h.oldest {
		return err == nil
	}
	var c record.Cell
	if slot.Class&Override == 0 && !bytes.Equal(key, h.key) {
		_ = c.Read(h.Cell()) // a damaged one has no gaps, and is left to whoever makes its row
		h.gaps.begin(&c)
		h.key = append(h.key[:0], key...)
		h.since = time
	}
	if bytes.Equal(key, h.key) {
		needed := len(h.gaps.items) > 0 && c.Read(h.Cell()) == nil && h.gaps.closeWith(&c)
		h.obsolete = time < h.since && !needed
	}
	return true
}

// Err implements Stream.
func (h *History) Err() error {
	if h.err != nil {
		return h.err
	}
	return h.Cursor.Err()
}

// Trimmed returns a cursor over one origin of a job as if all versions were deleted that are obsolete at a horizon. So two copies
// with the same points look alike above both their horizons, however far each has trimmed.
func Trimmed(p *plan.Plan, horizon int64, c Cursor) Cursor {
	if p.Expires() {
		return &unexpired{Cursor: c, plan: p, horizon: horizon}
	}
	if p.NeverExpires() {
		return uncarried{Cursor: c, plan: p, horizon: horizon}
	}
	if oldest, ok := OldestLookup(p, horizon); ok {
		return trimmed{NewHistory(c, oldest)}
	}
	return c
}

type trimmed struct{ *History }

func (t trimmed) Next() bool              { return t.History.Next() && t.skip() }
func (t trimmed) SeekGE(s crdt.Slot) bool { return t.History.SeekGE(s) && t.skip() }

func (t trimmed) skip() bool {
	for t.obsolete {
		if !t.History.Next() {
			return false
		}
	}
	return true
}

// uncarried is Trimmed for a job that NeverExpires. It leaves out the records whose own slices the horizon has passed: whether one was
// carried to a later slice depends on when it came.
type uncarried struct {
	Cursor
	plan    *plan.Plan
	horizon int64
}

func (u uncarried) Next() bool              { return u.Cursor.Next() && u.skip() }
func (u uncarried) SeekGE(s crdt.Slot) bool { return u.Cursor.SeekGE(s) && u.skip() }

func (u uncarried) skip() bool {
	for {
		stage, in, time := inputOf(u.plan, u.Slot())
		if in == nil || stage.Window.NextEnd(time) > u.horizon {
			return true
		}
		if !u.Cursor.Next() {
			return false
		}
	}
}
