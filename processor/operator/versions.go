package operator

import (
	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/times"
)

// versioner is an Operator's extra state for a table.
type versioner struct {
	join     *plan.Join // nil for a single table
	ownTimes bool       // see plan.HasOwnTimes
	class    uint16     // of the source's slots
	source   []byte     // scratch, for a rows.Revision or a rows.Place

	withholding    *plan.Patching // nil unless the values of rejected rows are withheld
	patch          crdt.Patch     // scratch for that,
	header, values []byte         // and its encoding
}

// newVersioner returns nil for an input that is no table.
func newVersioner(stage *plan.Stage, source crdt.Source, layout decode.Layout) *versioner {
	in := &stage.Inputs[source.Input]
	if !in.Table {
		return nil
	}
	t := &versioner{join: stage.Join(), ownTimes: plan.HasOwnTimes(in)}
	if t.ownTimes {
		t.class = rows.VersionClass(&source)
	}
	if p := stage.Patching(int(source.Input)); p != nil && p.Withholds && !layout.Private {
		t.withholding = p
	}
	return t
}

// looksUp reports whether the table keeps a version for each time.
func (t *versioner) looksUp() bool { return t.join != nil && t.join.Kind == plan.Lookup }

// placeVersion takes a counted version. before is the source's watermark before it. Within its source a version is ranked by
// the greatest time so far and its offset, so none is late, and a clock that steps back undoes no update.
func (o *Operator) placeVersion(offset int64, l *evaluator.Result, before int64) {
	o.slot, o.args, o.rank, o.version = crdt.Slot{Time: rows.VersionsTime, Key: l.Key}, l.Args, 0, l.Version
	if o.input.Envelope == plan.JobRows {
		return
	}
	o.version.Major, o.version.Minor = max(l.Decision.Time, times.Min), offset
	if o.input.Clock {
		o.placeTick(l.Decision.Time)
		return
	}
	if o.input.VersionsByTime {
		return
	}
	greatest := int64(times.Min)
	if before != crdt.MinTime {
		greatest = min(before, times.Max) + o.input.Bound
	}
	// A delete's time that is later than all before it is not that of the row which it deletes.
	fresh := before != crdt.MinTime && o.version.Major > greatest && o.input.Envelope == plan.Upsert
	o.version.Major = max(o.version.Major, greatest)
	if o.table.looksUp() {
		o.followSnapshot()
	}
	if fresh || o.version.Follows || !o.table.ownTimes {
		o.version.Since = o.version.Major
		o.version.Logged = false
	}
}

// placeTick ranks a counted record of the clock, which shows a time. A later tick wins whatever it shows, also in a new incarnation of the
// topic, so a clock can be corrected. A delete comes from another region, after that of the row was removed, and wins over all its ticks.
func (o *Operator) placeTick(time int64) {
	rank := int64(times.Max)
	if !o.version.Deletes {
		rank = int64(o.source.Incarnation)
		o.point.Peak = uint64(max(time, 0))
	}
	o.version.Major, o.version.Since = rank, rank
}

// These bound the bytes of a version that is kept several times, since all copies must fit in one Advance.
const maxTwice, maxThrice = 7 << 20, 4 << 20

// postponeLarge makes a version that is too large for its copies hold only from the latest of their times. It returns the doubt for that, or "".
func (o *Operator) postponeLarge() (doubt string) {
	v := &o.version
	if v.Snapshot && evaluator.SizeOf(o.args)+len(v.Patch) > maxThrice {
		v.Snapshot, doubt = false, "a snapshot's row has more than 4 MiB, so temporal joins find it only from the time of the snapshot"
	}
	if !o.table.looksUp() || v.Since >= v.Major || (v.Deletes && !v.Filtered) || evaluator.SizeOf(o.args)+len(v.Patch) <= maxTwice {
		return doubt
	}
	v.Since = v.Major
	return "a row of more than 7 MiB is out of order, so temporal joins find it only from the latest time in its partition"
}

// Override moves a kept version of a lookup to the greatest time of its source so far, and reports whether that is later than its own.
// It is kept there too, lest an earlier version of its row with a later time hide it for good.
func (o *Operator) Override(r *batch.Record) bool {
	if o.table == nil || !o.table.looksUp() || o.version.Since >= o.version.Major {
		return false
	}
	r.Slot.Key = rows.AppendVersionKey(r.Slot.Key[:len(o.slot.Key)], o.version.Major)
	r.Slot.Class |= rows.Override
	return true
}

