package peer

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// teller turns a shard's summaries into what one stream has yet to tell of them. It has no clock.
//
// A Standing with moves is short: it names sources by their numbers, and tells only offsets and watermarks. The numbers are the places of the
// sources in the last Standing without moves.
type teller struct {
	short      bool          // the other end takes short Standings
	wholeAfter time.Duration // how long a source stands before its hashes follow; 0 for never
	told       map[crdt.GenerationID]*toldSummary
}

// toldSummary is what the other end knows of a generation.
type toldSummary struct {
	*Summary
	numbered bool        // the last Standing without moves was complete
	wholeAt  []time.Time // by number: when the hashes are due; zero if they are not
	due      time.Time   // the earliest of those
}

// changes returns what tells the other end of these summaries, in their order.
func (t *teller) changes(now time.Time, summaries []*Summary) (list []*peerv1.Standing) {
	next := make(map[crdt.GenerationID]*toldSummary, len(summaries))
	for _, s := range summaries {
		told := t.told[s.Generation]
		var m *peerv1.Standing
		switch {
		case told != nil && told.Summary == s && (told.due.IsZero() || now.Before(told.due)):
		case told == nil || t.short && !told.numbers(s.Points):
			m, told = s.encode(s.Points.Frontier()), &toldSummary{numbered: true, wholeAt: make([]time.Time, s.Points.Len())}
		case t.short && t.wholeAfter == 0:
			m = told.shortStanding(s, now, time.Time{})
		case t.short:
			m = told.shortStanding(s, now, now.Add(t.wholeAfter))
		default:
			m = told.longStanding(s)
		}
		told.Summary, next[s.Generation] = s, told
		if m != nil {
			list = append(list, m)
		}
	}
	t.told = next
	return list
}

// due returns when changes has hashes to tell although no summary has changed, or the zero time.
func (t *teller) due() (at time.Time) {
	for _, told := range t.told {
		if at.IsZero() || !told.due.IsZero() && told.due.Before(at) {
			at = told.due
		}
	}
	return at
}

// numbers reports whether exactly the sources of some points have numbers.
func (t *toldSummary) numbers(p Points) bool { return t.numbered && t.Points.hasSameSources(p) }

// longStanding tells the whole point of each source that has moved. It returns nil if nothing has changed.
func (t *toldSummary) longStanding(s *Summary) *peerv1.Standing {
	moved, told := crdt.Frontier{}, t.Points.cursor()
	for src, p := range s.Points.All() {
		if was, known := told.point(src); !known || p != was {
			moved[src] = p
		}
	}
	if len(moved) == 0 && s.sameButFrontier(t.Summary) {
		t.numbered = t.numbers(s.Points)
		return nil
	}
	t.numbered = false
	return s.encode(moved)
}

// shortStanding returns nil if nothing has changed and no hashes are due. Those of sources that move now are due at later, unless it is zero.
// A move is a source's number, its step and its watermark. After a step of 0 comes its mark.
func (t *toldSummary) shortStanding(s *Summary, now, later time.Time) *peerv1.Standing {
	moves, whole, idle := make([]byte, 0, 256), crdt.Frontier{}, bitsOf(s.Idle, s.Points.sources)
	next, watermark := 0, s.Watermark
	t.due = time.Time{}
	for n := range s.Points.points {
		p, was, at := s.Points.points[n], t.Points.points[n], &t.wholeAt[n]
		hashesAreDue := hasBit(idle, n) && !later.IsZero() || p == was && !now.Before(*at)
		switch {
		case p == was && at.IsZero():
		case p != was && p.Offset <= was.Offset,
			hashesAreDue && p.Cutover != crdt.Cutover{}: // a mark has no cutover, and a point without one would supersede this one
			whole[s.Points.sources[n]], *at = p, time.Time{}
		case hashesAreDue:
			moves = catalog.AppendSourceMark(binary.AppendVarint(wire.AppendNumbers(moves, n-next, 0), p.Watermark-watermark), p.Mark())
			next, watermark, *at = n+1, p.Watermark, time.Time{}
		case p != was:
			moves = binary.AppendVarint(wire.AppendNumbers(moves, int64(n-next), p.Offset-was.Offset), p.Watermark-watermark)
			next, watermark, *at = n+1, p.Watermark, later
		}
		if !at.IsZero() && (t.due.IsZero() || at.Before(t.due)) {
			t.due = *at
		}
	}
	if len(moves) == 0 && len(whole) == 0 && s.sameButFrontier(t.Summary) {
		return nil
	}
	m := s.encodeHead()
	m.Moves = moves
	if len(whole) > 0 {
		m.Frontier = crdt.AppendFrontier(nil, whole)
	}
	if !slices.Equal(s.Idle, t.Idle) {
		m.IdleBits = idle
	}
	return m
}

// bitsOf has a bit for each of all sources, set for some. Both lists are in source order.
func bitsOf(some, all []crdt.Source) []byte {
	bits := make([]byte, (len(all)+7)/8)
	for n, src := range all {
		if len(some) > 0 && some[0] == src {
			bits[n/8] |= 1 << (n % 8)
			some = some[1:]
		}
	}
	return bits
}

func hasBit(bits []byte, n int) bool { return bits[n/8]&(1<<(n%8)) != 0 }

// isShort reports whether a point in another region's summary has only its offset and watermark.
func isShort(p crdt.Point) bool { return p.Chain == crdt.Hash{} }

// takeShort adds what a short Standing tells to s, which holds its other fields and a copy of the points of old, the summary before.
// It returns the regions whose sources have moved. It fails with ErrProtocol.
func (s *Summary) takeShort(m *peerv1.Standing, old *Summary, numbered []crdt.Source) (moved []crdt.RegionID, err error) {
	if old == nil || m.IdleBits != nil && len(m.IdleBits) != (len(numbered)+7)/8 {
		return nil, fmt.Errorf("%w: a replication progress message is rejected: it lists changes to an earlier message that is missing or does not match (bitmap of idle partitions: %d bytes, known partitions: %d). No action is needed: this region reconnects automatically", ErrProtocol, len(m.IdleBits), len(numbered))
	}
	r, next, watermark := catalog.Reader{Reader: wire.Reader{B: m.Moves, Base: ErrProtocol}}, uint64(0), s.Watermark
	cursor := s.Points.cursor()
	for len(r.B) > 0 {
		n, step := next+r.UvarintTo(maxSources), int64(r.UvarintTo(1<<63-1))
		if watermark += r.Varint(); n >= uint64(len(numbered)) {
			r.Fail("source %d of %d", n, len(numbered))
			break
		}
		place, _ := cursor.place(numbered[n]) // a summary never loses a source
		was := s.Points.points[place].Offset
		p := crdt.Point{Offset: was + step}
		if step == 0 {
			p = pointAt(r.Mark())
		}
		p.Watermark = watermark
		if p.Offset < was {
			r.Fail("%v goes from offset %d to %d", numbered[n], was, p.Offset)
		}
		s.Points.points[place], next = p, n+1
		if region := numbered[n].Region; len(moved) == 0 || moved[len(moved)-1] != region {
			moved = append(moved, region)
		}
	}
	s.Idle = old.Idle
	if m.IdleBits != nil {
		s.Idle = nil
		for n, src := range numbered {
			if hasBit(m.IdleBits, n) {
				s.Idle = append(s.Idle, src)
			}
		}
	}
	return moved, r.Err
}
