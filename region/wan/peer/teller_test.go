package peer

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// tell passes a summary from a teller to the other end, and returns how many bytes that takes.
func tell(t rapid.TB, from *teller, to *peerSummaries, now time.Time, s *Summary) int {
	b, err := proto.Marshal(&peerv1.PullResponse{Standings: from.changes(now, []*Summary{s})})
	var m peerv1.PullResponse
	if err != nil || proto.Unmarshal(b, &m) != nil {
		t.Fatal("a response can't be encoded")
	}
	if err := to.take(m.Standings, 1); err != nil {
		t.Fatal(err)
	}
	return len(b)
}

// changed returns a summary in which some sources have moved, ended, begun, gone back, or changed their idle flags.
func changed(t *rapid.T, old *Summary) *Summary {
	s := &Summary{Generation: old.Generation, Watermark: old.Watermark}
	points := old.Points.Frontier()
	for range rapid.IntRange(0, 3).Draw(t, "changes") {
		src := source("a", rapid.Int32Range(0, 9).Draw(t, "partition"))
		switch p, known := points[src]; {
		case !known || rapid.IntRange(0, 9).Draw(t, "back") == 9:
			points[src] = crdt.FirstPoint(src, 3)
		case rapid.IntRange(0, 9).Draw(t, "end") == 9:
			points[src] = p.End()
		default:
			if rapid.IntRange(0, 9).Draw(t, "cutover") == 9 {
				p.Follow(format.Newest)
			}
			points[src] = p.After(p.Offset+rapid.Int64Range(0, 300).Draw(t, "gap"), p.Chain, rapid.Int64().Draw(t, "watermark"), crdt.Counted)
		}
	}
	s.Points = PointsOf(points)
	for _, src := range points.Sources() {
		if slices.Contains(old.Idle, src) != (rapid.IntRange(0, 9).Draw(t, "flag") == 9) {
			s.Idle = append(s.Idle, src)
		}
	}
	return s
}

func TestShortSummariesTellOffsetsAtOnceAndHashesSoon(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		from, to, now := &teller{wholeAfter: 3 * time.Second}, newPeerSummaries(), time.Unix(1, 0)
		s, moved := &Summary{}, map[crdt.Source]time.Time{}
		for range 30 {
			now, from.short = now.Add(time.Second), from.short || rapid.Bool().Draw(t, "short")
			if old := s; rapid.Bool().Draw(t, "change") {
				s = changed(t, old)
				for src, p := range s.Points.All() {
					if p != old.Points.Frontier()[src] {
						moved[src] = now
					}
				}
			}
			if rapid.IntRange(0, 19).Draw(t, "dropped for a while") == 19 {
				from.changes(now, nil)
			}
			tell(t, from, to, now, s)
			got := to.told[s.Generation]
			for src, want := range s.Points.All() {
				mayBeShort := from.short && now.Sub(moved[src]) < from.wholeAfter && !slices.Contains(s.Idle, src)
				if p, _ := got.Points.Point(src); p.Offset != want.Offset || p.Watermark != want.Watermark ||
					(p.Mark() != want.Mark() || p.Cutover != want.Cutover) && !(mayBeShort && isShort(p)) {
					t.Fatalf("%v is told as %+v, want %+v", src, p, want)
				}
			}
			if got.Points.Len() != s.Points.Len() || !slices.Equal(got.Idle, s.Idle) {
				t.Fatalf("%d sources and idle %v, want %d and %v", got.Points.Len(), got.Idle, s.Points.Len(), s.Idle)
			}
		}
	})
}

// busyAndIdle returns the summary of so many sources that are idle, and as many that have had some records each.
func busyAndIdle(sources int32, records int64) *Summary {
	s, points := &Summary{Watermark: 1 << 40}, crdt.Frontier{}
	for n := range sources {
		busy, idle := source("a", n), source("b", n)
		points[busy] = crdt.FirstPoint(busy, 0).After(records, crdt.Hash{1}, s.Watermark+records+int64(n), crdt.Counted)
		points[idle], s.Idle = crdt.FirstPoint(idle, 0), append(s.Idle, idle)
	}
	s.Points = PointsOf(points)
	return s
}

func TestASourceThatMovesTakesThreeBytesOfAShortSummary(t *testing.T) {
	const sources, head = 64, 48
	from, to, now := &teller{short: true, wholeAfter: time.Second}, newPeerSummaries(), time.Unix(1, 0)
	tell(t, from, to, now, busyAndIdle(sources, 1))
	if size := tell(t, from, to, now, busyAndIdle(sources, 20)); size > 3*sources+head {
		t.Errorf("%d sources take %d bytes", sources, size)
	}
}

func FuzzShortSummary(f *testing.F) {
	first, from := busyAndIdle(3, 1), &teller{short: true, wholeAfter: time.Second}
	whole := from.changes(time.Unix(1, 0), []*Summary{first})
	f.Add(from.changes(time.Unix(1, 0), []*Summary{busyAndIdle(3, 2)})[0].Moves, []byte{0x38})
	f.Fuzz(func(t *testing.T, moves, idle []byte) {
		to := newPeerSummaries()
		short := &peerv1.Standing{Generation: first.Generation[:], Moves: append([]byte{}, moves...), IdleBits: idle}
		if to.take(append(whole[:1:1], short), 1) != nil {
			return
		}
		got := to.told[first.Generation].Points.Frontier()
		if !reflect.DeepEqual(got.Sources(), first.Points.Frontier().Sources()) {
			t.Fatalf("the sources have become %v", got.Sources())
		}
		for src, p := range got {
			if p.Offset < first.Points.Frontier()[src].Offset {
				t.Fatalf("%v went back to %d", src, p.Offset)
			}
		}
	})
}

// Otherwise each region would send every Advance back to where it came from.
func TestAPullerHasWhatItHasToldShort(t *testing.T) {
	from, to, now, s := &teller{short: true}, newPeerSummaries(), time.Unix(1, 0), busyAndIdle(1, 2)
	tell(t, from, to, now, busyAndIdle(1, 1))
	tell(t, from, to, now, s)
	a := source("a", 0)
	if !isShort(to.told[s.Generation].Points.Frontier()[a]) || !to.has(commandHead{to: []crdt.SourcePoint{{Source: a, Point: s.Points.Frontier()[a]}}}) {
		t.Errorf("it lacks the Advance to %+v", to.told[s.Generation].Points.Frontier()[a])
	}
}
