package peer

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// packedLink is the two ends of a stream, and the points that its sources stand at.
type packedLink struct {
	from, to packer
	at       crdt.Frontier
	dropped  crdt.GenerationID
	plain    bool
}

// step moves a source by some records that count.
func (l *packedLink) step(s crdt.Source, records int64) crdt.Range {
	p, known := l.at[s]
	if !known {
		p = crdt.FirstPoint(s, 0)
	}
	x := crdt.Range{Source: s, From: p.Mark(), To: p}
	for range records {
		x.To.Step(x.To.Offset, x.To.Chain, 1<<40+x.To.Offset, crdt.Counted)
	}
	l.at[s] = x.To
	return x
}

// pass fails unless an Advance arrives as it was sent, and returns its entry.
func (l *packedLink) pass(t rapid.TB, generation byte, ranges []crdt.Range) *peerv1.Entry {
	raw := shard.Encode(&shard.Advance{Advance: crdt.Advance{Generation: crdt.GenerationID{generation}, Origin: "a", Ranges: ranges,
		Deltas: []crdt.Delta{{Slot: crdt.Slot{Time: 10, Key: []byte("key")}, Cell: []byte("cell")}}}})
	e := &peerv1.Entry{Command: raw}
	if !l.plain {
		c, _ := shard.Decode(raw)
		l.from.pack(e, c, func(id crdt.GenerationID) bool { return id != l.dropped })
	}
	if got, err := l.to.unpack(e); err != nil || !bytes.Equal(got, raw) {
		t.Fatalf("%x arrives as %x: %v", raw, got, err)
	}
	return e
}

// round moves the first sources of a generation.
func (l *packedLink) round(t rapid.TB, generation byte, sources int32) *peerv1.Entry {
	var ranges []crdt.Range
	for n := range sources {
		ranges = append(ranges, l.step(source("a", n), 2))
	}
	return l.pass(t, generation, ranges)
}

func TestAPackedAdvanceArrivesAsItWasProposed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := &packedLink{at: crdt.Frontier{}}
		for range 10 {
			var ranges []crdt.Range
			for _, n := range rapid.SliceOfNDistinct(rapid.Int32Range(0, 11), 1, 6, rapid.ID).Draw(t, "sources") {
				s := crdt.Source{Region: "a", Topic: []string{"t", "u"}[n%2], Partition: n / 4, Input: uint16(n / 2 % 2)}
				x := l.step(s, rapid.Int64Range(1, 3).Draw(t, "records"))
				if rapid.Bool().Draw(t, "odd records") {
					x.To.Counts[rapid.IntRange(0, crdt.Outcomes-1).Draw(t, "outcome")] = rapid.Uint64().Draw(t, "count")
					x.To.Answers[0], x.To.Passed = rapid.Byte().Draw(t, "answers"), rapid.Uint32().Draw(t, "passed")
					x.To.Peak = rapid.Uint64().Draw(t, "peak")
					x.To.Lead = crdt.Lead{Newest: rapid.Int64Range(0, 1).Draw(t, "newest"), Most: rapid.Int64Range(0, 1).Draw(t, "most")}
					x.To.Position = rapid.Uint64().Draw(t, "position")
					x.To.Cutover = crdt.Cutover{Format: rapid.Uint32Range(0, 1).Draw(t, "format"), Offset: rapid.Int64Range(0, 1).Draw(t, "cutover")}
					x.To.Watermark = rapid.Int64().Draw(t, "watermark")
				}
				l.at[s], ranges = x.To, append(ranges, x)
			}
			slices.SortFunc(ranges, func(a, b crdt.Range) int { return crdt.CompareSources(a.Source, b.Source) })
			if rapid.IntRange(0, 3).Draw(t, "left out") < 3 {
				l.pass(t, 1, ranges)
			}
		}
	})
}

func TestARangeThatGoesOnTakesLittleMoreThanItsHashes(t *testing.T) {
	l := &packedLink{at: crdt.Frontier{}}
	l.round(t, 1, 64)
	if e := l.round(t, 1, 64); len(e.Ranges) == 0 || len(e.Ranges) > 64*37 {
		t.Errorf("64 ranges take %d bytes", len(e.Ranges))
	}
}

func TestAFullPackerMakesRoomOnlyWhenAJobIsGone(t *testing.T) {
	l := &packedLink{at: crdt.Frontier{}}
	l.round(t, 1, maxPacked)
	if e := l.round(t, 2, 2); e.Ranges != nil || l.to.count != maxPacked {
		t.Errorf("it remembers %d points", l.to.count)
	}
	l.dropped = crdt.GenerationID{1}
	if e := l.round(t, 2, 2); e.Ranges == nil || l.to.count != 2 {
		t.Errorf("it remembers %d points", l.to.count)
	}
}

func FuzzPackedRanges(f *testing.F) {
	seed := &packedLink{at: crdt.Frontier{}}
	first := seed.round(f, 1, 3)
	f.Add(first.Ranges)
	f.Add(seed.round(f, 1, 4).Ranges)
	f.Fuzz(func(t *testing.T, ranges []byte) {
		var k packer
		if _, err := k.unpack(first); err != nil {
			t.Fatal(err)
		}
		if _, err := k.unpack(&peerv1.Entry{Command: first.Command, Ranges: ranges}); err != nil {
			return
		}
		known := k.points[originKey{crdt.GenerationID{1}, "a"}]
		if len(known) != k.count || !slices.IsSortedFunc(known, func(a, b crdt.SourcePoint) int { return crdt.CompareSources(a.Source, b.Source) }) {
			t.Fatalf("it counts %d points, and has %v", k.count, known)
		}
	})
}

// BenchmarkLink moves 64 sources of a shard, beside 64 idle ones. It reports what one of them costs the link between two regions:
// its range, and its place in the summaries of both streams, both ways.
func BenchmarkLink(b *testing.B) {
	const sources = 64
	for name, short := range map[string]bool{"long": false, "short": true} {
		b.Run(name, func(b *testing.B) {
			l, from, to := &packedLink{at: crdt.Frontier{}, plain: !short}, &teller{short: short, wholeAfter: time.Second}, newPeerSummaries()
			size := 0
			for i := int64(0); b.Loop(); i++ {
				e := l.round(b, 1, sources)
				size += int(costOf(e)) + 4*tell(b, from, to, time.Unix(1, 0), busyAndIdle(sources, i))
			}
			b.ReportMetric(float64(size)/float64(b.N*sources), "B/pair")
		})
	}
}
