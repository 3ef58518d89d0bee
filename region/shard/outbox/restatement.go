package outbox

import (
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// MaxOffsets bounds the partitions of a topic in a Restatement.
const MaxOffsets = 1 << 14

// maxRestatements bounds those of an outbox, which has at most three for each topic and other region.
const maxRestatements = 1 << 10

// Restatement records that consumers of an upsert topic may have come from another region's copy of it, with rows that this region's
// copy would never correct. The leader writes the current row, or a tombstone, for each key that the other copy has from the offsets
// Theirs on and that this copy lacks from the offsets Ours on. See region/flow/emission/DESIGN.md.
//
// Unlike a PendingRepair, it does not mean that the sink is wrong. So it holds back neither batches nor retention.
type Restatement struct {
	Region crdt.RegionID
	Topic  string
	// Outage says that no group is known to have moved, but the region was unreachable. There are no offsets then, and of the other
	// copy only tombstones count.
	Outage bool
	// Frozen says that this copy may lack rows that are frozen. The leader copies the last record of each key that only the other
	// copy has, in one pass. There are no offsets.
	Frozen bool
	// Theirs and Ours have an offset for each partition. One that is missing is 0. The slices are never modified.
	Theirs, Ours []int64

	// Asked is the log index of the last change. A pass that began before it does not count.
	Asked uint64
	// Confirming says that the first of the two passes is done.
	Confirming bool
}

// SameSubject reports whether an outbox merges two restatements into one.
func (x Restatement) SameSubject(y Restatement) bool {
	return x.Region == y.Region && x.Topic == y.Topic && x.Outage == y.Outage && x.Frozen == y.Frozen
}

// Moved reports whether the restatement is for a group that has moved.
func (x Restatement) Moved() bool { return !x.Outage && !x.Frozen }

// askRestatement adds a restatement, or widens a pending one so that it serves the consumers of both.
func (s *Step) askRestatement(x Restatement) {
	x.Asked, x.Confirming = s.Index, false
	list := slices.Clone(s.Restatements)
	switch i := slices.IndexFunc(list, x.SameSubject); {
	case s.Role == Standby && s.Attempt == Attempt{}:
		s.Duplicate("another generation writes the topic")
		return
	case s.Role == Standby || s.Role.Waits():
		s.Refuse("the topic is being handed to other shards")
		return
	case i >= 0:
		x.Theirs = mergeOffsets(x.Theirs, list[i].Theirs, func(a, b int64) int64 { return min(a, b) })
		x.Ours = mergeOffsets(x.Ours, list[i].Ours, func(a, b int64) int64 { return max(a, b) })
		list[i] = x
	case len(list) == maxRestatements:
		s.Refuse("%d restatements are pending", len(list))
		return
	default:
		list = append(list, x)
	}
	s.Changed, s.Restatements = true, list
}

func mergeOffsets(a, b []int64, pick func(a, b int64) int64) []int64 {
	if len(a) < len(b) {
		a, b = b, a
	}
	merged := make([]int64, len(a))
	copy(merged, b)
	for i := range merged {
		merged[i] = pick(merged[i], a[i])
	}
	return merged
}

// endRestatementPass counts a pass, and removes the restatement after the last.
func (s *Step) endRestatementPass(asked uint64) {
	list := slices.Clone(s.Restatements)
	switch i := slices.IndexFunc(list, func(x Restatement) bool { return x.Asked == asked }); {
	case i < 0:
		s.Duplicate("the pass is out of date")
		return
	case list[i].Confirming || list[i].Frozen:
		list = slices.Delete(list, i, i+1)
	default:
		list[i].Asked, list[i].Confirming = s.Index, true
	}
	s.Changed, s.Restatements = true, list
}

// Restates reports whether an entry of a shard's log is a step of a restatement.
func Restates(c Body) bool {
	repair, ok := bare(c).(*Repair)
	return ok && (repair.Step == RepairRestate || repair.Step == RepairRestated)
}

// CopiesFrozen reports whether an entry of a shard's log requests the frozen rows of another region.
func CopiesFrozen(c Body) bool {
	repair, ok := bare(c).(*Repair)
	return ok && repair.Restatement.Frozen
}

// The kinds of restatements. The numbers are stored on disk.
const (
	ofMove = iota
	ofOutage
	ofFrozen
)

func (x Restatement) kind() uint64 {
	switch {
	case x.Frozen:
		return ofFrozen
	case x.Outage:
		return ofOutage
	}
	return ofMove
}

func (x Restatement) append(b []byte) []byte {
	b = wire.AppendBytes(wire.AppendBytes(b, x.Region), x.Topic)
	for _, offsets := range [][]int64{x.Theirs, x.Ours} {
		b = wire.AppendList(b, offsets, func(offset int64, b []byte) []byte { return binary.AppendVarint(b, offset) })
	}
	return wire.AppendBool(wire.AppendNumbers(b, x.Asked, x.kind()), x.Confirming)
}

func readRestatement(r *catalog.Reader) Restatement {
	x := Restatement{
		Region: r.Region(), Topic: r.Text(MaxOutletName),
		Theirs: wire.List(&r.Reader, MaxOffsets, r.Varint, nil), Ours: wire.List(&r.Reader, MaxOffsets, r.Varint, nil),
		Asked: r.Uvarint(),
	}
	kind := r.UvarintTo(ofFrozen)
	x.Outage, x.Frozen, x.Confirming = kind == ofOutage, kind == ofFrozen, r.Bool()
	return x
}
