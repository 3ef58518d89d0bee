package probe

import (
	"cmp"
	"slices"
	"time"

	"github.com/watershed-db/watershed/region/base/overload"
	"github.com/watershed-db/watershed/region/raft/group/campaign"
)

// Timing says how quickly a Detector decides.
type Timing struct {
	// Interval is the time between two probes. A node whose groups are idle skips every other probe (see Detector.Pause),
	// and gets one more Interval before it counts as dead.
	Interval time.Duration
	// DeadAfter is how long nothing is heard of a node before it counts as dead. A node that pauses for less keeps
	// its leaderships. An overloaded node waits longer (see Detector.Slack).
	DeadAfter time.Duration
	// Settle is how long a group has no known leader before the detector starts an election: an election may be in
	// progress.
	Settle time.Duration
	// Step is how much longer each next survivor waits, so that they don't split the vote.
	Step time.Duration
}

// DefaultTiming ignores a stall of 200 ms.
func DefaultTiming() Timing {
	return Timing{
		Interval: 50 * time.Millisecond, DeadAfter: 275 * time.Millisecond, Settle: 200 * time.Millisecond,
		Step: 120 * time.Millisecond,
	}
}

// Detector decides which nodes are dead and when a group is to ask for votes: a pure function of what it is told and of
// the times it is told at. It is not safe for concurrent use.
type Detector struct {
	self   string
	timing Timing
	peers  map[string]*peer
	groups map[uint32]*leaderless
	ticked time.Time   // the last Tick; zero before the first
	own    []Candidacy // as of the last Tick
	pause  time.Duration
	late   uint64

	received time.Time // the last packet of any node
	lagged   time.Time // the last Tick that was minLag late
	pauses   overload.Pauses
	slack    time.Duration
}

// peer is what was heard of another node.
type peer struct {
	received    time.Time // its last packet
	heard       time.Time // the same, but moved on where this node itself was late
	graced      bool      // it was, since
	idle        bool      // by its last two packets
	last        Packet
	candidacyOf map[uint32]Candidacy // last.Groups by shard
}

// leaderless is what a Detector remembers of a group without a leader.
type leaderless struct {
	lostSince time.Time // zero while there is a leader
	elections campaign.Rounds
}

// askedFor is how long a silent member is assumed to continue its election.
const askedFor = time.Second

// NewDetector returns a Detector of the named node that has heard of nobody.
func NewDetector(self string, timing Timing) *Detector {
	return &Detector{self: self, timing: timing, pause: timing.Interval, peers: map[string]*peer{}, groups: map[uint32]*leaderless{}}
}

// Heard takes a packet of another node. One that was overtaken by a later one of the same start is dropped. The caller may
// reuse the memory of its Groups.
func (d *Detector) Heard(now time.Time, p Packet) {
	was := d.peers[p.Node]
	if p.Node == d.self || was != nil && was.last.Boot == p.Boot && p.Sequence <= was.last.Sequence {
		return
	}
	if was == nil && len(d.peers) >= MaxNodes {
		return
	}
	d.noteArrival(now, was, p)
	if was != nil && slices.Equal(was.last.Groups, p.Groups) { // as in most probes
		p.Groups = was.last.Groups
		*was = peer{received: now, heard: now, idle: haveLeaders(p.Groups), last: p, candidacyOf: was.candidacyOf}
		return
	}
	p.Groups = slices.Clone(p.Groups)
	candidacyOf := make(map[uint32]Candidacy, len(p.Groups))
	for _, g := range p.Groups {
		candidacyOf[g.Shard] = g
	}
	d.peers[p.Node] = &peer{received: now, heard: now, last: p, candidacyOf: candidacyOf}
}

// idle reports whether a node's groups have leaders, and have logged nothing between two probes.
func idle(before, now []Candidacy) bool {
	return slices.Equal(before, now) && haveLeaders(now)
}

func haveLeaders(groups []Candidacy) bool {
	return !slices.ContainsFunc(groups, func(g Candidacy) bool { return g.Lost })
}

// Pause returns the time from the last Tick to the next. Being woken for probes is half of what an idle node costs. So the pause is
// twice the Interval while this node's groups are idle and no other node is overdue.
func (d *Detector) Pause() time.Duration { return d.pause }

