// Package demand estimates how many nodes a node's work needs. The sum over a region's nodes is what the region needs. It is pure.
package demand

import "time"

const (
	// busy is the share of their cores that nodes should use. The rest is for bursts, and for the work of a node that fails.
	busy = 0.6
	// filled is the share of its disk that a node's shards should take. The rest is for compactions, and for replicas that move.
	filled = 0.6
	// catchUp is the time in which a backlog should be read.
	catchUp = 10 * time.Minute
	// mostGrowth bounds how much more than it does a node is taken to owe. A job that is stuck has a backlog too.
	mostGrowth = 3
	// window is the least time over which rates are taken, once a node has run for so long.
	window = time.Minute
)

// Sample is what a node has done since it started, and what it has at that moment.
type Sample struct {
	At    time.Duration // since the start
	CPU   time.Duration
	Cores float64 // that it may use
	Read  float64 // records, once for each job
	Lag   float64 // records that wait, once for each job
	// Stored is the bytes of its shards, and Room what they may grow by.
	Stored, Room float64
}

// Nodes returns how many nodes like this one its work between two samples needs, by processors or by disk, whichever needs more.
//
// Only a busy node is taken to owe more than it does. Where processors are to spare, records wait for something else, such as a sink or
// a job's rate, and further nodes would not help.
func Nodes(from, to Sample) float64 {
	disk := 0.0
	if to.Stored > 0 {
		disk = to.Stored / (to.Stored + max(to.Room, 0)) / filled
	}
	span := (to.At - from.At).Seconds()
	if span <= 0 || to.Cores <= 0 {
		return disk
	}
	nodes := (to.CPU - from.CPU).Seconds() / span / to.Cores / busy
	if read := to.Read - from.Read; nodes > 1 && read > 0 {
		owed := read + max(to.Lag-from.Lag, 0) + to.Lag*span/catchUp.Seconds()
		nodes *= min(owed/read, mostGrowth)
	}
	return max(nodes, disk)
}

// History keeps the samples that rates are taken from, so that they don't depend on how often anyone asks. The zero History begins at the
// node's start.
type History struct{ older, newer Sample }

// Next returns the history with a sample, and the earlier one to compare that with.
func (h History) Next(s Sample) (next History, from Sample) {
	if s.At-h.newer.At >= window {
		h = History{h.newer, s}
	}
	return h, h.older
}
