package probe

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/raft/group/campaign"
)

// voting is a group whose elections take a while, as Raft holds them: its members ask for votes when their detectors say so, or
// when Raft's own timer runs out. It runs on a clock of its own.
type voting struct {
	r       *rand.Rand
	now     time.Duration
	takes   time.Duration // from asking for votes to having them
	loses   float64       // share of probes that are lost
	busy    time.Duration // a member's ticks come up to so much late
	members []*voter
	events  []event
	asked   int
}

type event struct {
	at time.Duration
	do func()
}

type voter struct {
	*Detector
	name      string
	candidacy Candidacy
	votedIn   uint64
	outdone   uint64        // the last term at which somebody asked whose log ends before this one's
	asks      bool          // it is a candidate
	timer     time.Duration // when Raft would ask for votes by itself
	down      bool
	sequence  uint64
}

// newVoting returns a group whose leader, the last of the named members, has just died.
func newVoting(seed uint64, takes time.Duration, names ...string) *voting {
	v := &voting{r: rand.New(rand.NewPCG(seed, 0)), takes: takes}
	lead := names[len(names)-1]
	for _, name := range names {
		m := &voter{Detector: NewDetector(name, DefaultTiming()), name: name, candidacy: Candidacy{
			Term: 5, LastTerm: 5, LastIndex: 100 + v.r.Uint64N(2), Voters: len(names), Votes: true, Follows: name != lead, Leads: name == lead, Leader: lead,
		}}
		v.members = append(v.members, m)
		v.rest(m)
		v.after(time.Duration(v.r.Int64N(int64(DefaultTiming().Interval))), func() { v.tick(m) })
	}
	return v
}

func (v *voting) after(d time.Duration, do func()) { v.events = append(v.events, event{v.now + d, do}) }

// rest has a member's Raft wait again.
func (v *voting) rest(m *voter) {
	m.timer = v.now + 3*time.Second + time.Duration(v.r.Int64N(int64(3*time.Second)))
}

func (v *voting) tick(m *voter) {
	v.after(DefaultTiming().Interval+time.Duration(v.r.Float64()*float64(v.busy)), func() { v.tick(m) })
	if m.down {
		return
	}
	own, now := []Candidacy{m.candidacy}, start.Add(v.now)
	asks := len(m.Tick(now, own, false, v.r.Float64())) > 0
	if !m.candidacy.Leads && v.now >= m.timer {
		v.timeout(m)
	}
	m.sequence++
	p := Packet{Node: m.name, Boot: 1, Sequence: m.sequence, Groups: own}
	for _, o := range v.members {
		if o != m && v.r.Float64() >= v.loses {
			v.after(time.Millisecond, func() { o.Heard(start.Add(v.now), p) })
		}
	}
	if asks {
		v.ask(m)
	}
}

// timeout has a member's Raft ask whether it would get votes, and then for them.
func (v *voting) timeout(m *voter) {
	v.rest(m)
	s := &m.candidacy
	if l := s.Leader; l != "" && !slices.ContainsFunc(v.members, func(o *voter) bool { return o.name == l && o.down }) {
		return
	}
	s.Leader, m.asks = "", true
	term, would := s.Term, 1
	for _, o := range v.members {
		if o != m && !o.down && o.candidacy.Leader == "" && o.candidacy.Term <= term+1 && compareLogs(&o.candidacy, s) <= 0 {
			would++
		}
	}
	if would > len(v.members)/2 {
		v.after(v.takes, func() {
			if s.Term == term && m.asks {
				v.ask(m)
			}
		})
	}
}

// ask has a member ask for votes.
func (v *voting) ask(m *voter) {
	v.asked++
	s := &m.candidacy
	s.Term, s.Leader, s.Asks, m.asks = s.Term+1, "", true, true
	term, votes, refused := s.Term, 1, 0
	refuse := func() {
		if refused++; s.Term == term && len(v.members)-refused <= len(v.members)/2 {
			s.Asks = false
		}
	}
	m.votedIn = term
	v.rest(m)
	for _, o := range v.members {
		if o == m {
			continue
		}
		if o.down {
			v.after(time.Millisecond, refuse)
			continue
		}
		sent := time.Duration(v.r.Float64() * float64(v.takes) / 2)
		v.after(sent, func() {
			granted, at := v.vote(o, s, term), o.candidacy.Term
			v.after(v.takes-sent, func() {
				switch {
				case s.Term != term || !m.asks:
				case at > term:
					s.Term, s.Asks, m.asks = at, false, false
				case !granted:
					refuse()
				default:
					if votes++; votes > len(v.members)/2 {
						v.lead(m)
					}
				}
			})
		})
	}
}

// follow has a member ask for votes that knows by its broken connections that the leader's process has ended: see Group.watchPeers.
func (v *voting) follow(m *voter, rank int, leader string, term uint64, began time.Duration) {
	s := &m.candidacy
	if s.Leads || m.asks || s.Leader != "" && s.Leader != leader {
		return
	}
	newest := s.Term
	for _, o := range v.members {
		if newest == term && rank > 0 && !o.down {
			newest = o.candidacy.Term
		}
	}
	hopeless := m.outdone == s.Term && len(v.members)-2 <= len(v.members)/2
	switch {
	case newest == term || hopeless:
		v.ask(m)
	case v.now-began <= campaign.Most:
		v.after(25*time.Millisecond+time.Duration(v.r.Float64()*float64(v.busy)), func() { v.follow(m, rank, leader, term, began) })
	}
}

