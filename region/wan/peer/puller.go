package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/offsets"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// puller fetches what one shard lacks from one region.
type puller struct {
	shard   *Shard
	peer    Member
	replica Replica
	timing  Timing
	logger  hclog.Logger

	entries, bytes, joined, gaps, refusals, early atomic.Uint64

	waiting atomic.Int64 // bytes of entries that came and are yet to be proposed
	came    received
	watches *watches

	// Of the goroutine that runs:
	cursor  uint64                       // the peer has told everything up to here of its log
	unknown map[crdt.GenerationID]uint64 // generations that are not known here: the first index passed over
	higher  uint64                       // the first index passed over for its format; 0 for none
	needed  uint32                       // that format
	awaited uint64                       // the first index refused while a log was to be sealed; 0 for none
	resumed uint64                       // the first index after the snapshot of a resumed transfer; 0 for none
	behind  map[originKey]*laggingOrigin
	goals   map[originKey]*goal
	tables  tableGoal
	removed removedRegion    // of a peer that was removed
	warned  clock.LogLimiter // limits the log line about a refusal by the peer

	backlog      backlog
	fetchLimit   int    // bytes
	joinedBefore uint64 // see countState

	mu sync.Mutex
	in struct { // by mu
		session   *session // nil between two streams
		reported  *peerSummaries
		heard     time.Time // see lockUpToDate, also for level
		answered  time.Time // when a node of the region last said anything, if only that it does not lead the shard
		connected bool
		level     time.Time
		stopped   map[crdt.GenerationID]map[crdt.Source]bool
		ended     string              // why the last stream ended
		failed    map[originKey]error // why the last state join did
		progress  map[flowKey]flowProgress
		trend     trend
		jobs      map[string]byteMeter // by name
	}
}

// laggingOrigin is an origin that the peer's entries can't bring up to date.
type laggingOrigin struct {
	since time.Time
	at    crdt.Frontier // where it stood then
	again time.Time     // not before
}

// goal is what a peer held of an origin at an index of its log. If anything of it is still missing here once the peer has
// sent its log up to that index, no delta will bring it. A goal stays until it is reached, however far the peer advances
// meanwhile.
type goal struct {
	index    uint64 // of the peer's log
	points   Points // of all origins
	declared bool
	tips     table.Tips // in place of both, for a flow of tables
}

// lacks reports whether a generation here is behind the goal for an origin.
func (x *goal) lacks(g *shard.Generation, origin crdt.RegionID) bool {
	if x.declared && !g.Declared(origin) {
		return true
	}
	cursor := g.Cursor()
	for src, want := range x.points.All() {
		if src.Region != origin {
			continue
		}
		if isBehind(cursor.Find(src), want) {
			return true
		}
	}
	return false
}

// isBehind reports whether a source is unknown, or has not reached a point.
func isBehind(st *shard.SourceState, want crdt.Point) bool {
	return st == nil || st.Point.Offset < want.Offset || st.Point.Offset == want.Offset && st.Point.Watermark < want.Watermark
}

func newPuller(s *Shard, m Member) *puller {
	p := &puller{shard: s, peer: m, replica: s.o.Replica, timing: s.o.Timing, logger: s.logger.With("peer", m.Region), watches: newWatches()}
	p.in.jobs = map[string]byteMeter{}
	p.reset(time.Time{})
	return p
}

// reset forgets what an earlier leadership knew.
func (p *puller) reset(now time.Time) {
	p.cursor, p.unknown, p.behind = 0, map[crdt.GenerationID]uint64{}, map[originKey]*laggingOrigin{}
	p.goals = map[originKey]*goal{}
	p.tables, p.higher, p.removed = tableGoal{}, 0, removedRegion{}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.in.reported, p.in.heard, p.in.answered, p.in.connected = newPeerSummaries(), now, now, false
	p.in.stopped = map[crdt.GenerationID]map[crdt.Source]bool{}
	p.in.ended, p.in.failed = "", map[originKey]error{}
	p.in.progress, p.in.trend = map[flowKey]flowProgress{}, trend{}
}

