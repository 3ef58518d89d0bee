package shard

import (
	"sort"
	"sync"
)

// recentPeerEntries is how many of the latest peer entries are kept in memory.
const recentPeerEntries = 1 << 13

// peerLog holds the latest peer entries in memory. It is safe for concurrent use.
type peerLog struct {
	mu   sync.Mutex
	from uint64 // the list is complete above it
	last uint64 // up to here
	list []PeerEntry
}

func (o *peerLog) reset(index uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.from, o.last, o.list = index, index, nil
}

// put notes a command; its kind is 0 for one that nobody wants.
func (o *peerLog) put(out PeerEntry) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.last = out.Index
	if out.Kind == 0 {
		return
	}
	if len(o.list) == 2*recentPeerEntries {
		o.from = o.list[recentPeerEntries-1].Index
		o.list = append([]PeerEntry(nil), o.list[recentPeerEntries:]...)
	}
	o.list = append(o.list, out)
}

// LatestPeerEntries lists, in order, at most limit peer entries above an index, and the index up to which the list is
// complete. ok is false if memory does not reach back that far; then try Snapshot.PeerEntriesAfter.
func (m *Machine) LatestPeerEntries(index uint64, limit int) (list []PeerEntry, to uint64, ok bool) {
	o := &m.peerLog
	o.mu.Lock()
	defer o.mu.Unlock()
	if index < o.from {
		return nil, 0, false
	}
	rest := o.list[sort.Search(len(o.list), func(i int) bool { return o.list[i].Index > index }):]
	if len(rest) > limit {
		rest = rest[:limit]
		return append(list, rest...), rest[limit-1].Index, true
	}
	return append(list, rest...), max(o.last, index), true
}
