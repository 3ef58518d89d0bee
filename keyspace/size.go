package keyspace

import (
	"errors"
	"strings"
	"sync"
)

// BytesOf estimates the size of some copies' slots, in files and in memory.
func (s *Store) BytesOf(copies ...Copy) (bytes uint64, err error) {
	s.mu.Lock()
	if err := s.usableLocked(); err != nil {
		s.mu.Unlock()
		return 0, err
	}
	e := s.mu.engine.acquire()
	for _, c := range copies {
		bytes += s.mu.active.bytesOf(c)
		for _, t := range s.mu.frozen {
			bytes += t.bytesOf(c)
		}
	}
	s.mu.Unlock()
	for _, c := range copies {
		used, err := dbOf(e).EstimateDiskUsage(PrefixRange(appendCopy(nil, c)))
		if err != nil {
			return 0, errors.Join(err, e.release())
		}
		bytes += used + e.unflushed.of(c)
	}
	return bytes, e.release()
}

// BytesUnder estimates the size of the small values whose keys begin with a prefix of at most 64 bytes. It leaves out what the store
// has yet to write to its database; see Options.MaxAge.
func (s *Store) BytesUnder(prefix []byte) (uint64, error) {
	s.mu.Lock()
	if err := s.usableLocked(); err != nil {
		s.mu.Unlock()
		return 0, err
	}
	e := s.mu.engine.acquire()
	s.mu.Unlock()
	used, err := dbOf(e).EstimateDiskUsage(PrefixRange(prefix))
	return used + e.unflushed.under(prefix), errors.Join(err, e.release())
}

func (t *memtable) bytesOf(c Copy) uint64 {
	if ct := t.copies[c]; ct != nil {
		return uint64(ct.size())
	}
	return 0
}

// Small values have too many keys to count each, so one key stands for each sampleBytes of them. A sample keeps sampleKey bytes of its key.
const sampleBytes, sampleKey = 8 << 10, 64

// unflushed counts what batches have written since the database's last flush. The database estimates only its files.
type unflushed struct {
	mu    sync.Mutex
	bytes map[Copy]uint64

	samples   []sample
	unsampled uint64 // bytes of small values since the last sample
}

type sample struct {
	key   string
	bytes uint64
}

func (u *unflushed) add(tables []*memtable, meta *metaTable) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.bytes == nil {
		u.bytes = map[Copy]uint64{}
	}
	for _, t := range tables {
		for c := range t.copies {
			u.bytes[c] += t.bytesOf(c)
		}
	}
	for _, op := range meta.log {
		u.unsampled += uint64(len(op.key) + len(op.value))
		if u.unsampled >= sampleBytes {
			key := strings.Clone(op.key[:min(len(op.key), sampleKey)]) // which must not keep the memtable alive
			u.samples = append(u.samples, sample{key, u.unsampled - u.unsampled%sampleBytes})
			u.unsampled %= sampleBytes
		}
	}
}

func (u *unflushed) under(prefix []byte) (bytes uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, s := range u.samples {
		if strings.HasPrefix(s.key, string(prefix)) {
			bytes += s.bytes
		}
	}
	return bytes
}

func (u *unflushed) of(c Copy) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.bytes[c]
}

func (u *unflushed) reset() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.bytes, u.samples = nil, nil
}
