package table

import (
	"cmp"
	"fmt"
)

// Time is a hybrid logical time: milliseconds, then a counter of 16 bits. The zero Time means no time.
type Time uint64

// TimeAt returns the least Time of a millisecond from 0 to 2^48-1.
func TimeAt(millis int64) Time { return Time(millis) << 16 }

// Millis returns the millisecond of t.
func (t Time) Millis() int64 { return int64(t >> 16) }

// String returns milliseconds.counter for messages.
func (t Time) String() string { return fmt.Sprintf("%d.%d", t.Millis(), uint16(t)) }

// Clock is a hybrid logical clock. It never falls behind a Time that it has seen, and never runs ahead of the clock it is given by
// more than MaxAhead. It is not safe for concurrent use.
type Clock struct {
	MaxAhead int64 // in ms
	last     Time
}

// Next returns a Time above every one returned or observed before. If that would be too far ahead of now (in ms), because
// now has stepped back, it fails with ErrAhead and leaves the clock unchanged.
func (c *Clock) Next(now int64) (Time, error) {
	t := max(c.last+1, TimeAt(now))
	if err := checkAhead(t.Millis(), now, c.MaxAhead); err != nil {
		return 0, err
	}
	c.last = t
	return t, nil
}

// Observe moves the clock to t or later. If t is too far ahead of now (in ms), it fails with ErrAhead and leaves the clock
// unchanged.
func (c *Clock) Observe(t Time, now int64) error {
	if err := checkAhead(t.Millis(), now, c.MaxAhead); err != nil {
		return err
	}
	c.last = max(c.last, t)
	return nil
}

func checkAhead(millis, now, maxAhead int64) error {
	if millis > maxMillis || millis-now > maxAhead {
		return fmt.Errorf("%w: it is %d ms ahead of this node's clock, and the limit is %d ms; check the clocks of the client and the nodes", ErrAhead, millis-now, maxAhead)
	}
	return nil
}

// Stamp orders the writes that replace one another: by time, then by operation, so that no two operations have one stamp.
// It is comparable; the zero Stamp is below all others.
type Stamp struct {
	Time Time
	ID   ID
}

// Compare orders stamps.
func (a Stamp) Compare(b Stamp) int {
	if c := cmp.Compare(a.Time, b.Time); c != 0 {
		return c
	}
	return a.ID.Compare(b.ID)
}
