package backlog

import "time"

// floodRecords are more than one flush brings while a job keeps up.
const floodRecords = 100_000

// Detector tells whether a shard is taking a backlog. Rows then go window by window: passing them on ahead of the watermark would take
// a mark for each. The zero Detector has seen nothing. It has no clock.
type Detector struct {
	last  Position
	until time.Time
}

// Left takes the present position, and returns for how much longer the backlog lasts if nothing more is read.
func (d *Detector) Left(p Position) time.Duration {
	passed := p.At.Sub(d.last.At)
	switch {
	case d.last.At.IsZero():
		d.last = p
	case p.Records >= d.last.Records+manyRecords:
		// While the newest event stands still, other partitions may be catching up with it.
		races := lead(d.last.Newest, p.Newest, passed) > 0 || (p.Newest == d.last.Newest && p.Outruns(d.last))
		if races || p.Records >= d.last.Records+floodRecords {
			d.until = p.At.Add(maxLead)
		}
		d.last = p
	case passed >= Period:
		d.last = p
	}
	return max(d.until.Sub(p.At), 0)
}
