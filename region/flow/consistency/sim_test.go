package consistency

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// The model has a ledger in two regions. A payment is sent after its deposit was acknowledged, to any partition. A cut that has a payment
// without its deposit shows a wallet that was never overdrawn.

// entry is a record.
type entry struct {
	log     *modelLog
	offset  int64
	stamp   int64 // its timestamp, raised to that of the record before
	deposit *entry
}

func (e *entry) in(c cut.Cut) bool { return c.Has(e.log.id, e.offset, e.stamp) }

type modelLog struct {
	id      crdt.Source
	records []*entry
	end     int64 // includes transaction markers
	listed  bool  // the shards have heard of it
}

// before returns the point and the watermark after some of the log's records.
func (l *modelLog) before(n int) (offset, watermark int64) {
	if n == 0 {
		return 0, crdt.MinTime
	}
	return l.records[n-1].offset + 1, l.records[n-1].stamp
}

type modelShard struct {
	read     map[*modelLog]int
	step     cut.Cut
	stepping bool
	needs    cut.Cut
}

type ledger struct {
	*testing.T
	random  *rand.Rand
	now     int64
	skews   []int64 // of the producers' clocks
	logs    []*modelLog
	entries []*entry
	shards  []*modelShard
	ends    *cut.Ends
}

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

var modelRegions = []crdt.RegionID{"east", "west"}

func (w *ledger) addPartition(region crdt.RegionID, listed bool) {
	n := lists.Count(w.logs, func(l *modelLog) bool { return l.id.Region == region })
	w.logs = append(w.logs, &modelLog{id: crdt.Source{Region: region, Topic: "t", Partition: int32(n)}, listed: listed})
}

func (w *ledger) produce() {
	w.now++
	l := pick(w.random, w.logs)
	_, watermark := l.before(len(l.records))
	e := &entry{log: l, offset: l.end, stamp: max(watermark, w.now+pick(w.random, w.skews))}
	if len(w.entries) > 0 {
		e.deposit = w.entries[len(w.entries)-1]
	}
	l.records, w.entries = append(l.records, e), append(w.entries, e)
	l.end += 1 + w.random.Int64N(2)
	w.now++
}

func (w *ledger) standing(s *modelShard) *cut.Standing {
	x := &cut.Standing{Newest: crdt.MinTime, Step: s.step, Stepping: s.stepping, Needs: s.needs, Merged: true, Serves: true,
		Shown: s.stepping && s.step.Covers(s.needs)}
	for _, region := range modelRegions {
		origin := cut.Origin{Reached: crdt.MaxTime}
		for _, l := range lists.Filter(w.logs, func(l *modelLog) bool { return l.listed && l.id.Region == region }) {
			offset, watermark := l.before(s.read[l])
			x.Offsets, x.Newest = x.Offsets.Max(catalog.Offsets{{Log: l.id, Offset: offset}}), max(x.Newest, watermark)
			if watermark < origin.Reached {
				origin.Holder, origin.Reached = l.id, watermark
			}
			for _, e := range l.records[:s.read[l]] {
				if oldest, has := x.Oldest.Find(region); !e.in(s.step) && !e.in(s.needs) && (!has || e.stamp < oldest) {
					x.Oldest = x.Oldest.With(region, e.stamp)
				}
			}
		}
		x.Origins = append(x.Origins, origin)
	}
	return x
}

// install gives a shard a copy of all records of a region.
func (w *ledger) install(s *modelShard, region crdt.RegionID) {
	for _, l := range lists.Filter(w.logs, func(l *modelLog) bool { return l.listed && l.id.Region == region }) {
		s.read[l] = len(l.records)
		offset, watermark := l.before(len(l.records))
		s.needs = s.needs.Max(cut.Cut{Offsets: catalog.Offsets{{Log: l.id, Offset: offset}}, Times: cut.Times{{Origin: region, At: watermark}}})
	}
}

// list asks one log after the other. Only right timestamps order the records that are written meanwhile.
func (w *ledger) list(pastMarkers bool) (ends catalog.Offsets) {
	for _, l := range w.logs {
		end, _ := l.before(len(l.records))
		if pastMarkers {
			end = l.end
		}
		ends = ends.Max(catalog.Offsets{{Log: l.id, Offset: end}})
		for len(w.skews) == 1 && w.random.IntN(3) == 0 {
			w.produce()
		}
	}
	return ends
}

// turn is one of the stepper's. A leader that fails has told only some shards.
func (w *ledger) turn(fails bool) verdict {
	v := cut.Survey(lists.Map(w.shards, w.standing))
	found, step := decide(v, goal{atEnds: true, timestamps: true, ends: w.ends, now: w.now})
	switch found {
	case ask:
		w.ends = &cut.Ends{Least: v.Least(), Asked: w.now}
		w.ends.Offsets = w.list(true)
		w.ends.Answered = w.now
		return found
	case chase:
		*w.ends = w.ends.Lower(w.list(false))
		return found
	case takeStep:
		for _, s := range w.shards {
			if !step.Covers(s.step) || !step.Covers(s.needs) {
				w.Fatalf("%+v goes back from %+v or %+v", step, s.step, s.needs)
			}
			if !fails || w.random.IntN(2) == 0 {
				s.step, s.stepping = step, true
			}
		}
		if e, wrong := lists.Find(w.entries, func(e *entry) bool { return e.in(step) && e.deposit != nil && !e.deposit.in(step) }); wrong {
			w.Fatalf("%+v has %v at %d, and lacks %v at %d, which came first", step, e.log.id, e.offset, e.deposit.log.id, e.deposit.offset)
		}
	}
	w.ends = nil
	return found
}

func TestEveryCutAtTheEndsWasTrueWhateverTheTimestampsSay(t *testing.T) {
	const minutes = 60_000
	for seed := range uint64(300) {
		w := &ledger{T: t, random: rand.New(rand.NewPCG(seed, 0)), now: 100 * minutes}
		w.skews = pick(w.random, [][]int64{{0}, {0, 0, 0, 10 * minutes}, {0, -10 * minutes}, {0, 500, -500}})
		for _, region := range modelRegions {
			w.addPartition(region, true)
		}
		for range 1 + w.random.IntN(3) {
			w.shards = append(w.shards, &modelShard{read: map[*modelLog]int{}})
		}
		for range 200 {
			s, l := pick(w.random, w.shards), pick(w.random, w.logs)
			switch n := w.random.IntN(100); {
			case n < 15:
				w.produce()
			case n < 60 && l.listed:
				s.read[l] += w.random.IntN(len(l.records) - s.read[l] + 1)
			case n < 60:
				l.listed = w.random.IntN(4) == 0
			case n < 62:
				w.addPartition(pick(w.random, modelRegions), false)
			case n < 63 && slices.ContainsFunc(w.shards, func(s *modelShard) bool { return s.stepping }):
				w.install(s, pick(w.random, modelRegions))
			default:
				w.turn(n < 66)
			}
		}
		w.settle(seed)
	}
}

// settle lets the shards read everything. The cut must then have it too, although the clock stands still.
func (w *ledger) settle(seed uint64) {
	w.skews, w.ends = nil, nil
	for _, l := range w.logs {
		l.listed = true
		for _, s := range w.shards {
			s.read[l] = len(l.records)
		}
	}
	for range 10 {
		w.turn(false)
	}
	if last := w.turn(false); last != rest || !lists.All(w.entries, func(e *entry) bool { return e.in(w.shards[0].step) }) {
		w.Fatalf("seed %d: the verdict is %d, at %+v", seed, last, w.shards[0].step)
	}
}
