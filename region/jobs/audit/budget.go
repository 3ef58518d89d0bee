package audit

import "time"

// What Sample may cost, however many jobs and cells there are. docs/reference/audit.md derives its times from these.
const (
	// busyShare is the part of a node's cores for parts that take records, and idleShare that for the others. Only damage can
	// change those.
	busyShare = 0.02
	idleShare = 0.005
	// sampleRate bounds the bytes that a node with many cores reads in a second.
	sampleRate = 4 << 20
	// openWork stands for opening and closing a copy. Its time can't be measured, since it is mostly round trips.
	openWork = 250 * time.Microsecond
	// mostPerByte bounds what reading counts for. A slower one has mostly waited, for the disk or for a core.
	mostPerByte = 200 * time.Nanosecond
)

// visitCost is what a visit has taken of this node.
type visitCost struct {
	reading time.Duration
	bytes   int64
	idle    bool // its part has taken no record since the visit before
}

// rest returns the time in which Sample's share of some cores earns a visit. The work counts twice: the other region does as much
// for this node, and asks as much of it.
func (c visitCost) rest(cores int) time.Duration {
	work := 2 * (openWork + min(c.reading, time.Duration(c.bytes)*mostPerByte))
	share := busyShare
	if c.idle {
		share = idleShare
	}
	earned := time.Duration(float64(work) / (share * float64(cores)))
	return max(earned, time.Duration(c.bytes)*time.Second/sampleRate)
}
