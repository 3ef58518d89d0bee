package bypass

import (
	"math/bits"
	"sync"

	"github.com/watershed-db/watershed/internal/borrowed"
)

// Buffers are kept by size, four sizes to each doubling. So a small response never holds a large buffer.
const minBuffer, maxBuffer = 1 << 8, 16 << 20

var buffers [4 * 32]sync.Pool

// class returns the largest size of buffers that is at most n, and its number.
func class(n int) (size, number int) {
	shift := bits.Len(uint(n)) - 3
	return n >> shift << shift, 4*shift + n>>shift&3
}

// Buffer returns a buffer of a length, with little more room. It may hold anything.
func Buffer(n int) []byte {
	if n > maxBuffer {
		return make([]byte, n)
	}
	below := max(n, minBuffer) - 1
	size, number := class(below)
	if b, ok := buffers[number+1].Get().(*[]byte); ok {
		return (*b)[:n]
	}
	return make([]byte, n, size+1<<(number/4))
}

// Recycle keeps a buffer for a later call of Buffer.
func Recycle(b []byte) {
	borrowed.Release(b)
	if cap(b) >= minBuffer && cap(b) <= maxBuffer {
		_, number := class(cap(b))
		buffers[number].Put(&b)
	}
}
