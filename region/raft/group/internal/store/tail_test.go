package store

import (
	"bytes"
	"testing"

	"github.com/hashicorp/raft"
)

// The tail has the newest entries of its size, and no older ones.
func TestTheTailCacheKeepsTheNewestEntriesThatFit(t *testing.T) {
	var recent tailCache
	var all []*raft.Log
	for i := uint64(10); i < 40; i++ {
		e := &raft.Log{Index: i, Data: bytes.Repeat([]byte{byte(i)}, tailBytes/10)}
		if i == 30 {
			e.Data = make([]byte, 2*tailBytes) // does not fit alone
		}
		recent.add([]*raft.Log{e}, tailBytes)
		all = append(all, e)
		size := 0
		for j := len(all) - 1; j >= 0; j-- {
			size += inMemory(all[j])
			var got raft.Log
			held := recent.get(all[j].Index, &got)
			if held != (size <= tailBytes) || held && (got.Index != all[j].Index || !bytes.Equal(got.Data, all[j].Data)) {
				t.Fatalf("after entry %d, entry %d is held: %t, %d", i, all[j].Index, held, got.Index)
			}
		}
	}
	if recent.get(9, new(raft.Log)) || recent.get(40, new(raft.Log)) {
		t.Error("entries that never were")
	}
}
