package network

import (
	"context"
	"io"
	"sync"
	"time"
)

// A lifetime owns goroutines and files, and ends them together.
type lifetime struct {
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

func newLifetime() *lifetime {
	ctx, cancel := context.WithCancel(context.Background())
	return &lifetime{ctx: ctx, cancel: cancel}
}

// own closes c when the lifetime ends. The function that it returns closes c earlier.
func (l *lifetime) own(c io.Closer) (release func()) {
	l.wg.Add(1)
	release = sync.OnceFunc(func() {
		_ = c.Close()
		l.wg.Done()
	})
	stop := context.AfterFunc(l.ctx, release)
	return func() {
		stop()
		release()
	}
}

func (l *lifetime) end() {
	l.cancel()
	l.wg.Wait()
}

// waitUntil waits for t. It reports false if ctx ends first.
func waitUntil(ctx context.Context, t time.Time) bool {
	if d := time.Until(t); d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
