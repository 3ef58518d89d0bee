package read

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/shard"
)

// segment is the part of a query that one generation answers: the windows that end after one time, up to another.
type segment struct {
	// selection has the generation's job. It has no keys if that job has another key than the answer.
	selection
	generation  crdt.GenerationID
	stage       int
	after, upTo int64
	shape       *shape
	records     *recordRanges // nil if the job has no cutovers
}

// segmentsOf cuts a selection along a view's timeline. It leaves out earlier segments that can have none of its rows.
func segmentsOf(v view, sel *selection) (list []*segment) {
	all := v.stretches()
	last := len(all) - 1
	for _, x := range all[:last] {
		g := v.in(v.known, x.generation)
		if g == nil || readable(g) != nil || g.Spec.Window.Kind == keyspace.Global {
			continue
		}
		if x.upTo <= sel.from || sel.endsAfter != nil && x.upTo <= *sel.endsAfter {
			continue
		}
		x.selection, x.stage, x.shape = *sel, g.Number(), newShape(g.Spec, sel.spec)
		if !slices.Equal(g.Spec.KeyColumns(), sel.spec.KeyColumns()) || answer.Selects(g.Spec) != answer.Selects(sel.spec) {
			x.keys = nil
		}
		x.spec = g.Spec
		list = append(list, x)
	}
	all[last].selection, all[last].stage = *sel, v.serving().Number()
	return append(list, all[last])
}

// stretches returns the view's segments without their selections. The last one is the serving generation's.
func (v view) stretches() (list []*segment) {
	if len(v.assignment().Cutovers) > 0 {
		return v.overlappingStretches()
	}
	for s, upTo := range v.assignment().Segments() {
		list = append(list, &segment{generation: s.Generation, after: s.After, upTo: upTo})
	}
	return list
}

// span returns the window ends to read in a shard.
func (x *segment) span(g *shard.StageView) rows.Span {
	span := x.selection.span(g)
	span.From, span.To = max(span.From, x.after), min(span.To, x.upTo)
	return span
}

// rows calls each with a shard's selected rows in order, in the answer's columns. each must not keep the row.
func (x *segment) rows(snap *shard.Snapshot, g *shard.StageView, each func(*rows.Row) error) error {
	return x.rowsIn(snap, g, x.span(g), each)
}

// rowsIn is rows for a part of the segment's span.
func (x *segment) rowsIn(snap *shard.Snapshot, g *shard.StageView, span rows.Span, each func(*rows.Row) error) error {
	return x.read(snap, g, span, func(r *rows.Row) error {
		if r = x.shape.of(r); !x.wants(r) || !x.records.has(r) {
			return nil
		}
		return each(r)
	})
}

// read calls each with a shard's rows in a span, which have their public keys. If the selection names its keys, it reads no others.
// It fails at a withheld row.
func (x *segment) read(snap *shard.Snapshot, g *shard.StageView, span rows.Span, each func(*rows.Row) error) error {
	var withheld error
	view := *g
	view.Withholds = func(row rows.Withheld) { withheld = cmp.Or(withheld, x.checkRow(g, row)) }
	err := x.readAll(snap, &view, span, func(r *rows.Row) error {
		if withheld != nil {
			return withheld
		}
		return each(r)
	})
	return cmp.Or(err, withheld)
}

func (x *segment) readAll(snap *shard.Snapshot, g *shard.StageView, span rows.Span, each func(*rows.Row) error) error {
	each = masking(g, each)
	if x.keys == nil {
		return snap.Rows(g, span, each)
	}
	return snap.RowsOfKeys(g, x.keys, span, each)
}

// masking returns what calls each with a row under its public key.
func masking(g *shard.StageView, each func(*rows.Row) error) func(*rows.Row) error {
	if !g.Spec.Opaque {
		return each
	}
	mask, public := rowid.NewMask(g.Spec, g.Secret), new(rows.Row)
	return func(r *rows.Row) error {
		*public = *r // the maker uses the values of its row again
		public.KeyValues = mask.Key(r)
		return each(public)
	}
}

