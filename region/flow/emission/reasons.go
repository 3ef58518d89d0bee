package emission

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/processor/emit"
)

// ErrResidency says that the rows must stay in the region, and that their target is elsewhere.
var ErrResidency = errors.New("the data residency settings forbid writing the job's rows to a target outside the region, so the sink gets no rows until its target or the `residency` setting is changed")

// ReasonNewerEpoch is the Reason of a Wait whose sink shows a failover or a rescale that the shard does not know of.
const ReasonNewerEpoch = "newer_epoch"

// Wait says why the rows of an outlet wait.
type Wait struct {
	Generation crdt.GenerationID
	Sink       string
	Reason     string    // as the metrics label it
	Error      string    // of the last try
	Since      time.Time // the first of the tries that have failed in a row
}

// reasons records why a shard's outlets wait, and reports one text for each generation.
type reasons struct {
	tell func(id crdt.GenerationID, why string)

	mu    sync.Mutex
	waits map[outletID]Wait
}

// set records why an outlet waits; nil means it does not.
func (r *reasons) set(n outletID, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waits == nil {
		r.waits = map[outletID]Wait{}
	}
	if err == nil {
		delete(r.waits, n)
	} else {
		r.waits[n] = Wait{n.id, n.sink, reasonOf(err), err.Error(), cmp.Or(r.waits[n].Since, time.Now())}
	}
	var texts []string
	for _, w := range r.waits {
		if w.Generation == n.id {
			texts = append(texts, fmt.Sprintf("sink %s: %s", w.Sink, w.Error))
		}
	}
	slices.Sort(texts)
	r.tell(n.id, strings.Join(texts, "; "))
}

// of returns why an outlet waits, or "".
func (r *reasons) of(n outletID) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.waits[n].Error
}

// Waits lists the outlets whose rows wait, in no order.
func (e *Emission) Waits() []Wait {
	e.reasons.mu.Lock()
	defer e.reasons.mu.Unlock()
	return slices.Collect(maps.Values(e.reasons.waits))
}

// reasonOf returns the label under which the metrics count an outlet that waits after an error, "" for nil.
func reasonOf(err error) string {
	switch newer := new(emit.EpochError); {
	case err == nil:
		return ""
	case errors.Is(err, ErrForeignWriter):
		return "stranger"
	case errors.Is(err, ErrNewerEpoch), errors.Is(err, errSucceeded), errors.As(err, &newer):
		return ReasonNewerEpoch
	case errors.Is(err, ErrStateLost):
		return "cursor_lost"
	case errors.Is(err, ErrCursorVersion):
		return "cursor_version"
	case errors.Is(err, ErrResidency):
		return "residency"
	case errors.Is(err, errNoQuorum), errors.Is(err, errNoEpoch):
		return "no_quorum"
	}
	return "sink"
}

// setWaitReason notes, for the metrics and for `job show`, why the outlet's rows wait; nil: they don't.
func (r *runner) setWaitReason(err error) {
	if err == nil && r.waitReason == "" {
		return
	}
	is := func(wait error) bool { return errors.Is(err, wait) }
	r.failing.Store(reasonOf(err) == "sink" && !slices.ContainsFunc([]error{errReadingTopic, errReplaying, errEarlierRows, errOutdatedJob}, is))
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
		r.logger.Warn("rows cannot be sent; they are kept and tried again", "job", r.job, "error", phrases.ForLog(r.logger, err))
	}
}
