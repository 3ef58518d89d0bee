package shard

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// KindTrim is the kind of Trim.
const KindTrim Kind = 150

const (
	// TrimSlots is the most slots that one Trim deletes, and that NextTrim reads.
	TrimSlots = 1 << 14
	// trimBytes is about the most that the keys of one Trim take.
	trimBytes = 1 << 20
)

// Trim deletes the obsolete versions (rows.History) of some rows of a lookup's table. The shard finds them itself, so a Trim that comes
// late or twice does no harm. It stays in its region: no row and no digest depends on it.
type Trim struct {
	Generation crdt.GenerationID
	Origin     crdt.RegionID
	Keys       [][]byte // primary keys, in order
}

func (c *Trim) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(append(b, c.Generation[:]...), c.Origin)
	return wire.AppendList(b, c.Keys, func(key, b []byte) []byte { return wire.AppendBytes(b, key) })
}

func (c *Trim) ReadBody(r *catalog.Reader) {
	c.Generation, c.Origin = r.Take16(), r.Region()
	c.Keys = wire.List(&r.Reader, TrimSlots, func() []byte { return r.Bytes(keyspace.MaxUserKey) }, bytes.Compare)
}

func (a *applier) trim(c *Trim) {
	g := a.st.generations[c.Generation]
	if g == nil {
		a.unknown()
		return
	}
	a.end(Duplicate, "")
	oldest, ok := rows.OldestLookup(g.Plan, g.Horizon)
	if !ok {
		return
	}
	obsolete, err := a.obsoleteVersions(g.Current(c.Origin), c.Keys, oldest)
	if err != nil {
		a.Fail(fmt.Errorf("find the old row versions to remove: %w", err))
	} else if len(obsolete) > 0 {
		a.Replaces = append(a.Replaces, Replace{Generation: g.ID, Origin: c.Origin, Copy: g.Copy(c.Origin), Deltas: obsolete})
		a.end(Applied, "")
	}
}

func (a *applier) obsoleteVersions(of keyspace.Copy, keys [][]byte, oldest int64) (list []crdt.Delta, err error) {
	view, err := a.View()
	if err != nil {
		return nil, err
	}
	it, err := view.Iter(of, rows.VersionsTime, rows.VersionsTime)
	if err != nil {
		return nil, err
	}
	h, current := rows.NewHistory(it, oldest), crdt.Slot{Time: rows.VersionsTime}
	for _, key := range keys {
		current.Key = rows.AppendVersionKey(append(current.Key[:0], key...), oldest)
		for ok := h.SeekGE(current); ok && len(list) < TrimSlots && bytes.HasPrefix(h.Slot().Key, key); ok = h.Next() {
			if h.Obsolete() {
				list = append(list, crdt.Delta{Slot: crdt.Slot{Time: rows.VersionsTime, Key: bytes.Clone(h.Slot().Key), Class: h.Slot().Class}})
			}
		}
	}
	return list, errors.Join(h.Err(), it.Close())
}

// NextTrim reads at most TrimSlots of an origin's versions, from the slot with the key from on. It returns the Trim for them, nil if none is
// obsolete, and the key to go on from, nil at the end.
func (s *Snapshot) NextTrim(g *Generation, origin crdt.RegionID, from []byte) (c *Trim, next []byte, err error) {
	oldest, ok := rows.OldestLookup(g.Plan, g.Horizon)
	if !ok {
		return nil, nil, nil
	}
	it, err := s.Iter(g.Current(origin), rows.VersionsTime, rows.VersionsTime)
	if err != nil {
		return nil, nil, err
	}
	var keys [][]byte
	h, read, size := rows.NewHistory(it, oldest), 0, 0
	for ok := h.SeekGE(crdt.Slot{Time: rows.VersionsTime, Key: from}); ok; ok = h.Next() {
		if read++; read > TrimSlots || size > trimBytes {
			next = bytes.Clone(h.Slot().Key)
			break
		}
		if h.Obsolete() && (keys == nil || !bytes.Equal(h.Key(), keys[len(keys)-1])) {
			keys, size = append(keys, bytes.Clone(h.Key())), size+len(h.Key())
		}
	}
	if keys != nil {
		c = &Trim{g.ID, origin, keys}
	}
	return c, next, errors.Join(h.Err(), it.Close())
}
