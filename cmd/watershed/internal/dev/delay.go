package dev

import (
	"io"
	"time"
)

const (
	// delayedChunk is how much is read at once from a link with a delay. delayedChunks bounds the chunks that are on their way
	// in one direction of a connection.
	delayedChunk, delayedChunks = 32 << 10, 512
)

// timedChunk is one chunk, with the time when it arrives.
type timedChunk struct {
	at  time.Time
	b   []byte
	err error // how the direction ended; set in the last timedChunk
}

// copyDelayed copies like io.Copy, but everything arrives later by late. It keeps the order, and passes on how the stream ended.
func copyDelayed(to io.Writer, from io.Reader, late time.Duration) error {
	way, quit := make(chan timedChunk, delayedChunks), make(chan struct{})
	defer close(quit)
	go func() {
		for {
			b := make([]byte, delayedChunk)
			n, err := from.Read(b)
			select {
			case way <- timedChunk{time.Now().Add(late), b[:n], err}:
			case <-quit:
				return
			}
			if err != nil {
				return
			}
		}
	}()
	for p := range way {
		time.Sleep(time.Until(p.at))
		if len(p.b) > 0 {
			if _, err := to.Write(p.b); err != nil {
				return err
			}
		}
		if p.err == io.EOF {
			return nil
		}
		if p.err != nil {
			return p.err
		}
	}
	return nil
}
