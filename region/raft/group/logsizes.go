package group

import (
	"slices"
	"sync"
)

const (
	// entryOverhead is about what the log stores with each command: its key, term and checksums.
	entryOverhead = 48
	// spansKept is into how many spans the retained log is divided. It is longer than asked for by at most one of them.
	spansKept = 32
)

// logSizes knows where the latest bytes of a log begin. Entries differ in size by orders of magnitude, so a count can't tell.
// It is safe for concurrent use.
type logSizes struct {
	keep uint64 // bytes

	mu    sync.Mutex
	spans []logSpan // consecutive, the oldest first
	total uint64
}

// logSpan is the entries from an index up to the next span.
type logSpan struct{ first, bytes uint64 }

// add counts the next entry.
func (l *logSizes) add(index uint64, size int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.spans); n == 0 || l.spans[n-1].bytes >= l.keep/spansKept {
		l.spans = append(l.spans, logSpan{first: index})
	}
	l.spans[len(l.spans)-1].bytes += uint64(size) + entryOverhead
	l.total += uint64(size) + entryOverhead
	for len(l.spans) > 1 && l.total-l.spans[0].bytes >= l.keep {
		l.total -= l.spans[0].bytes
		l.spans = l.spans[1:]
	}
}

// keepFrom returns the first index to keep, of a log that begins at first. Entries from before the process began were not counted.
// It estimates them, once, from a sample whose sizes it gets from sizeOf.
func (l *logSizes) keepFrom(first uint64, sizeOf func(index uint64) int) uint64 {
	from, enough := l.oldest()
	if from <= first {
		return first
	}
	stride := (from-first)/(2*spansKept) + 1
	for !enough && from > first {
		entries := min(stride, from-first)
		size := uint64(sizeOf(from-1)) + entryOverhead
		// One large entry among small ones must not stand for so many that it ends the log.
		entries = min(entries, l.keep/spansKept/size+1)
		l.prepend(from, logSpan{from - entries, entries * size})
		from, enough = l.oldest()
	}
	return from
}

// oldest returns the first index that is counted, or 0, and whether enough bytes follow it.
func (l *logSizes) oldest() (index uint64, enough bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.spans) == 0 {
		return 0, false
	}
	return l.spans[0].first, l.total >= l.keep
}

// prepend adds a span that ends before an index, if that is still the first one counted.
func (l *logSizes) prepend(before uint64, span logSpan) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.spans[0].first == before {
		l.spans = slices.Insert(l.spans, 0, span)
		l.total += span.bytes
	}
}
