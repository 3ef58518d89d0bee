package absence

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/autoflip"
	"github.com/watershed-db/watershed/region/wan/liveness"
	"github.com/watershed-db/watershed/region/wan/logwatch"
	"github.com/watershed-db/watershed/region/wan/peer"
)

const (
	// lookEvery is the longest pause between two looks, unless the shard is at rest.
	lookEvery = 200 * time.Millisecond
	// restFor is that pause for a shard at rest. No decision depends on it.
	restFor = time.Minute
	// pollEvery is how often the node's poller looks, for a shard at rest, at what an operator declares and at the disks.
	pollEvery = 2 * time.Second
	// movedWithin is how long a source counts as moving after a record. It is less than logwatch.Noticed.
	movedWithin = timing.PartitionActive
	// connectWithin is what a new leader allows for reaching its peers, before their silence counts.
	connectWithin = time.Second
	// inboxWithin is what a process that was held up allows for reading the messages that have come meanwhile.
	inboxWithin   = 50 * time.Millisecond
	proposeWithin = 5 * time.Second
	// flipPause is the pause after a flip that has failed. Each try holds the shard's writes for a moment.
	flipPause = 3 * time.Second
)

// Replica is what Run needs of a shard's replica.
type Replica interface {
	Config() *shard.Config
	State() *shard.State
	Changed() <-chan struct{}
	Room() error
	Propose(ctx context.Context, c shard.Command) (shard.Result, error)
}

// Liveness is what Run needs of a liveness.Watch.
type Liveness interface {
	Verdict(crdt.RegionID) (_ liveness.Verdict, until time.Time)
	News() <-chan struct{}
}

// Options says what Run works on.
type Options struct {
	Replica          Replica
	First            func() *shard.State // returns this node's state of shard 0
	Contacts         func() []peer.Contact
	Peers            func() []peer.View
	Calm             func() (stirred <-chan struct{}, calm bool) // see peer.Shard.Calm
	Logs             *logwatch.Watch
	Liveness         Liveness
	Poller           *clock.Poller // shared by the node's shards
	Flips            *autoflip.Shard
	UnreachableAfter time.Duration
	Logger           hclog.Logger
}

// leader is one leadership of a shard.
type leader struct {
	Options
	began    time.Time
	past     []pastState // of the last movedWithin, the oldest first
	returned bool        // it has acted on its region's return
	seen     history
	full     fullDisk
}

type pastState struct {
	at    time.Time
	state *shard.State
	ends  map[crdt.RegionID]logwatch.Ends
}

// Run keeps a shard's Absences up to date until ctx ends. Call it while this node leads the shard.
func Run(ctx context.Context, o Options) {
	l := &leader{Options: o, began: time.Now()}
	faults := make(chan autoflip.Fault)
	defer clock.Beside(ctx, func(ctx context.Context) { l.report(ctx, faults) })()
	for sleep(ctx, lookEvery, nil); ctx.Err() == nil; {
		troubled, judged, first := o.Logs.Troubled(), o.Liveness.News(), o.First()
		stirred, calm := o.Calm()
		s := l.look(time.Now())
		err := l.act(ctx, s)
		if err != nil && ctx.Err() == nil {
			o.Logger.Debug("could not record which sources are left out", "error", err)
		}
		if f := l.fault(s); len(f.Healthy) > 0 && s.now.Sub(l.began) >= movedWithin {
			o.Flips.Owned(uint64(s.state.Epoch()))
			select {
			case faults <- f:
			default: // a flip is under way
			}
		}
		if err == nil && calm && s.rests() && o.Replica.Room() == nil {
			l.rest(ctx, s.state, first, stirred, troubled)
		} else {
			sleep(ctx, s.due(clock.Next(lookEvery)), judged)
		}
	}
}

// rest waits while the shard keeps a state, shard 0 keeps the catalog and the declarations of first, and nothing is wrong with the peers,
// with any log or with the disks.
func (l *leader) rest(ctx context.Context, st, first *shard.State, stirred, troubled <-chan struct{}) {
	changed := l.Replica.Changed()
	if l.Replica.State() != st {
		return
	}
	jobs, declared := first.Catalog(), first.Note(awayNote).Revision
	needsRoom := slices.ContainsFunc(st.Generations(), needsOwner)
	disturbed, stop := l.Poller.While(pollEvery, func(time.Time) bool {
		now := l.First()
		return now.Catalog() == jobs && now.Note(awayNote).Revision == declared && (!needsRoom || l.Replica.Room() == nil)
	})
	defer stop()
	select {
	case <-time.After(restFor + clock.Next(lookEvery)):
	case <-disturbed:
	case <-changed:
	case <-stirred:
	case <-troubled:
	case <-ctx.Done():
	}
	last := l.past[len(l.past)-1] // nothing has changed until now, which the next looks would know had there been no rest
	l.past = l.past[:0]
	for ago := movedWithin; ago >= 0; ago -= lookEvery {
		l.past = append(l.past, pastState{time.Now().Add(-ago), last.state, last.ends})
	}
	sleep(ctx, inboxWithin, nil) // the process may have been held up
}