// run keeps a stream to the peer's leader until ctx ends.
func (p *puller) run(ctx context.Context) {
	p.backlog, p.fetchLimit = newBacklog(budget.Open(p.shard.o.Memory)), 4*minFetch
	defer func() {
		p.backlog.account.Close()
		p.backlog = backlog{}
	}()
	var via route
	backoff, failed := clock.Backoff{First: p.timing.FirstPause, Last: p.timing.LastPause}, 0
	for ctx.Err() == nil {
		if pause := p.pauseBeforePull(ctx); pause > 0 {
			clock.Sleep(ctx, pause)
			continue
		}
		addresses := p.addresses()
		if len(addresses) == 0 {
			<-ctx.Done()
			return
		}
		via.next %= len(addresses)
		address := addresses[via.next]
		worked, err := p.try(ctx, address, via.forwarded)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errAgain) {
			continue
		}
		p.logStreamEnd(address, err)
		if isFromPeer(err) {
			p.mu.Lock()
			p.in.answered = time.Now()
			p.mu.Unlock()
		}
		if p.standDown(ctx, err) {
			clock.Sleep(ctx, p.timing.Apart)
			continue
		}
		if worked {
			backoff.Reset()
			failed = 0
		}
		if wait := router.RetryAfter(err); wait > 0 { // it has said when it has room
			if !clock.Sleep(ctx, min(max(wait, backoff.Pause()), longestRest)) {
				return
			}
			via = route{next: via.next + 1} // it may not even lead the shard
			continue
		}
		if !via.learn(addresses, worked, err) {
			continue
		}
		// Skip a node that does not lead at once, and pause after each full round.
		if failed++; failed%len(addresses) == 0 {
			p.shard.o.Links.pause(ctx, p.peer.Region, address, backoff.Next())
		}
	}
}

// pauseBeforePull returns 0 if the shard may pull from the peer, or else when to look again. Meanwhile it takes what a removed one has left.
func (p *puller) pauseBeforePull(ctx context.Context) time.Duration {
	switch member := p.shard.isMember(p.peer.Region); {
	case !p.replica.State().Founded():
		return p.timing.FirstPause
	case !member && p.shard.o.Removed(p.peer.Region):
		if !p.askIfRemoved(ctx) {
			p.importRemoved(ctx)
		}
		return p.timing.Apart
	case !member: // not yet, or not any more
		return p.timing.LastPause
	case p.shard.o.isOlder(p.peer.Region) && !p.shard.o.raised(): // after the raise it refuses the pull itself
		p.warnTooOld()
		return p.timing.LastPause
	}
	return 0
}

// standDown makes the shard stand down if the peer refuses this region as removed, and names a later catalog entry than any that the shard was
// told of. If two regions have removed each other, the entry of the higher epoch counts.
func (p *puller) standDown(ctx context.Context, refusal error) (removed bool) {
	tell := p.shard.o.attachedEntry(refusal)
	if tell == nil {
		return false
	}
	if st := p.replica.State(); !st.Removed() && st.Regions().Before(tell.At) {
		if _, err := p.replica.Propose(ctx, tell); err != nil {
			return false
		}
	}
	return p.replica.State().Removed()
}

// askIfRemoved asks a removed region whether it has removed this one too, by an entry that outranks this region's.
func (p *puller) askIfRemoved(ctx context.Context) (left bool) {
	for _, address := range p.addresses() {
		conn, err := p.shard.o.Links.to(p.peer.Region, address)
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, p.timing.Silence)
		stream, err := peerv1.NewPeerServiceClient(conn).State(ctx, &peerv1.StateRequest{
			Hello: p.shard.o.Hello(p.replica.Config().Shard), Generation: make([]byte, len(crdt.GenerationID{})),
			Have: crdt.AppendFrontier(nil, crdt.Frontier{}),
		})
		if err == nil {
			_, err = stream.Recv()
		}
		left := p.standDown(ctx, err)
		cancel()
		if left {
			return true
		}
	}
	return false
}

// addresses returns the present addresses of the peer's nodes.
func (p *puller) addresses() []string {
	if of := p.shard.o.Addresses; of != nil {
		return of(p.peer.Region)
	}
	return p.peer.Addresses
}

// longestRest bounds how long a peer may ask a puller to wait.
const longestRest = 2 * time.Second

// logStreamEnd logs why a stream ended. A refusal by the peer is logged prominently, at a limited rate.
func (p *puller) logStreamEnd(address string, err error) {
	switch code := status.Code(err); {
	case refusesRaised(err):
		p.warnTooOld()
	case code == codes.PermissionDenied || errors.Is(err, ErrProtocol):
		if p.warned.Due("") {
			p.logger.Error("the peer's configuration does not match this region's", "address", address, "error", err)
		}
	default:
		p.logger.Debug("stream ended", "address", address, "error", err)
	}
}

func (p *puller) warnTooOld() {
	if p.warned.Due("") {
		p.logger.Error("nothing is replicated from a region", "error", p.shard.o.tooOld(string(p.peer.Region)))
	}
}

