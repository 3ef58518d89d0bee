package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
)

// adminRequest is an operator's request.
type adminRequest struct {
	to    crdt.RegionID
	cost  bool // tell what a force would cost, and do nothing
	force bool
	add   *addition
	leave crdt.RegionID  // is to be no member any more
	above election.Epoch // own with one above it

	out     ForceCost
	note    election.Note
	since   time.Time
	release func()
	err     error
	done    chan struct{}
	over    bool
}

type addition struct {
	region  crdt.RegionID
	role    election.Role
	instead election.MemberID
	held    []election.EntryID
	number  election.MemberID
	stands  election.Position
}

// finish may be called only by the driving goroutine.
func (o *adminRequest) finish(n election.Note, err error) {
	if o.over {
		return
	}
	o.over = true
	o.note, o.err = n, err
	if o.release != nil {
		o.release()
	}
	close(o.done)
}

// ForceCost is what a force costs, or did: as far as this region can tell.
type ForceCost struct {
	Remove []crdt.RegionID // that are left out
	election.Cost
}

// submit passes a request to the driving goroutine, and waits until it is finished.
func (s *Shard) submit(ctx context.Context, o *adminRequest) error {
	o.done = make(chan struct{})
	l := s.current()
	if l == nil || !l.enqueue(o) {
		o.finish(election.Note{}, s.notLeader())
		return o.err
	}
	if err := clock.Await(ctx, o.done); err != nil {
		return err
	}
	return o.err
}

// enqueue queues a request. It returns false if the request would never run.
func (l *leading) enqueue(o *adminRequest) bool {
	l.in.Lock()
	defer l.in.Unlock()
	if l.in.ended || len(l.in.requests) >= maxRequests {
		return false
	}
	l.in.requests = append(l.in.requests, o)
	l.signal()
	return true
}

// maxRequests bounds the requests that wait.
const maxRequests = 64

// Cost returns what it would cost now to force out the silent regions.
func (s *Shard) Cost(ctx context.Context) (ForceCost, error) {
	o := &adminRequest{cost: true}
	err := s.submit(ctx, o)
	return o.out, err
}

// Force makes this region the owner without the silent regions. They are left out, and come back as new members.
func (s *Shard) Force(ctx context.Context) (ForceCost, error) {
	o := &adminRequest{force: true}
	err := s.submit(ctx, o)
	return o.out, err
}

// Joiner is a region that is to be taken in, again or for the first time.
type Joiner struct {
	Region  crdt.RegionID
	Role    election.Role
	Instead election.MemberID  // its old number, if it has one
	Held    []election.EntryID // entries of the owned log that it holds, the last one first
}

// Add admits a region as a new member. It returns the member's number, and the first of its listed entries that this log is
// known to hold for good, or 0.
func (s *Shard) Add(ctx context.Context, n Joiner) (election.MemberID, election.Position, error) {
	a := &addition{region: n.Region, role: n.Role, instead: n.Instead, held: n.Held}
	err := s.submit(ctx, &adminRequest{add: a})
	return a.number, a.stands, err
}

// execute carries out an operator's request.
func (l *leading) execute(ctx context.Context, o *adminRequest) error {
	switch {
	case o.add != nil:
		return l.addMember(ctx, o)
	case o.leave != "":
		return l.removeMember(ctx, o)
	case o.above > 0 && o.above.Owner() == l.state.Record.Self:
		return l.renew(ctx, o)
	case o.above > 0:
		return l.raise(ctx, o)
	case o.cost || o.force:
		return l.forced(ctx, o)
	}
	if l.flipping != nil {
		o.finish(election.Note{}, fmt.Errorf("shard %d: %w", l.id, election.ErrFlipping))
		return nil
	}
	m, _ := l.state.Record.Config().Member(string(o.to))
	l.flipping, o.since = o, time.Now()
	out, _, err := l.stepFor(ctx, election.Flip{To: m.ID}, l.o.Clock.Now(), nil)
	if err != nil {
		return err
	}
	if out.Refused != nil {
		l.flipping = nil
		o.finish(election.Note{}, l.requestRefused(out.Refused))
	}
	return nil
}

// silent lists the members that count as lost, since nothing was heard of them for too long. It also lists witnesses that have recorded
// that one of those went on without this region: they will never vote for it.
func (l *leading) silent() (ids []election.MemberID, regions []crdt.RegionID) {
	now := l.o.Clock.Now()
	for _, m := range l.state.Record.Config().Members {
		if m.ID == l.state.Record.Self {
			continue
		}
		if at, ok := l.heard[m.ID]; !ok || now-at > l.silenceLimit() || l.state.Outrun(m.ID) {
			ids, regions = append(ids, m.ID), append(regions, crdt.RegionID(m.Region))
		}
	}
	return ids, regions
}

