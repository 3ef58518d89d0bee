package store

import (
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// Writes that come while a round is on its way to the disk share the next one, and none returns before that is written.
func TestSmallWritesShareARound(t *testing.T) {
	s := must(openTestLog(t.TempDir(), nil, func(err error) { panic(err) }))
	const shards = 4
	var writes sync.WaitGroup
	s.rounds.writing.Lock()
	for shard := range uint32(shards) {
		l := must(s.Shard(shard))
		writes.Go(func() {
			if err := l.StoreLog(&raft.Log{Index: 1, Term: 1, Data: []byte{byte(shard)}}); err != nil {
				t.Error(err)
			}
			if _, err := l.readRecord(1, new(raft.Log)); err != nil {
				t.Errorf("the write of shard %d returned before the store had it: %v", shard, err)
			}
		})
	}
	awaitCondition(t, "all to be in one round", func() bool {
		s.rounds.mu.Lock()
		defer s.rounds.mu.Unlock()
		return s.rounds.open != nil && len(s.rounds.open.logs) == shards
	})
	s.rounds.writing.Unlock()
	writes.Wait()
	for shard := range uint32(shards) {
		if command, _, err := s.Read(shard, 1); err != nil || len(command) != 1 || command[0] != byte(shard) {
			t.Errorf("shard %d has %x: %v", shard, command, err)
		}
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
