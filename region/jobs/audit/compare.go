package audit

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/wan/digest"
)

const (
	// atOnce is how many pairs of copies a call, or Sample, compares at the same time. Each waits for round trips most of the time.
	atOnce = 8
	// tries is how often Compare opens a pair of copies to find them at the same points.
	tries = 3
)

// whole is the budget of a pair of copies that somebody has asked about.
var whole = digest.Budget{Bytes: math.MaxInt64, Differences: 10}

// pair is two copies of a part, and the slots in which they must be equal.
type pair struct {
	own, other *partCopy
	overlap    digest.Range
}

// openPair opens another region's copy and one of this region, and brings them to the same points if it can.
func (a *Auditor) openPair(ctx context.Context, p part, region crdt.RegionID, openOwn func() (*partCopy, error)) (_ *pair, err error) {
	x := &pair{}
	x.other, err = a.openLeader(ctx, region, p)
	if err != nil {
		return nil, err
	}
	x.own, err = openOwn()
	if err != nil {
		x.other.close()
		return nil, err
	}
	if own, theirs := x.own.head.Points, x.other.head.Points; !maps.Equal(own, theirs) {
		var meeting errgroup.Group
		meeting.Go(func() error { return x.other.meet(ctx, own) })
		err = errors.Join(x.own.meet(ctx, theirs), meeting.Wait())
	}
	if err == nil {
		x.overlap, err = digest.Overlap(x.own.head, x.other.head, p.cells.Lateness)
		x.overlap.Through = p.spec.Closed(x.overlap.Through)
	}
	if err != nil {
		x.close()
		return nil, err
	}
	return x, nil
}

func (x *pair) close() {
	x.own.close()
	x.other.close()
}

// compare compares the part of a range that both copies must agree on.
func (x *pair) compare(ctx context.Context, r digest.Range, budget digest.Budget) (digest.Result, error) {
	inParts := x.own.inParts && x.other.inParts
	return digest.Compare(x.own.pages(ctx, inParts), x.other.pages(ctx, inParts), r.Within(x.overlap), budget)
}

// Compare compares this region's copies of a job with those of every other region.
func (a *Auditor) Compare(ctx context.Context, in *watershedv1.AuditRequest, send Send) error {
	subjects, err := a.subjects(ctx, in)
	if err != nil {
		return err
	}
	return reporting(ctx, send, func(ctx context.Context, out *report) {
		var pairs []func()
		for _, s := range subjects {
			if s.regional() {
				out.gap(&watershedv1.AuditGap{Generation: s.name, Reason: "the job is regional; only a recount can check its state"})
				continue
			}
			if len(a.others()) == 0 {
				out.gap(&watershedv1.AuditGap{Generation: s.name, Reason: "no other region holds data; only a recount can check its state"})
			}
			later := s.comparableStages(in, out)
			for _, region := range a.others() {
				if slices.Contains(a.router.State(0).Unreachable, region) {
					out.gap(&watershedv1.AuditGap{Generation: s.name, Against: string(region), Reason: "the region can't be reached"})
					continue
				}
				for _, id := range s.shards.IDs() {
					for _, origin := range s.origins {
						pairs = append(pairs, func() { a.compareWith(ctx, part{s, id, origin}, region, out) })
					}
					for _, stage := range later {
						pairs = append(pairs, func() { a.compareStage(ctx, part{subject: stage, shard: id}, region, out) })
					}
				}
			}
		}
		out.total.Add(int64(len(pairs)))
		var running errgroup.Group
		running.SetLimit(atOnce)
		for _, compare := range pairs {
			running.Go(func() error {
				if ctx.Err() == nil && !out.full() {
					compare()
				}
				out.done.Add(1)
				return nil
			})
		}
		_ = running.Wait() // failures are gaps
	})
}

func (a *Auditor) compareWith(ctx context.Context, p part, region crdt.RegionID, out *report) {
	openOwn := func() (*partCopy, error) { return a.openLeader(ctx, a.region.RegionID(), p) }
	x, err := a.openPair(ctx, p, region, openOwn)
	for try := 1; try < tries && mayImprove(p, x, err); try++ {
		if err == nil {
			x.close()
		}
		x, err = a.openPair(ctx, p, region, openOwn)
	}
	if err != nil {
		out.gap(p.gap(string(region), reason(err)))
		return
	}
	defer x.close()
	if x.overlap.Through < p.asked.Through {
		gap := p.gap(string(region), "the regions stand at different offsets, and the windows still take records")
		if x.overlap.Through > crdt.MinTime && p.cells.Window.Kind != keyspace.Global {
			gap.EndsAfterMs = &x.overlap.Through
		}
		out.gap(gap)
	}
	found, err := x.compare(ctx, p.asked, whole)
	if out.add(p, found, x.own.holder, x.other.holder); err != nil {
		out.gap(p.gap(string(region), reason(err)))
	}
}

// mayImprove reports whether a pair that is opened again may overlap in more of what was asked for.
func mayImprove(p part, x *pair, err error) bool {
	if err != nil {
		return errors.Is(err, digest.ErrSources) || errors.Is(err, digest.ErrHistory)
	}
	return x.overlap.Through < p.asked.Through
}

// reason returns an error as the reason of a gap.
func reason(err error) string {
	return status.Convert(err).Message()
}
