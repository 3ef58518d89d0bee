package keyspace

import "encoding/binary"

// PartSize is the least length of what AppendPart appends.
const PartSize = 3

// MaxForms bounds the forms of AppendPart.
const MaxForms = 128

// AppendPart makes the key of a later stage's slot: it appends the number of the feeding shard to a row's key. The slots of one key
// are neighbours, since the first byte is below 0xff.
//
// A feeding shard has a slot for each list of forms, which keep apart the values that crdt.Cell.Subtract could not tell apart. Their
// number comes last, so only CutPart knows where a part begins.
func AppendPart(key []byte, from ShardID, forms ...byte) []byte {
	return append(append(binary.BigEndian.AppendUint16(key, uint16(from)), forms...), byte(len(forms)))
}

// CutPart splits the key of a later stage's slot. ok is false if it is too short for one.
func CutPart(slotKey []byte) (key []byte, from ShardID, ok bool) {
	if s, sorted := CutSorted(slotKey); sorted {
		return s.Key, s.From, true
	}
	n := len(slotKey) - PartSize
	if n >= 0 {
		n -= int(slotKey[len(slotKey)-1])
	}
	if n < 0 {
		return slotKey, 0, false
	}
	return slotKey[:n:n], ShardID(binary.BigEndian.Uint16(slotKey[n:])), true
}
