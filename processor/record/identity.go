package record

import (
	"bytes"
	"encoding/binary"

	"github.com/zeebo/xxh3"
)

// A deduplication moves a row to an earlier time when a record arrives after its duplicate, and so gives it another name in every
// later stage. A trace is what those names have in common: a hash of the deduplication's key. A time follows it, which is that of the
// row if the deduplication forgets its keys, and else 0.
//
// A late record can also change which records a match of a pattern begins and ends with. So a match's trace has the hash of its
// partition, the time of its first record, and its length, which is 0 in any other trace.
//
// A trace ends the names of intermediate stages, so it changes no order. It begins those of the last stage, so one seek finds all
// versions of a row.
const (
	traceMark    = "--"
	lengthDigits = 7
	traceSize    = HashSize + timeDigits + lengthDigits
)

// AppendTrace appends the trace of a key.
func AppendTrace(b, key []byte, time int64) []byte { return appendTimes(AppendHash(b, key), time, 0) }

// Stretch is the time from the first record of a match to its last one.
type Stretch struct{ First, Last int64 }

// AppendTraceOfMatch appends the trace of a match in the partition with a key.
func AppendTraceOfMatch(b, key []byte, s Stretch) []byte {
	return appendTimes(AppendHash(b, key), s.First, s.Last-s.First+1)
}

func appendTimes(b []byte, time, length int64) []byte {
	return appendDigits(appendTime(b, time), uint64(min(length, 1<<(6*lengthDigits)-1)), lengthDigits)
}

// AppendBranch appends the trace that a row's own becomes in one input of a stage, or in one item of its list.
func AppendBranch(b, trace []byte, input, rank int) []byte {
	var room [HashSize + 2*binary.MaxVarintLen64]byte
	of := binary.AppendUvarint(binary.AppendUvarint(append(room[:0], trace[:HashSize]...), uint64(input)), uint64(rank))
	return append(AppendHash(b, of), trace[HashSize:]...)
}

// EndWithTrace ends a name with a trace, which may be empty.
func EndWithTrace(name, trace []byte) []byte {
	if len(trace) == 0 {
		return name
	}
	return append(append(name, traceMark...), trace...)
}

// CutTrace splits a name that EndWithTrace has ended. The trace is nil if there is none.
func CutTrace(name []byte) (plain, trace []byte) {
	at := len(name) - traceSize
	if at < len(traceMark) || string(name[at-len(traceMark):at]) != traceMark || bytes.IndexByte(name[at:], '.') >= 0 { // a dot ends a region
		return name, nil
	}
	return name[:at-len(traceMark)], name[at:]
}

// endWithTraces ends the name of a pair, given the plain names and the traces of its records. A record without a trace never moves, so
// its name stands for one. The sum of the times moves as far as either record does. Of two matches, only the first is followed.
func endWithTraces(name []byte, names, traces [2][]byte) []byte {
	var time, length int64
	for i, trace := range traces {
		switch own := lengthIn(trace); {
		case trace == nil, own > 0 && length > 0:
			continue
		case own > 0:
			time, length = timeIn(trace), own
		case length == 0:
			time += timeIn(trace)
		}
		names[i] = trace[:HashSize]
	}
	return appendTimes(appendHash(append(name, traceMark...), xxh3.Hash128Seed(names[1], xxh3.Hash(names[0]))), time, length)
}

// Identity returns the prefix of a last stage's key that ends with the hash in its trace. It shares the key's bytes.
func Identity(key []byte) []byte {
	members, _ := Cut(key)
	end := min(len(members)+1+HashSize, len(key))
	return key[:end:end]
}

// TracedTime returns the time in the trace of a last stage's key.
func TracedTime(key []byte) int64 {
	_, name := Cut(key)
	return timeIn(name)
}

// TracedMatch returns the times in the trace of a last stage's key, and whether that is the trace of a match.
func TracedMatch(key []byte) (_ Stretch, ok bool) {
	_, name := Cut(key)
	first, length := timeIn(name), lengthIn(name)
	return Stretch{first, first + length - 1}, length > 0
}

func lengthIn(trace []byte) int64 {
	n, _ := cutDigits(trace[min(HashSize+timeDigits, len(trace)):], lengthDigits)
	return int64(n)
}

func timeIn(trace []byte) int64 {
	t, _ := cutDigits(trace[min(HashSize, len(trace)):], timeDigits)
	return int64(t) - timeZero
}
