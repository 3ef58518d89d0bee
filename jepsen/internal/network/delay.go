package network

import (
	"bytes"
	"context"
	"io"
	"slices"
	"sort"
	"sync"
	"time"
)

// The bounds of a delayQueue. A packet beyond them is lost, as at a router whose buffer is full.
const (
	maxDelayedPackets = 1 << 15
	maxDelayedBytes   = 64 << 20
)

// A delayQueue writes packets when they are due. One goroutine and one timer serve the whole network.
type delayQueue struct {
	earlier chan struct{} // signals a new first packet

	mu      sync.Mutex
	packets []delayed // by due time, then by arrival
	bytes   int
}

type delayed struct {
	due    time.Time
	packet []byte
	w      io.Writer
}

func newDelayQueue(life *lifetime) *delayQueue {
	q := &delayQueue{earlier: make(chan struct{}, 1)}
	life.wg.Go(func() { q.run(life.ctx) })
	return q
}

func (q *delayQueue) add(due time.Time, packet []byte, w io.Writer) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.packets) == maxDelayedPackets || q.bytes+len(packet) > maxDelayedBytes {
		return
	}
	at := sort.Search(len(q.packets), func(i int) bool { return q.packets[i].due.After(due) })
	q.packets = slices.Insert(q.packets, at, delayed{due, bytes.Clone(packet), w})
	q.bytes += len(packet)
	if at == 0 {
		select {
		case q.earlier <- struct{}{}:
		default:
		}
	}
}

// take removes the first packet if it is due. If none is, it returns how long to wait.
func (q *delayQueue) take(now time.Time) (first delayed, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.packets) == 0 {
		return delayed{}, time.Hour
	}
	first = q.packets[0]
	if first.due.After(now) {
		return delayed{}, first.due.Sub(now)
	}
	q.packets[0] = delayed{}
	q.packets = q.packets[1:]
	q.bytes -= len(first.packet)
	return first, 0
}

func (q *delayQueue) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		first, wait := q.take(time.Now())
		if wait == 0 {
			_, _ = first.w.Write(first.packet) // a packet may be lost
			continue
		}
		timer.Reset(wait)
		select {
		case <-timer.C:
		case <-q.earlier:
		case <-ctx.Done():
			return
		}
	}
}
