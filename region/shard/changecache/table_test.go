package changecache

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestATableHasEachKeysLastGroupOrSaysThatItLacksIt(t *testing.T) {
	for _, most := range []int{16 << 10, 1 << 30} {
		random, want := rand.New(rand.NewPCG(1, 2)), map[string]group{}
		x := &table{whole: true, first: maxSegments - 3}
		x.room = func(more int) bool { return x.size()+more <= most }
		for i := range 50_000 {
			key := fmt.Append(nil, random.IntN(3000))
			if got, known := x.get(key); known && !bytes.Equal(got, want[string(key)]) || !known && !x.lost {
				t.Fatalf("key %s has %x (known: %v), want %x", key, got, known, want[string(key)])
			}
			g := bytes.Repeat([]byte{byte(i)}, []int{0, 0, 10, 12, 130}[random.IntN(5)])
			x.put(key, g)
			want[string(key)] = g
		}
		if x.lost != (most < 1<<20) || x.capacity > 3*x.live+4*minSegment {
			t.Errorf("with room for %d bytes, it takes %d for entries of %d; keys are lost: %v", most, x.capacity, x.live, x.lost)
		}
	}
}

func TestAnUpdateSparesAnotherKeyWithTheSameHash(t *testing.T) {
	var first, second []byte
	for i, seen := 0, map[uint32][]byte{}; first == nil; i++ {
		second = fmt.Append(nil, i)
		first, seen[hashOf(second)] = seen[hashOf(second)], second
	}
	x := &table{whole: true, room: func(int) bool { return true }}
	x.put(first, group("first"))
	x.update(second, func(before group) group { return append(group("second"), before...) })
	for key, want := range map[string]string{string(first): "first", string(second): "second"} {
		if got, _ := x.get([]byte(key)); string(got) != want {
			t.Errorf("key %s has %q, want %q", key, got, want)
		}
	}
}