// vote asks a member for its vote.
func (v *voting) vote(m *voter, candidate *Candidacy, term uint64) bool {
	s := &m.candidacy
	if term > s.Term {
		s.Term, s.Follows, s.Leads, s.Asks, s.Leader, m.asks = term, true, false, false, "", false
	}
	if compareLogs(s, candidate) > 0 {
		m.outdone = term
	}
	if term < s.Term || m.votedIn == term || m.outdone == term {
		return false
	}
	m.votedIn = term
	v.rest(m)
	return true
}

// lead has a member lead, and the others hear of it by and by.
func (v *voting) lead(m *voter) {
	m.candidacy.Leads, m.candidacy.Follows, m.candidacy.Asks, m.candidacy.Leader, m.asks = true, false, false, m.name, false
	for _, o := range v.members {
		if o != m {
			v.after(v.takes/2, func() {
				if s := &o.candidacy; s.Term <= m.candidacy.Term {
					s.Term, s.Follows, s.Leads, s.Asks, s.Leader, o.asks = m.candidacy.Term, true, false, false, m.name, false
				}
			})
		}
	}
}

// step has the next thing happen.
func (v *voting) step() {
	i := 0
	for j := range v.events {
		if v.events[j].at < v.events[i].at {
			i = j
		}
	}
	e := v.events[i]
	v.events = slices.Delete(v.events, i, i+1)
	v.now = e.at
	e.do()
}

// run lets time pass until somebody has led for a second, and returns when that began.
func (v *voting) run(within time.Duration) (time.Duration, bool) {
	since, leads := time.Duration(0), ""
	for v.now < within {
		v.step()
		now := ""
		for _, m := range v.members {
			if m.candidacy.Leads && !m.down {
				now = m.name
			}
		}
		if now != leads {
			since, leads = v.now, now
		}
		if leads != "" && v.now-since > time.Second {
			return since, true
		}
	}
	return 0, false
}

// Whatever an election takes, nobody is without a leader for 5 s: neither where probes are lost, nor where all ticks come late. The
// leader's process ends, or it hangs, or it lives and forgets that it led.
func TestElectionsEnd(t *testing.T) {
	for _, takes := range []time.Duration{10, 150, 200, 400, 1000, 2000} {
		takes *= time.Millisecond
		for size := 3; size <= 5; size += 2 {
			for seed := range uint64(60) {
				v := newVoting(seed, takes, []string{"a", "b", "c", "d", "e"}[:size]...)
				v.run(2 * time.Second)
				lost, leader := v.now, v.members[size-1]
				switch s := &leader.candidacy; seed % 3 {
				case 0:
					for rank, m := range v.members[:size-1] {
						v.after(time.Duration(rank)*120*time.Millisecond, func() { v.follow(m, rank, leader.name, s.Term, v.now) })
					}
					leader.down = true
				case 1:
					leader.down = true
				case 2:
					s.Leads, s.Leader, s.Follows = false, "", true
				}
				switch seed / 3 % 3 {
				case 1:
					v.loses = 0.2
				case 2:
					v.busy = 300 * time.Millisecond
				}
				v.asked = 0
				within := 5 * time.Second
				if leader.down { // which takes some time to notice
					within += takes
				}
				at, ok := v.run(lost + within + time.Second) // that long a leader has to lead
				if !ok {
					t.Errorf("seed %d, %d nodes: an election takes %v, and after %v nobody leads; %d were begun", seed, size, takes, within, v.asked)
				}
				// Who comes first when connections break may have a log that ends too early.
				if v.loses == 0 && v.busy == 0 && (v.asked > 2 || v.asked > 1 && seed%3 > 0 || at-lost > time.Duration(v.asked)*takes+time.Second) {
					t.Errorf("seed %d, %d nodes: an election takes %v, and %d were needed until %v", seed, size, takes, v.asked, at-lost)
				}
			}
		}
	}
}

// On a busy machine every node's ticks come late, again and again. A leader that died is missed anyway, long before Raft's own timers
// run out, and one that lives is left alone.
func TestLateTicksNeitherHideADeadLeaderNorDeposeALiveOne(t *testing.T) {
	for _, busy := range []time.Duration{150, 300, 600} {
		for seed := range uint64(40) {
			v := newVoting(seed, 10*time.Millisecond, "a", "b", "c")
			v.busy = busy * time.Millisecond
			for v.now < 20*time.Second {
				v.step()
			}
			if v.asked > 0 {
				t.Errorf("seed %d, up to %v late: %d elections beside a leader", seed, v.busy, v.asked)
			}
			lost := v.now
			v.members[2].down = true
			if at, ok := v.run(lost + 10*time.Second); !ok || at-lost > 12*(DefaultTiming().Interval+v.busy) {
				t.Errorf("seed %d, up to %v late: a leader after %v (%v)", seed, v.busy, at-lost, ok)
			}
		}
	}
}
