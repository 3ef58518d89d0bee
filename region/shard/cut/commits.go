package cut

import (
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// CommitTime returns the time up to which the cut has the changes of an origin's database.
func (c Cut) CommitTime(origin crdt.RegionID) int64 {
	if at, ok := c.Commits.Find(origin); ok {
		return at
	}
	return c.Times.Of(origin)
}

// WithCommitTime returns the cut with another CommitTime, which is no later than the origin's time.
func (c Cut) WithCommitTime(origin crdt.RegionID, at int64) Cut {
	if at < c.Times.Of(origin) {
		c.Commits = c.Commits.With(origin, at)
		return c
	}
	c.Commits = c.Commits.Without(origin)
	if len(c.Commits) == 0 {
		c.Commits = nil
	}
	return c
}

// Takes is Has for a record of an input, which may be a database's change.
func (c Cut) Takes(in *plan.Input, source crdt.Source, offset, time int64) bool {
	return c.Has(source, offset, time) && (!in.ByCommit || time <= c.CommitTime(source.Region))
}

func (c Cut) coversCommits(other Cut) bool {
	return lists.All(c.Commits, func(x Time) bool { return x.At >= other.CommitTime(x.Origin) })
}

// CommitLog is how far a partition of a database's changes has come.
type CommitLog struct {
	catalog.LogOffset
	// Passed is the time up to which its records show that no more changes come. Reached is later if its worker has found it idle.
	Passed, Reached int64
	Newest          int64 // the time of its newest change
}

func (x CommitLog) appendTo(b []byte) []byte {
	b = crdt.AppendSource(b, x.Log)
	for _, n := range []int64{x.Offset, x.Passed, x.Reached, x.Newest} {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func readCommitLogs(r *catalog.Reader) CommitLogs {
	return wire.List(&r.Reader, catalog.MaxSources, func() CommitLog {
		return CommitLog{catalog.LogOffset{Log: r.Source(), Offset: r.Varint()}, r.Varint(), r.Varint(), r.Varint()}
	}, nil)
}

// CommitLogs lists such partitions.
type CommitLogs []CommitLog

// Of returns those of an origin.
func (logs CommitLogs) Of(origin crdt.RegionID) CommitLogs {
	return lists.Filter(logs, func(x CommitLog) bool { return x.Log.Region == origin })
}

// Newest returns the time of the newest change, or crdt.MinTime.
func (logs CommitLogs) Newest() int64 {
	newest := int64(crdt.MinTime)
	for _, x := range logs {
		newest = max(newest, x.Newest)
	}
	return newest
}

// CommitLogs returns how far all shards have each partition that all of them know. Only Newest is that of the shard that is furthest.
func (v Survey) CommitLogs() (logs CommitLogs) {
	var all CommitLogs
	for _, s := range v {
		all = append(all, s.Commits...)
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(a, b CommitLog) int { return crdt.CompareSources(a.Log, b.Log) })
	common := v.offsets()
	for _, x := range all {
		if n := len(logs); n > 0 && logs[n-1].Log == x.Log {
			y := &logs[n-1]
			y.Offset, y.Passed, y.Reached, y.Newest = min(y.Offset, x.Offset), min(y.Passed, x.Passed), min(y.Reached, x.Reached), max(y.Newest, x.Newest)
		} else if _, known := common.Of(x.Log); known {
			logs = append(logs, x)
		}
	}
	return logs
}

// withCommitTimes gives the cut at some ends the times of its databases. all says that it has every change which the shards have.
func (v Survey) withCommitTimes(c Cut, e Ends, time int64) (_ Cut, all bool) {
	if !e.HasCommits {
		return c, true
	}
	all = true
	logs, least := v.CommitLogs(), v.Least()
	for _, o := range v.origins() {
		origin := o.Holder.Region
		newest := logs.Of(origin).Newest()
		at, chosen := e.CommitTimes.Find(origin)
		switch {
		case !v.awaits(origin):
			at = max(min(time, o.Reached), least.CommitTime(origin))
		case !chosen || e.CommitTopics == nil:
			at = max(newest, least.CommitTime(origin))
		}
		c, all = c.WithCommitTime(origin, at), all && at >= newest
	}
	return c, all
}
