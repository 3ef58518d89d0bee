package operator

import (
	"math"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// namer is an Operator's extra state if each record gets a slot of its own.
type namer struct {
	late     lateRule
	stage    *plan.Stage
	lateness int64
	keys     plan.Keys
	schema   *crdt.Schema
	bundles  bool
	idSize   int // see Evaluator.IDSize

	source    []byte // the operator's, encoded
	anyRegion []byte // with UniqueRows: the source that cells name, so that versions are compared by their rank alone

	key          []byte
	values, cell []byte
}

// lateRule says what becomes of a record whose own slice of time has closed.
type lateRule uint8

const (
	lateByWindows lateRule = iota // it counts in those of its windows that are open
	lateBySlice                   // it is late, though later windows read its slot
	neverLate                     // it goes into the slice of its source's watermark
)

func newNamer(stage *plan.Stage, source crdt.Source, idSize int) *namer {
	in, selects := &stage.Inputs[source.Input], stage.Selection()
	k := &namer{stage: stage, keys: stage.Keys(), schema: stage.Cells().Schema, bundles: stage.Bundles(int(source.Input)), idSize: idSize,
		source: crdt.AppendSource(nil, source)}
	if in.UniqueRows {
		k.anyRegion = crdt.AppendSource(nil, crdt.Source{Input: source.Input, Region: "-", Topic: "-"})
	}
	if selects == nil {
		return k
	}
	k.lateness = stage.LatenessOf(in)
	if in.Distinct != nil {
		k.source = crdt.AppendSource(nil, anySource(source.Input))
	}
	switch {
	case selects.Join != nil && selects.Join.Kind == plan.Interval:
		k.late = lateBySlice
	case selects.Join == nil && in.Unique == nil && !stage.Timed: // copies must meet in one slot
		k.late = neverLate
	}
	return k
}

// anySource stands for the source of a record of an input with Distinct, so that all its duplicates have the same cell.
func anySource(input uint16) crdt.Source { return crdt.Source{Input: input, Region: "a", Topic: "a"} }

// applyLateRule amends the place that w has given to a record of a time, at a watermark.
func (k *namer) applyLateRule(w *keyspace.Placer, time, watermark, slot int64, class uint16, ok bool) (int64, uint16, bool) {
	if k.stage.ClosedBy != nil && (!ok || class > 0) { // its slice has closed, and the window that counts it may be open
		closed := k.stage.Closed(watermark - k.lateness)
		if closed != crdt.MinTime {
			closed += k.lateness
		}
		slot, class, ok = w.Place(time, closed)
	}
	switch {
	case k.late == neverLate && !ok:
		return w.Place(watermark, watermark)
	case k.late == lateBySlice && class > 0:
		return slot, class, false
	}
	return slot, class, ok
}

// Kept sets r to the last judged record, which must have been counted. r is valid until the next one.
func (o *Operator) Kept(r *batch.Record) {
	if o.table != nil {
		r.Slot, r.KeyHash = o.nameVersion()
		r.Cell = o.versionCell()
		return
	}
	k, end := o.namer, len(o.slot.Key)-o.namer.idSize
	r.At = crdt.Order{Time: o.at, Source: o.source, Offset: o.point.Offset - 1}
	rank := o.rank
	if k.keys.BySource && o.input.Explode != "" { // a later explode adds a rank of its own, which must not sort among these
		rank++
	}
	k.values = crdt.AppendValues(k.values[:0], o.args...)
	key := record.Open(append(k.key[:0], o.slot.Key[:end]...))
	if k.bundles && len(k.values) <= record.MaxBundled {
		k.key = record.Close(record.AppendBundle(key, r.At, rank))
		r.Member, k.cell = record.AppendMember(k.cell[:0], r.At, k.values)
		r.Cell = nil
	} else {
		c := record.Cell{Copies: 1, Values: k.values, Time: o.at, Offset: r.At.Offset, Source: k.source}
		if o.input.Distinct != nil {
			c.Time, c.Offset = o.slot.Time-1, 0
			r.Distinct = true
		} else if o.flatRow.Named {
			o.orderVersions(&c)
		}
		key = record.AppendRank(o.appendID(record.AppendHead(key, int(o.source.Input), c.Time)), rank)
		if k.keys.ByGroup {
			key = record.AppendGroup(key, o.args, k.stage.Order.By)
		}
		k.key = record.Close(key)
		k.cell = c.AppendTo(k.cell[:0], k.schema)
		r.Cell = k.cell
	}
	shardKey := k.key[:end]
	if end == 0 || k.keys.Placed != 0 {
		shardKey = k.keys.ShardKey(k.key)
	}
	r.Slot, r.KeyHash = crdt.Slot{Time: o.slot.Time, Class: o.slot.Class, Key: k.key}, xxh3.Hash(shardKey)
}

// appendID appends the id of the last judged record to its name.
func (o *Operator) appendID(name []byte) []byte {
	if o.namer.idSize > 0 {
		return append(name, o.slot.Key[len(o.slot.Key)-record.HashSize:]...)
	}
	if o.flatRow.Named {
		return append(name, o.flatRow.ID[:]...)
	}
	return record.AppendPlace(name, o.source, o.point.Offset-1)
}

// orderVersions makes a cell that of the last judged flat row. A slot keeps the first of its records, which is then the highest version.
func (o *Operator) orderVersions(c *record.Cell) {
	c.Source = o.namer.anyRegion
	c.Offset = math.MaxInt64 - o.flatRow.Rank
	if stage := o.namer.stage; stage.Window.Kind == keyspace.Global && stage.TTL == 0 {
		c.Time = 0 // each region's record has its own timestamp, and nothing here depends on the time
	}
}
