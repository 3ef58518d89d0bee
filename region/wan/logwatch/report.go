// Package logwatch tells a node which logs of the deployment answer, and where they end. It asks the region's own cluster, and
// hears of the others from their nodes. All of it is in memory, and only a hint.
package logwatch

import (
	"cmp"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/log"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// Noticed is how long a log must be silent before anything follows from that. A cluster takes less to replace a leader.
const Noticed = timing.LogSilence

// Report is what a region has lately said of its logs. It is immutable. The zero Report says that nothing is known.
type Report struct {
	// Up says that the cluster has answered the last question. Down is since when it has answered none, or zero.
	Up   bool
	Down time.Time
	// UpSince and UpUntil are when the first and the last of the questions were asked that the own cluster has answered in a row.
	UpSince, UpUntil time.Time
	// Silent says since when logs have not answered.
	Silent map[log.Partition]time.Time
	// Ends says where the other logs ended a few seconds ago. Whoever has read further has caught up. Another region tells them
	// only while some of its sources trail or are left out here.
	Ends Ends
	// Unanswered says that another region has not answered the last question in time. Nothing else is known then.
	Unanswered bool
	// Late says that it has answered so slowly that Ends may be seconds older than usual.
	Late bool
	// Without lists the regions of which that one leaves sources out, and Away those that an operator has declared away there.
	Without, Away []crdt.RegionID
	// Heard is when another region has responded, and Progress how far the responding node had come.
	Heard    time.Time
	Progress Progress
}

// Progress says how much of the deployment's input a node has applied.
type Progress struct {
	Catalog uint64 // its position, which decides what Offsets is the sum of
	Offsets uint64 // of all sources that the regions replicate. It may wrap around
}

// Compare returns a negative number if p lags behind other, a positive one if it is ahead, and otherwise 0.
func (p Progress) Compare(other Progress) int {
	return cmp.Or(cmp.Compare(p.Catalog, other.Catalog), cmp.Compare(int64(p.Offsets-other.Offsets), 0))
}

// Ends has the offset at which each of some logs ends.
type Ends = map[log.Partition]int64

// PartitionOf returns the partition that a source reads.
func PartitionOf(s crdt.Source) log.Partition {
	return log.Partition{Topic: s.Topic, Index: s.Partition}
}

// Troubled reports whether anything is wrong with the region's logs, or the region goes on without another.
func (r Report) Troubled() bool {
	return !r.Down.IsZero() || len(r.Silent) > 0 || r.Unanswered || r.Late || len(r.Without) > 0 || len(r.Away) > 0
}

// Silence returns for how long a source's log has not answered.
func (r Report) Silence(now time.Time, s crdt.Source) time.Duration {
	return age(now, r.Silent[PartitionOf(s)])
}

// Downtime returns for how long the whole cluster has not answered.
func (r Report) Downtime(now time.Time) time.Duration { return age(now, r.Down) }

// Reach reports whether the own cluster has responded for a while and still does, and whether it has been silent for a while. When a
// cluster fails or returns, no node reports the first while another one reports the second.
func (r Report) Reach(now time.Time) (reaches, lacks bool) {
	reaches = r.Up && age(now, r.UpSince) > askEvery+askWithin && age(now, r.UpUntil) < 2*askEvery
	return reaches, r.Downtime(now) >= Noticed
}

func age(now, since time.Time) time.Duration {
	if since.IsZero() {
		return 0
	}
	return max(now.Sub(since), time.Millisecond)
}

// Encode returns the report for another region. It has ages in place of times, since clocks differ.
func (r Report) Encode(now time.Time, ends bool) *peerv1.LogsResponse {
	m := &peerv1.LogsResponse{
		Up: r.Up, SilentMs: r.Downtime(now).Milliseconds(), Without: lists.Strings(r.Without), Away: lists.Strings(r.Away),
		Catalog: r.Progress.Catalog, Offsets: r.Progress.Offsets,
	}
	for p, since := range r.Silent {
		m.Logs = append(m.Logs, &peerv1.LogState{Topic: p.Topic, Partition: p.Index, SilentMs: age(now, since).Milliseconds()})
	}
	if ends {
		for p, end := range r.Ends {
			m.Logs = append(m.Logs, &peerv1.LogState{Topic: p.Topic, Partition: p.Index, End: end})
		}
	}
	return m
}

// maxAge keeps another region's figures from overflowing.
const maxAge = 10 * 365 * 24 * time.Hour

func decode(now time.Time, m *peerv1.LogsResponse) Report {
	ago := func(ms int64) time.Time {
		return now.Add(-time.Duration(min(ms, maxAge.Milliseconds())) * time.Millisecond)
	}
	region := func(name string) crdt.RegionID { return crdt.RegionID(name) }
	r := Report{
		Up: m.GetUp(), Silent: map[log.Partition]time.Time{}, Ends: map[log.Partition]int64{},
		Without: lists.Map(m.GetWithout(), region), Away: lists.Map(m.GetAway(), region),
		Heard: now, Progress: Progress{m.GetCatalog(), m.GetOffsets()},
	}
	if m.GetSilentMs() > 0 {
		r.Down = ago(m.GetSilentMs())
	}
	for _, l := range m.GetLogs() {
		p := log.Partition{Topic: l.GetTopic(), Index: l.GetPartition()}
		if l.GetSilentMs() > 0 {
			r.Silent[p] = ago(l.GetSilentMs())
		} else {
			r.Ends[p] = l.GetEnd()
		}
	}
	return r
}
