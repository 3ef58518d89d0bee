package client

import (
	"context"
	"errors"
	"time"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// ErrIncomplete says that a read whose selection has Complete was not complete in time, or that the node can't wait for that. Its
// text names the region and source that it has waited for.
var ErrIncomplete = errors.New("the result would be incomplete: the read asked for a complete result, but not all of the job's input was processed in time. Try again, or allow a longer wait")

// errCantWait is the error of a node that has ignored a selection's Complete.
var errCantWait = incomplete{errors.New("the node's version does not support waiting for a complete result: upgrade it, or query another node")}

// tellWithin is the most of a read's time that is kept for the node to say what it has waited for.
const tellWithin = 250 * time.Millisecond

// incomplete is an ErrIncomplete with a text of its own.
type incomplete struct{ error }

func (e incomplete) Is(target error) bool { return target == ErrIncomplete }

func (e incomplete) Unwrap() error { return e.error }

// markIncomplete makes a node's error an ErrIncomplete if it says so.
func markIncomplete(err error) error {
	if Detail(err).GetReason() == "incomplete" {
		return incomplete{inWords(err)}
	}
	return err
}

// limitWait makes the node stop waiting shortly before ctx ends. A scan's stream has no such deadline:
// its rows may take longer.
func limitWait(ctx context.Context, c *watershedv1.Completeness) {
	deadline, ok := ctx.Deadline()
	if !ok || c == nil {
		return
	}
	left := time.Until(deadline)
	most := max((left - min(left/10, tellWithin)).Milliseconds(), 1)
	if c.WaitMs <= 0 || c.WaitMs > most {
		c.WaitMs = most
	}
}
