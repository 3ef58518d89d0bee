package worker

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/batcher"
)

// sideCursor says which records of a source are in their side outputs. It is committed with them.
type sideCursor interface {
	has(m *sideRecord) bool
	add(m *sideRecord)
	// merge adds what a committed cursor says.
	merge(text string) error
	// encode leaves out what it can to stay within about so many bytes before base64.
	encode(most int) string
}

// offsetCursor is for records whose outcome depends on the log alone: all below it are written.
type offsetCursor int64

func (c *offsetCursor) has(m *sideRecord) bool { return m.offset < int64(*c) }
func (c *offsetCursor) add(m *sideRecord)      { *c = max(*c, offsetCursor(m.offset+1)) }
func (c *offsetCursor) encode(int) string      { return strconv.FormatInt(int64(*c), 10) }

func (c *offsetCursor) merge(text string) error {
	n, err := strconv.ParseInt(text, 10, 64)
	*c = max(*c, offsetCursor(n))
	return err
}

// ExpiredCursorVersion is the first byte of the cursor of a source's expired records.
const ExpiredCursorVersion = 1

// maxCursor bounds a cursor's bytes before base64. Kafka's default limit is 4,096 characters.
const maxCursor = 3000

// expiredCursor is for expired records. One offset is not enough for them: shards have their own horizons and points, and a record that is read
// again may have expired meanwhile.
type expiredCursor map[int][]expiredUpTo // by sideRecord.shardName

// maxShards exceeds the index of any shard.
const maxShards = 1 << 16

// shardName identifies a row's shard among those of all generations that share a cursor. The Original's go by their index.
func (m *sideRecord) shardName(row batcher.Horizon) int {
	index := int(keyspace.ShardOfHash(row.Hash, m.shards))
	if m.shards == m.originalShards {
		return index
	}
	return m.shards*maxShards + index
}

// isOn reports whether a row of the record belongs to the shard of a name.
func (m *sideRecord) isOn(name int, row batcher.Horizon) bool {
	shards := cmp.Or(name/maxShards, m.originalShards)
	return name%maxShards == int(keyspace.ShardOfHash(row.Hash, shards))
}

// expiredUpTo says that every record is written that a shard drops below an offset, in slots up to a horizon.
type expiredUpTo struct{ offset, horizon int64 }

func (u expiredUpTo) covers(v expiredUpTo) bool {
	return v.offset <= u.offset && v.horizon <= u.horizon
}

func (c expiredCursor) covers(shard int, v expiredUpTo) bool {
	return slices.ContainsFunc(c[shard], func(u expiredUpTo) bool { return u.covers(v) })
}

func (c expiredCursor) has(m *sideRecord) bool {
	for name := range c {
		for _, row := range m.expired.Shards {
			if m.isOn(name, row) && c.covers(name, expiredUpTo{m.offset + 1, m.expired.Time}) {
				return true
			}
		}
	}
	return false
}

func (c expiredCursor) add(m *sideRecord) {
	for _, h := range m.expired.Shards {
		c.put(m.shardName(h), expiredUpTo{m.offset + 1, h.Time})
	}
}

func (c expiredCursor) put(shard int, u expiredUpTo) {
	if !c.covers(shard, u) {
		c[shard] = append(slices.DeleteFunc(c[shard], u.covers), u)
	}
}

// encode lists the entries by falling offset, as differences. Some 700 fit in maxCursor. It leaves out the rest, whose records may be written twice if
// their shards have not accepted them yet.
func (c expiredCursor) encode(most int) string {
	type entry struct {
		shard int
		expiredUpTo
	}
	var all []entry
	for shard, list := range c {
		for _, u := range list {
			all = append(all, entry{shard, u})
		}
	}
	slices.SortFunc(all, func(a, b entry) int { return cmp.Or(cmp.Compare(b.offset, a.offset), cmp.Compare(a.shard, b.shard)) })
	b, last := []byte{ExpiredCursorVersion}, expiredUpTo{}
	for _, e := range all {
		if len(b) > most {
			break
		}
		b = binary.AppendVarint(binary.AppendVarint(binary.AppendUvarint(b, uint64(e.shard)), e.offset-last.offset), e.horizon-last.horizon)
		last = e.expiredUpTo
	}
	return base64.RawStdEncoding.EncodeToString(b)
}

var errCursor = errors.New("records that arrive after their window's `retention` can't be written to the side output topic: the position that Watershed committed to Kafka for that output is corrupt. Unless another program has changed that position, report this as a bug")

func (c expiredCursor) merge(text string) error {
	b, err := base64.RawStdEncoding.DecodeString(text)
	switch {
	case err != nil || len(b) == 0 || len(b) > 2*maxCursor:
		return errCursor
	case b[0] != ExpiredCursorVersion:
		return fmt.Errorf("records that arrive after their window's `retention` can't be written to the side output topic: the position committed to Kafka for that output has format version %d, but this build reads only version %d. Run the Watershed version that wrote it", b[0], ExpiredCursorVersion)
	}
	r, last := wire.Reader{B: b[1:]}, expiredUpTo{}
	for len(r.B) > 0 {
		shard := int(r.UvarintTo(maxShards * maxShards))
		if last = (expiredUpTo{last.offset + r.Varint(), last.horizon + r.Varint()}); r.Failed() {
			return errCursor
		}
		c.put(shard, last)
	}
	return nil
}
