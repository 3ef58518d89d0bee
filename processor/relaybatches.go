package processor

import (
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// batches has a Batch for each shard that has got a slot.
type batches struct {
	schema *crdt.Schema
	of     []*Batch
	bytes  int
	spare  *spare
}

func newBatches(s *crdt.Schema, shards int) batches {
	return batches{schema: s, of: make([]*Batch, shards), spare: new(spare)}
}

func (b *batches) at(shard keyspace.ShardID) *Batch {
	if b.of[shard] == nil {
		b.of[shard] = NewBatch(b.schema)
		b.of[shard].spare = b.spare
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