// sleep sleeps for a pause or until it is woken, and a little longer if the process was held up.
func sleep(ctx context.Context, pause time.Duration, woken <-chan struct{}) {
	began := time.Now()
	select {
	case <-time.After(pause):
	case <-woken:
	case <-ctx.Done():
	}
	if time.Since(began) > pause+inboxWithin {
		clock.Sleep(ctx, inboxWithin)
	}
}

func (l *leader) look(now time.Time) *observation {
	st, first := l.Replica.State(), l.First()
	ends := map[crdt.RegionID]logwatch.Ends{}
	l.past = append(l.past, pastState{now, st, ends})
	for len(l.past) > 1 && now.Sub(l.past[1].at) >= movedWithin {
		l.past = slices.Delete(l.past, 0, 1)
	}
	s := &observation{
		now: now, self: l.Replica.Config().Self, state: st, earlier: l.past[0].state, unreachableAfter: l.UnreachableAfter,
		defaults: first.Catalog().Defaults(), away: Declarations(first), returned: !l.returned && l.Logs.Returned(),
		earlierAt: l.past[0].at, seen: l.seen, verdicts: map[crdt.RegionID]liveness.Verdict{},
	}
	for _, c := range append(l.Contacts(), peer.Contact{Region: s.self, Heard: now, Connected: true}) {
		if !c.Connected && now.Sub(l.began) < connectWithin {
			c.Heard = now
		}
		if !c.Current(now) {
			var until time.Time
			s.verdicts[c.Region], until = l.Liveness.Verdict(c.Region)
			if s.recheck.IsZero() || !until.IsZero() && until.Before(s.recheck) {
				s.recheck = until
			}
		}
		logs := l.Logs.Of(c.Region)
		ends[c.Region] = logs.Ends
		s.regions = append(s.regions, region{c, logs, l.past[0].ends[c.Region]})
	}
	slices.SortFunc(s.regions, func(a, b region) int { return cmp.Compare(a.Region, b.Region) })
	s.seen = s.observe()
	l.seen = s.seen
	return s
}

// fault returns why the shard should leave this region. It names no healthy region if the shard should stay.
func (l *leader) fault(s *observation) autoflip.Fault {
	withRoom := l.successorsWithRoom(s)
	if withLog := s.successors(); len(withLog) > 0 {
		own, _ := lists.Find(s.regions, func(r region) bool { return r.Region == s.self })
		return autoflip.Fault{Cause: autoflip.DeadLog, Began: own.logs.Down, Detail: "no broker responds", Healthy: withLog}
	}
	return autoflip.Fault{Cause: autoflip.FullDisk, Detail: "no room for records", Healthy: withRoom}
}

// successorsWithRoom returns the regions that the shard should be handed to because this region's disks are full.
func (l *leader) successorsWithRoom(s *observation) []crdt.RegionID {
	if l.Replica.Room() == nil {
		l.full = fullDisk{}
		return nil
	}
	return l.full.successors(s, l.Peers)
}

// act proposes what has changed, all at once: no job waits for the fsyncs of the others.
func (l *leader) act(ctx context.Context, s *observation) error {
	errs := lists.Concurrently(s.changes(), func(c *shard.Absent) error {
		err := l.propose(ctx, c)
		g := s.state.Generation(c.Generation)
		switch {
		case err != nil || slices.Equal(g.Absence.Origins(), c.Absence.Origins()):
		case c.Absence.Empty():
			l.Logger.Info("all sources count again", "job", g.Name)
		default:
			fields := []any{"job", g.Name, "regions", lists.Strings(c.Absence.Origins())}
			if reasons := s.reasons(g, c.Absence.Regions); len(reasons) > 0 {
				fields = append(fields, "reason", strings.Join(reasons, "; "))
			}
			l.Logger.Info("sources are left out", fields...)
		}
		return err
	})
	if err := errors.Join(errs...); err != nil {
		return err
	}
	l.returned = l.returned || s.returned
	if l.Replica.Config().Shard != 0 {
		return nil
	}
	if away := s.stillAway(); !slices.Equal(away, s.away) {
		l.Logger.Info("regions that are declared away", "regions", lists.Strings(away))
		return l.propose(ctx, setAway(s.state, away))
	}
	return nil
}

func (l *leader) propose(ctx context.Context, c shard.Command) error {
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	_, err := l.Replica.Propose(ctx, c)
	return err
}

// report passes faults to the policy, beside the looks, since a flip may take seconds.
func (l *leader) report(ctx context.Context, faults <-chan autoflip.Fault) {
	for {
		select {
		case <-ctx.Done():
			return
		case f := <-faults:
			if l.Flips.Report(ctx, f) != nil {
				clock.Sleep(ctx, flipPause)
			}
		}
	}
}
