package relay

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/times"
)

// Relay takes one shard's rows of a stage through the next stage's explode, where, key and aggregates or select, and gathers the slots
// that they give to each shard. What a row gives depends on the row alone, so nothing is late, and the order of the calls does not show.
// The exception is an input with a plan.PeakFilter: it must be given whole windows in the order of their keys, and can withdraw nothing.
// It is not safe for concurrent use.
type Relay struct {
	// LeftOut, if set, is told of each row, or item of an exploded list, that Add leaves out, as when an expression fails. It must not
	// keep the row.
	LeftOut func(row *rows.Row, why string)
	// Withheld, if set, is told instead of LeftOut if a limit is the cause, or if an expression of SQL fails for a row that is no event.
	Withheld func(rows.Withheld)
	// Wants, if set, chooses the slots that Add and Withdraw gather. It must not keep the slot's key.
	Wants func(shard keyspace.ShardID, slot crdt.Slot) bool
	// Mirror, if set, is told of what Add and Settle gather.
	Mirror Mirror
	// MaxSession is the job's, or 0. Longer sessions are left out: retention may cut them while the next stage has their window.
	MaxSession int64

	evaluator evaluator.Evaluator
	input     *plan.Input
	peak      *plan.PeakFilter // nil without
	keeper    *rowKeeper       // nil unless each row gets a slot of its own
	tracer    *tracer          // nil unless the job has a plan.Identity
	positioner
	fields   []relayField
	window   keyspace.Placer
	inherits bool
	gap      int64 // of the sessions that it reads; else 0
	from     keyspace.ShardID
	sums     []int // the aggregates whose forms have slots of their own
	inverse  bool  // see Subtracts
	ordered  bool  // an aggregate goes by the order of rows
	byItem   bool  // the items of the exploded list have events of their own
	named    bool  // a selected row takes the name of the row that it is made of
	meets    bool  // the rows meet those of other inputs, in a join or a union
	joins    bool
	strict   bool      // a row for which an expression fails is withheld
	timed    bool      // the next stage has over, or reads by event time, so even global rows have times
	keys     plan.Keys // of the fed stage

	// keepsDue says that the next stage keeps the Due of each row, getsDue that the rows have one, and dueAtEnd that their windows' ends
	// serve as that. Its watermark is behind by delay.
	keepsDue, getsDue, dueAtEnd bool
	delay                       int64

	sorter *sorter // nil unless the next stage Sorts

	holdsKey  bool       // see plan.Stage.NamesHoldKeys
	projector *Projector // if set, it takes what is evaluated, and no slot is made

	// These serve lookups (lookup.go, chain.go). divert is nil, or takes each row that is evaluated.
	divert           func(row *rows.Row, withdraw bool)
	indexes, answers bool
	counted          batch.Contribution

	added, withdrawn batches
	old              oldRows
	rowPeak          rowPeak

	evaluation evaluator.Result
	given      batch.Contribution // of the present row
	start, end int64              // of the window whose bounds the fields hold
	made       int                // bytes of the keys and texts that the items of the present row have given
	event      rows.Event         // of the present row or item, if the input goes by it
	forms      []byte
	identity   []byte
	total      int // see Given
	sources    sourceSlab
	single     *crdt.Cell // of one row, for the Mirror
	encoded    []byte
}

// rowKeeper is a Relay's extra state if the rows are kept whole.
type rowKeeper struct {
	order        *plan.KeptOrder
	values, cell []byte       // scratch
	columns      []crdt.Value // the same
}

const (
	// maxRelayed bounds the bytes of the keys and texts of one row's items: each may repeat a large column of the row.
	maxRelayed = 32 << 20
	// itemBytes is about what a slot takes beside its key and its texts.
	itemBytes = 64

	maxListDepth = evaluator.MaxListDepth
)

// relayField says where a field of the next stage comes from.
type relayField struct {
	kind  fieldKind
	index int // among the row's key members or values
}

type fieldKind uint8

const (
	keyMember fieldKind = iota
	rowValue
	windowStart
	windowEnd
	listItem
	listRank
	eventOrder
)