// pace decides the Pause after a Tick.
func (d *Detector) pace(now time.Time, own []Candidacy) {
	rests := idle(d.own, own)
	for _, p := range d.peers {
		rests = rests && now.Sub(p.heard) < 3*d.timing.Interval
	}
	d.own, d.pause = append(d.own[:0], own...), d.timing.Interval
	if rests {
		d.pause *= 2
	}
}

// Dead reports whether a node was heard once but has been silent for DeadAfter and the Slack. A node that was never heard is
// unknown, not dead.
func (d *Detector) Dead(now time.Time, node string) bool {
	return d.overdue(now, node) && now.Sub(d.peers[node].received) >= d.timing.DeadAfter+d.slack
}

// overdue reports whether a node would be dead without any slack.
func (d *Detector) overdue(now time.Time, node string) bool {
	p := d.peers[node]
	if p != nil && p.idle {
		now = now.Add(-d.timing.Interval)
	}
	return p != nil && now.Sub(p.heard) >= d.timing.DeadAfter
}

// Leader returns the other node that says that it leads a shard, if it is alive and hears this one, or "". Of two, it is the one
// with the later term.
func (d *Detector) Leader(now time.Time, shard uint32) (leader string) {
	var term uint64
	for node, p := range d.peers {
		s := p.candidacyOf[shard]
		if s.Leads && s.Term > term && !d.silent(now, node) && !slices.Contains(p.last.Views, View{Node: d.self, Dead: true}) {
			leader, term = node, s.Term
		}
	}
	return leader
}

// Hears reports whether a node is alive, and says that it hears this one.
func (d *Detector) Hears(now time.Time, node string) bool {
	return d.Known(node) && !d.Dead(now, node) && hears(d.peers[node].last.Views, d.self)
}

// Known reports whether a node was ever heard of.
func (d *Detector) Known(node string) bool { return d.peers[node] != nil }

// Late returns how often this node's own tick came so late that it gave the others a fresh grace.
func (d *Detector) Late() uint64 { return d.late }

// Forget drops what was heard of nodes that keep does not name.
func (d *Detector) Forget(keep func(node string) bool) {
	for node := range d.peers {
		if !keep(node) {
			delete(d.peers, node)
		}
	}
}

// Tick checks this node's groups, after every Pause. It sets Lost in own, for the next packet to carry, and returns the
// shards whose groups on this node should ask for votes now. stalled says that this node's disk hangs: it then can't
// promise a vote, and asks for none. jitter is a fresh random number from 0 to 1.
func (d *Detector) Tick(now time.Time, own []Candidacy, stalled bool, jitter float64) (campaign []uint32) {
	d.noteLag(now)
	// A node whose own tick is late can't tell who else is, so all others get a new grace period. If it is late repeatedly,
	// as on a busy machine, a silent node gets that once, and afterwards only the time that this node missed. Otherwise
	// nobody would ever count as dead.
	if missed := now.Sub(d.ticked) - d.pause; !d.ticked.IsZero() && missed+d.timing.Interval > d.timing.DeadAfter/2 {
		d.late++
		d.pauses.Add(now, missed)
		for _, p := range d.peers {
			if p.graced {
				p.heard = p.heard.Add(missed)
			} else {
				p.heard, p.graced = now, true
			}
		}
	}
	d.ticked, d.slack = now, d.pauses.Slack(now)
	for i := range own {
		g := &own[i]
		g.Lost = d.leaderLost(now, g)
		w := d.groups[g.Shard]
		if w == nil {
			w = new(leaderless)
			d.groups[g.Shard] = w
		}
		term := d.term(now, g)
		w.elections.See(now, term, !g.Lost, g.Lost && d.hasCandidate(now, g, term), jitter)
		if !g.Lost {
			w.lostSince = time.Time{}
			continue
		}
		if w.lostSince.IsZero() {
			w.lostSince = now
		}
		if !stalled && g.Votes && g.Follows && d.shouldCampaign(now, g, w) {
			g.Term, g.Asks = g.Term+1, true // Raft may take a while to get there, and the others are told at once
			w.elections.Begin(now, g.Term, jitter)
			campaign = append(campaign, g.Shard)
		}
	}
	d.pace(now, own)
	return campaign
}

// term returns the newest term that a member of a group is known to be at. One that is silent may have been alone there: nobody would
// bring the others to it.
func (d *Detector) term(now time.Time, g *Candidacy) uint64 {
	term := g.Term
	for node, p := range d.peers {
		if !d.silent(now, node) {
			term = max(term, p.candidacyOf[g.Shard].Term)
		}
	}
	return term
}