// wanted returns the points that a client has seen, as sources of the segment's generation. They may be another generation's, so
// an input's number means nothing, and there may be logs that this one will never read: other topics, and those of a removed region.
func (x *segment) wanted(v view, members []crdt.RegionID) flush.Offsets {
	w := flush.Offsets{}
	first := v.lineage.Generations[len(v.lineage.Generations)-1].Number == 1
	for _, p := range x.seen {
		source := apivalue.SourceOf(p)
		if v.serving().Regional() && !slices.Contains(v.serving().Among(members), source.Region) {
			continue
		}
		if first {
			w[source] = max(w[source], p.GetOffset())
			continue
		}
		for i, in := range x.spec.Plan.Sources() {
			source.Input = uint16(i)
			if in.Topic == source.Topic && slices.Contains(members, source.Region) {
				w[source] = max(w[source], p.GetOffset())
			}
		}
	}
	return w
}

// reaches returns the test whether a shard has taken those of the wanted records that can count in the segment.
func (x *segment) reaches(w flush.Offsets) func(*shard.State) bool {
	return func(st *shard.State) bool {
		g := st.Generation(x.generation)
		if g == nil {
			return true // the read will fail, and say why
		}
		for source, offset := range w {
			at, ok := g.Point(source)
			if x.records.endBy(source, at.Offset) {
				continue
			}
			if !ok && !g.Superseded(source) || ok && at.Offset < offset && !isFinal(x.spec, x.upTo, at.Watermark) {
				return false
			}
		}
		return true
	}
}

// isFinal reports whether a source with a watermark can add nothing more to the windows of a job that end up to a time. A replaced
// generation stops reading then.
func isFinal(stage *plan.Stage, end, watermark int64) bool {
	return end != crdt.MaxTime && watermark >= stage.Window.FinalAt(end, stage.Lateness)
}

// reflects returns what a shard's answer to a query reflects. alone returns that for one generation.
func (v view) reflects(st *shard.State, alone func(*shard.StageView) *watershedv1.ShardState) *watershedv1.ShardState {
	sum := alone(v.in(st, v.timeline.Last().Generation))
	sum.Timeline = v.id()
	if len(v.timeline) == 1 {
		return sum
	}
	sum.WatermarkMs, sum.HorizonMs, sum.Expired = crdt.MaxTime, crdt.MinTime, 0
	counted := map[crdt.GenerationID]bool{}
	for i, s := range v.timeline {
		upTo := int64(crdt.MaxTime)
		if i+1 < len(v.timeline) {
			upTo = v.timeline[i+1].After
		}
		part := &watershedv1.SegmentState{AfterMs: s.After}
		sum.Segments = append(sum.Segments, part)
		g := v.in(st, s.Generation)
		if g == nil {
			sum.HorizonMs = upTo
			continue
		}
		part.Generation, part.State = generationName(st, g), alone(g)
		if g.Watermark < upTo {
			sum.WatermarkMs = min(sum.WatermarkMs, max(g.Watermark, s.After))
		}
		if g.Horizon > s.After {
			sum.HorizonMs = min(g.Horizon, upTo)
		}
		if !counted[g.ID] {
			counted[g.ID], sum.Expired = true, sum.Expired+g.Expired
		}
		if upTo != crdt.MaxTime {
			lowerPoints(sum.Points, g, upTo, v.rangesOf(g.Generation))
		}
	}
	return sum
}

// lowerPoints lowers points to those of a generation that serves the windows up to an end, where what it has not read may count in them.
func lowerPoints(points []*watershedv1.SourcePoint, g *shard.StageView, end int64, records *recordRanges) {
	for i := range points {
		source := apivalue.SourceOf(points[i])
		for input, in := range g.Plan.Sources() {
			if in.Topic != source.Topic {
				continue
			}
			own := source
			own.Input = uint16(input)
			if at, ok := g.Point(own); ok && at.Offset < points[i].GetOffset() && !isFinal(g.Spec, end, at.Watermark) && !records.endBy(own, at.Offset) {
				points[i] = apivalue.Point(source, at)
			}
		}
	}
}

// checkRetired fails if a shard lacks windows of a segment whose generation has retired. That had closed them in every region, so this
// one was added or restored since, and has yet to take them from the others. A regional job has none to take.
func (x *segment) checkRetired(st *shard.State, v view) error {
	part, _ := v.lineage.Generation(x.generation)
	g, upTo := x.in(st), x.records.lastWindow(x.upTo)
	if g == nil || upTo == crdt.MaxTime || !part.StoppedForGood() {
		return nil
	}
	if g.Regional() || g.Watermark != crdt.MinTime || g.Horizon >= upTo {
		return nil
	}
	return status.Errorf(codes.Unavailable, "this region has not yet copied the older windows of %s from the other regions: try again, or read only the newer windows with --from %s",
		part.Label(), time.UnixMilli(upTo).UTC().Format(time.RFC3339Nano))
}