// New returns the Relay of an edge, on one of that many shards.
func New(p *plan.Plan, e plan.Edge, fromShard keyspace.ShardID, shards int) *Relay {
	from, to, source := p.StageAt(e.From), p.StageAt(e.To), relayed
	switch {
	case to.IsIndex():
		return newIndexRelay(to.Helps, fromShard, shards)
	case to.Helps != nil:
		return newCopiesRelay(to.Helps, fromShard, shards)
	}
	source.Input = uint16(e.Input)
	k, err := evaluator.New(to, source, decode.Layout{})
	if err != nil {
		panic(fmt.Sprintf("relay: a relay to a stage that reads no stage: %v", err))
	}
	cells, in := to.Cells(), &to.Inputs[e.Input]
	ops := lists.Map(k.Aggregates(), func(a plan.Aggregate) crdt.Op { return a.Op })
	r := &Relay{evaluator: k, input: in, window: cells.Window.Placer(0), inherits: to.Inherits, from: fromShard, named: to.TakesNames(from, e.Input),
		added: newBatches(cells.Schema, shards), withdrawn: newBatches(cells.Schema, shards), evaluation: evaluator.Result{Args: make([]crdt.Value, k.Width())}}
	if k.Keeps() {
		r.keeper = &rowKeeper{order: to.Order}
	}
	r.tracer = newTracer(from, to, e.Input)
	r.peak = to.PeakFilterOf(e.Input)
	r.timed = to.Over() != nil || in.ByEventTime
	r.meets = len(to.Inputs) > 1 || to.Over() != nil
	r.positioner = newPositioner(to, e.Input)
	r.keys = to.Keys()
	r.keepsDue, r.getsDue = to.TellsDue && to.Selection() != nil, from.TellsDue
	r.dueAtEnd, r.delay = to.DatesRowsOf(from), e.Delay
	r.joins, r.strict = to.Needs().Pairs, p.SQLNulls && e.LikeTable
	r.given.Column = in.FirstAggregate
	if w := from.Cells().Window; w.Kind == keyspace.Session {
		r.gap = w.Size
	}
	for _, f := range in.Fields {
		r.fields = append(r.fields, relayFieldOf(from, f))
	}
	r.holdsKey = to.NamesHoldKeys()
	r.byItem = from.TellsEventsOf(in.Explode) && !slices.Contains(ops, crdt.OpCollect) // a list that is collected again keeps its order
	r.inverse = to.Sorts || !slices.ContainsFunc(ops, func(op crdt.Op) bool { return !op.Spec().Subtracts })
	for i, op := range ops {
		spec := op.Spec()
		r.ordered = r.ordered || spec.Picks != aggregate.NoRecord || spec.Takes.Ranks()
		if spec.Takes == aggregate.Number && spec.Subtracts && op != crdt.OpQuantile {
			r.sums = append(r.sums, i)
		}
	}
	r.inverse = r.inverse && len(r.sums) <= keyspace.MaxForms
	if !r.inverse {
		r.sums = nil
	}
	if r.inverse && to.Sorts {
		r.sorter = &sorter{cell: crdt.NewCell(cells.Schema), frequencies: to.Frequencies}
	}
	return r
}

// OnlyAdds promises that no row is ever withdrawn. Then values need no sorted slots.
func (r *Relay) OnlyAdds() { r.sorter = nil }

func relayFieldOf(from *plan.Stage, f plan.Field) relayField {
	member := slices.Index(from.Key, f.Name)
	switch {
	case f.Item:
		return relayField{kind: listItem}
	case f.Name == plan.Rank:
		return relayField{kind: listRank}
	case f.Name == plan.WindowStart:
		return relayField{kind: windowStart}
	case f.Name == plan.WindowEnd:
		return relayField{kind: windowEnd}
	case member >= 0:
		return relayField{keyMember, member}
	case f.Name == plan.Order:
		return relayField{kind: eventOrder}
	}
	return relayField{rowValue, slices.IndexFunc(from.Body.Columns(), func(c plan.RowColumn) bool { return c.Name == f.Name })}
}

