package disk

import (
	"sync"
	"sync/atomic"
	"time"
)

// Fault is what is wrong with a disk. Reads always work.
type Fault struct {
	Hang     bool          // writes and syncs wait until the disk is mended or their process is killed
	Slow     time.Duration // each sync takes this long
	FailSync bool          // syncs fail with EIO
	Full     bool          // files grow by Free bytes in all, then fail with ENOSPC; removing files makes no room
	Free     uint64        // with Full: what is left, as statfs shows it
}

// faults holds the Fault in force.
type faults struct {
	hits atomic.Int64

	mu       sync.Mutex
	fault    Fault
	replaced chan struct{} // closed by the next set
}

func (f *faults) set(fault Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.replaced != nil {
		close(f.replaced)
	}
	f.fault, f.replaced = fault, make(chan struct{})
}

func (f *faults) current() (fault Fault, replaced <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fault, f.replaced
}

// take uses up room, and reports whether there was enough. A disk that has refused once has none left.
func (f *faults) take(bytes int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case !f.fault.Full || bytes <= 0:
	case uint64(bytes) <= f.fault.Free:
		f.fault.Free -= uint64(bytes)
	default:
		f.fault.Free = 0
		f.hits.Add(1)
		return false
	}
	return true
}
