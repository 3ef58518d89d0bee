// Package freshness tells whether a node's answers are current, or whether its clients should use another region. DESIGN.md gives the reasons.
package freshness

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/wan/logwatch"
)

const (
	// staleAfter is how long a node may lag or be isolated.
	staleAfter = 10 * time.Second
	// freshWithin is the lag at which a stale node is fresh again. The difference keeps it from flapping.
	freshWithin = staleAfter / 2
	// heardFor is how long another region's report counts, and how long a node that starts waits for one.
	heardFor = 4 * time.Second
)

// Reason is why a node is stale, as the metric labels it.
type Reason string

// The reasons.
const (
	Starting Reason = "starting" // it has no evidence yet
	Isolated Reason = "isolated"
	Lagging  Reason = "lagging"
)

// Verdict says why a node is stale. It is zero for a fresh node.
type Verdict struct {
	Reason Reason
	Behind crdt.RegionID // if it is Lagging
}

// String explains the verdict, or returns "". Anybody may see that, so it names no job.
func (v Verdict) String() string {
	switch v.Reason {
	case Starting:
		return "this node has just started, and has yet to compare itself with the other regions"
	case Isolated:
		return "this node is stale: it reaches neither its brokers nor a majority of the regions. Connect to another region"
	case Lagging:
		return fmt.Sprintf("this node is stale: it lags behind region %s. Connect to that region", v.Behind)
	}
	return ""
}

// Observation is what a node knows at one moment.
type Observation struct {
	Ready    bool
	Progress logwatch.Progress
	// NeedsInput says that a job reads topics here.
	NeedsInput bool
	// Brokers is when the region's brokers last responded, or zero.
	Brokers time.Time
	// Peers has an entry for each other region that stores data.
	Peers map[crdt.RegionID]Report
	// Majority says that the region and the witnesses that respond are a majority.
	Majority bool
}

// Report is another region's last response. It is zero if there is none. Its Progress is zero if that node is not ready.
type Report struct {
	At       time.Time
	Progress logwatch.Progress
}

// tracker turns observations into verdicts. It has no clock. The zero value is that of a node that starts.
type tracker struct {
	ready     time.Time // since when the node is ready, and idle is unchanged
	idle      bool      // it needs no input
	started   bool      // it has heard all peers, or waited for them
	alone     bool      // there is no other region to go to
	connected time.Time // when it last had a possible source of input, or needed none
	lags      map[crdt.RegionID]lag
}

// lag follows the node's distance from one other region.
type lag struct {
	pending []Report  // the recent reports that are ahead of the node, the oldest first
	reached time.Time // of the newest report that the node has reached
	last    Report
	stale   bool
}

func (t *tracker) observe(now time.Time, o Observation) {
	wasFresh := t.verdict(now) == Verdict{}
	t.alone = len(o.Peers) == 0
	t.connected = latest(t.connected, o.Brokers)
	if t.lags == nil {
		t.lags = map[crdt.RegionID]lag{}
	}
	maps.DeleteFunc(t.lags, func(_ crdt.RegionID, l lag) bool { return now.Sub(l.last.At) > heardFor })
	heardAll := true
	for id, r := range o.Peers {
		t.connected = latest(t.connected, r.At)
		heardAll = heardAll && !r.At.IsZero()
		l, known := t.lags[id]
		if r.Progress == (logwatch.Progress{}) {
			if !l.stale || r.At.IsZero() {
				continue
			}
			r.Progress = l.last.Progress // one node that is not ready must not end a lag behind its region
		}
		if !known && wasFresh { // a region that returns has records which this one has had no time to get
			l.reached = now
		}
		t.lags[id] = l.next(now, o.Progress, r)
	}
	idle := o.Ready && !o.NeedsInput
	if o.Ready {
		if t.ready.IsZero() || t.idle != idle { // brokers and peers are asked only once there is a job
			t.ready, t.idle = now, idle
		}
		lagging := slices.ContainsFunc(slices.Collect(maps.Values(t.lags)), func(l lag) bool { return l.stale })
		t.started = t.started || (heardAll && !lagging) || now.Sub(t.ready) >= heardFor
	}
	// A node that starts is ready shortly before it has replayed its whole log, so it may only seem to have no job.
	if (idle && t.started) || o.Majority {
		t.connected = now
	}
}

func (l lag) next(now time.Time, own logwatch.Progress, r Report) lag {
	reports := append(slices.Clip(l.pending), r)
	l.pending, l.last = nil, r
	for _, sent := range reports {
		switch {
		case sent.Progress.Catalog < r.Progress.Catalog && l.stale: // a new catalog alone must not end a lag
		case own.Compare(sent.Progress) >= 0:
			l.reached = latest(l.reached, sent.At)
		case now.Sub(sent.At) < staleAfter:
			l.pending = append(l.pending, sent)
		}
	}
	limit := staleAfter
	if l.stale {
		limit = freshWithin
	}
	l.stale = own.Compare(r.Progress) < 0 && now.Sub(l.reached) >= limit
	return l
}

func (t *tracker) verdict(now time.Time) Verdict {
	switch {
	case t.alone:
		return Verdict{}
	case !t.started:
		return Verdict{Reason: Starting}
	case now.Sub(t.connected) >= staleAfter:
		return Verdict{Reason: Isolated}
	}
	for _, id := range lists.SortedKeys(t.lags) {
		if t.lags[id].stale {
			return Verdict{Lagging, id}
		}
	}
	return Verdict{}
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
