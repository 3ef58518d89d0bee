package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// ttlSlices is the number of slices in a ttl. More would free state sooner, and cost a busy key more cells and a shard more walks.
const ttlSlices = 12

// SliceOf returns the length of the slices in which state with a time to live expires.
func SliceOf(ttl int64) int64 { return max(ttl/ttlSlices, 1) }

// SliceStart returns the beginning of the slice that has a time.
func SliceStart(ttl, time int64) int64 {
	slice := SliceOf(ttl)
	return time - (time%slice+slice)%slice
}

// Expires reports whether single slots leave the job. Its last stage is then global, and its horizon drops no window: it is the time
// up to which events, or only the deletes of tables, are forgotten.
func (p *Plan) Expires() bool { return p.DropsDeletes() || p.ExpiresByClock() }

// DropsDeletes reports whether the horizon ends the deletes of tables.
func (p *Plan) DropsDeletes() bool { return p.TTL > 0 || p.ForgetsDeletes }

// Freezes reports whether the job's sinks keep the rows that its ttl expires. Its events then expire only when all sinks have their rows.
func (p *Plan) Freezes() bool { return p.Freeze > 0 }

// Life returns how long a job that Expires keeps what does.
func (p *Plan) Life() int64 { return cmp.Or(p.TTL, p.clockLife, p.Retention) }

// ExpiredAt returns the horizon that a watermark allows a job that Expires: the last millisecond of a slice. Only events make events old,
// so a ttl goes no further than they have come at some points. Infinite times give crdt.MinTime.
func (p *Plan) ExpiredAt(watermark int64, points crdt.Frontier) int64 {
	if p.TTL > 0 {
		latest := int64(crdt.MinTime)
		for source, at := range points {
			if p.Sources()[source.Input].TTL > 0 && at.Watermark != crdt.MaxTime {
				latest = max(latest, at.Watermark)
			}
		}
		watermark = min(watermark, latest)
	}
	if watermark == crdt.MinTime || watermark == crdt.MaxTime {
		return crdt.MinTime
	}
	return p.HorizonOfAge(watermark)
}

// HorizonOfAge is ExpiredAt for a finite time that all events have reached. It rises whenever a slice of any input expires.
func (p *Plan) HorizonOfAge(now int64) int64 {
	horizon := SliceStart(p.Life(), now-p.Life()) - 1
	for _, ttl := range p.ttls {
		horizon = max(horizon, SliceStart(ttl, now-ttl)-1+ttl-p.TTL)
	}
	return horizon
}

// ExpiryOfEvent returns the least horizon that drops an event of a job with a ttl. The horizon trails the watermark by the job's ttl, so
// an event with a longer one goes that much later.
func (p *Plan) ExpiryOfEvent(in *Input, time int64) int64 {
	switch {
	case in.TTL == 0:
		return crdt.MaxTime
	case len(p.ttls) == 1: // every horizon is the end of a slice
		return time
	}
	return SliceStart(in.TTL, time) + SliceOf(in.TTL) - 1 + in.TTL - p.TTL
}

// LongestTTL returns the time after which every event of a job with a ttl has expired. It is crdt.MaxTime if some never do.
func (p *Plan) LongestTTL() int64 {
	if slices.ContainsFunc(p.topics, func(in Input) bool { return !in.Table && in.TTL == 0 }) {
		return crdt.MaxTime
	}
	return slices.Max(p.ttls)
}

// HasTTLsOf reports whether a horizon means the same in two jobs with a ttl.
func (p *Plan) HasTTLsOf(other *Plan) bool { return slices.Equal(p.ttls, other.ttls) }

// differentTTLs returns the job's ttl, and the others that its inputs have.
func (p *Plan) differentTTLs() []int64 {
	if p.TTL == 0 {
		return nil
	}
	ttls := []int64{p.TTL}
	for _, in := range p.topics {
		if in.TTL > 0 && !slices.Contains(ttls, in.TTL) {
			ttls = append(ttls, in.TTL)
		}
	}
	return ttls
}

func (p *Plan) describeExpiry(d *description) {
	if p.TTL > 0 {
		d.meaning("ttl", "%d", p.TTL)
	}
	for i, in := range p.Sources() {
		if !in.Table && in.TTL != p.TTL {
			d.meaning(fmt.Sprintf("the ttl of source %d", i), "%d", in.TTL)
		}
	}
	if p.Freezes() {
		d.meaning("freeze", "%d", p.Freeze)
	}
	if p.ForgetsDeletes {
		d.meaning("whether retention ends a table's deletes", "true")
	}
}
