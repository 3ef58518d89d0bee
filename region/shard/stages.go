package shard

import (
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// fedOrigin is the origin of the copies that hold what stages are fed, each under the number of its edge. No region can have that name.
const fedOrigin crdt.RegionID = "_"

// edge is what a stage knows of one input that it is fed. It is replaced, never changed.
type edge struct {
	plan.Edge
	link    link
	inline  bool     // see feedsInline
	parts   []part   // by the index of the feeding shard
	sum     progress // the least of the parts
	caveats Caveats  // of all parts
	cut     cut.ID   // of all parts; 0 if they differ
	// stale says that the stage was fed before the region was restored. Only reads look at it, until a Rejoin drops the stage.
	stale bool
}

// part is what a stage knows of one feeding shard. Only it is stored.
type part struct {
	cursor FeedCursor
	progress
	offered  int64    // the horizon that the feeding shard has brought; see State.partHorizon
	caveats  Caveats  // in the windows of the feeding stage
	withheld Withheld // likewise
	rows     uint64   // that it has taken. They are only shown.
	cut      cut.ID   // see Feed.Cut; 0 in the middle of a round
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

// addUp sets the edge's sum.
func (s *edge) addUp() {
	s.sum = s.parts[0].progress
	s.caveats, s.cut = s.parts[0].caveats.With(s.parts[0].withheld.caveats()), s.parts[0].cut
	for _, p := range s.parts[1:] {
		s.sum = s.sum.least(p.progress)
		s.caveats = s.caveats.With(p.caveats).With(p.withheld.caveats())
		if p.cut != s.cut {
			s.cut = 0
		}
	}
}

// setPlan gives a generation a plan. Later stages keep what they were fed.
func (g *Generation) setPlan(j *plan.Plan, c *Config) {
	g.Plan = j
	g.Shards = job.ShardsOf(g.Pinned, c.Shards)
	g.Keyless = !g.Shards.Has(c.Shard)
	if g.Regional() {
		g.self[0] = c.Self
	}
	g.edges = slices.Clone(g.edges)
	for i, e := range j.AllEdges() {
		if i == len(g.edges) {
			g.edges = append(g.edges, edge{Edge: e, parts: slices.Repeat([]part{{progress: unfed, offered: crdt.MinTime}}, g.Shards.Count), sum: unfed})
		}
		g.edges[i].link, g.edges[i].inline = linkOf(j, e), feedsInline(j, e, g.Shards.Count) && !c.Rounds
	}
}

// Stages returns how many stages the job has, without previews.
func (g *Generation) Stages() int { return len(g.Plan.Stages) }

// Number returns the number of the stage that g shows.
func (g *StageView) Number() int { return g.Spec.Number }

// Edge returns one of the job's edges by its number.
func (g *Generation) Edge(number int) plan.Edge { return g.edges[number-1].Edge }

// Passed returns how many rows the shard has taken by an edge, each version of a row apart, and the edge's watermark.
func (g *Generation) Passed(edge int) (rows uint64, watermark int64) {
	for _, p := range g.edges[edge-1].parts {
		rows += p.rows
	}
	return rows, g.edges[edge-1].sum.watermark
}

// PassedFrom returns how many of those rows are of one feeding shard.
func (g *Generation) PassedFrom(edge int, from keyspace.ShardID) uint64 {
	return g.edges[edge-1].parts[from].rows
}

// rowsIn returns how many rows some fed slots are made of. In a stage that sorts, the slots of single values repeat them.
func rowsIn(deltas []crdt.Delta, sorts bool) (rows uint64) {
	for i := range deltas {
		if sorts {
			if _, repeats := keyspace.CutSorted(deltas[i].Slot.Key); repeats {
				continue
			}
		}
		n, _, _, _ := crdt.CellHead(deltas[i].Cell) // the Feed was checked
		rows += n
	}
	return rows
}

// edgesInto returns those by which a stage is fed. For a virtual stage these feed the stages that it is computed from.
func (g *Generation) edgesInto(stage int) []edge {
	if awaited := g.Plan.StageAt(stage).Awaits(); awaited != nil {
		return g.edgesInUse(awaited)
	}
	into := g.Plan.StageAt(stage).Edges
	if len(into) == 0 || g.Plan.StageAt(stage).Computed != nil {
		return nil
	}
	return g.edges[into[0].Number-1:][:len(into)]
}

// fedTo returns how far all edges have fed a stage. Nothing holds back one without any.
func (g *Generation) fedTo(stage int) progress {
	sum := progress{fed: true, watermark: crdt.MaxTime, partial: crdt.MaxTime, settled: crdt.MaxTime, horizon: crdt.MinTime}
	if g.Plan.StageAt(stage).Computed != nil { // it is as far as its source
		l := &g.edges[0].link
		sum.watermark = l.watermark(g.Watermark)
		sum.partial = l.watermark(g.Partial)
		sum.horizon = l.down(g.Horizon)
	}
	into := g.edgesInto(stage)
	for i := range into {
		sum = sum.least(into[i].sum)
	}
	return sum
}

// Fed reports whether all shards have fed the stage, by all its edges. Until then it lacks rows, so it must not be read or sent.
func (g *StageView) Fed() bool {
	return !g.withheld && lists.All(g.edgesInto(g.Number()), func(e edge) bool { return e.sum.fed && !e.stale })
}

// SlowestFeeder returns the shard that a fed stage waits for: one that has not fed it, or else the one with the least watermark.
func (g *StageView) SlowestFeeder() (from keyspace.ShardID, fed bool) {
	least := int64(crdt.MaxTime)
	for _, e := range g.edgesInto(g.Number()) {
		for i, p := range e.parts {
			if !p.fed {
				return g.Shards.At(keyspace.ShardID(i)), false
			}
			if p.watermark < least {
				from = g.Shards.At(keyspace.ShardID(i))
				least = p.watermark
			}
		}
	}
	return from, true
}

// HorizonOf returns the horizon that a stage gets once the generation's has come down all edges.
func (s *State) HorizonOf(g *Generation, number int) int64 {
	of := g.atTopics(g.Horizon, crdt.MinTime)
	for _, e := range g.edges {
		of[e.To] = max(of[e.To], s.horizonAfter(g, e.Number, of[e.From]))
	}
	return of[number]
}

// WatermarkOf returns the watermark that a stage gets in the end, if the job's sources have one on all shards.
func (g *Generation) WatermarkOf(number int, sources int64) int64 {
	of := g.atTopics(sources, crdt.MaxTime)
	for _, e := range g.edges {
		of[e.To] = min(of[e.To], e.link.watermark(of[e.From]))
	}
	return of[number]
}

// atTopics returns a time for each stage: t if it reads topics.
func (g *Generation) atTopics(t, otherwise int64) []int64 {
	return lists.Map(g.Plan.AllStages(), func(s *plan.Stage) int64 {
		if s.ReadsTopics() {
			return t
		}
		return otherwise
	})
}

// FeederOutlet returns the name of the outlet that feeds along an edge.
func FeederOutlet(edge int) string { return outbox.FeederOutlet(edge) }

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

// readers yields the edges from the stage, each with the outbox of its feeder.
func (g *StageView) readers() iter.Seq2[*edge, *outbox.State] {
	return func(yield func(*edge, *outbox.State) bool) {
		for _, box := range g.Feeders() {
			if e := &g.edges[box.Feeds-1]; e.From == g.Number() && !yield(e, box) {
				return
			}
		}
	}
}

// outlets returns the names of the sinks' outlets, and then those of the feeders.
func (g *Generation) outlets() []string {
	if g.Keyless {
		return nil
	}
	names := g.Plan.Emit.Outlets()
	if g.Plan.Last().Computed != nil {
		return names
	}
	for i := range g.edges {
		if g.inUse(g.edges[i].Edge) {
			names = append(names, FeederOutlet(i+1))
		}
	}
	return names
}

// readBy returns the number of the stage whose rows an outbox sends.
func (g *Generation) readBy(box *outbox.State) int {
	if box.Feeds > 0 {
		return g.Edge(box.Feeds).From
	}
	return g.Stages() - 1
}

// follows reports whether the rows of an outbox are a stage's, or are computed from it.
func (g *Generation) follows(box *outbox.State, stage int) bool {
	read := g.Plan.StageAt(g.readBy(box))
	return read.Number == stage || read.IsMadeOf(stage)
}

// copies names the copies that hold the stage's slots: one for each origin if it reads topics, and one for each edge.
func (g *StageView) copies() []keyspace.Copy {
	list := make([]keyspace.Copy, 0, len(g.origins)+len(g.Spec.Edges))
	if g.Spec.ReadsTopics() {
		for _, region := range g.Origins() {
			list = append(list, g.Current(region).Under(g.Spec.Prefix).Without(g.filter()))
		}
	}
	for _, e := range g.Spec.Edges {
		if g.Edge(e.Number).To == e.To { // else it leads to a lookup's index
			list = append(list, g.FedBy(e.Number))
		}
	}
	return list
}

// Current names the copy that holds an origin's slots, for all stages that read topics.
func (g *Generation) Current(region crdt.RegionID) keyspace.Copy {
	return keyspace.Copy{Generation: g.ID, Origin: region, Number: g.Copy(region)}
}

// FedBy names the copy that holds what an edge has brought.
func (g *Generation) FedBy(edge int) keyspace.Copy {
	return keyspace.Copy{Generation: g.ID, Origin: fedOrigin, Number: uint32(edge)}
}

// dropFed drops what the later stages of all generations were fed. The checkpoints of a restored region differ in age, so a stage may
// hold rows that its input no longer has.
func (a *applier) dropFed() {
	for _, g := range a.st.Generations() {
		a.dropFedOf(g)
	}
}

func (a *applier) dropFedOf(g *Generation) {
	if !g.Plan.Revises() {
		return
	}
	g = a.edit(g.ID)
	a.emptyLaterStages(g)
	if g.Plan.HasVirtualStages() { // after a split, the lookups of a job on one shard need subscriptions
		a.fitOutlets(g)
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

// emptyLaterStages drops the slots and cursors that an edited generation was fed.
func (a *applier) emptyLaterStages(g *Generation) {
	g.edges = nil
	g.setPlan(g.Plan, a.cfg)
	a.Clear(keyspace.PrefixRange(name(namePart, g.ID[:])))
	for i := range g.edges {
		a.Drops = append(a.Drops, Drop{Generation: g.ID, Origin: fedOrigin, Copy: uint32(i + 1), UpTo: crdt.MaxTime})
	}
}

func partKey(id crdt.GenerationID, edge int, from keyspace.ShardID) []byte {
	return appendUvarint(name(namePart, id[:], []byte{byte(edge)}), uint64(from))
}

func (p *part) append(b []byte, j *plan.Plan) []byte {
	b = wire.AppendBool(p.cursor.AppendTo(append(b, catalog.RecordVersion)), p.fed)
	b = appendVarint(appendVarint(appendVarint(appendVarint(b, p.watermark), p.partial), p.settled), p.horizon)
	if j.NeverExpires() || j.Freezes() {
		b = appendVarint(b, p.offered)
	}
	if j.Consistent {
		b = appendUvarint(b, uint64(p.cut))
	}
	if p.incomplete || p.rows > 0 || p.caveats != (Caveats{}) || p.withheld.Any {
		b = appendUvarint(b, p.rows<<1|uint64(wire.Flag(p.incomplete, 1)))
	}
	if p.caveats != (Caveats{}) || p.withheld.Any {
		b = p.caveats.appendTo(b)
	}
	return p.withheld.AppendTo(b)
}

func (l *loader) part(name, value *catalog.Reader) {
	g, number, from := l.of(name), int(name.Byte()), name.Uvarint()
	if l.cfg.unfed != nil && l.cfg.unfed(g) {
		value.Rest()
		return
	}
	if number < 1 || number > len(g.edges) || from >= uint64(g.Shards.Count) {
		name.Fail("of no stage or shard")
		return
	}
	value.RecordVersion()
	s := &g.edges[number-1]
	s.parts[from] = part{cursor: outbox.ReadCursor(value), progress: progress{
		fed: value.Bool(), watermark: value.Varint(), partial: value.Varint(), settled: value.Varint(), horizon: value.Varint(),
	}}
	s.parts[from].offered = s.parts[from].horizon
	if g.Plan.NeverExpires() || g.Plan.Freezes() {
		s.parts[from].offered = value.Varint()
	}
	if g.Plan.Consistent {
		s.parts[from].cut = cut.ID(value.Uvarint())
	}
	if len(value.B) > 0 {
		both := value.Uvarint()
		s.parts[from].incomplete = both&1 != 0
		s.parts[from].rows = both >> 1
	}
	if len(value.B) > 0 {
		s.parts[from].caveats = readCaveats(value)
	}
	if len(value.B) > 0 {
		s.parts[from].withheld = readWithheld(value)
	}
	s.stale = l.st.restored && l.st.own.Incarnation != 0
	s.addUp()
}
