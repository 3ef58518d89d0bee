package peer

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// Shard runs one shard's exchange with its peers in other regions. It is safe for concurrent use.
type Shard struct {
	o          Options
	logger     hclog.Logger
	summarizer *summarizer
	pullers    []*puller
	joining    sync.Mutex // held by the state join in progress: one at a time
	downloads  downloads
	uploads    sync.Map // of *upload, by the name of the receiving region
	vouched    vouched
	proofs     proofs
	unadmitted clock.LogLimiter // by region
	leadership atomic.Pointer[leadership]
	stirred    struct { // see Calm
		sync.Mutex
		clock.Signal
	}

	transferring atomic.Bool   // a puller has a state transfer under way; the others don't wait for joining
	watchesEnded chan struct{} // has a value when a stream that brought watches has ended
}

// New returns a Shard. It does nothing before Run.
func New(o Options) *Shard {
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	o.Timing = o.Timing.withDefaults()
	if o.Watched == nil {
		o.Watched = func(context.Context, crdt.GenerationID) {}
	}
	s := &Shard{o: o, logger: o.Logger.With("shard", o.Replica.Config().Shard), watchesEnded: make(chan struct{}, 1)}
	s.proofs.prove = o.Prove
	s.downloads = downloads{}
	s.summarizer = &summarizer{replica: o.Replica, every: o.Timing.Summaries}
	self, _ := o.member(o.Self)
	for _, m := range o.Members {
		if m.Region != o.Self && !m.Witness && !self.Witness {
			s.pullers = append(s.pullers, newPuller(s, m))
		}
	}
	slices.SortFunc(s.pullers, func(a, b *puller) int { return cmp.Compare(a.peer.Region, b.peer.Region) })
	return s
}

// Run pulls from every other region until ctx ends: while this node leads the shard.
func (s *Shard) Run(ctx context.Context) {
	now := time.Now()
	for _, p := range s.pullers {
		p.reset(now)
	}
	s.leadership.Store(s.newLeadership(ctx, now))
	defer s.leadership.Store(nil)
	var running sync.WaitGroup
	running.Go(func() { s.proofs.run(ctx) })
	running.Go(func() { s.copyOriginals(ctx) })
	running.Go(func() { s.assumeWatches(ctx) })
	for _, p := range s.pullers {
		running.Go(func() { p.run(ctx) })
		running.Go(func() { p.recallDeletes(ctx) })
	}
	running.Wait()
	s.joining.Lock()
	defer s.joining.Unlock()
	s.downloads = downloads{} // the next leader drops their copies
}

// Joining reports whether a state join is in progress, or may be resumed: a copy that is open otherwise was abandoned.
func (s *Shard) Joining() bool {
	if !s.joining.TryLock() {
		return true
	}
	defer s.joining.Unlock()
	s.downloads.expire(time.Now().Add(-s.o.Timing.Resume))
	return len(s.downloads) > 0
}

// Member returns this region's number.
func (s *Shard) Member() uint16 {
	self, _ := s.o.member(s.o.Self)
	return self.Number
}

// Floors returns, for each generation, the highest horizon that this region allows. Unless they are current, they are slightly
// stale, and may lack a new generation. The caller must not change them.
func (s *Shard) Floors() (floors map[crdt.GenerationID]int64, current bool, err error) {
	return s.summarizer.allFloors()
}

// View is what the shard knows of its peer in one region.
type View struct {
	Region crdt.RegionID
	// Heard is when the peer was last heard, or when Run began if it has not been heard since.
	Heard time.Time
	// Connected says that the peer has sent its summaries on the current stream.
	Connected bool
	// Level is the last time this shard held everything the peer reported; zero for never.
	Level time.Time
	// Behind is how many records the peer has reported that this shard lacks. It is -1 if that is unknown: a silent peer may have more
	// than it has reported, so its lag is never 0.
	Behind  int64
	Traffic Traffic
	// Stopped are sources that the two hold different histories of; nothing of theirs is taken from this peer.
	Stopped []crdt.Source
	// Counters since the node began: commands and bytes taken in, state join bytes, and what was not taken for a gap.
	Entries, Bytes, Joined, Gaps uint64
	// Refusals counts state joins that were refused because the local points could not be confirmed to be on the peer's
	// history. An operator should investigate.
	Refusals uint64
	// Unproved says why a state of the peer is not taken, while the peer has not confirmed the local points; otherwise "".
	Unproved string
	// Early counts operations on tables that wait, since their stamps lie too far ahead of this region's clock: one of the
	// two regions has a wrong clock.
	Early uint64
	// Tables is how many entries of table histories the peer has reported that this shard lacks.
	Tables uint64
	// TableSummary is what the peer last reported about its tables.
	TableSummary tables.Summary
	// Told is what the peer last told of each generation.
	Told map[crdt.GenerationID]*Summary
}

// Waiting returns the bytes of commands that came from a peer and are yet to be proposed, of the peer with most of them.
func (s *Shard) Waiting() (most int64) {
	for _, p := range s.pullers {
		most = max(most, p.waiting.Load())
	}
	return most
}

// isMember reports whether the shard was told that a region is a member.
func (s *Shard) isMember(region crdt.RegionID) bool {
	return slices.Contains(s.o.Replica.State().Members(s.o.Replica.Config()), region)
}

// warnIfNotAdmitted logs, on shard 0, that a region pulls from this one while nothing is pulled from it.
func (s *Shard) warnIfNotAdmitted(region crdt.RegionID) {
	if s.o.Replica.Config().Shard == 0 && !s.isMember(region) && s.unadmitted.Due(string(region)) {
		s.logger.Warn("a region is running but not admitted, so its records and writes are not counted here",
			"peer", region, "remedy", "watershed region add "+string(region))
	}
}

// Peers returns what is known of every other region that counts, in order of region.
func (s *Shard) Peers() []View {
	st := s.o.Replica.State()
	list := make([]View, 0, len(s.pullers))
	for _, p := range s.pullers {
		if !s.isMember(p.peer.Region) {
			continue
		}
		v := p.view(st)
		if n := recordsBehind(st, v.Told); n > 0 || p.reports(Contact{Heard: v.Heard, Connected: v.Connected}, time.Now()) {
			v.Behind = n
		}
		v.Traffic = p.traffic(st)
		list = append(list, v)
	}
	return list
}

// Reports is Peers without View.Behind and View.Traffic, which take a look at every source and job.
func (s *Shard) Reports() []View {
	st := s.o.Replica.State()
	list := make([]View, 0, len(s.pullers))
	for _, p := range s.pullers {
		if s.isMember(p.peer.Region) {
			list = append(list, p.view(st))
		}
	}
	return list
}

// Contact is the part of a View that is cheap to get.
type Contact struct {
	Region    crdt.RegionID
	Heard     time.Time
	Connected bool
}

// Contacts is Peers for callers that look often.
func (s *Shard) Contacts() []Contact {
	var list []Contact
	for _, p := range s.pullers {
		if s.isMember(p.peer.Region) {
			p.lockUpToDate()
			list = append(list, p.contact())
			p.mu.Unlock()
		}
	}
	return list
}