// nameVersion returns the slot of a version, and the hash that chooses its shard.
func (o *Operator) nameVersion() (slot crdt.Slot, hash uint64) {
	k, join, key := o.namer, o.table.join, o.slot.Key
	if o.version.Sweeps && o.input.Truncates() {
		return o.nameTruncate(), 0
	}
	if o.version.Sweeps {
		return crdt.Slot{Time: rows.SweepsTime, Key: key}, 0
	}
	var id []byte
	if o.input.Envelope == plan.JobRows {
		key, id = key[:len(key)-record.HashSize], key[len(key)-record.HashSize:]
	}
	k.key = append(k.key[:0], key...)
	class := o.table.class
	if o.table.looksUp() {
		k.key = rows.AppendVersionKey(k.key, o.version.Since)
		if o.version.Logged {
			class |= rows.Override
		}
	} else {
		k.key = record.Open(k.key)
		if join != nil {
			k.key = record.AppendHead(k.key, o.input.Index, 0)
		}
		if id == nil {
			k.key = record.AppendHash(k.key, key)
		}
		k.key = record.Close(append(k.key, id...))
	}
	if len(key) == 0 {
		key = k.keys.ShardKey(k.key)
	}
	return crdt.Slot{Time: rows.VersionsTime, Key: k.key, Class: class}, xxh3.Hash(key)
}

// nameTruncate returns the slot of a truncate.
func (o *Operator) nameTruncate() crdt.Slot {
	key := rows.TruncateKey{Input: o.input.Index, Table: o.version.Place.Table, Class: o.table.class, Since: crdt.MinTime}
	if o.table.looksUp() {
		key.Since = o.version.Since
	}
	o.namer.key = key.AppendTo(o.namer.key[:0])
	return crdt.Slot{Time: rows.SweepsTime, Key: o.namer.key}
}

// versionCell returns the cell of a version.
func (o *Operator) versionCell() []byte {
	k, deletes := o.namer, o.version.Deletes || o.rank == evaluator.OldKeyRank
	c := rows.VersionCell(o.version.Major, o.version.Minor, deletes, k.values[:0])
	if o.input.FollowsSweeps && !o.version.Sweeps {
		o.version.Tag(&c)
	}
	if t := o.table; o.input.Truncates() {
		t.source = o.version.Place.AppendSource(t.source[:0], o.input.Index, o.version.Minor)
		c.Source = t.source
	} else if o.input.RanksRevisions && o.version.Revision != (rows.Revision{}) {
		if o.input.OrdersRevisions {
			t.source = o.version.Revision.AppendOrderedSource(t.source[:0], o.source.Region, o.version.Minor)
		} else {
			t.source = o.version.Revision.AppendSource(t.source[:0], o.source.Region)
		}
		c.Source = t.source
	}
	if !deletes || (o.version.Filtered && o.rank != evaluator.OldKeyRank) {
		c.Values, c.Patch = crdt.AppendValues(c.Values, o.args...), o.version.Patch
	}
	k.values = c.Values
	if o.version.Filtered && o.rank != evaluator.OldKeyRank && o.table.withholding != nil {
		o.table.withhold(&c)
	}
	if o.version.Marked && o.rank != evaluator.OldKeyRank && len(c.Patch) == 0 {
		c.Patch = filteredMark
	}
	c.Since = o.version.Since
	k.cell = c.AppendTo(k.cell[:0], k.schema)
	return k.cell
}

// withhold takes the values out of the cell of a rejected row.
func (t *versioner) withhold(c *record.Cell) {
	if c.ReadPatch(&t.patch) != nil { // it is the operator's own encoding
		c.Patch, c.Values = nil, nil
		return
	}
	t.withholding.Withhold(&t.patch)
	t.header, t.values = t.patch.AppendHeader(t.header[:0]), crdt.AppendValues(t.values[:0], t.patch.Values()...)
	c.Patch, c.Values = t.header, t.values
}

// filteredMark is the header of a version that Where rejects, if it keeps no values.
var filteredMark = crdt.EmptyPatchHeader()
