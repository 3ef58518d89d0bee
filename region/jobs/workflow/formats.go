package workflow

import (
	"bytes"
	"context"
	"math"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// followedWithin bounds the wait for a raise or a founding that is under way.
	followedWithin = 10 * time.Second
	// lookSoon is between looks at first, lookCalmly later on.
	lookSoon, lookCalmly = 50 * time.Millisecond, 2 * time.Second
	// raiseWithin bounds one try to raise the region.
	raiseWithin = 30 * time.Second
)

// ErrNotRaised is the status of a call that needs the newest format, while the previous one is in force.
var ErrNotRaised = status.Errorf(codes.FailedPrecondition, "an upgrade is under way, and until it is complete no job can be created, changed or replayed, "+
	"and no record skipped. When all nodes of all regions run this release, run `watershed upgrade --to %d`", format.Newest)

// Raised reports whether the newest format is in force in every region that answers, and returns how the regions see themselves.
// It waits a moment for shards that are about to follow.
func (w *Runner) Raised(ctx context.Context) (bool, []*watershedv1.Region) {
	late := time.Now().Add(followedWithin)
	for {
		founded := FoundedFormat(w.Router.State(0)) > 0
		regions := w.Calls.AllRegions(ctx)
		f := formatsOf(regions...)
		if f.lowest >= format.Newest {
			return true, regions
		}
		underWay := f.known >= format.Newest && (!founded || f.highest >= format.Newest)
		if !underWay || time.Now().After(late) || !clock.Sleep(ctx, lookSoon) {
			return false, regions
		}
	}
}

// writesFileTooEarly reports whether a command has a new or changed job file, although shard 0 is not raised. The catalog's owner
// checks that for the nodes of the previous release, which don't.
func writesFileTooEarly(first *shard.State, c shard.Command) bool {
	isNew := func(f *catalog.JobApply) bool {
		return !slices.ContainsFunc(first.Catalog().Jobs(), func(e catalog.Entry) bool { return bytes.Equal(e.File, f.File) })
	}
	files := catalog.FilesOf(c)
	if begin, ok := c.(*catalog.JobBegin); ok {
		files = append(files, &begin.JobApply)
	}
	return first.Format < format.Newest && slices.ContainsFunc(files, isNew)
}

// formats is what some regions report.
type formats struct {
	lowest, highest uint32 // of those that are in force in a shard; 0 if no shard has answered
	known           uint32 // the highest that all nodes know, of those that have answered
	silent          bool   // a node or a shard has not answered
}

func formatsOf(regions ...*watershedv1.Region) formats {
	f := formats{lowest: math.MaxUint32, known: math.MaxUint32}
	for _, r := range regions {
		for _, s := range r.GetShards() {
			if s.GetFormat() == 0 {
				f.silent = true
				continue
			}
			f.lowest, f.highest = min(f.lowest, s.GetFormat()), max(f.highest, s.GetFormat())
		}
		for _, n := range r.GetNodes() {
			if n.GetFormat() == 0 {
				f.silent = true
				continue
			}
			f.known = min(f.known, n.GetFormat())
		}
	}
	f.lowest = min(f.lowest, f.highest)
	return f
}

// targetFormat returns the format that all shards of a region are to have. One that any of them has needs no more consent. That of
// another region needs every node of this one to know it.
func targetFormat(own formats, others ...*watershedv1.Region) uint32 {
	to := max(own.highest, format.Previous)
	if own.silent {
		return to
	}
	return max(to, min(own.known, formatsOf(others...).highest))
}

// KeepFormat raises the region's shards to the highest format that is in force anywhere, since what one region writes reaches the
// others. It is a task of shard 0's leader, and ends with ctx, or when this build knows no newer format.
func (w *Runner) KeepFormat(ctx context.Context) {
	backoff := clock.Backoff{First: lookSoon, Last: lookCalmly}
	for {
		done, err := w.keepFormat(ctx)
		if ctx.Err() != nil || done {
			return
		}
		if err != nil {
			w.Logger.Warn("the region's format can't be raised yet; trying again", "error", err)
		}
		if !backoff.Sleep(ctx) {
			return
		}
	}
}

func (w *Runner) keepFormat(ctx context.Context) (done bool, _ error) {
	if FoundedFormat(w.Router.State(0)) == 0 {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, raiseWithin)
	defer cancel()
	own := formatsOf(w.Calls.OwnRegion(ctx))
	if own.lowest >= shard.Format {
		return !own.silent, nil
	}
	to := targetFormat(own)
	if to == own.lowest { // the other regions may be slow to answer, so they are asked last
		to = targetFormat(own, w.Calls.AllRegions(ctx)...)
	}
	if to == own.lowest {
		return false, nil
	}
	return false, w.raise(ctx, to)
}
