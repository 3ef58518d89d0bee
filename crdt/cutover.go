package crdt

import (
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/format"
)

// Cutover says from which offset a source's records were judged by the rules of a format. The records before it were judged by those of
// an earlier release. It is zero if the rules have never changed under the source.
//
// An upgrade finds the shards at different offsets. A worker begins at the least of them, so it may count the records up to another
// shard's point otherwise than that shard has. There it takes that point over. So the cutover ends up at the greatest of the offsets,
// all shards have the same points from there on, and each record has counted once, by one of the two rules.
type Cutover struct {
	Format uint32
	Offset int64
}

// Follow notes that the next record is judged by the rules of a format. With 0, for a job that no upgrade has changed, it does nothing.
func (p *Point) Follow(rules uint32) {
	if rules != 0 && rules != max(p.Cutover.Format, format.Previous) {
		p.Cutover = Cutover{rules, p.Offset}
	}
}

// Agrees reports whether two points can follow the same records. Only those with one cutover must be equal for that.
func (p Point) Agrees(q Point) bool {
	if p.Cutover == q.Cutover {
		return p == q
	}
	return p.Offset == q.Offset && p.Chain == q.Chain
}

// Supersedes reports whether p takes the place of a point that it agrees with: earlier rules have held for longer on the way to p.
func (p Point) Supersedes(q Point) bool {
	if p.Cutover.Format != q.Cutover.Format {
		return p.Cutover.Format < q.Cutover.Format
	}
	return p.Cutover.Offset > q.Cutover.Offset
}

// AppendTo appends the cutover's encoding. It is for Watershed's own packages.
func (c Cutover) AppendTo(b []byte) []byte {
	return appendVarint(appendUvarint(b, uint64(c.Format)), c.Offset)
}

// ReadCutover reads what Cutover.AppendTo has written. It is for Watershed's own packages.
func ReadCutover(r *wire.Reader) Cutover {
	return Cutover{Format: uint32(r.UvarintTo(1<<32 - 1)), Offset: r.Varint()}
}
