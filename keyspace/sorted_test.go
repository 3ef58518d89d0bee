package keyspace

import (
	"bytes"
	"testing"
)

func FuzzSortedKeys(f *testing.F) {
	f.Add([]byte{}, []byte{sortedEnd}, uint16(0))
	f.Add([]byte("key"), bytes.Repeat([]byte{sortedEnd}, 2*maxRank), uint16(300))
	f.Fuzz(func(t *testing.T, key, rank []byte, n uint16) {
		CutPart(rank) // of any bytes
		slotKey := Sorted{Key: key, Column: int(n), Rank: rank, From: ShardID(n)}.AppendTo(nil, rank)
		s, ok := CutSorted(slotKey)
		if !ok || !bytes.Equal(s.Key, key) || !bytes.HasPrefix(rank, s.Rank) || s.Column != int(n) || s.From != ShardID(n) || len(slotKey) > len(key)+256 {
			t.Errorf("%x is cut into %+v", slotKey, s)
		}
		if _, ok := CutSorted(AppendPart(key, ShardID(n), rank[:min(len(rank), MaxForms)]...)); ok {
			t.Error("a part is taken for a sorted slot")
		}
	})
}
