package migrate

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/raft/group"
)

// Converting begins a Status that tells of progress. Such a one changes only when the conversion has advanced.
const Converting = "the node is converting its data directory"

// progress counts what the conversion of a directory has done since the node's start.
type progress struct {
	entries   atomic.Int64 // of old logs, that were applied
	copied    atomic.Int64 // bytes from other nodes
	installed atomic.Int64 // shards
}

// status describes the progress of so many shards, of which some have their final states.
func (p *progress) status(agreed, shards int) string {
	return fmt.Sprintf("%s to storage format %d: of %d shards, %d are agreed on and %d installed; %d log entries are applied, and %d KiB copied",
		Converting, format.Newest, shards, agreed, p.installed.Load(), p.entries.Load(), p.copied.Load()>>10)
}

// countedReader adds the bytes that it reads to a counter.
type countedReader struct {
	io.Reader
	bytes *atomic.Int64
}

func (r countedReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.bytes.Add(int64(n))
	return n, err
}

// missing names the nodes that have not answered, each with the reason.
func (p poll) missing() string {
	var list []string
	for _, node := range slices.Sorted(maps.Keys(p.silent)) {
		why := p.silent[node].Error()
		if errors.Is(p.silent[node], group.ErrNotServed) {
			why = "it runs an earlier version"
		}
		list = append(list, fmt.Sprintf("%s (%s)", node, why))
	}
	return strings.Join(list, ", ")
}

// notice is the advice on an obstacle. It holds until the conversion advances.
type notice struct {
	advice   string
	progress string // the status at that time
}

// obstacle is what keeps a conversion from going on.
type obstacle int

const (
	noMajority obstacle = iota
	// undecided says that a replica has accepted a state which a missing one may have made final, while another runs without it.
	undecided
	// noSnapshot says that a replica which runs has no snapshot to give. It makes one only while its shard has a leader.
	noSnapshot
)

// obstacle returns why a replica can't end.
func (s standing) obstacle(others []standing) obstacle {
	if s.Accepted != (round{}) && slices.ContainsFunc(others, func(o standing) bool { return o.Chosen }) {
		return undecided
	}
	return noMajority
}

// advice tells an operator what a shard waits for, and what to do. begun says that earlier builds refuse the directory.
func (o obstacle) advice(shard int, missing string, begun bool) string {
	const (
		startMissing = ". Start the nodes that are down with this version"
		orRestore    = "; if they are lost for good, restore the region from a checkpoint"
	)
	if missing != "" {
		missing = ", and waits for " + missing
	}
	if o == undecided {
		return fmt.Sprintf("the conversion of shard %d was interrupted. The node can't tell whether another one has finished it", shard) +
			missing + startMissing + orRestore
	}
	if o == noSnapshot {
		text := fmt.Sprintf("the replica of shard %d lags, and needs a snapshot, which a running node makes only while the shard has a leader. "+
			"The node tries again", shard) + missing + startMissing
		if begun {
			return text + orRestore
		}
		return text + "; or, since nothing has been changed, start the earlier version on this node, wait until it is ready, stop it with SIGTERM, and start this version again"
	}
	text := fmt.Sprintf("the data directory is of an earlier release. The node converts it to storage format %d once a majority of each shard's replicas runs this version", format.Newest) +
		missing + ". Stop all nodes of the region, and start them with this version"
	if begun {
		return text
	}
	return text + "; or start the earlier version on this node again, since nothing has been changed"
}
