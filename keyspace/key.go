package keyspace

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
)

// Rows of a shard's store, by the first byte of their keys:
//
//	's' name                                      the store's own: format, applied index and chain
//	'm' name                                      small values of the shard's state, named by their owner (MetaKey)
//	'o' raft index (8)                            what the shard keeps by applied index (PeerEntryKey)
//	'd' generation (16) | origin | copy (4) | time (8) | user key | class (2)      slots
//	'd' ... | time (8) | 0xff | user key | class (2) | part (1)                    parts of the sets of large slots
//
// Integers are big-endian. An origin is a length byte and the region's name. A time has its sign bit inverted, so that byte
// order is time order. User keys of one generation are the same number of self-delimiting values, so byte order is
// (time, key, class). One is a prefix of another only where a long decimal goes on with 0xff, which is above the first byte of any class.
const (
	rowSystem byte = 's'
	rowMeta   byte = 'm'
	rowOut    byte = 'o'
	rowData   byte = 'd'
)

const (
	// MaxUserKey is the greatest length of an encoded user key in bytes.
	MaxUserKey = 16 << 10
	// maxOrigin is the greatest length of a region's name.
	maxOrigin = 63

	generationSize = len(crdt.GenerationID{})
	timeSize       = 8
	classSize      = 2
)

// ErrKey marks bytes that are not a key of the store, or a name or user key that is too long.
var ErrKey = errors.New("malformed store key")

// Copy names one copy of one origin's slots of one generation. A state join fills a new copy and then switches to it.
// It is comparable.
type Copy struct {
	Generation crdt.GenerationID
	Origin     crdt.RegionID
	Number     uint32
	prefix     string // see Under
	filter     Filter // see Without; may be nil
}

// String returns generation/origin/number for messages.
func (c Copy) String() string { return fmt.Sprintf("%x/%s/%d", c.Generation, c.Origin, c.Number) }

// HasMembers reports whether a slot's key begins with the values of another key. Its bytes alone may go on with a longer decimal.
func HasMembers(key, members []byte) bool {
	return bytes.HasPrefix(key, members) && (len(key) == len(members) || key[len(members)] != 0xff)
}

// MetaKey returns the key of the small value whose name is the concatenation of the parts.
func MetaKey(name ...[]byte) []byte {
	n := 1
	for _, part := range name {
		n += len(part)
	}
	key := append(make([]byte, 0, n), rowMeta)
	for _, part := range name {
		key = append(key, part...)
	}
	return key
}

// PrefixRange returns the bounds of the keys that begin with prefix, which must not be all 0xff.
func PrefixRange(prefix []byte) (from, to []byte) { return prefix, successor(prefix) }

// PeerEntryKey returns the key of the small value kept for a Raft index. Byte order is index order.
func PeerEntryKey(index uint64) []byte { return binary.BigEndian.AppendUint64([]byte{rowOut}, index) }

// ParsePeerEntryKey returns the Raft index of a PeerEntryKey. It fails with ErrKey.
func ParsePeerEntryKey(key []byte) (uint64, error) {
	if len(key) != 9 || key[0] != rowOut {
		return 0, fmt.Errorf("%w: corrupt state store: the key %x of a cross-region replication entry can't be decoded", ErrKey, key)
	}
	return binary.BigEndian.Uint64(key[1:]), nil
}

// isMeta reports whether key is of a kind that callers may put and delete.
func isMeta(key []byte) bool { return len(key) > 0 && (key[0] == rowMeta || key[0] == rowOut) }

// appendGeneration appends the key prefix of all slots of a generation.
func appendGeneration(b []byte, g crdt.GenerationID) []byte {
	return append(append(b, rowData), g[:]...)
}

// appendCopy appends the key prefix of all slots of a copy.
func appendCopy(b []byte, c Copy) []byte {
	b = appendGeneration(b, c.Generation)
	b = append(b, byte(len(c.Origin)))
	b = append(b, c.Origin...)
	return binary.BigEndian.AppendUint32(b, c.Number)
}

// appendTime appends a time so that byte order is time order.
func appendTime(b []byte, t int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(t)^1<<63) }

func readTime(b []byte) int64 { return int64(binary.BigEndian.Uint64(b) ^ 1<<63) }

// appendTail appends what follows the time in a slot's key.
func appendTail(b []byte, s crdt.Slot) []byte {
	return binary.BigEndian.AppendUint16(append(b, s.Key...), s.Class)
}

// partsTag begins the tail of a part. No user key begins with it, so the parts of a time follow its slots, and are deleted with them.
const partsTag = 0xff

// appendPartTail appends what follows the time in the key of a slot's part.
func appendPartTail(b, tail []byte, part int) []byte {
	return append(append(append(b, partsTag), tail...), byte(part))
}

func isPartTail(tail []byte) bool { return len(tail) >= classSize+2 && tail[0] == partsTag }

// slotOfTail returns the slot at time whose key ends with tail. Its Key shares tail's bytes.
func slotOfTail(time int64, tail []byte) crdt.Slot {
	n := len(tail) - classSize
	return crdt.Slot{Time: time, Class: binary.BigEndian.Uint16(tail[n:]), Key: tail[:n:n]}
}

// AppendDataKey appends the key of a slot.
func AppendDataKey(b []byte, c Copy, s crdt.Slot) []byte {
	return appendTail(appendTime(appendCopy(b, c), s.Time), s)
}

// ParseDataKey decodes the key of a slot, or of one of its parts. The slot's Key shares key's bytes. It fails with ErrKey.
func ParseDataKey(key []byte) (c Copy, s crdt.Slot, err error) {
	bad := func() (Copy, crdt.Slot, error) {
		return Copy{}, crdt.Slot{}, fmt.Errorf("%w: corrupt state store: the key of a state entry can't be decoded", ErrKey)
	}
	b := key
	if len(b) < 1+generationSize+1 || b[0] != rowData {
		return bad()
	}
	c.Generation = crdt.GenerationID(b[1:])
	n, b := int(b[1+generationSize]), b[1+generationSize+1:]
	if n > maxOrigin || len(b) < n+4+timeSize+classSize {
		return bad()
	}
	c.Origin, b = crdt.RegionID(b[:n]), b[n:]
	c.Number, b = binary.BigEndian.Uint32(b), b[4:]
	tail := b[timeSize:]
	if isPartTail(tail) {
		tail = tail[1 : len(tail)-1]
	}
	if len(tail) > classSize+MaxUserKey {
		return bad()
	}
	return c, slotOfTail(readTime(b), tail), nil
}

// successor returns the least key above all keys that begin with prefix, which must not be all 0xff.
func successor(prefix []byte) []byte {
	end := bytes.Clone(prefix)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
	panic("keyspace: no key follows a prefix of 0xff only")
}
