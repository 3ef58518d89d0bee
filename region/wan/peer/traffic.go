package peer

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// trendSpan is about the time over which rates are measured.
const trendSpan = 5 * time.Second

// Traffic describes what a shard takes from one peer. Bytes are counted before compression.
type Traffic struct {
	// Backlog is how many bytes are still to be fetched from the peer; negative if that is unknown.
	Backlog int64
	// CatchUp estimates how long that takes; negative if that is unknown, or the backlog is not shrinking.
	CatchUp time.Duration
	Jobs    map[string]JobTraffic // by name
}

// JobTraffic is one job's part of a Traffic.
type JobTraffic struct {
	Bytes   uint64  // of commands and state, since the node began
	Rate    float64 // bytes a second
	Backlog int64   // as far as it is known
}

// byteMeter counts bytes, and keeps a moving average of their rate.
type byteMeter struct {
	total uint64
	rate  float64
	at    time.Time
}

func (m byteMeter) add(now time.Time, bytes uint64) byteMeter {
	decay := math.Exp(-now.Sub(m.at).Seconds() / trendSpan.Seconds())
	return byteMeter{m.total + bytes, m.rate*decay + float64(bytes)/trendSpan.Seconds(), now}
}

// trend follows the size of a backlog. It compares the latest sample with one that is one to two trendSpans old, or with a later peak.
type trend struct{ older, newer, latest backlogSample }

type backlogSample struct {
	at    time.Time
	bytes int64
}

func (t *trend) add(now time.Time, bytes int64) {
	t.latest = backlogSample{now, bytes}
	switch {
	case bytes > 2*t.older.bytes, bytes == 0: // another backlog has begun
		t.older, t.newer = t.latest, t.latest
	case now.Sub(t.newer.at) >= trendSpan:
		t.older, t.newer = t.newer, t.latest
	}
}

// timeLeft returns Traffic.CatchUp.
func (t *trend) timeLeft() time.Duration {
	shrunk := t.older.bytes - t.latest.bytes
	left := float64(t.latest.at.Sub(t.older.at)) * float64(t.latest.bytes) / float64(shrunk)
	if shrunk <= 0 || left >= math.MaxInt64 {
		return -1
	}
	return time.Duration(left)
}

// flowProgress is what other goroutines see of a flow.
type flowProgress struct {
	missing int64 // bytes that are to be fetched from this peer
	partial int   // bytes of the next command
	state   bool  // a state transfer is due or under way, whose size is unknown
	working bool  // see supplier
	failure error
}

// countEntry counts an entry from the peer, or a part of one.
func (p *puller) countEntry(key flowKey, e *peerv1.Entry, complete bool) {
	bytes := uint64(len(e.Command) + len(e.Ranges))
	if complete && bytes > 0 {
		p.entries.Add(1)
	}
	p.bytes.Add(bytes)
	p.countForJob(key.generation, bytes)
}

// countState counts the latest bytes of a state transfer for its job.
func (s *session) countState() {
	joined := s.joined.Load()
	if s.replacing != nil {
		s.countForJob(s.replacing.generation, joined-s.joinedBefore)
	}
	s.joinedBefore = joined
}

func (p *puller) countForJob(id crdt.GenerationID, bytes uint64) {
	if g := p.replica.State().Generation(id); g != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.in.jobs[g.Name] = p.in.jobs[g.Name].add(time.Now(), bytes)
	}
}

// publish shows the backlog to other goroutines.
func (s *session) publish(now time.Time) {
	s.countState()
	st, total := s.replica.State(), int64(0)
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.in.progress)
	for key, f := range s.backlog.flows {
		x := flowProgress{partial: len(f.partial), working: !f.gapped && f.failure == nil}
		if !f.waits {
			x.missing, x.failure = max(f.missing-int64(x.partial), 0), f.failure
		}
		s.in.progress[key], total = x, total+x.missing
	}
	for key := range s.behind {
		if st.Generation(key.generation) != nil {
			s.in.progress[flowKey{originKey: key}] = flowProgress{state: true, working: s.in.failed[key] == nil}
		}
	}
	if s.replaces(flowKey{}) {
		s.in.progress[flowKey{}] = flowProgress{state: true}
	}
	s.in.trend.add(now, total)
}

// partialBytes returns how much of a flow's next command has come, from any region.
func (s *Shard) partialBytes(key flowKey) (n int) {
	for _, p := range s.pullers {
		p.mu.Lock()
		n += p.in.progress[key].partial
		p.mu.Unlock()
	}
	return n
}

// traffic returns the puller's Traffic, and forgets deleted jobs.
func (p *puller) traffic(st *shard.State) Traffic {
	p.lockUpToDate()
	defer p.mu.Unlock()
	now, t := time.Now(), Traffic{Backlog: -1, CatchUp: -1, Jobs: map[string]JobTraffic{}}
	for _, g := range st.Generations() {
		if m, ok := p.in.jobs[g.Name]; ok {
			t.Jobs[g.Name] = JobTraffic{Bytes: m.total, Rate: m.add(now, 0).rate}
		}
	}
	maps.DeleteFunc(p.in.jobs, func(name string, m byteMeter) bool { return t.Jobs[name].Bytes == 0 && now.Sub(m.at) > trendSpan })
	known := p.reports(p.contact(), now)
	for key, x := range p.in.progress {
		known = known && !x.state
		if g := st.Generation(key.generation); g != nil {
			job := t.Jobs[g.Name]
			job.Backlog += x.missing
			t.Jobs[g.Name] = job
		}
	}
	switch backlog := p.in.trend.latest.bytes; {
	case !known:
	case backlog == 0 && now.Sub(p.in.level) < p.grace():
		t.Backlog, t.CatchUp = 0, 0
	case len(p.in.progress) > 0: // otherwise the peer has not announced what the shard lacks
		t.Backlog, t.CatchUp = backlog, p.in.trend.timeLeft()
	}
	return t
}

// reports says whether the peer's summaries are recent enough to compute a lag.
func (p *puller) reports(c Contact, now time.Time) bool {
	return c.Connected && now.Sub(c.Heard) < p.grace()
}

// report is what a peer had when it was heard.
type report struct {
	*peerSummaries
	heard time.Time
}

// followLevel advances View.Level for a shard that always has something to fetch, since summaries overtake that.
func (s *session) followLevel(st *shard.State, latest report) {
	if earlier := s.unreached; earlier.peerSummaries != nil {
		if !earlier.isWithin(st) {
			return
		}
		s.mu.Lock()
		if earlier.heard.After(s.in.level) {
			s.in.level = earlier.heard
		}
		s.mu.Unlock()
	}
	s.unreached = latest
}

// isWithin reports whether a shard has all that the peer has reported.
func (b *peerSummaries) isWithin(st *shard.State) bool {
	for id, told := range b.told {
		for _, origin := range originsOf(told) {
			x := goal{points: told.Points, declared: slices.Contains(told.Declared, origin)}
			if g := st.Generation(id); g != nil && x.lacks(g, origin) {
				return false
			}
		}
	}
	return st.Tables().Covers(b.tips) && !st.Tables().Trails(tables.Summary{Swept: b.tables.swept})
}
