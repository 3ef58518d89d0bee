package emission

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
)

// reasons records why a shard's outlets wait, and reports one text for each generation.
type reasons struct {
	tell func(id crdt.GenerationID, why string)

	mu  sync.Mutex
	why map[crdt.GenerationID]map[string]string // by outlet
}

// set records why an outlet waits; nil means it does not.
func (r *reasons) set(n outletID, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.why == nil {
		r.why = map[crdt.GenerationID]map[string]string{}
	}
	of := r.why[n.id]
	switch {
	case err == nil:
		if delete(of, n.sink); len(of) == 0 {
			delete(r.why, n.id)
		}
	case of == nil:
		of = map[string]string{}
		r.why[n.id] = of
		fallthrough
	default:
		of[n.sink] = fmt.Sprintf("sink %s: %v", n.sink, err)
	}
	r.tell(n.id, strings.Join(slices.Sorted(maps.Values(of)), "; "))
}

// of returns why an outlet waits, or "".
func (r *reasons) of(n outletID) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.TrimPrefix(r.why[n.id][n.sink], "sink "+n.sink+": ")
}

// reasonOf returns the label under which the metrics count an outlet that waits after an error, "" for nil.
func reasonOf(err error) string {
	switch newer := new(emit.EpochError); {
	case err == nil:
		return ""
	case errors.Is(err, ErrStranger):
		return "stranger"
	case errors.Is(err, ErrNewerEpoch), errors.As(err, &newer):
		return "newer_epoch"
	case errors.Is(err, ErrCursorLost):
		return "cursor_lost"
	case errors.Is(err, ErrCursorVersion):
		return "cursor_version"
	case errors.Is(err, errNoQuorum):
		return "no_quorum"
	}
	return "sink"
}

// setWaitReason notes, for the metrics and for `job show`, why the outlet's rows wait; nil: they don't.
func (r *runner) setWaitReason(err error) {
	if err == nil && r.waitReason == "" {
		return
	}
	r.e.reasons.set(r.outletID, err)
	reason := reasonOf(err)
	r.e.c.Metrics.setHeld(r.job, r.sink, r.waitReason, reason)
	r.waitReason = reason
}

// warn logs a failure, once a minute; the metric counts them all.
func (r *runner) warn(err error) {
	r.e.c.Metrics.failed(r.job)
	if now := time.Now(); now.Sub(r.warned) >= warnEvery {
		r.warned = now
		r.logger.Warn("rows cannot be sent; they are kept and tried again", "job", r.job, "error", err)
	}
}
