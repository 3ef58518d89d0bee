package keyspace

import (
	"errors"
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

func (t *memtable) bytesOf(c Copy) uint64 {
	if ct := t.copies[c]; ct != nil {
		return uint64(ct.size())
	}
	return 0
}

// unflushed counts what batches have written to each copy since the database's last flush. The database estimates only its files.
type unflushed struct {
	mu    sync.Mutex
	bytes map[Copy]uint64
}

func (u *unflushed) add(tables []*memtable) {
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
}

func (u *unflushed) of(c Copy) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.bytes[c]
}

func (u *unflushed) reset() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.bytes = nil
}
