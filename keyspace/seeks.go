package keyspace

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// One seek in sampleSeeks is measured. It is a prime, since readers repeat short patterns of seeks.
	sampleSeeks = 31
	// The merger is woken for maxSamples, or once enoughMisses of them have missed the cache. While it is busy, further ones are dropped.
	enoughMisses, maxSamples = 32, 256
	// A block from the cache counts as a cachedShare-th of its size: it is not read, but it is searched, and its operand is merged.
	cachedShare = 16
	// Overlapping files are merged once seeks have wasted seekPrice times the bytes that the merge rewrites. In a backlog new files
	// soon lie over the result, so the price is higher.
	seekPrice, backlogSeekPrice = 2, 16
	// maxSeekMergeBytes bounds such a merge. It takes all that a file overlaps in the next level, so it needs more than maxMergeBytes.
	maxSeekMergeBytes = 4 * maxMergeBytes
)

// seekSample stands for seeks near a key, and the blocks that they have read.
type seekSample struct {
	key   []byte
	bytes int64
}

// seekSampler gathers the samples of a database. It is safe for concurrent use.
type seekSampler struct {
	enough chan struct{} // wakes the merger; may be nil
	seeks  atomic.Uint64

	mu      sync.Mutex
	samples []seekSample
	misses  int   // how many of them have missed the cache
	missed  int64 // bytes that seeks have lately read from files; each ingestion halves it
}

// due counts a seek, and reports whether it is to be measured.
func (s *seekSampler) due() bool { return s.seeks.Add(1)%sampleSeeks == 0 }

// seek is it.SeekGE.
func (s *seekSampler) seek(it iterator, key []byte) bool {
	if s.due() {
		return s.measure(it, key)
	}
	return it.SeekGE(key)
}

// get is getCopy.
func (s *seekSampler) get(snap snapshot, key []byte) ([]byte, error) {
	if !s.due() {
		return getCopy(snap, key)
	}
	it, err := newIterator(snap, key, keyRange{key, key}.end()) // only an iterator has statistics
	if err != nil {
		return nil, err
	}
	var value []byte
	if s.measure(it, key) {
		value, err = it.ValueAndErr()
		value = append([]byte{}, value...)
	}
	return value, errors.Join(err, it.Close())
}

func (s *seekSampler) measure(it iterator, key []byte) bool {
	missedBefore, cachedBefore := bytesReadBy(it)
	found := it.SeekGE(key)
	missed, cached := bytesReadBy(it)
	missed, cached = (missed-missedBefore)*sampleSeeks, (cached-cachedBefore)*sampleSeeks
	if missed+cached == 0 {
		return found
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.samples) < maxSamples {
		s.samples = append(s.samples, seekSample{bytes.Clone(key), missed + cached/cachedShare})
	}
	if missed > 0 {
		s.misses++
		s.missed += missed
	}
	if s.misses >= enoughMisses || len(s.samples) == maxSamples {
		clock.Wake(s.enough)
	}
	return found
}

// missMoreThan reports whether seeks read more from files than ingestions of a size write, and so read blocks repeatedly.
// Each ingestion calls it once.
func (s *seekSampler) missMoreThan(written int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.missed /= 2
	return s.missed > written
}

// take returns the samples since the last call.
func (s *seekSampler) take() []seekSample {
	s.mu.Lock()
	defer s.mu.Unlock()
	samples := s.samples
	s.samples, s.misses = nil, 0
	return samples
}

// waste has, by file number, the bytes that seeks would not have read if a file had been merged into those below it.
type waste map[uint64]int64

// charged returns the waste of the present files after some more samples. It also returns the key among those whose files have wasted most
// for their size, or nil if no files overlap at any.
func (w waste) charged(levels [][]tableFile, samples []seekSample) (next waste, worst []byte) {
	files := slices.Concat(levels...)
	next = waste{}
	for _, f := range files {
		if wasted := w[f.number]; wasted > 0 {
			next[f.number] = wasted
		}
	}
	most := 0.0
	for _, m := range samples {
		sought := overlapping(files, keyRange{m.key, m.key})
		if len(sought) < 2 {
			continue
		}
		for _, f := range sought[:len(sought)-1] {
			next[f.number] += m.bytes / int64(len(sought))
		}
		if ratio := float64(next.of(sought)) / float64(sizeOf(sought)); ratio > most {
			worst, most = m.key, ratio
		}
	}
	return next, worst
}

func (w waste) of(files []tableFile) (sum int64) {
	for _, f := range files {
		sum += w[f.number]
	}
	return sum
}

// paidFor returns the files that a compaction of one key rewrites, if they have wasted price times their size.
func (w waste) paidFor(levels [][]tableFile, key []byte, price int64) []tableFile {
	point := keyRange{key, key}
	top, span := chained(levels[0], point)
	files := append(top, rewrittenUnder(span, levels[1:], point)...)
	if size := sizeOf(files); size > maxSeekMergeBytes || w.of(files) < price*size {
		return nil
	}
	return files
}

// chained returns the files of level 0 that overlap some keys, also by way of each other, and the range that they span together.
func chained(level []tableFile, keys keyRange) (files []tableFile, span keyRange) {
	for {
		more := overlapping(level, keys)
		if len(more) == len(files) {
			return files, keys
		}
		files = more
		for _, f := range files {
			keys = keys.union(f.keyRange)
		}
	}
}

func overlapping(files []tableFile, keys keyRange) (found []tableFile) {
	for i := range files {
		if files[i].overlaps(keys) {
			found = append(found, files[i])
		}
	}
	return found
}

func sizeOf(files []tableFile) (sum int64) {
	for _, f := range files {
		sum += f.size
	}
	return sum
}
