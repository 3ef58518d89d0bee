package bypass

import "testing"

func TestABufferHasLittleMoreRoomThanWasAskedFor(t *testing.T) {
	for n := minBuffer; n < 1<<20; n += 1 + n/37 {
		for range 2 { // a new one, and perhaps one that was kept
			b := Buffer(n)
			if len(b) != n || cap(b) > n+n/2 {
				t.Fatalf("asked for %d bytes, got %d of %d", n, len(b), cap(b))
			}
			Recycle(b)
			Recycle(make([]byte, n-1))
		}
	}
}
