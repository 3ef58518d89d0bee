package oracle

import (
	"sync"
	"time"
)

type windowKind int

const (
	tumbling windowKind = iota
	hopping
	cumulative
	session
	global
)

// window is a job's `window`, in milliseconds. For a session, size is the gap.
type window struct {
	kind                windowKind
	size, every, offset int64
	clocks              *clocks // nil for UTC
}

// span is a window's bounds: start is in it, end is not.
type span struct{ start, end int64 }

const day = 24 * 3600 * 1000

// spans enumerates the windows that hold t, oldest first; for a session it is the record's own.
func (w window) spans(t int64) []span {
	switch w.kind {
	case global:
		return []span{{}}
	case session:
		return []span{{t, t + w.size}}
	}
	step, shortest, longer := w.size, w.size, w.size
	switch w.kind {
	case hopping:
		step = w.every
	case cumulative:
		shortest, longer = w.every, w.every
	}
	slack := int64(0) // how far clocks may be from UTC
	if w.clocks != nil {
		slack = day
	}
	var out []span
	for start := ((t-slack-w.size)/step-2)*step + w.offset; start <= t+slack; start += step {
		for length := shortest; length <= w.size; length += longer {
			s := span{w.clocks.reach(start), w.clocks.reach(start + length)}
			if s.start <= t && t < s.end && (len(out) == 0 || out[len(out)-1] != s) {
				out = append(out, s)
			}
		}
	}
	return out
}

// clocks are those of a time zone.
type clocks struct {
	zone    *time.Location
	reached sync.Map // what reach has found
}

// reach returns when the clocks first show a time or a later one. It checks each minute, starting a day before.
func (c *clocks) reach(shown int64) int64 {
	if c == nil {
		return shown
	}
	if at, ok := c.reached.Load(shown); ok {
		return at.(int64)
	}
	for at := shown - day; ; at += 60_000 {
		if _, ahead := time.UnixMilli(at).In(c.zone).Zone(); at+int64(ahead)*1000 >= shown {
			c.reached.Store(shown, at)
			return at
		}
	}
}
