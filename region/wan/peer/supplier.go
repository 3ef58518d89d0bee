package peer

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// A shard takes a flow from one region: from its origin if it can, or else from the first region by name that has it.

// history is a source, or an actor that writes to tables.
type history struct {
	source crdt.Source
	actor  table.Actor
}

// goalOf returns what the peer has reported of a flow.
func (b *peerSummaries) goalOf(key flowKey) goal {
	if key.isTables() {
		return goal{index: b.tipsAt, tips: b.tips}
	}
	if told := b.told[key.generation]; told != nil {
		return goal{index: b.changed[key.originKey], points: told.Points}
	}
	return goal{}
}

// ahead returns the histories of a flow in which the goal is ahead of a shard.
func (x goal) ahead(st *shard.State, key flowKey) map[history]bool {
	found, t := map[history]bool{}, st.Tables()
	for actor, tip := range x.tips {
		if actor.Member() == key.member && !t.Tips.Holds(actor, tip, t.Floor) {
			found[history{actor: actor}] = true
		}
	}
	if g := st.Generation(key.generation); g != nil {
		cursor := g.Cursor()
		for src, want := range x.points.All() {
			if src.Region == key.origin && isBehind(cursor.Find(src), want) {
				found[history{source: src}] = true
			}
		}
	}
	return found
}

// supplier is a region that a flow would rather be taken from.
type supplier struct {
	Contact
	ahead   map[history]bool // of the shard
	working bool             // the flow's backlog or state is being taken from it, or waits for a still better one
}

// offer is what one peer has of a flow, and the shard lacks.
type offer struct {
	ahead     map[history]bool
	since     time.Time // when the shard began to wait for it
	connected time.Time // when the peer's stream began
}

// canWait reports whether better suppliers can be expected to bring all of an offer. One that only has the data gets a grace period, and
// so does one that may be about to reconnect too.
func (o offer) canWait(now time.Time, grace time.Duration, better []supplier) bool {
	for h := range o.ahead {
		if !slices.ContainsFunc(better, func(q supplier) bool {
			switch {
			case !q.Current(now) && now.Sub(o.connected) < grace && now.Sub(o.since) < grace:
				return true
			case q.working:
				return q.ahead[h] && now.Sub(q.Heard) < grace
			}
			return q.ahead[h] && q.Current(now) && now.Sub(o.since) < grace
		}) {
			return false
		}
	}
	return true
}

// grace is long enough to give up a stream and open the next one.
func (p *puller) grace() time.Duration { return 2 * p.timing.Silence }

// prefers reports whether a flow would rather be taken from q than from this puller's peer.
func (p *puller) prefers(q *puller, key flowKey) bool {
	return !key.isFrom(p.peer) && (key.isFrom(q.peer) || q.peer.Region < p.peer.Region) && p.shard.isMember(q.peer.Region)
}

// leavesToOthers reports whether other regions can be expected to bring the histories in which this peer has been ahead since some time.
func (s *session) leavesToOthers(st *shard.State, key flowKey, ahead map[history]bool, since time.Time) bool {
	var better []supplier
	for _, q := range s.shard.pullers {
		if s.prefers(q, key) {
			q.lockUpToDate()
			contact, has, working := q.contact(), q.in.reported.goalOf(key), q.in.progress[key].working
			q.mu.Unlock()
			better = append(better, supplier{contact, has.ahead(st, key), working})
		}
	}
	return offer{ahead, since, s.begunAt}.canWait(time.Now(), s.grace(), better)
}

// chooseFlows decides which flows are fetched from this peer. It drops the announced commands that came from others, and those of deleted jobs.
func (s *session) chooseFlows(now time.Time) {
	st := s.replica.State()
	for key, f := range s.backlog.flows {
		if !key.isTables() && st.Generation(key.generation) == nil {
			f.waits = true
			if !f.fetching {
				s.backlog.drop(f, func(pending) bool { return true })
			}
			continue
		}
		if key.isFrom(s.peer) {
			continue
		}
		s.mu.Lock()
		latest := s.reported.goalOf(key)
		s.mu.Unlock()
		if !f.fetching && len(f.goal.ahead(st, key)) == 0 {
			s.backlog.drop(f, func(x pending) bool { return !x.arrived && x.index <= f.goal.index })
			f.goal, f.goalSince = latest, now
		}
		f.waits = s.leavesToOthers(st, key, latest.ahead(st, key), f.goalSince)
	}
}

// changedElsewhere returns the origins whose commands this peer should only announce, or nil if it knows them.
func (s *session) changedElsewhere(now time.Time) *peerv1.Origins {
	if len(s.shard.pullers) < 2 {
		return nil
	}
	var regions []string
	for _, m := range s.shard.o.Members {
		key := flowKey{member: m.Number}
		if slices.ContainsFunc(s.shard.pullers, func(q *puller) bool { return s.prefers(q, key) && q.isCurrent(now) }) {
			regions = append(regions, string(m.Region))
		}
	}
	if slices.Equal(regions, s.elsewhere) {
		return nil
	}
	s.elsewhere = regions
	return &peerv1.Origins{Regions: regions}
}

// contact needs lockUpToDate.
func (p *puller) contact() Contact {
	return Contact{Region: p.peer.Region, Heard: p.in.heard, Connected: p.in.connected}
}

func (p *puller) isCurrent(now time.Time) bool {
	p.lockUpToDate()
	defer p.mu.Unlock()
	return p.contact().Current(now)
}
