package windows

import (
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// query is what a client asks.
type query struct {
	job     *job
	local   bool
	key     string // "" for all
	from    *int64 // the least start of a window
	seen    []*watershedv1.SourcePoint
	session bool // through the workload's one client.Session
}

// answer is a query, and what has come of it.
type answer struct {
	query
	stream.Answer
	by         string // a node, or a region
	begin, end time.Duration
	sums       map[uint32]uint64 // of each shard's rows. The history keeps them in place of the rows
}

func (a *answer) String() string {
	level := "linearizable"
	if a.local {
		level = "local"
	}
	return fmt.Sprintf("the %s answer of %s about %s at %.2f s", level, a.by, a.job.name, a.end.Seconds())
}

// brief returns the answer as the history keeps it.
func (a *answer) brief() *answer {
	b := *a
	b.Rows, b.sums = nil, map[uint32]uint64{}
	for _, r := range a.Rows {
		h := fnv.New64a()
		fmt.Fprint(h, b.sums[r.GetShard()], r.Line, r.GetRevision())
		b.sums[r.GetShard()] = h.Sum64()
	}
	return &b
}

// part is one shard's part of an answer.
type part struct {
	*answer
	state  *watershedv1.ShardState
	points stream.Offsets
}

// nothing is the part that precedes all others.
var nothing = part{state: &watershedv1.ShardState{WatermarkMs: math.MinInt64, HorizonMs: math.MinInt64}}

// contradicts returns an error about a part and an earlier one.
func (p part) contradicts(format string, args ...any) error {
	if p.answer == nil {
		return fmt.Errorf(format, args...)
	}
	return &stage.Mismatch{Summary: fmt.Sprintf(format, args...), Records: []string{fmt.Sprintf("before, in %s: %s", p.answer, describe(p.state))}}
}

// checker judges answers, and writes what it finds into a book.
type checker struct {
	book   *verdict.Book
	placed placement

	// What checkHistory needs. It is known when the load has ended.
	logs   map[oracle.Source][]entry
	ends   stream.Offsets
	truths map[*job]truth
	faults []journal.Fault

	parts map[jobShard][]part // that checkHistory has seen
}

type jobShard struct {
	job   *job
	shard uint32
}

// checkHistory judges the points of a brief answer, by the logs and by the answers that have ended before it. It is not safe for
// concurrent use.
func (c *checker) checkHistory(a *answer) {
	if c.parts == nil {
		c.parts = map[jobShard][]part{}
	}
	for _, state := range a.Shards {
		p, id := part{a, state, stream.Points(state)}, jobShard{a.job, state.GetShard()}
		if err := stream.Behind(c.ends, p.points); err != nil {
			c.judge(verdict.Answers, a, state, fmt.Errorf("it is beyond the end of the logs, which are %w", err))
			continue
		}
		earlier := c.parts[id]
		before := c.predecessor(p, earlier)
		back := goesBack(before, p)
		c.judge(verdict.Monotonic, a, state, errors.Join(back, lacksSeen(p, earlier)))
		if back != nil {
			before = nothing
		}
		c.judge(verdict.Accounts, a, state, errors.Join(c.miscounts(p), c.misexpires(before, p)))
		c.judge(verdict.Complete, a, state, c.closesEarly(before, p))
		if err := c.removesEarly(p); err != nil {
			c.judge(verdict.Answers, a, state, err)
		}
		if i := slices.IndexFunc(earlier, p.twin); i >= 0 {
			c.judge(verdict.Convergence, a, state, differs(earlier[i], p))
		}
		c.parts[id] = append(earlier, p)
	}
}

// predecessor returns the most advanced part that p's state must include. That is any which its region had given before p was
// asked for, unless the region has forgotten it. A local answer may be older, but not at a later index of the shard's log.
func (c *checker) predecessor(p part, earlier []part) part {
	best, region := nothing, p.state.GetRegion()
	for _, e := range earlier {
		index := e.state.GetAppliedIndex()
		if e.state.GetRegion() == region && e.end < p.begin && index >= best.state.GetAppliedIndex() &&
			(!p.local || index <= p.state.GetAppliedIndex()) && !c.forgot(region, e.begin, p.end) {
			best = e
		}
	}
	return best
}

// forgot reports whether a region may have gone back to an earlier state between two times.
func (c *checker) forgot(region string, from, to time.Duration) bool {
	return slices.ContainsFunc(c.faults, func(f journal.Fault) bool {
		return f.Forgot != nil && f.Forgot.Region == region && f.Begin <= to && (f.End == 0 || from <= f.End)
	})
}

func goesBack(before, p part) error {
	was, is := before.state, p.state
	if err := stream.Behind(p.points, before.points); err != nil {
		return before.contradicts("its points have gone back: it is %v", err)
	}
	if is.GetWatermarkMs() < was.GetWatermarkMs() || is.GetHorizonMs() < was.GetHorizonMs() {
		return before.contradicts("its watermark or its horizon has gone back")
	}
	return nil
}

// lacksSeen finds a part below the points that its query names, or that its session has seen in any region.
func lacksSeen(p part, earlier []part) error {
	if err := stream.Behind(p.points, stream.Points(&watershedv1.ShardState{Points: p.seen})); err != nil {
		return fmt.Errorf("it lacks points that the query has asked for: it is %w", err)
	}
	for _, e := range slices.Backward(earlier) {
		if p.session && e.session {
			if err := stream.Behind(p.points, e.points); err != nil {
				return e.contradicts("it lacks points that its session has seen: it is %v", err)
			}
			break
		}
	}
	return nil
}

func (c *checker) miscounts(p part) error {
	for _, point := range p.state.GetPoints() {
		source := stream.SourceOf(point)
		if want := c.truths[p.job].counts(source, stream.OffsetOf(point)); !slices.Equal(point.GetCounts(), want) {
			return fmt.Errorf("below offset %d of %s/%d it has %v records that are %v, and the oracle has %v", point.GetOffset(),
				source.Region, source.Partition, point.GetCounts(), outcomes, want)
		}
	}
	return nil
}

// misexpires bounds how many records have expired between two parts. A record may have, if its window is below the horizon now. It
// must have, if its window was below the horizon before, and the region has read it itself. Records that come with a copy of
// another region's state are not counted, and a region that has forgotten gets its own that way too.
func (c *checker) misexpires(before, p part) error {
	var least, most uint64
	size, region := p.job.expiring, p.state.GetRegion()
	for source, offset := range p.points {
		readHere := source.Region == region && !c.forgot(region, 0, p.end)
		for i := before.points[source]; size != 0 && i < offset; i++ {
			e := c.logs[source][i]
			end := e.time - e.time%size + size
			if c.truths[p.job].fates[source][i] != 0 || end > p.state.GetHorizonMs() {
				continue
			}
			surely, maybe := c.placed.on(e.key, p.state.GetShard())
			if maybe {
				most++
			}
			if surely && readHere && end <= before.state.GetHorizonMs() {
				least++
			}
		}
	}
	if was, is := before.state.GetExpired(), p.state.GetExpired(); is < was+least || is > was+most {
		return before.contradicts("it counts %d expired records, and the logs allow from %d to %d", is, was+least, was+most)
	}
	return nil
}

// closesEarly finds a watermark that the logs don't justify. Rows are complete up to it, so it may pass a partition's own only
// while that partition is idle (docs/concepts/event-time.md).
func (c *checker) closesEarly(before, p part) error {
	for _, point := range p.state.GetPoints() {
		source := stream.SourceOf(point)
		if want := watermarkAt(c.logs[source], stream.OffsetOf(point)); point.GetWatermarkMs() != want {
			return fmt.Errorf("at offset %d of %s/%d it has the watermark %d, and the log has %d", point.GetOffset(), source.Region,
				source.Partition, point.GetWatermarkMs(), want)
		}
	}
	watermark, highest := p.state.GetWatermarkMs(), int64(math.MinInt64)
	for source, log := range c.logs {
		own := watermarkAt(log, p.points[source])
		highest = max(highest, own)
		if watermark > max(own, before.state.GetWatermarkMs()) && !mayIdle(log, before.points[source], p.points[source]) {
			return before.contradicts("its watermark has passed that of %s/%d by %d ms, which was never silent meanwhile", source.Region,
				source.Partition, watermark-own)
		}
	}
	if watermark > highest {
		return fmt.Errorf("its watermark is above that of every partition, %d at most", highest)
	}
	return nil
}

// removesEarly finds a horizon within the job's retention. A region that has forgotten may get a higher one from the others.
func (c *checker) removesEarly(p part) error {
	horizon := p.state.GetHorizonMs()
	if horizon != math.MinInt64 && horizon+p.job.retention > p.state.GetWatermarkMs() && !c.forgot(p.state.GetRegion(), 0, p.end) {
		return fmt.Errorf("its horizon is less than the retention of %d ms below its watermark", p.job.retention)
	}
	return nil
}

// twin reports whether another part of the shard must have the same rows as p: both have all rows, at the same points.
func (p part) twin(e part) bool {
	return p.key == "" && p.from == nil && e.key == "" && e.from == nil &&
		(p.job.expiring == 0 || p.state.GetHorizonMs() == e.state.GetHorizonMs()) && maps.Equal(p.points, e.points)
}

func differs(twin, p part) error {
	if shard := p.state.GetShard(); twin.sums[shard] != p.sums[shard] {
		return twin.contradicts("it has other rows than an earlier answer at the same points")
	}
	return nil
}
