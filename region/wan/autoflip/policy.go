// Package autoflip decides all flips that no operator has asked for. Detectors report a fault, with the regions that don't have it.
// One policy decides whether the shard moves, and where. DESIGN.md gives the reasons.
package autoflip

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/timing"
)

// Cause is a kind of fault of an owner. Causes are ordered by how sure it is that a flip helps, the surest first.
type Cause int

// The causes.
const (
	DeadLog         Cause = iota // the region's Kafka does not respond
	FullDisk                     // the region has no room for records
	UnreachableSink              // a sink fails its connection test
	LogWrites                    // writes to the region's own Kafka fail or hang, although it passes that test
	TargetWrites                 // the same at another sink, which the regions may share
	causes
)

// OfRegion reports whether the fault stops all of the region's work, and not only a sink.
func (c Cause) OfRegion() bool { return c <= FullDisk }

// holdDowns says how long a new owner keeps a shard: at first, and after it has handed the shard over once for the same cause.
// Each further handover doubles the second duration.
var holdDowns = [causes]struct{ first, again time.Duration }{
	DeadLog:         {}, // no shard returns to a region while its log is dead
	FullDisk:        {0, 30 * time.Second},
	UnreachableSink: {timing.MinOwnership, timing.MinOwnership},
	LogWrites:       {timing.MinOwnership, timing.MinOwnership},
	TargetWrites:    {timing.MinOwnership, 10 * time.Minute}, // if the shard has come back, the fault is the target's own
}

const (
	maxHoldDown = time.Hour
	// forgetAfter is how long past their hold-downs both regions must keep still to end a streak.
	forgetAfter = 10 * time.Minute
	// recoveredAfter is how long a new owner must work before a fault counts as another one, which also ends a streak.
	recoveredAfter = 30 * time.Second
)

// Fault is a detector's report.
type Fault struct {
	Cause   Cause
	Detail  string          // for the log
	Began   time.Time       // zero if the detector does not know
	Healthy []crdt.RegionID // the regions that don't have the fault, the best first
}

// roundTrips is about how many a write to a sink takes. An overloaded node may pause in each of them.
const roundTrips = 4

// mayBeOverload reports whether the pauses of a node with some slack can explain the fault. The load would follow the shard, so a flip
// would not help then.
func (f Fault) mayBeOverload(now time.Time, slack time.Duration) bool {
	return slack > 0 && now.Sub(f.Began) < roundTrips*slack
}

// Region is what the owner knows of another member.
type Region struct {
	ID          crdt.RegionID
	Unreachable bool
	Leaving     bool // it is being removed from the deployment
	Away        bool // by an operator's declaration
	LacksLog    bool // the owner writes to its own Kafka, and this region's is down
}

// takes reports whether the region may get a shard. One that is declared away is still better than an owner that can do nothing.
func (r Region) takes(c Cause) bool {
	return !r.Unreachable && !r.Leaving && !r.LacksLog && (!r.Away || c.OfRegion())
}

// history is what a node remembers of one shard. Its methods are pure.
type history struct {
	epoch    uint64
	since    time.Time // when the node first saw its region own the shard under that epoch
	streaks  [causes]streak
	failures int // flips in a row that did not complete
}

// streak counts the recent handovers for one cause.
type streak struct {
	handovers int
	ends      time.Time
}

// decide returns the region that the shard should move to now, if any. After a failed flip it chooses the next one.
func (h history) decide(now time.Time, f Fault, regions []Region) (crdt.RegionID, bool) {
	successors := lists.Filter(f.Healthy, func(id crdt.RegionID) bool {
		return slices.ContainsFunc(regions, func(r Region) bool { return r.ID == id && r.takes(f.Cause) })
	})
	if len(successors) == 0 || now.Sub(h.since) < holdDown(f.Cause, h.handovers(now, f)) {
		return "", false
	}
	return successors[h.failures%len(successors)], true
}

func holdDown(c Cause, handovers int) time.Duration {
	if handovers == 0 {
		return holdDowns[c].first
	}
	const maxDoublings = 16 // more could overflow
	return min(holdDowns[c].again<<min(handovers-1, maxDoublings), maxHoldDown)
}

func (h history) handovers(now time.Time, f Fault) int {
	if now.After(h.streaks[f.Cause].ends) || f.Began.Sub(h.since) >= recoveredAfter {
		return 0
	}
	return h.streaks[f.Cause].handovers
}

// owning returns the history after the region was seen to own the shard.
func (h history) owning(now time.Time, epoch uint64) history {
	if h.since.IsZero() || epoch > h.epoch {
		h.epoch, h.since, h.failures = epoch, now, 0
	}
	return h
}

// flipped returns the history after an attempt to flip.
func (h history) flipped(now time.Time, f Fault, completed bool) history {
	if !completed {
		h.failures++
		return h
	}
	n := h.handovers(now, f) + 1
	h.streaks[f.Cause] = streak{n, now.Add(2*holdDown(f.Cause, n) + forgetAfter)}
	return h
}
