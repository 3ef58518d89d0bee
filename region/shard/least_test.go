package shard

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPassesGiveEachKeyOnceAndInOrderWithinTheirRoom(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var keys [][]byte
	for range 500 {
		keys = append(keys, []byte{byte(rng.IntN(20)), byte(rng.IntN(20))})
	}
	want := slices.CompactFunc(slices.SortedFunc(slices.Values(keys), bytes.Compare), bytes.Equal)
	for _, room := range []int{1, 400, 1 << 20} {
		l := leastOf[[]byte]{key: func(k []byte) []byte { return k }, size: keySize, clone: bytes.Clone, room: room}
		var got [][]byte
		err := l.each(func() error {
			for _, key := range keys {
				if l.add(key); len(l.items) > 1 && l.bytes > room {
					t.Fatalf("%d bytes are held in a room of %d", l.bytes, room)
				}
			}
			return nil
		}, func(key []byte) error {
			got = append(got, key)
			return nil
		})
		if err != nil || !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("a room of %d gives %v and %x, want %x", room, err, got, want)
		}
	}
}
