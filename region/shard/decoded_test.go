package shard

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestAKeptAdvanceStandsOnlyForItsOwnBytes(t *testing.T) {
	m := openMachine(t, twoRegions(), vfs.NewMem())
	defer closeMachine(t, m)
	source := sourceOf("a", 0)
	encoded := func(offset int64) []byte {
		return Encode(&Advance{crdt.Advance{Generation: catalog.GenerationOf(1, 1), Origin: "a",
			Ranges: []crdt.Range{{Source: source, From: crdt.FirstPoint(source, 0).Mark(), To: pointOf(source, "", offset, 10)}}}})
	}
	for offset := int64(1); offset <= 2*keptDecoded; offset++ {
		raw := encoded(offset)
		c, err := m.Decode(raw)
		if err != nil || !bytes.Equal(Encode(c), raw) {
			t.Fatalf("the Advance to offset %d is decoded as %+v: %v", offset, c, err)
		}
		if again, _ := m.DecodeHead(encoded(offset)); again != c {
			t.Errorf("the Advance to offset %d is decoded twice", offset)
		}
		for _, cut := range [][]byte{nil, raw[:len(raw)-1]} {
			if _, err := m.Decode(cut); !errors.Is(err, ErrCommand) {
				t.Errorf("%d of its %d bytes give %v", len(cut), len(raw), err)
			}
		}
	}
}