// isFromPeer reports whether the error that ended a stream came from the peer, not from the network.
func isFromPeer(err error) bool {
	switch status.Code(err) {
	case codes.OK, codes.Unknown, codes.Canceled, codes.DeadlineExceeded:
		return false
	case codes.Unavailable:
		detail := router.Detail(err)
		return detail != nil && detail.GetReason() != router.ReasonNotReached
	}
	return true
}

// errAgain ends a session that must restart at once, from another cursor.
var errAgain = errors.New("the replication stream is restarting from another position (not a failure)")

func (p *puller) try(ctx context.Context, address string, forwarded bool) (worked bool, err error) {
	if forwarded {
		ctx = WithForwarding(ctx, p.replica.Config().Shard)
	}
	conn, err := p.shard.o.Links.to(p.peer.Region, address)
	if err != nil {
		return false, err
	}
	s := &session{puller: p, conn: conn}
	p.mu.Lock()
	p.in.session = s
	p.mu.Unlock()
	worked, err = s.run(ctx)
	p.waiting.Store(0) // what came last is pulled again
	p.lockUpToDate()
	p.in.session = nil
	p.in.connected, p.in.ended = false, fmt.Sprint("the last stream ended: ", err)
	p.mu.Unlock()
	p.shard.stir()
	if s.silent.Load() && s.stream != nil { // without a stream it is still connecting, which has its own timeouts
		p.shard.o.Links.drop(conn, p.timing.Silence)
	}
	return worked, err
}

// stop records that a source's history here is not the peer's. It is done once for each.
func (p *puller) stop(ctx context.Context, id crdt.GenerationID, sources []crdt.Source) {
	for _, src := range sources {
		p.mu.Lock()
		known := p.in.stopped[id][src]
		if !known {
			if p.in.stopped[id] == nil {
				p.in.stopped[id] = map[crdt.Source]bool{}
			}
			p.in.stopped[id][src] = true
		}
		p.mu.Unlock()
		if known {
			continue
		}
		reason := fmt.Sprintf("its history in region %s is another one than here", p.peer.Region)
		p.logger.Error("source stopped", "generation", fmt.Sprintf("%x", id), "source", src.String(), "reason", reason)
		if p.shard.o.Stopped != nil {
			p.shard.o.Stopped(ctx, &shard.SourceStopped{Generation: id, Source: src, Reason: reason})
		}
	}
}

func (p *puller) hasStopped(id crdt.GenerationID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.in.stopped[id]) > 0
}

func (p *puller) isStopped(id crdt.GenerationID, src crdt.Source) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.in.stopped[id][src]
}

// view returns what is known of the peer, compared with the local state st. It leaves out View.Behind.
func (p *puller) view(st *shard.State) View {
	p.lockUpToDate()
	v := View{Region: p.peer.Region, Heard: p.in.heard, Connected: p.in.connected, Level: p.in.level,
		Told: maps.Clone(p.in.reported.told), Tables: entriesBehind(st.Tables(), p.in.reported.tips),
		TableSummary: tables.Summary{Actor: p.in.reported.tables.actor, Tips: p.in.reported.tips, Floor: p.in.reported.tables.floor, Swept: p.in.reported.tables.swept}}
	if v.TableSummary.Actor.Member() != p.peer.Number { // it does not write yet, or writes under the number that it had before
		v.TableSummary.Actor = table.Actor(p.peer.Number)
	}
	for _, sources := range p.in.stopped {
		v.Stopped = slices.AppendSeq(v.Stopped, maps.Keys(sources))
	}
	v.Unproved = p.unproved(st)
	p.mu.Unlock()
	slices.SortFunc(v.Stopped, crdt.CompareSources)
	v.Entries, v.Bytes, v.Joined, v.Gaps = p.entries.Load(), p.bytes.Load(), p.joined.Load(), p.gaps.Load()
	v.Refusals, v.Early = p.refusals.Load(), p.early.Load()
	v.Behind = -1
	return v
}

// recordsBehind counts the records by which a peer's points are ahead of the local ones.
func recordsBehind(st *shard.State, told map[crdt.GenerationID]*Summary) (n int64) {
	for id, s := range told {
		g := st.Generation(id)
		if g == nil {
			continue
		}
		cursor := g.Cursor()
		for src, p := range s.Points.All() {
			if own, _ := cursor.Point(src); p.Offset > own.Offset {
				n += offsets.Between(own.Offset, p.Offset)
			}
		}
	}
	return n
}
