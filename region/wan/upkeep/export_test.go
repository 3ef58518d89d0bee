package upkeep

import (
	"context"
	"time"
)

// MaxSpared is maxSpared.
const MaxSpared = maxSpared

// NewExpirer returns the function that makes an expirer's next round.
func NewExpirer(r Replica) func(context.Context) error { return (&expirer{replica: r}).round }

// VouchAfterAPause returns as of when a leader that was away vouches for its idle flags.
func VouchAfterAPause(ctx context.Context, o Options) (time.Time, error) {
	r := &rest{o: o, away: true}
	err := r.vouch(ctx)
	return r.vouched, err
}
