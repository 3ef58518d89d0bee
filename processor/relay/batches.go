package relay

import (
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/batch"
)

// batches has a Batch for each shard that has got a slot.
type batches struct {
	schema *crdt.Schema
	of     []*batch.Batch
	bytes  int
	spare  *batch.Spare
}

func newBatches(s *crdt.Schema, shards int) batches {
	return batches{schema: s, of: make([]*batch.Batch, shards), spare: new(batch.Spare)}
}

func (b *batches) at(shard keyspace.ShardID) *batch.Batch {
	if b.of[shard] == nil {
		b.of[shard] = batch.New(b.schema)
		b.of[shard].Spare = b.spare
	}
	return b.of[shard]
}

func (b *batches) drain(shard keyspace.ShardID) []crdt.Delta {
	batch := b.of[shard]
	if batch == nil || batch.Len() == 0 {
		return nil
	}
	b.bytes -= batch.Size()
	return batch.Drain()
}

// sourceSlab makes the sources of rows, several in one allocation. A cell may keep any of them, so none is used twice.
type sourceSlab struct {
	free   []crdt.Source
	topics []byte
}

// One source that a cell keeps holds its whole slab in memory, so slabs are small.
const slabSources, slabBytes = 16, 512

func (s *sourceSlab) make(topic []byte) *crdt.Source {
	if len(s.free) == 0 {
		s.free = make([]crdt.Source, slabSources)
	}
	if len(topic) > cap(s.topics)-len(s.topics) {
		s.topics = make([]byte, 0, max(slabBytes, len(topic)))
	}
	source, start := &s.free[0], len(s.topics)
	s.free, s.topics = s.free[1:], append(s.topics, topic...)
	source.Region, source.Topic = relayed.Region, unsafe.String(&s.topics[start], len(topic))
	return source
}
