package shard

import (
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/state/outbox"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// fedOrigin is the origin of the copies that hold later stages, each under its number. No region can have that name.
const fedOrigin crdt.RegionID = "_"

// stage is a later stage of a generation. It is replaced, never changed.
type stage struct {
	link    link
	parts   []part   // by feeding shard
	sum     progress // the least of the parts
	caveats Caveats  // of all parts
	// stale says that the stage was fed before the region was restored. Only reads look at it, until a Rejoin drops the stage.
	stale bool
}

// part is what a stage knows of one feeding shard. Only it is stored.
type part struct {
	cursor FeedCursor
	progress
	caveats Caveats // in the windows of the feeding stage
}

// progress is how far a stage was fed, in its own times.
type progress struct {
	fed                                  bool // by a whole Feed
	watermark, partial, settled, horizon int64
	incomplete                           bool // see Feed.Partial
}

var unfed = progress{watermark: crdt.MinTime, partial: crdt.MinTime, settled: crdt.MinTime, horizon: crdt.MinTime}

// least returns what holds of both: the lesser watermarks, and the greater horizon.
func (p progress) least(o progress) progress {
	return progress{
		fed: p.fed && o.fed, incomplete: p.incomplete || o.incomplete, horizon: max(p.horizon, o.horizon),
		watermark: min(p.watermark, o.watermark), partial: min(p.partial, o.partial), settled: min(p.settled, o.settled),
	}
}

// addUp sets the stage's sum.
func (s *stage) addUp() {
	s.sum = s.parts[0].progress
	s.caveats = s.parts[0].caveats
	for _, p := range s.parts[1:] {
		s.sum = s.sum.least(p.progress)
		s.caveats = s.caveats.With(p.caveats)
	}
}

// setPlan gives a generation a plan. Later stages keep what they were fed.
func (g *Generation) setPlan(j *plan.Plan, shards int) {
	g.Plan = j
	g.stages = slices.Clone(g.stages)
	for i, later := range j.Stages[1:] {
		if i == len(g.stages) {
			g.stages = append(g.stages, stage{parts: slices.Repeat([]part{{progress: unfed}}, shards), sum: unfed})
		}
		g.stages[i].link = linkTo(later)
	}
}

// Stages returns how many stages the job has.
func (g *Generation) Stages() int { return len(g.stages) + 1 }

// Number returns the number of the stage that g shows.
func (g *StageView) Number() int { return g.Spec.Number }

// Fed reports whether all shards have fed the stage. Until then it lacks rows, so it must not be read or sent. The first stage always is.
func (g *StageView) Fed() bool {
	return g.Spec.Number == 0 || (g.stages[g.Spec.Number-1].sum.fed && !g.stages[g.Spec.Number-1].stale && !g.withheld)
}

// SlowestFeeder returns the shard that a later stage waits for: one that has not fed it, or else the one with the least watermark.
func (g *StageView) SlowestFeeder() (from keyspace.ShardID, fed bool) {
	if g.Spec.Number == 0 {
		return 0, true
	}
	parts := g.stages[g.Spec.Number-1].parts
	for i, p := range parts {
		if !p.fed {
			return keyspace.ShardID(i), false
		}
		if p.watermark < parts[from].watermark {
			from = keyspace.ShardID(i)
		}
	}
	return from, true
}

// HorizonOf returns the horizon that a stage gets once the first stage's has come down the chain. g is no view.
func (s *State) HorizonOf(g *Generation, number int) int64 {
	horizon := g.Horizon
	for i := range number {
		horizon = s.horizonAfter(g, i+1, horizon)
	}
	return horizon
}

// WatermarkOf returns the watermark that a stage gets in the end, if the first stage has one on all shards.
func (g *Generation) WatermarkOf(number int, first int64) int64 {
	for i := range number {
		first = g.stages[i].link.watermark(first)
	}
	return first
}

// FeederOutlet returns the name of the outlet that feeds a stage, which is not the first.
func FeederOutlet(stage int) string { return outbox.FeederOutlet(stage) }

// Feeders yields the outlets that feed later stages, in order, each with its outbox. Outboxes leaves them out.
func (g *Generation) Feeders() iter.Seq2[string, *outbox.State] {
	return func(yield func(string, *outbox.State) bool) {
		for i := range g.outboxes {
			if box := &g.outboxes[i]; box.Feeds > 0 && !yield(box.Outlet, box) {
				return
			}
		}
	}
}

// feeder returns the outbox of a stage that is not the last.
func (g *StageView) feeder() *outbox.State {
	return &g.outboxes[len(g.outboxes)-len(g.stages)+g.Spec.Number]
}

// outlets returns the names of the sinks' outlets, and then those of the feeders.
func (g *Generation) outlets() []string {
	names := g.Plan.Emit.Outlets()
	for i := range g.stages {
		names = append(names, FeederOutlet(i+1))
	}
	return names
}

// readBy returns the number of the stage whose rows an outbox sends.
func (g *Generation) readBy(box *outbox.State) int {
	if box.Feeds > 0 {
		return box.Feeds - 1
	}
	return len(g.stages)
}

// copies names the copies that hold the stage's slots.
func (g *StageView) copies() []keyspace.Copy {
	if g.Spec.Number > 0 {
		return []keyspace.Copy{{Generation: g.ID, Origin: fedOrigin, Number: uint32(g.Spec.Number)}}
	}
	list := make([]keyspace.Copy, 0, len(g.origins))
	for _, region := range g.Origins() {
		list = append(list, g.current(region))
	}
	return list
}

// dropFed drops what the later stages of all generations were fed. The checkpoints of a restored region differ in age, so a stage may
// hold rows that its input no longer has.
func (a *applier) dropFed() {
	for _, g := range a.st.Generations() {
		if len(g.stages) == 0 {
			continue
		}
		g = a.edit(g.ID)
		g.stages = nil
		g.setPlan(g.Plan, a.cfg.Shards)
		a.Clear(keyspace.PrefixRange(name(namePart, g.ID[:])))
		for i := range g.stages {
			a.Drops = append(a.Drops, Drop{Generation: g.ID, Origin: fedOrigin, Copy: uint32(i + 1), UpTo: crdt.MaxTime})
		}
		for box := range a.outboxes(g) {
			if box.Feeds > 0 {
				box.Restart()
			} else {
				box.Rewind(crdt.MinTime)
			}
		}
		a.change.Whole, a.change.Restored = true, true
	}
}

func partKey(id crdt.GenerationID, stage int, from keyspace.ShardID) []byte {
	return appendUvarint(name(namePart, id[:], []byte{byte(stage)}), uint64(from))
}

func (p *part) append(b []byte) []byte {
	b = wire.AppendBool(p.cursor.AppendTo(append(b, registry.RecordVersion)), p.fed)
	b = appendVarint(appendVarint(appendVarint(appendVarint(b, p.watermark), p.partial), p.settled), p.horizon)
	if p.caveats != (Caveats{}) {
		return p.caveats.appendTo(wire.AppendBool(b, p.incomplete))
	}
	if p.incomplete {
		b = wire.AppendBool(b, true)
	}
	return b
}

func (l *loader) part(name, value *registry.Reader) {
	g, number, from := l.of(name), int(name.Byte()), name.Uvarint()
	if number < 1 || number > len(g.stages) || from >= uint64(l.shards) {
		name.Fail("of no stage or shard")
		return
	}
	value.RecordVersion()
	s := &g.stages[number-1]
	s.parts[from] = part{cursor: outbox.ReadCursor(value), progress: progress{
		fed: value.Bool(), watermark: value.Varint(), partial: value.Varint(), settled: value.Varint(), horizon: value.Varint(),
	}}
	s.parts[from].incomplete = len(value.B) > 0 && value.Bool()
	if len(value.B) > 0 {
		s.parts[from].caveats = readCaveats(value)
	}
	s.stale = l.st.restored && l.st.own.Incarnation != 0
	s.addUp()
}