// Add gathers what a row gives. It does not keep the row.
func (r *Relay) Add(row *rows.Row) { r.relay(row, false) }

// Size returns about how many bytes of memory the gathered slots take.
func (r *Relay) Size() int { return r.added.bytes + r.withdrawn.bytes + r.old.size() }

// Given returns the bytes of all keys and texts that rows have given so far, and itemBytes for each row or item. Unlike Size, it depends
// only on the rows.
func (r *Relay) Given() int { return r.total }

// Drain returns the slots that Add has gathered for a shard, in slot order, and forgets them.
func (r *Relay) Drain(shard keyspace.ShardID) []crdt.Delta { return r.added.drain(shard) }

// relay evaluates a row, or each item of its list.
func (r *Relay) relay(row *rows.Row, withdraw bool) {
	if r.answers {
		r.answer(row, withdraw)
		return
	}
	if r.gap > 0 && r.MaxSession > 0 && row.End-row.Start-r.gap > r.MaxSession {
		r.leaveOut(row, withdraw, "the session is longer than max_session")
		return
	}
	if r.input.ByEventTime && row.Time >= crdt.MaxTime-1 { // no record of its key has passed the aggregates' condition
		r.leaveOut(row, withdraw, "the row has no event time")
		return
	}
	r.load(row)
	if r.peak != nil && r.rowPeak.surpasses(row, evaluator.Height(r.peak, r.evaluator.Fields())) {
		return
	}
	if r.input.Explode == "" {
		r.relayOne(row, 0, withdraw)
		return
	}
	list, rank := r.evaluator.Fields()[0], 0
	if list.Kind() != crdt.KindList {
		if !list.IsNull() {
			r.leaveOut(row, withdraw, r.input.Explode+" is no list")
		}
		return
	}
	r.made = 0
	for item := range list.Items() {
		if rank++; r.made > maxRelayed {
			r.withhold(row, withdraw, rows.RowCut, fmt.Sprintf("the items of %s from number %d on: the keys and texts of those before take more than %d bytes",
				r.input.Explode, rank, maxRelayed))
			return
		}
		for i, f := range r.fields {
			switch f.kind {
			case listItem:
				r.evaluator.Fields()[i] = item
			case listRank:
				r.evaluator.Fields()[i] = crdt.Int(int64(rank))
			}
		}
		r.relayOne(row, rank, withdraw)
	}
}

// leaveOut tells of a row, unless it is withdrawn: that was told when it was added.
func (r *Relay) leaveOut(row *rows.Row, withdraw bool, why string) {
	if !withdraw && r.LeftOut != nil {
		r.LeftOut(row, why)
	}
}

// withhold is leaveOut for a row that is withheld.
func (r *Relay) withhold(row *rows.Row, withdraw bool, limit rows.Caveat, why string) {
	if !withdraw && r.Withheld != nil {
		r.Withheld(rows.Withheld{Key: row.Key, End: row.End, Limit: limit, Why: errors.New(why)})
	}
}

// load sets the fields that are the same for all items of a row.
func (r *Relay) load(row *rows.Row) {
	moved := row.Start != r.start || row.End != r.end
	r.start, r.end = row.Start, row.End
	for i, f := range r.fields {
		switch v := &r.evaluator.Fields()[i]; {
		case f.kind == keyMember:
			*v = row.KeyValues[f.index]
		case f.kind == rowValue:
			*v = row.Values[f.index]
		case f.kind == windowStart && moved:
			*v = boundOf(row.Start)
		case f.kind == windowEnd && moved:
			*v = boundOf(row.End)
		}
	}
}

func boundOf(ms int64) crdt.Value {
	if !times.InRange(ms) {
		return crdt.Null()
	}
	return crdt.Text(times.Text(ms))
}

