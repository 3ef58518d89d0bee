package keyspace

import (
	"encoding/binary"

	"github.com/zeebo/xxh3"
)

// Sorted names a slot of a later stage that holds one value of one aggregate, which could not be subtracted from a cell with others.
// The slot's records are the rows of one feeding shard that have this value. A row's sorted slots follow its other parts:
//
//	row's key | 0xfe | column (2) | rank | hash of the cell (16) | feeding shard (2) | length of the rank (1) | 0xff
type Sorted struct {
	Key    []byte // of the row
	Column int
	// Rank sorts the values that the aggregate prefers to the front. Values with equal ranks are in no order.
	Rank []byte
	From ShardID
}

const (
	sortedStart = 0xfe // above the first byte of any feeding shard
	sortedEnd   = 0xff // above MaxForms

	sortedHead = 3 // bytes between the row's key and the rank
	sortedHash = 16
	sortedTail = 4 // bytes after the hash

	// maxRank is where ranks are cut, so that a sorted slot needs no more room after a key than a record's name does.
	maxRank = 224

	// Counter stands for the feeding shard in the slot whose records are the different values of a column.
	Counter ShardID = 0xffff
)

// AppendTo appends the key of the slot with a cell of one record.
func (s Sorted) AppendTo(b, cell []byte) []byte {
	rank := s.Rank[:min(len(s.Rank), maxRank)]
	hash := xxh3.Hash128(cell).Bytes()
	b = append(AppendColumn(b, s.Key, s.Column), rank...)
	b = binary.BigEndian.AppendUint16(append(b, hash[:]...), uint16(s.From))
	return append(b, byte(len(rank)), sortedEnd)
}

// AppendAfterRank appends what follows the keys of all slots with this one's rank, and precedes those of later ranks. It is for Watershed's
// own packages.
func (s Sorted) AppendAfterRank(b []byte) []byte {
	b = append(AppendColumn(b, s.Key, s.Column), s.Rank...)
	for range sortedHash + sortedTail + 1 {
		b = append(b, 0xff)
	}
	return b
}

// CounterKey returns the key of the Counter of the slot's column. It comes before the slots whose ranks are the keys of values.
func (s Sorted) CounterKey() []byte {
	return Sorted{Key: s.Key, Column: s.Column, Rank: []byte{0}, From: Counter}.AppendTo(nil, nil)
}

// HeightCounterKey is CounterKey for approx_distinct, which counts the registers of each height. It is for Watershed's own packages.
func (s Sorted) HeightCounterKey(height uint8) []byte {
	return Sorted{Key: s.Key, Column: s.Column, Rank: []byte{0, height}, From: Counter}.AppendTo(nil, nil)
}

// CountedHeight returns the height in a HeightCounterKey, or 0 for any other slot. It is for Watershed's own packages.
func (s Sorted) CountedHeight() uint8 {
	if s.From != Counter || len(s.Rank) != 2 {
		return 0
	}
	return s.Rank[1]
}

// The ranks of a topk with counters begin with these, so its CounterKey comes first, then the frequencies, and then the values.
const (
	frequencyRank = 1
	// CountedRank is the whole rank of such a value. It is for Watershed's own packages.
	CountedRank = 2
)

// FrequencyKey returns the key of the Counter that says how often topk has a value, given the value's key and that of any of its slots.
// The most frequent value sorts first, and then the least. It is for Watershed's own packages.
func (s Sorted) FrequencyKey(times uint64, value, slotKey []byte) []byte {
	rank := append(binary.BigEndian.AppendUint64([]byte{frequencyRank}, ^times), value[:min(len(value), maxRank)]...)
	rank = append(rank, 0) // the key of a decimal may begin with another
	return Sorted{Key: s.Key, Column: s.Column, Rank: rank, From: Counter}.AppendTo(nil, SortedValue(slotKey))
}

// IsFrequency reports whether the slot has a FrequencyKey. It is for Watershed's own packages.
func (s Sorted) IsFrequency() bool {
	return s.From == Counter && len(s.Rank) > 0 && s.Rank[0] == frequencyRank
}

// AppendColumn appends what the keys of a row's sorted slots of one column begin with.
func AppendColumn(b, key []byte, column int) []byte {
	return binary.BigEndian.AppendUint16(append(append(b, key...), sortedStart), uint16(column))
}

// CutSorted splits the key of a later stage's slot, and reports whether that is a sorted one. The result shares the key's bytes.
func CutSorted(slotKey []byte) (Sorted, bool) {
	tail := len(slotKey) - sortedTail
	if tail < 0 || slotKey[len(slotKey)-1] != sortedEnd {
		return Sorted{}, false
	}
	rank := tail - sortedHash - int(slotKey[len(slotKey)-2])
	head := rank - sortedHead
	if head < 0 || slotKey[head] != sortedStart {
		return Sorted{}, false
	}
	return Sorted{
		Key:    slotKey[:head:head],
		Column: int(binary.BigEndian.Uint16(slotKey[head+1:])),
		Rank:   slotKey[rank : tail-sortedHash],
		From:   ShardID(binary.BigEndian.Uint16(slotKey[tail:])),
	}, true
}

// SortedValue returns the beginning of a sorted slot's key that all feeding shards have in common.
func SortedValue(slotKey []byte) []byte { return slotKey[:len(slotKey)-sortedTail] }
