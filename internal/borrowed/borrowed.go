// Package borrowed finds code that keeps a buffer for longer than it was lent. In a test, a buffer is overwritten as it is released,
// so that such code fails at once, and not only when the buffer happens to be used again.
package borrowed

import "testing"

// Checked reports whether released buffers are overwritten.
func Checked() bool { return testing.Testing() }

// Release says that nobody may read b any more, and returns it empty.
func Release(b []byte) []byte {
	if Checked() && len(b) > 0 {
		b[0] = 0xfe // no UTF-8 has it
		for done := 1; done < len(b); done *= 2 {
			copy(b[done:], b[:done])
		}
	}
	return b[:0]
}
