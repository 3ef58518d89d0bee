package read

import (
	"encoding/binary"
	"fmt"
	"testing"
)

// cursorsOver returns the answers of some shards, which have the rows of keys below n between them.
func cursorsOver(shards, n int) []*cursor {
	cursors := make([]*cursor, shards)
	for i := range cursors {
		cursors[i] = &cursor{parts: make(chan part, n/shards+1)}
	}
	rows := make([][]sortedRow, shards)
	for key := range uint32(n) {
		i := key * 2654435761 >> 8 % uint32(shards)
		if rows[i] = append(rows[i], sortedRow{key: binary.BigEndian.AppendUint32(nil, key)}); len(rows[i]) == 16 {
			cursors[i].parts <- part{rows: rows[i]}
			rows[i] = nil
		}
	}
	for i, c := range cursors {
		c.parts <- part{rows: rows[i]}
		close(c.parts)
	}
	return cursors
}

func TestTheRowsOfManyShardsComeInOrder(t *testing.T) {
	next := uint32(0)
	err := inOrder(t.Context(), cursorsOver(100, 5000), func(e sortedRow) error {
		if key := binary.BigEndian.Uint32(e.key); key != next {
			return fmt.Errorf("key %d in place of %d", key, next)
		}
		next++
		return nil
	})
	if err != nil || next != 5000 {
		t.Errorf("after %d rows: %v", next, err)
	}
}

// BenchmarkMergeShards should grow with no more than the logarithm of the shards.
func BenchmarkMergeShards(b *testing.B) {
	for _, shards := range []int{8, 64, 1024} {
		b.Run(fmt.Sprint("shards=", shards), func(b *testing.B) {
			cursors := cursorsOver(shards, max(b.N, 10*shards))
			b.ResetTimer()
			if err := inOrder(b.Context(), cursors, func(sortedRow) error { return nil }); err != nil {
				b.Fatal(err)
			}
		})
	}
}
