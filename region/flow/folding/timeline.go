package folding

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// handoverWithin bounds the wait for the last rows of the generation before a switch. That one may be stuck, or paused.
const handoverWithin = 10 * time.Second

var errHeld = fmt.Errorf("%w: a switch to a new version of the job is in progress, and the job writes no rows to its sinks until that switch is completed or canceled", errTransient)

// timeline returns the timeline that the outlet follows. While the job is held a shared outlet has none. The switch may be decided
// already, and an earlier owner, which knew that, may have logged rows beyond it.
func (s *sender) timeline(st *shard.State) (catalog.Timeline, error) {
	g := st.Generation(s.id)
	if g == nil {
		return nil, fmt.Errorf("%w: this version of the job was deleted, so its sink writer stops; no action is needed", errTransient)
	}
	l := st.Lineage(g)
	if l != nil && l.Hold != nil {
		if _, shared := l.Sink(s.id, s.name); shared {
			return nil, errHeld
		}
	}
	return l.TimelineOf(s.id, s.name), nil
}

// serves reports whether the rows of a time are this generation's to send. It drops the others.
func (s *sender) serves(t catalog.Timeline, at int64) bool {
	return t.At(at) == s.id
}

// handover is a sender's wait for the generation that serves up to a boundary.
type handover struct {
	boundary int64
	since    time.Time // zero before the first wait
	over     bool
}

// awaitPredecessor fails while rows follow a switch, and the sink has yet to get the last ones before it. So a key's rows keep their order.
// The earliest row decides. Otherwise two generations that are behind a switch and its undo would wait for each other.
func (s *sender) awaitPredecessor(snap *shard.Snapshot, confirmed election.Position, t catalog.Timeline, batch []rows.Row) error {
	if len(batch) == 0 || len(t) == 1 {
		return nil
	}
	first := slices.MinFunc(batch, func(a, b rows.Row) int { return cmp.Compare(a.End, b.End) }).End
	i := slices.IndexFunc(t, func(next catalog.Segment) bool { return next.After >= first })
	if i < 0 {
		i = len(t)
	}
	if i < 2 || snap.Generation(t[i-2].Generation) == nil {
		return nil
	}
	before, h := snap.Generation(t[i-2].Generation), &s.handover
	if h.since.IsZero() || h.boundary != t[i-1].After {
		*h = handover{boundary: t[i-1].After, since: time.Now()}
	}
	if h.over || time.Since(h.since) > s.handoverWithin || !slices.Contains(before.Plan.FoldOutlets(), s.name) {
		return nil
	}
	v, err := snap.Fold(before.ID, confirmed)
	if err != nil {
		return err
	}
	sent, err := v.Sent()
	if err != nil {
		return err
	}
	h.over, err = v.Past(sent.Of(s.name), h.boundary)
	if err == nil && !h.over {
		err = fmt.Errorf("%w: the job's previous version, %s, has yet to write its last rows to the sink", errTransient, before.Name)
	}
	return err
}
