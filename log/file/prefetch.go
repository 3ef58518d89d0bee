package file

import (
	"io"
	"sync"
)

const (
	// aheadSize is the size of the pieces that are unpacked ahead.
	aheadSize = 256 << 10
	// aheadPieces is how many of them there are.
	aheadPieces = 4
)

// prefetcher reads ahead on a goroutine of its own, so that unpacking and counting share the work of two processors.
type prefetcher struct {
	pieces  chan chunk
	free    chan []byte
	stop    chan struct{}
	stopped sync.Once
	done    chan struct{}
	// abandon says not to wait for the goroutine on Close: a read of standard input can't be interrupted.
	abandon bool
	closed  func() // ends what is read

	cur  chunk
	rest []byte
}

type chunk struct {
	b   []byte
	err error // after b
}

func readAhead(src io.Reader, closed func()) *prefetcher {
	a := &prefetcher{closed: closed, pieces: make(chan chunk, aheadPieces), free: make(chan []byte, aheadPieces), stop: make(chan struct{}),
		done: make(chan struct{})}
	for range aheadPieces {
		a.free <- make([]byte, aheadSize)
	}
	go a.run(src)
	return a
}

func (a *prefetcher) run(src io.Reader) {
	defer close(a.done)
	defer a.closed()
	for {
		var b []byte
		select {
		case b = <-a.free:
		case <-a.stop:
			return
		}
		n, err := 0, error(nil)
		for n < len(b) && err == nil {
			var m int
			m, err = src.Read(b[n:])
			n += m
		}
		a.pieces <- chunk{b[:n], err} // has room for all pieces there are
		if err != nil {
			return
		}
	}
}

// Read implements io.Reader.
func (a *prefetcher) Read(p []byte) (int, error) {
	for len(a.rest) == 0 {
		if a.cur.err != nil {
			return 0, a.cur.err
		}
		if a.cur.b != nil {
			a.free <- a.cur.b[:cap(a.cur.b)] // has room for all pieces there are
		}
		a.cur = <-a.pieces
		a.rest = a.cur.b
	}
	n := copy(p, a.rest)
	a.rest = a.rest[n:]
	return n, nil
}

// Close stops reading ahead.
func (a *prefetcher) Close() error {
	a.stopped.Do(func() { close(a.stop) })
	if !a.abandon {
		<-a.done
	}
	return nil
}