// relayOne evaluates the fields. rank is that of their item, from 1, or 0 without explode.
func (r *Relay) relayOne(row *rows.Row, rank int, withdraw bool) {
	if r.input.ByEvent {
		r.loadEvent(row, rank)
	}
	passes, why, flaw := r.evaluator.EvaluateFields(&r.evaluation)
	if passes {
		made := r.made
		why = r.weigh()
		r.total += r.made - made + itemBytes
	}
	switch {
	case why != "" && (passes || flaw == evaluator.Oversized):
		r.withhold(row, withdraw, rows.RowCut, why)
		return
	case flaw == evaluator.Failing && r.strict:
		r.withhold(row, withdraw, rows.FailedExpression, why)
		return
	case why != "":
		r.leaveOut(row, withdraw, why)
		return
	case !passes:
		return
	case r.projector != nil:
		r.projector.give(row, rank)
		return
	case r.divert != nil:
		r.divert(row, withdraw)
		return
	case r.input.Sort != nil:
		r.findPosition(row, withdraw)
	}
	row = r.tracer.take(row, rank)
	shard := r.place(row, rank)
	if r.sorter == nil && r.Wants != nil && !r.Wants(shard, r.given.Slot) { // a sorter asks for each of its slots
		return
	}
	r.order(row, rank)
	r.give(shard, r.identity, withdraw)
}

// give withdraws or adds what is given to a shard.
func (r *Relay) give(shard keyspace.ShardID, identity []byte, withdraw bool) {
	switch {
	case withdraw:
		r.old.add(shard, &r.given, identity)
	case !r.old.cancel(shard, &r.given, identity):
		r.gather(&r.added, shard, identity)
	}
}

// loadEvent finds the event of a row or of one of its items. A row without one has its time.
func (r *Relay) loadEvent(row *rows.Row, rank int) {
	switch {
	case len(row.Events) == 0:
		r.event = rows.Event{row.Time}
	case r.byItem:
		r.event = row.Events[rank-1]
	default:
		r.event = row.Events[0]
	}
	if i := slices.Index(r.fields, relayField{kind: eventOrder}); i >= 0 {
		r.evaluator.Fields()[i] = crdt.Text(hex.EncodeToString(r.event.AppendTo(make([]byte, 0, rows.EventSize))))
	}
}

// weigh counts the bytes that the fields give, and returns why no slot can hold them, or nothing.
func (r *Relay) weigh() (why string) {
	r.made += len(r.evaluation.Key)
	if len(r.evaluation.Key) > record.MaxUserKey {
		return fmt.Sprintf("the key takes more than %d bytes", record.MaxUserKey)
	}
	room := maxListDepth
	if r.keeper != nil { // it keeps the values as one list
		room--
	}
	for _, v := range r.evaluation.Args {
		r.made += len(v.Text())
		if v.Kind() == crdt.KindList && v.DeeperThan(room) {
			return fmt.Sprintf("lists would nest more than %d deep", maxListDepth)
		}
	}
	return ""
}

// gather adds what is given to a shard's batch.
func (r *Relay) gather(into *batches, shard keyspace.ShardID, identity []byte) {
	if r.indexes {
		r.gatherIndexed(into, identity)
		return
	}
	b, c := into.at(shard), &r.given
	before := b.Size()
	if k := r.keeper; k != nil {
		k.values = crdt.AppendValues(k.values[:0], c.Values...)
		cell := record.Cell{Copies: 1, Values: k.values, Time: c.At.Time, Offset: c.At.Offset, Source: relayedEncoded}
		if r.keepsDue || (r.input.ByEvent && !r.joins) {
			cell.Source = crdt.AppendSource(nil, *r.sources.make(identity))
		}
		k.cell = cell.AppendTo(k.cell[:0], into.schema)
		b.Keep(c.Slot, k.cell)
	} else {
		c.At.Source = &relayed
		c.SetHash(xxh3.Hash(c.Slot.Key))
		if r.ordered {
			c.At.Source = r.sources.make(identity)
		}
		if r.Mirror != nil && r.Mirror.Follows(c.Slot.Time) {
			r.tellMirror(into, into.schema)
		}
		if r.sorter != nil {
			r.sorter.add(b, *c, func(s crdt.Slot) bool { return r.Wants == nil || r.Wants(shard, s) })
		} else {
			b.Add(c)
		}
	}
	into.bytes += b.Size() - before
}
