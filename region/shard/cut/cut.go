// Package cut says which records the rows of a consistent job are made of, and chooses the next such set. It is pure.
// region/flow/consistency/DESIGN.md describes the protocol.
package cut

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Cut is the records that are below their partition's offset, and no later than their origin's time. It is immutable. The zero Cut has none.
//
// Offsets make it the same set on all shards, whenever records reach them. Times keep together what has happened together.
type Cut struct {
	Offsets catalog.Offsets
	Times   Times
	Events  *EventTime // nil unless the job CutsEventTime
	// Commits has an earlier time for the changes of an origin's database, where they end before its other records. So no other record's
	// timestamp can take a cut into a transaction.
	Commits Times
}

// ID names a Cut by its content, so no leader and no restore can give one name to two cuts. It is never 0.
type ID uint64

// ID returns the cut's name.
func (c Cut) ID() ID { return ID(max(xxh3.Hash(AppendEventTimes(c.AppendTo(nil), c.Events)), 1)) }

// Has reports whether a record belongs to the cut.
func (c Cut) Has(source crdt.Source, offset, time int64) bool {
	end, ok := c.Offsets.Of(source)
	return ok && offset < end && time <= c.Times.Of(source.Region)
}

// Covers reports whether the cut has all records of another one, whatever the logs hold.
func (c Cut) Covers(other Cut) bool {
	return c.Times.Cover(other.Times) && c.Events.covers(other.Events) && c.coversCommits(other) && lists.All(other.Offsets, func(at catalog.LogOffset) bool {
		end, ok := c.Offsets.Of(at.Log)
		return ok && end >= at.Offset
	})
}

// Max returns the least cut that covers both.
func (c Cut) Max(other Cut) Cut {
	both := Cut{Offsets: c.Offsets.Max(other.Offsets), Times: c.Times.Max(other.Times), Events: c.Events.Max(other.Events)}
	for _, x := range slices.Concat(c.Commits, other.Commits) {
		both = both.WithCommitTime(x.Origin, max(c.CommitTime(x.Origin), other.CommitTime(x.Origin)))
	}
	return both
}

// Without returns the cut without the records of an origin.
func (c Cut) Without(origin crdt.RegionID) Cut {
	c.Offsets = lists.Filter(c.Offsets, func(at catalog.LogOffset) bool { return at.Log.Region != origin })
	c.Times, c.Commits = c.Times.Without(origin), c.Commits.Without(origin)
	return c
}

// commitsMark precedes a cut's Commits. It is a length that no Times can have, so a cut without any is encoded as in format 19.
var commitsMark = binary.AppendUvarint(nil, maxOrigins+1)

// AppendTo appends the offsets and the times. AppendEventTimes appends the Events.
func (c Cut) AppendTo(b []byte) []byte {
	b = c.Offsets.AppendTo(b)
	if len(c.Commits) > 0 {
		b = c.Commits.AppendTo(append(b, commitsMark...))
	}
	return c.Times.AppendTo(b)
}

// Read decodes what AppendTo wrote.
func Read(r *catalog.Reader) Cut {
	c := Cut{Offsets: r.Offsets()}
	if rest, marked := bytes.CutPrefix(r.B, commitsMark); marked {
		r.B = rest
		c.Commits = ReadTimes(r)
		if len(c.Commits) == 0 {
			r.Fail("commit times that are written only if there are any")
		}
	}
	c.Times = ReadTimes(r)
	return c
}

// Times has a time for each of some origins, in their order. It is immutable.
type Times []Time

// Time is one origin's.
type Time struct {
	Origin crdt.RegionID
	At     int64
}

// maxOrigins bounds Times, and the origins of a Standing.
const maxOrigins = 1 << 10

func compareOrigins(a, b Time) int { return cmp.Compare(a.Origin, b.Origin) }

// Find returns an origin's time, if it has one.
func (t Times) Find(origin crdt.RegionID) (at int64, ok bool) {
	i, ok := slices.BinarySearchFunc(t, Time{Origin: origin}, compareOrigins)
	if !ok {
		return crdt.MinTime, false
	}
	return t[i].At, true
}

// Of returns an origin's time, or crdt.MinTime.
func (t Times) Of(origin crdt.RegionID) int64 {
	at, _ := t.Find(origin)
	return at
}

// With returns the times with another one for an origin.
func (t Times) With(origin crdt.RegionID, at int64) Times {
	next := append(t.Without(origin), Time{origin, at})
	slices.SortFunc(next, compareOrigins)
	return next
}

// Without returns the times of the other origins.
func (t Times) Without(origin crdt.RegionID) Times {
	return slices.DeleteFunc(slices.Clone(t), func(x Time) bool { return x.Origin == origin })
}

// Cover reports whether none of the times is before its origin's in others.
func (t Times) Cover(others Times) bool {
	return lists.All(others, func(x Time) bool { return t.Of(x.Origin) >= x.At })
}

// Max returns each origin's later time.
func (t Times) Max(others Times) Times {
	for _, x := range others {
		if at, ok := t.Find(x.Origin); !ok || at < x.At {
			t = t.With(x.Origin, x.At)
		}
	}
	return t
}

// Latest returns the greatest time, or crdt.MinTime.
func (t Times) Latest() int64 {
	latest := int64(crdt.MinTime)
	for _, x := range t {
		latest = max(latest, x.At)
	}
	return latest
}

// Earliest returns the least time, or crdt.MaxTime.
func (t Times) Earliest() int64 {
	earliest := int64(crdt.MaxTime)
	for _, x := range t {
		earliest = min(earliest, x.At)
	}
	return earliest
}

// AppendTo appends the encoding.
func (t Times) AppendTo(b []byte) []byte {
	return wire.AppendList(b, t, func(x Time, b []byte) []byte { return binary.AppendVarint(wire.AppendBytes(b, x.Origin), x.At) })
}

// ReadTimes decodes what Times.AppendTo wrote.
func ReadTimes(r *catalog.Reader) Times {
	return wire.List(&r.Reader, maxOrigins, func() Time { return Time{r.Region(), r.Varint()} }, compareOrigins)
}
