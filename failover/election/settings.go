package election

import (
	"fmt"
	"time"

	"github.com/watershed-db/watershed/internal/timing"
)

// Settings configures a member. All regions should use the same; each field says what safety requires.
type Settings struct {
	// Lease is how long a grant binds its grantor, on the grantor's clock.
	Lease time.Duration
	// Margin is how much shorter the owner assumes the lease to be. Clocks may differ in rate by Margin/Lease in total:
	// with a lease of 1 s and a margin of 20 ms no clock may run faster or slower than true time by more than 1%.
	Margin time.Duration
	// Longest is the longest lease that any region's Settings ever had or will have. Longer requests are refused, and a new
	// leader waits this long before it promises anything that could break its predecessor's grant.
	Longest time.Duration
	// ClaimAfter is how long the owner may be silent before the first copy in order claims. Each further copy waits Stagger
	// longer, so that they rarely claim at once.
	ClaimAfter, Stagger time.Duration
	// Alone is how long a copy may be silent before the others record, with the voters, that they continue without it.
	Alone time.Duration
	// Flip is how long an owner tries to hand over before it gives up and resumes.
	Flip time.Duration
	// Resend is how long an acknowledgement is awaited before entries are sent again: more than a round trip.
	Resend time.Duration
	// Batch is how many entries one message carries at most.
	Batch Position
	// Unconfirmed is how many entries may wait to be confirmed before new ones are refused. Their payload has a bound of
	// its own, where it is kept.
	Unconfirmed Position
	// Span is how many entries are kept for members that lack them. Past it they are sent the state.
	Span Position
	// Lag is how many entries the target of a flip may be behind.
	Lag Position
}

// Default returns settings with which a takeover takes about two seconds.
func Default() Settings {
	return Settings{
		Lease: timing.Lease, Margin: 20 * time.Millisecond, Longest: 2 * time.Second,
		ClaimAfter: timing.Takeover, Stagger: 300 * time.Millisecond, Alone: 400 * time.Millisecond,
		Flip: timing.Flip, Resend: 500 * time.Millisecond, Batch: 1024, Unconfirmed: 1 << 16, Span: 1 << 20, Lag: 1 << 14,
	}
}

// Validate returns what is wrong with the settings, by field.
func (s Settings) Validate() error {
	for _, d := range []struct {
		name string
		d    time.Duration
	}{{"Lease", s.Lease}, {"Margin", s.Margin}, {"ClaimAfter", s.ClaimAfter}, {"Stagger", s.Stagger}, {"Alone", s.Alone},
		{"Flip", s.Flip}, {"Resend", s.Resend}} {
		if d.d <= 0 {
			return fmt.Errorf("owner election settings: %s is %v, and must be above 0", d.name, d.d)
		}
	}
	switch {
	case s.Margin >= s.Lease:
		return fmt.Errorf("owner election settings: `ownership.margin` is %v, and must be below `ownership.lease` (%v): lower the margin, or raise the lease", s.Margin, s.Lease)
	case s.Longest < s.Lease || s.Longest > MaxLease:
		return fmt.Errorf("internal error: owner election settings: the maximum lease (Longest) is %v, and must be between the normal lease (%v) and %v", s.Longest, s.Lease, MaxLease)
	case s.Batch == 0 || s.Unconfirmed == 0 || s.Lag == 0:
		return fmt.Errorf("internal error: owner election settings: the log entry limits Batch, Unconfirmed and Lag must be above 0")
	case s.Span <= s.Unconfirmed:
		return fmt.Errorf("internal error: owner election settings: the log retains %d entries (Span), and must retain more than the %d that may be unacknowledged (Unconfirmed)", s.Span, s.Unconfirmed)
	}
	return nil
}

// Bounds on what is decoded and kept.
const (
	MaxMembers = 64
	// MaxRegion bounds the bytes of Member.Region.
	MaxRegion = 255
	// MaxControl bounds the control entries of a Record. A member that holds this many stops claiming. Reaching it takes
	// that many epochs or changes without any confirmation.
	MaxControl = 4096
	// MaxLease bounds every term of a lease.
	MaxLease = 5 * time.Minute
)
