package audit

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/wan/digest"
	"github.com/watershed-db/watershed/region/wan/peer"
)

const (
	// visitEvery is the least time between the beginnings of two visits.
	visitEvery = 50 * time.Millisecond
	// samplePause is that between two passes over one part.
	samplePause = 20 * time.Second
)

// visit is the budget of one visit to a part. A larger part takes several, so it does not hold up the others.
var visit = digest.Budget{Bytes: 1 << 20, Differences: 1}

// pass is Sample's walk over one part.
type pass struct {
	part
	rest    digest.Range // empty between passes
	due     time.Time    // of the next pass
	number  int
	misses  int   // visits in a row that could not compare all the rest
	differs bool  // as far as is known
	excused int   // passes whose difference an upgrade has explained
	offsets int64 // the sum of its points' at the last visit
}

// moveTo notes the part's points, and reports whether it has taken records since the last visit.
func (p *pass) moveTo(points crdt.Frontier) bool {
	before := p.offsets
	p.offsets = 0
	for _, point := range points {
		p.offsets += point.Offset
	}
	return p.offsets != before
}

type passKey struct {
	id     crdt.GenerationID
	shard  keyspace.ShardID
	origin crdt.RegionID
}

// Sample compares this node's replicas with other regions, part by part, until ctx ends. It counts and logs each difference.
func (a *Auditor) Sample(ctx context.Context) {
	every := cmp.Or(a.o.Every, samplePause)
	pause := min(visitEvery, every/20)
	var passes map[passKey]*pass
	var owed atomic.Int64 // ns of rest that ended visits call for
	for rest := every; clock.Sleep(ctx, rest); {
		rest, passes = every/20, a.passes(passes)
		var visits errgroup.Group
		visits.SetLimit(atOnce)
		for _, p := range passes {
			if p.rest.Empty() && time.Now().Before(p.due) {
				continue
			}
			rest = 0
			if !clock.Sleep(ctx, pause) || !clock.Sleep(ctx, time.Duration(owed.Swap(0))) {
				break
			}
			if p.rest.Empty() {
				p.rest, p.due, p.number = digest.Everything(), time.Now().Add(every), p.number+1
			}
			visits.Go(func() error {
				owed.Add(int64(max(0, a.visit(ctx, p).rest(runtime.GOMAXPROCS(0))-pause)))
				return nil
			})
		}
		_ = visits.Wait() // each has logged its failure
	}
}

// passes returns those of the parts that this node holds now, and stops showing those that no longer differ.
func (a *Auditor) passes(known map[passKey]*pass) map[passKey]*pass {
	now, st := map[passKey]*pass{}, a.router.State(0)
	if len(a.others()) == 0 || st.Removed() || a.region.Witness() {
		a.metrics.keep(nil)
		return nil
	}
	held := lists.Filter(keyspace.Shards(a.router.Shards()), func(id keyspace.ShardID) bool { return a.router.Replica(id) != nil })
	for _, l := range st.Catalog().Lineages() {
		for _, g := range l.Generations {
			s, ok := a.subjectOf(l, g)
			if !ok || s.regional() {
				continue
			}
			for _, id := range lists.Filter(held, s.shards.Has) {
				for _, origin := range s.origins {
					key := passKey{s.id, id, origin}
					now[key] = cmp.Or(known[key], &pass{})
					now[key].part = part{s, id, origin}
					if slices.Contains(st.Unreachable, origin) {
						a.hurryUnreconciled(now[key])
					}
				}
			}
		}
	}
	a.metrics.keep(now)
	return now
}

// visit continues a pass, and returns what that has cost. A pass ends at its first difference, and the next one asks
// another region. So where there are several, only a copy that differs from them all is shown as differing all the time.
func (a *Auditor) visit(ctx context.Context, p *pass) (cost visitCost) {
	rest, r := p.rest, a.router.Replica(p.shard)
	p.rest = digest.Range{}
	if r == nil {
		return cost
	}
	st := r.State()
	regions := lists.Filter(a.others(), func(region crdt.RegionID) bool { return !slices.Contains(st.Unreachable, region) })
	if state, _ := reconciliation(st, p.part); state == peer.Unreconciled && slices.Contains(a.others(), p.origin) {
		regions = lists.Filter(regions, func(region crdt.RegionID) bool { return region == p.origin })
	}
	if len(regions) == 0 {
		return cost
	}
	x, err := a.openPair(ctx, p.part, regions[p.number%len(regions)], func() (*partCopy, error) { return a.openHere(ctx, r, p.part) })
	var found digest.Result
	if err == nil {
		defer x.close()
		found, err = x.compare(ctx, rest, visit)
		cost = visitCost{reading: x.own.reading, bytes: found.Bytes, idle: !p.moveTo(x.own.head.Points)}
	}
	if err != nil {
		a.logger.Debug("copies were not compared", "job", p.name, "shard", p.shard, "origin", p.origin, "error", err)
	}
	a.metrics.cells.Add(float64(found.Cells))
	misses := p.misses + 1
	p.misses = 0
	switch {
	case len(found.Differences) > 0 && a.reconcileDifference(ctx, st, p):
	case len(found.Differences) > 0:
		p.differs = true
		a.logDifference(p.difference(found.Differences[0], x.own.holder, x.other.holder))
		a.metrics.found(p.part)
	case err == nil && !found.Rest.Empty():
		p.rest = digest.Range{Above: found.Rest.Above, Through: crdt.MaxTime, After: found.Rest.After}
	case err == nil && x.overlap.Through == crdt.MaxTime:
		p.differs = false
		a.reconcileEqual(ctx, st, p)
	case rest.After != nil && misses < tries: // a long pass does not begin again because its copies failed to meet once
		p.rest, p.misses = rest, misses
	default:
		a.hurryUnreconciled(p)
	}
	return cost
}

func (a *Auditor) logDifference(d *watershedv1.AuditDifference) {
	window := "global"
	if d.WindowEndMs != nil {
		format := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }
		window = format(d.GetWindowStartMs()) + "/" + format(d.GetWindowEndMs())
	}
	here, there := d.Values[0], d.Values[1]
	a.logger.Error("regions differ", "job", d.Generation, "window", window, "shard", d.Shard, "origin", d.Origin, "other", there.Holder)
	a.logger.Debug("the partial aggregate that differs", "key", d.Key, "here", cmp.Or(here.Value, "nothing"), "there", cmp.Or(there.Value, "nothing"))
}
