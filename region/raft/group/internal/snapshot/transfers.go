package snapshot

import (
	"sync"
	"sync/atomic"
	"time"
)

// SendsAtOnce is how many snapshots a node sends at a time.
const SendsAtOnce = 2

// Stats counts what a node's groups have done with snapshots.
type Stats struct {
	Made, Installed, Failed uint64 // made here; sent and installed elsewhere; not sent
	Sent, Reused            uint64 // bytes of files that went to followers; that those had already
	Resumed                 uint64 // transfers that resumed after an interruption
	Sending                 int64  // transfers that have their turn
	Waiting                 int64  // transfers that wait for a turn or are in progress
}

// Transfers is what a node's groups share for sending files of snapshots.
type Transfers struct {
	slots chan struct{}
	rate  int64 // bytes a second, 0 for no bound
	pace  struct {
		sync.Mutex
		next time.Time // when more may be sent
	}
	made, installed, failed, sent, reused, resumed atomic.Uint64
	waiting                                        atomic.Int64
}

// NewTransfers returns transfers that send at most rate bytes a second; 0 is no bound.
func NewTransfers(rate int64) *Transfers {
	return &Transfers{slots: make(chan struct{}, SendsAtOnce), rate: rate}
}

// CountMade counts a snapshot that was made on this node.
func (t *Transfers) CountMade() { t.made.Add(1) }

// Stats returns what was counted so far.
func (t *Transfers) Stats() Stats {
	return Stats{
		Made: t.made.Load(), Installed: t.installed.Load(), Failed: t.failed.Load(), Sent: t.sent.Load(),
		Reused: t.reused.Load(), Resumed: t.resumed.Load(), Waiting: t.waiting.Load(), Sending: int64(len(t.slots)),
	}
}

// throttle returns how long to wait before n more bytes are sent.
func (t *Transfers) throttle(n int, now time.Time) time.Duration {
	if t.rate == 0 {
		return 0
	}
	t.pace.Lock()
	defer t.pace.Unlock()
	if t.pace.next.Before(now) {
		t.pace.next = now
	}
	wait := t.pace.next.Sub(now)
	t.pace.next = t.pace.next.Add(time.Duration(float64(n) / float64(t.rate) * float64(time.Second)))
	return wait
}