func (l *leading) forced(ctx context.Context, o *adminRequest) error {
	ids, regions := l.silent()
	if l.state.Conceded() { // to a region that it left out itself before, and that was lost since
		regions = append(regions, l.regionOf(l.state.Record.Promised.Owner()))
	} else if len(ids) == 0 {
		o.finish(election.Note{}, fmt.Errorf("shard %d: %w", l.id, ErrNothingLost))
		return nil
	}
	cost, err := l.state.Cost(ids, l.o.Clock.Now())
	if owner, _ := l.state.Owner(); err == nil && cost.Wait > 0 && !slices.Contains(ids, owner) {
		err = election.ErrOwnerLives // a member that follows it may hear of nobody else
	}
	if err != nil {
		o.finish(election.Note{}, fmt.Errorf("shard %d: %w", l.id, err))
		return nil
	}
	o.out = ForceCost{regions, cost}
	if o.cost {
		o.finish(election.Note{}, nil)
		return nil
	}
	out, _, err := l.stepFor(ctx, election.Force{Remove: ids, Leap: epochsToSkip()}, l.o.Clock.Now(), nil)
	if err != nil {
		o.finish(election.Note{}, err)
		return err
	}
	if out.Refused != nil {
		o.finish(election.Note{}, fmt.Errorf("shard %d: %w", l.id, out.Refused))
		return nil
	}
	l.logger.Warn("an operator is forcing ownership", "without", regions, "may cost acknowledged writes", cost.Unknown)
	o.finish(election.Note{}, nil)
	return nil
}

// addMember adds a member. One that was added and has not come yet is the same.
func (l *leading) addMember(ctx context.Context, o *adminRequest) error {
	a, conf := o.add, l.state.Record.Config()
	a.stands = l.survivingEntries(a)
	if m, ok := conf.Member(string(a.region)); ok && m.Joining && m.ID != a.instead && l.state.Phase() == election.Owning {
		a.number = m.ID
		var err error
		if _, wrote := l.state.Owner(); !l.confirmed(m.ID) {
			err = fmt.Errorf("shard %d: %w: epoch %v", l.id, election.ErrBusy, wrote)
		}
		o.finish(election.Note{}, err)
		return nil
	}
	var e election.Event = election.Add{Role: a.role, Region: string(a.region), Instead: a.instead}
	if m, ok := conf.Member(string(a.region)); ok && a.instead == 0 {
		a.instead = m.ID // it has lost all its state
	}
	if m, ok := conf.Find(a.instead); ok {
		if m.Region != string(a.region) {
			o.finish(election.Note{}, fmt.Errorf("shard %d: %w", l.id, election.ErrNoMember))
			return nil
		}
		e = election.Remove{Member: a.instead} // restored: its old member is gone for good
	} else if slices.ContainsFunc(conf.Members, func(m election.Member) bool { return m.Region == string(a.region) }) {
		o.finish(election.Note{}, fmt.Errorf("shard %d: can't add region %s, which is already a member under another number: %w", l.id, a.region, election.ErrNoMember))
		return nil
	}
	out, _, err := l.stepFor(ctx, e, l.o.Clock.Now(), nil)
	switch {
	case err != nil:
		o.finish(election.Note{}, err)
	case out.Refused != nil:
		o.finish(election.Note{}, l.requestRefused(out.Refused))
	default: // it asks again, until what was written is confirmed
		o.finish(election.Note{}, fmt.Errorf("shard %d: %w", l.id, election.ErrBusy))
	}
	return err
}

// requestRefused returns the error for a request that the election has refused.
func (l *leading) requestRefused(why error) error {
	if _, ok := errors.AsType[*election.NotOwnerError](why); ok {
		return l.notOwner()
	}
	return fmt.Errorf("shard %d: %w", l.id, why)
}

// joinRecord records which of a joiner's entries were in the log when it first asked to join.
type joinRecord struct {
	held   election.EntryID
	stands election.Position
}

// survivingEntries returns which of a joiner's entries survive. It decides at the first request, because the log may be truncated
// once the region's old member is left out.
func (l *leading) survivingEntries(a *addition) election.Position {
	if len(a.held) == 0 {
		return 0
	}
	was := l.stood[a.region]
	if was.held != a.held[0] {
		was = joinRecord{a.held[0], l.state.Record.Stands(a.held)}
		l.stood[a.region] = was
	}
	return was.stands
}

// confirmed reports whether the configuration that added a member is confirmed. Until then, its number may be reused.
func (l *leading) confirmed(id election.MemberID) bool {
	for _, c := range l.state.Record.Control {
		if _, ok := c.Config.Find(id); ok {
			return c.EntryID.Position <= l.state.Confirmed()
		}
	}
	return false
}

// View is how a shard's leader sees its ownership.
type View struct {
	Leads     bool
	Removed   bool // the region was removed from the deployment, and has no part in this
	Owner     crdt.RegionID
	Epoch     election.Epoch
	Phase     election.Phase
	Serves    bool
	Lease     time.Duration // what is left of it; 0 for none
	Last      election.EntryID
	Confirmed election.Position
	Config    election.Config
	// Lacking lists the regions that must come back before another region could take over by itself if this owner were
	// lost. It is empty if one could, or if that is never possible, as with two regions.
	Lacking []crdt.RegionID
}

// View returns how this node sees the shard's ownership.
func (s *Shard) View() View {
	st := s.o.Replica.State()
	owner, epoch := st.Owner()
	rec := st.Ownership().Record
	v := View{Removed: st.Removed(), Owner: owner, Epoch: epoch, Last: rec.LastID(), Confirmed: rec.Confirmed, Config: rec.Config()}
	l := s.current()
	if l == nil {
		return v
	}
	state := l.latest()
	v.Lacking = l.lastLagging()
	v.Leads, v.Phase, v.Confirmed, v.Serves = true, state.Phase(), state.Confirmed(), s.serves(state)
	if till, ok := state.Leased(); ok {
		v.Lease = max(0, till-s.o.Clock.Now())
	}
	return v
}
