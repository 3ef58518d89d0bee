package trace

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"math"

	"github.com/watershed-db/watershed/crdt"
)

// mostOfRange bounds the traced records in one range of offsets.
const mostOfRange = 1024

// sample says which records of one source are traced in a generation: one of each block of offsets. It is the same on every node.
type sample struct {
	seed  [sha256.Size]byte
	block int64
}

func newSample(g crdt.GenerationID, s crdt.Source, oneIn int64) sample {
	return sample{sha256.Sum256(crdt.AppendSource(g[:], s)), oneIn}
}

// of returns the traced offset of the block with the given number.
func (s sample) of(block int64) int64 {
	x := binary.BigEndian.Uint64(s.seed[:]) + uint64(block)*0x9e3779b97f4a7c15 // SplitMix64
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return block*s.block + int64((x^x>>31)%uint64(s.block))
}

// within yields the traced offsets in [from, to).
func (s sample) within(from, to int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		first, end := max(from, 0)/s.block, min(to, math.MaxInt64-s.block)
		for block := first; block*s.block < end && block-first < mostOfRange; block++ {
			if offset := s.of(block); offset >= from && offset < to && !yield(offset) {
				return
			}
		}
	}
}

// traceID names the trace of one record.
type traceID [16]byte

func (s sample) trace(offset int64) traceID {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(s.seed[:], uint64(offset)))
	return traceID(sum[:16])
}

// span returns the id of the span at a place in the trace.
func (t traceID) span(place string) []byte {
	sum := sha256.Sum256(append(t[:], place...))
	return sum[:8]
}