// hasCandidate reports whether a member is known to wait for votes at a term and can be elected: too many whose logs go further,
// or who are gone, would leave it without a majority. A member that is briefly silent may be busy with the election.
func (d *Detector) hasCandidate(now time.Time, g *Candidacy, term uint64) bool {
	members, gone := []*Candidacy{g}, 0
	for node, p := range d.peers {
		switch s, ok := p.candidacyOf[g.Shard]; {
		case !ok || !s.Votes:
		case (now.Sub(p.heard) < askedFor || !d.Dead(now, node)) && !p.last.Stalled:
			s.Asks = s.Asks || s.Leads && node != g.Leader // it was elected, and this node has yet to hear that from itself
			members = append(members, &s)
		default:
			gone++
		}
	}
	return slices.ContainsFunc(members, func(candidate *Candidacy) bool {
		refuse := gone
		for _, m := range members {
			if compareLogs(m, candidate) > 0 {
				refuse++
			}
		}
		return candidate.Asks && candidate.Term == term && g.Voters-refuse > g.Voters/2
	})
}

// leaderLost reports whether the leader that a group has, as this node knows it, does not serve.
func (d *Detector) leaderLost(now time.Time, g *Candidacy) bool {
	if g.Leads {
		return false
	}
	if g.Leader == "" || g.Leader == d.self {
		return true
	}
	p := d.peers[g.Leader]
	if p == nil {
		return false // unknown: Raft's own timeouts handle those
	}
	if d.silent(now, g.Leader) {
		return true
	}
	if s, ok := p.candidacyOf[g.Shard]; ok && !s.Leads && s.Term >= g.Term {
		return true // it says itself that it doesn't lead
	}
	return slices.Contains(p.last.Views, View{Node: d.self, Dead: true}) // the way there is cut
}

// silent reports whether a node is dead, or as good as dead because its disk hangs.
func (d *Detector) silent(now time.Time, node string) bool {
	p := d.peers[node]
	return p != nil && (d.Dead(now, node) || p.last.Stalled)
}

// shouldCampaign reports whether this node is to campaign for a group now: the survivors agree that its leader is lost and can elect
// one, and it is this node's turn among them.
func (d *Detector) shouldCampaign(now time.Time, g *Candidacy, w *leaderless) bool {
	if !w.elections.Over(now) || g.Term < d.term(now, g) { // at its own next term it would split the vote
		return false
	}
	wait := d.timing.Settle
	if d.silent(now, g.Leader) {
		wait = 0
	}
	willing, before := 1, 0
	for node, p := range d.peers {
		s, member := p.candidacyOf[g.Shard]
		if !member || !s.Votes || d.silent(now, node) || node == g.Leader && s.Leads {
			continue
		}
		if !s.Lost {
			return false // it has a leader: maybe one that this node has not heard of
		}
		if compareLogs(&s, g) <= 0 {
			willing++
		}
		if d.precedes(node, s, g) {
			before++
		}
	}
	if willing <= g.Voters/2 {
		return false // no majority would vote for it
	}
	return now.Sub(w.lostSince) >= wait+time.Duration(before)*d.timing.Step
}

// precedes reports whether another survivor campaigns before this one: the one whose log is ahead, which is the one that
// can win, and else by name, in an order that differs from shard to shard so that leaderships spread.
func (d *Detector) precedes(node string, s Candidacy, g *Candidacy) bool {
	if c := compareLogs(&s, g); c != 0 {
		return c > 0
	}
	if odd := g.Shard%2 == 1; odd {
		return node > d.self
	}
	return node < d.self
}

// compareLogs compares two logs as Raft's voters do: above 0 says that a's goes further, and its node doesn't vote for b's.
func compareLogs(a, b *Candidacy) int {
	return cmp.Or(cmp.Compare(a.LastTerm, b.LastTerm), cmp.Compare(a.LastIndex, b.LastIndex))
}

// Views lists this node, and what it has seen of the named nodes. It omits those that it has never heard. It also omits those
// that only its slack keeps alive: to a node with less slack, that would look like a partial partition.
func (d *Detector) Views(now time.Time, nodes []string) []View {
	views := make([]View, 0, len(nodes)+1)
	for _, node := range nodes {
		if dead := d.Dead(now, node); dead || d.Known(node) && !d.overdue(now, node) {
			views = append(views, View{Node: node, Dead: dead})
		}
	}
	return append(views, View{Node: d.self})
}
