package cut

import (
	"encoding/binary"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// EventTime is how far event time has come. Windows close and events expire without any record, so all shards must do that at the same cut.
// It is immutable, and nil stands for the least times.
type EventTime struct {
	Watermark, Partial int64
	Newest             int64 // no event is later, so no open window lies beyond its own
	Expired            int64 // a ttl has removed the events up to here
}

// OrLeast returns the times.
func (t *EventTime) OrLeast() EventTime {
	if t == nil {
		return EventTime{crdt.MinTime, crdt.MinTime, crdt.MinTime, crdt.MinTime}
	}
	return *t
}

// Max returns the later one of each time.
func (t *EventTime) Max(other *EventTime) *EventTime {
	if t == nil && other == nil {
		return nil
	}
	a, b := t.OrLeast(), other.OrLeast()
	return &EventTime{max(a.Watermark, b.Watermark), max(a.Partial, b.Partial), max(a.Newest, b.Newest), max(a.Expired, b.Expired)}
}

func (t *EventTime) covers(other *EventTime) bool { return t.Max(other).OrLeast() == t.OrLeast() }

// passes reports whether any window may open or close, or any event expire, after an earlier time.
func (t *EventTime) passes(earlier *EventTime) bool {
	a, b := t.OrLeast(), earlier.OrLeast()
	return a.Watermark > b.Watermark || a.Partial > b.Partial || a.Newest > b.Newest || a.Expired > b.Expired
}

// AppendEventTimes appends some times to an encoding that ends with them. It appends nothing if all are nil, as format 19 has it.
func AppendEventTimes(b []byte, times ...*EventTime) []byte {
	for _, t := range times {
		if t != nil {
			return appendEventTimes(b, times...)
		}
	}
	return b
}

func appendEventTimes(b []byte, times ...*EventTime) []byte {
	for _, t := range times {
		if b = wire.AppendBool(b, t != nil); t == nil {
			continue
		}
		for _, time := range []int64{t.Watermark, t.Partial, t.Newest, t.Expired} {
			b = binary.AppendVarint(b, time)
		}
	}
	return b
}

// ReadEventTimes decodes what AppendEventTimes wrote.
func ReadEventTimes(r *catalog.Reader, times ...**EventTime) {
	if len(r.B) > 0 {
		readEventTimes(r, times...)
	}
}

func readEventTimes(r *catalog.Reader, times ...**EventTime) {
	found := false
	for _, t := range times {
		if r.Bool() {
			*t, found = &EventTime{r.Varint(), r.Varint(), r.Varint(), r.Varint()}, true
		}
	}
	if !found {
		r.Fail("event times that are written only if there are any")
	}
}

// Offered returns how far the points of all shards have brought event time, or nil if the job's cuts have none.
func (v Survey) Offered() *EventTime {
	if v[0].Offers == nil {
		return nil
	}
	all := *v[0].Offers
	for _, s := range v[1:] {
		t := s.Offers.OrLeast()
		all = EventTime{min(all.Watermark, t.Watermark), min(all.Partial, t.Partial), max(all.Newest, t.Newest), min(all.Expired, t.Expired)}
	}
	return &all
}

// OfClosedWindows returns a cut within a backlog. It trusts the records' times, so it must show no open window: it opens none, and is not ok
// until it closes those of the last step, for which the watermark has to reach openUntil.
func (v Survey) OfClosedWindows(openUntil int64) (at Cut, ok bool) {
	at, ok = v.Latest()
	at.Events = v.openingNoWindow(at.Events)
	return at, ok && at.Events.OrLeast().Partial >= openUntil && at.Events.passes(v.Least().Events)
}

// openingNoWindow returns an event time at which stages pass on no further open windows than at the shards' steps.
func (v Survey) openingNoWindow(t *EventTime) *EventTime {
	if t == nil {
		return nil
	}
	held := *t
	held.Newest = v.Least().Events.OrLeast().Newest
	return &held
}

// eventsAt returns the event time of a cut at some times. offered is nil, or what the shards have offered at its offsets or before them.
// No watermark passes a record that the times leave out, but the partial one does not wait for an excused origin.
func (v Survey) eventsAt(times Times, offered *EventTime) *EventTime {
	now := v.Offered()
	if now == nil {
		return nil
	}
	t := offered.OrLeast()
	t.Newest = now.Newest
	for _, o := range v.origins() {
		at := times.Of(o.Holder.Region)
		if at >= v.Newest() {
			continue
		}
		if at != crdt.MinTime {
			at++
		}
		t.Watermark = min(t.Watermark, at)
		if !o.Excused {
			t.Partial, t.Expired = min(t.Partial, at), min(t.Expired, at)
		}
	}
	return t.Max(v.Least().Events)
}
