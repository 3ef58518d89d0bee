package stepdown

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

const (
	// TrialWithin bounds the trial of a sink in another region, and askWithin the request for it.
	TrialWithin = 4 * time.Second
	askWithin   = TrialWithin + time.Second
	// ownTrialWithin is the least time that the owner's own trial gets.
	ownTrialWithin = 2 * time.Second
)

// Outlet names a sink of a generation, or all of its Kafka topics.
type Outlet struct {
	Generation crdt.GenerationID
	Name       string
}

// Response is what one node of another region has found.
type Response struct {
	Region crdt.RegionID
	Node   string
	Shards []keyspace.ShardID       // that it leads
	Passed map[Outlet]time.Duration // how long each successful trial took
}

// Try tries an outlet on this node, and gives up after some time, also if the sink's driver is slow to return.
func Try(ctx context.Context, within time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- try(ctx) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// verdict is the result of comparing this node with those of other regions.
type verdict struct {
	better []Response       // the nodes that can write to all that this one can, and to more
	failed map[Outlet]error // the trials or writes that have failed here
}

// compare looks for nodes that can write to a stuck outlet which this node can't, and that would stop no other outlet.
//
// The other nodes go first. A target that was down for everybody and has just come back then passes here too.
func (w *Watch) compare(ctx context.Context, stuck, rest []Outlet) verdict {
	v := verdict{better: w.ask(ctx, stuck), failed: map[Outlet]error{}}
	passedThere := lists.Filter(stuck, func(o Outlet) bool {
		return slices.ContainsFunc(v.better, func(r Response) bool { return r.passes(o) })
	})
	if len(v.better) > 0 {
		w.noteDownForAll(stuck, passedThere)
	}
	w.tryHere(ctx, passedThere, &v)
	for o, err := range w.failingOutlets(w.look(time.Now())) {
		if v.failed[o] == nil {
			v.failed[o] = err
		}
	}
	v.better = lists.Filter(v.better, func(r Response) bool {
		return slices.ContainsFunc(stuck, func(o Outlet) bool { return r.passes(o) && v.failed[o] != nil })
	})
	if len(v.better) == 0 {
		return v
	}
	if len(rest) > 0 {
		v.add(w.ask(ctx, rest))
	}
	all := slices.Concat(stuck, rest)
	failedThere := lists.Filter(all, func(o Outlet) bool {
		return !slices.Contains(passedThere, o) && slices.ContainsFunc(v.better, func(r Response) bool { return !r.passes(o) })
	})
	w.tryHere(ctx, failedThere, &v)
	v.better = lists.Filter(v.better, func(r Response) bool {
		return lists.All(all, func(o Outlet) bool { return r.passes(o) || v.failed[o] != nil })
	})
	return v
}

// noteDownForAll records the stuck outlets that no other region reaches either, and forgets those that are no longer stuck.
func (w *Watch) noteDownForAll(stuck, passedThere []Outlet) {
	w.mu.Lock()
	defer w.mu.Unlock()
	down := map[Outlet]time.Time{}
	for _, o := range stuck {
		down[o] = w.downForAll[o]
		if !slices.Contains(passedThere, o) {
			down[o] = time.Now()
		}
	}
	w.downForAll = down
}

func (r Response) passes(o Outlet) bool {
	_, passed := r.Passed[o]
	return passed
}

// add adds further responses to those of the same nodes. A node that has given none is left out.
func (v *verdict) add(more []Response) {
	var both []Response
	for _, first := range v.better {
		if second, ok := lists.Find(more, func(r Response) bool { return r.Region == first.Region && r.Node == first.Node }); ok {
			maps.Copy(second.Passed, first.Passed)
			both = append(both, second)
		}
	}
	v.better = both
}

func (w *Watch) ask(ctx context.Context, outlets []Outlet) []Response {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	return w.o.Ask(ctx, outlets)
}

// tryHere notes which of some outlets fail on this node. Each gets twice as long as it took elsewhere, so a target that is slow for
// everybody does not pass there and fail here.
func (w *Watch) tryHere(ctx context.Context, outlets []Outlet, v *verdict) {
	errs := lists.Concurrently(outlets, func(o Outlet) error {
		within := ownTrialWithin
		for _, r := range v.better {
			within = max(within, 2*min(r.Passed[o], TrialWithin))
		}
		return Try(ctx, within, func(ctx context.Context) error { return w.o.Try(ctx, o) })
	})
	for i, err := range errs {
		if err != nil {
			v.failed[outlets[i]] = err
		}
	}
}
