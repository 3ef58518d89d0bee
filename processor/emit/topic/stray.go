package topic

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/schemaregistry"
)

// movedHeader marks the tombstone of a stray. It deletes no row: that follows in the same transaction, with its present key.
const movedHeader = "moved"

const (
	// maxStrayBytes bounds the strays that one scan remembers, each with strayOverhead beside its keys.
	maxStrayBytes, strayOverhead = 128 << 20, 100
	// straysFor is how long a node remembers them. A repair needs them until it has written its last page.
	straysFor = 24 * time.Hour
)

// stray is a record in a topic of upserts that its row does not replace: it is in another partition, or its key has other bytes.
type stray struct {
	partition int32
	key       []byte
}

// strayBytes returns about the memory of a stray, from the lengths of its row's key and of its own.
func strayBytes(present, written int) int { return present + written + strayOverhead }

// strays are those of a topic, by the key that their row gets now. A scan finds them, and reports their rows as different. The outlet
// that then writes such a row deletes them, so tombstone and row have one transaction and one fence. It is safe for concurrent use.
type strays struct {
	mu     sync.RWMutex
	byKey  map[string][]stray
	expiry *time.Timer
	bytes  int
	memory budget.Reservation // for those
}

func (k *Opener) straysOf(topic string) *strays {
	s, _ := k.strays.LoadOrStore(topic, new(strays))
	return s.(*strays)
}

func (s *strays) replace(found map[string][]stray, memory budget.Memory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.memory.Release()
	s.byKey, s.bytes, s.memory = found, 0, budget.In(memory)
	for key := range found {
		s.bytes += s.bytesOf(key)
	}
	s.memory.Hold(s.bytes)
	if s.expiry != nil {
		s.expiry.Stop()
	}
	if len(found) > 0 {
		s.expiry = time.AfterFunc(straysFor, func() { s.replace(nil, nil) })
	}
}

// bytesOf returns about the memory of a key's strays. s.mu is held.
func (s *strays) bytesOf(key string) (n int) {
	for _, x := range s.byKey[key] {
		n += strayBytes(len(key), len(x.key))
	}
	return n
}

func (s *strays) of(key []byte) []stray {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byKey[string(key)]
}

func (s *strays) forget(keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		s.bytes -= s.bytesOf(key)
		delete(s.byKey, key)
	}
	if len(s.byKey) == 0 {
		s.byKey = nil // a map never shrinks
	}
	s.memory.Hold(s.bytes)
}

// deleteStrays appends a tombstone for each stray of a row's record. It is dated before that record, for consumers that order partitions by time.
func (o *outlet) deleteStrays(messages []log.Message, f *flatRows, row *log.Message) []log.Message {
	for _, s := range f.strays.of(row.Key) {
		before := cmp.Or(row.Timestamp, time.Now().UnixMilli()) - 1
		headers := append(o.headers(), crdt.Header{Key: movedHeader, Value: []byte("true")})
		messages = append(messages, log.Message{Topic: f.sink.Topic, Partition: s.partition, Timestamp: before, Key: s.key, Headers: headers})
		f.moved = append(f.moved, string(row.Key))
	}
	return messages
}

// strayFinder looks at the last record of each key in a scan.
type strayFinder struct {
	rows     *flatRows
	registry *schemaregistry.Catalog
	readers  map[int32]func([]byte) (encode.Key, bool) // by the id of a schema; nil if that is not one of Avro

	found  map[string][]stray
	bytes  int                // also of those that found has no room for
	memory budget.Reservation // for found
}

func newStrayFinder(rows *flatRows, registry *schemaregistry.Catalog, memory budget.Memory) *strayFinder {
	return &strayFinder{rows: rows, registry: registry, readers: map[int32]func([]byte) (encode.Key, bool){}, found: map[string][]stray{},
		memory: budget.In(memory)}
}

// add takes a record that is no tombstone. row has its name if the job has written it, and is nil otherwise.
func (s *strayFinder) add(ctx context.Context, partition int32, r *log.Record, row *rows.Row) error {
	key, ok, err := s.presentKey(ctx, r.Key, row)
	if !ok || (bytes.Equal(key, r.Key) && partitionOf(s.rows.keying.partitioner, key, s.rows.topic.Partitions) == partition) {
		return err
	}
	s.bytes += strayBytes(len(key), len(r.Key))
	if s.bytes <= maxStrayBytes {
		s.found[string(key)] = append(s.found[string(key)], stray{partition, bytes.Clone(r.Key)})
		s.memory.Hold(s.bytes)
	}
	return nil
}

// presentKey returns the key that a record's row gets now, and whether there can be such a row.
func (s *strayFinder) presentKey(ctx context.Context, written []byte, row *rows.Row) (_ []byte, ok bool, err error) {
	part := &s.rows.key
	var key encode.Key
	switch {
	case row != nil:
		b, misfit := part.Append(slices.Clip(part.header), row)
		return b, misfit == nil, nil
	case s.rows.sink.Flat.KeyFormat == "json":
		key, ok = part.ReadJSON(written)
	case part.Schema != nil:
		key, ok, err = s.readAvro(ctx, written)
	default:
		return written, written != nil, nil
	}
	if !ok {
		return nil, false, err
	}
	b, misfit := part.AppendKey(slices.Clip(part.header), key)
	return b, misfit == nil, nil
}

// maxKeySchemas bounds the ids that a scan asks the registry for. Keys of another format may only seem to have one.
const maxKeySchemas = 1000

func (s *strayFinder) readAvro(ctx context.Context, written []byte) (encode.Key, bool, error) {
	id, framed := schema.IDOf(written)
	if !framed {
		return nil, false, nil
	}
	read, known := s.readers[id]
	if !known && len(s.readers) < maxKeySchemas {
		theirs, err := avroSchemaOf(ctx, s.registry, id)
		if theirs != nil {
			read, err = s.rows.key.AvroReader(theirs)
		}
		if err != nil {
			return nil, false, err
		}
		s.readers[id] = read
	}
	if read == nil {
		return nil, false, nil
	}
	key, ok := read(written[schema.HeaderSize:])
	return key, ok, nil
}

// avroSchemaOf returns the schema of an id, or nil if the registry shows this node no such schema of Avro.
func avroSchemaOf(ctx context.Context, registry *schemaregistry.Catalog, id int32) (*schema.Schema, error) {
	if err := registry.LookUp(ctx, id); err != nil && !errors.Is(err, schemaregistry.ErrUnknown) && !errors.Is(err, schemaregistry.ErrDenied) {
		return nil, err
	}
	if found, _ := registry.Known(id); found.Schema != nil && found.Schema.Format == schema.Avro {
		return found.Schema, nil
	}
	return nil, nil
}
