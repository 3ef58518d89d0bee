package backlog

import "time"

// floodRecords are more than one flush brings while a job keeps up.
const floodRecords = 100_000

// maxCatchUp bounds how long the other sources may take to reach the one that has read its backlog first. A source may also be behind for good.
const maxCatchUp = 30 * time.Second

// Detector tells whether a shard is taking a backlog. Rows then go window by window: passing them on ahead of the watermark would take
// a mark for each. The zero Detector has seen nothing. It has no clock.
type Detector struct {
	last  Position
	raced Position // the last one that showed a backlog
}

// Left takes the present position, and returns for how much longer the backlog lasts if nothing more is read, at least.
func (d *Detector) Left(p Position) time.Duration {
	passed := p.At.Sub(d.last.At)
	switch {
	case d.last.At.IsZero():
		d.last = p
	case p.Records >= d.last.Records+manyRecords:
		// While the newest event stands still, other partitions may be catching up with it.
		races := lead(d.last.Newest, p.Newest, passed) > 0 || (p.Newest == d.last.Newest && p.Outruns(d.last))
		if races || p.Records >= d.last.Records+floodRecords {
			d.raced = p
		}
		d.last = p
	case passed >= Period:
		d.last = p
	}
	if d.raced.At.IsZero() {
		return 0
	}
	since := p.At.Sub(d.raced.At)
	// Once a source has reached its end, the others can be read without moving either the newest event or the watermark.
	if since < maxCatchUp && p.Slowest < d.raced.Newest {
		return max(maxLead-since, look)
	}
	return max(maxLead-since, 0)
}
