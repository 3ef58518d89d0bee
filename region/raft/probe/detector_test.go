package probe

import (
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/raft/group/campaign"
)

// world is three nodes of one region, whose detectors run on one clock and hear each other as the test lets them.
type world struct {
	t         *testing.T
	now       time.Time
	detectors map[string]*Detector
	groups    map[string][]Candidacy
	stalled   map[string]bool
	silent    map[string]bool      // sends nothing and does nothing
	cut       map[[2]string]bool   // from, to
	asked     map[string][]request // by node
	sequence  uint64
}

type request struct {
	at    time.Duration
	shard uint32
}

var start = time.Unix(1_800_000_000, 0)

func newWorld(t *testing.T, leader string, shards ...uint32) *world {
	w := &world{
		t: t, now: start, detectors: map[string]*Detector{}, groups: map[string][]Candidacy{}, stalled: map[string]bool{},
		silent: map[string]bool{}, cut: map[[2]string]bool{}, asked: map[string][]request{},
	}
	for _, node := range []string{"a", "b", "c"} {
		w.detectors[node] = NewDetector(node, DefaultTiming())
		for _, shard := range shards {
			w.groups[node] = append(w.groups[node], Candidacy{
				Shard: shard, Term: 3, LastTerm: 3, LastIndex: 100, Voters: 3, Votes: true,
				Leads: node == leader, Follows: node != leader, Leader: leader,
			})
		}
	}
	return w
}

// run lets so much time pass, a tick of all nodes every interval.
func (w *world) run(d time.Duration) {
	w.t.Helper()
	for end := w.now.Add(d); w.now.Before(end); w.now = w.now.Add(DefaultTiming().Interval) {
		for _, node := range []string{"a", "b", "c"} {
			det := w.detectors[node]
			if w.silent[node] || w.now.Sub(det.ticked) < det.Pause() {
				continue
			}
			own := slices.Clone(w.groups[node])
			for _, shard := range det.Tick(w.now, own, w.stalled[node], 0.5) {
				w.asked[node] = append(w.asked[node], request{w.now.Sub(start), shard})
			}
			w.sequence++
			others := slices.DeleteFunc([]string{"a", "b", "c"}, func(o string) bool { return o == node })
			p := Packet{Boot: 1, Sequence: w.sequence, Stalled: w.stalled[node], Node: node,
				Views: det.Views(w.now, others), Groups: own}
			p, err := Decode(p.Append(nil), nil)
			if err != nil {
				w.t.Fatal(err)
			}
			for _, o := range others {
				if !w.cut[[2]string{node, o}] && !w.silent[o] {
					w.detectors[o].Heard(w.now, p)
				}
			}
		}
	}
}

// set changes a group's candidacy on a node.
func (w *world) set(node string, change func(*Candidacy)) {
	for i := range w.groups[node] {
		change(&w.groups[node][i])
	}
}

func (w *world) nobody(what string) {
	w.t.Helper()
	if len(w.asked) > 0 {
		w.t.Fatalf("%s: %v", what, w.asked)
	}
}

func TestDeadLeaderIsFollowedByOneSurvivor(t *testing.T) {
	w := newWorld(t, "a", 0, 1)
	w.run(time.Second)
	w.nobody("all is well")
	w.silent["a"] = true
	w.run(200 * time.Millisecond)
	w.nobody("a stall of 200 ms")
	w.run(200 * time.Millisecond)
	b, c := w.asked["b"], w.asked["c"]
	if len(b) != 1 || b[0].shard != 0 || len(c) != 1 || c[0].shard != 1 {
		t.Fatalf("b asks %v, c %v, want one shard each", b, c)
	}
	if b[0].at > 1400*time.Millisecond || c[0].at > 1400*time.Millisecond {
		t.Errorf("they ask at %v and %v", b[0].at, c[0].at)
	}
}

// An idle node probes half as often, and a stall of 200 ms is ignored whenever it begins.
func TestIdleNodesProbeLess(t *testing.T) {
	interval := DefaultTiming().Interval
	for _, begins := range []time.Duration{time.Second, time.Second + interval} {
		w := newWorld(t, "a", 0)
		w.run(begins)
		if pause := w.detectors["a"].Pause(); pause != 2*interval {
			t.Errorf("an idle node pauses for %v", pause)
		}
		b, heard := w.detectors["b"], w.detectors["b"].peers["a"].heard
		if b.Dead(heard.Add(2*interval+200*time.Millisecond), "a") {
			t.Error("an idle node that stalls for 200 ms, right before its next probe, counts as dead")
		}
		if !b.Dead(heard.Add(DefaultTiming().DeadAfter+interval), "a") {
			t.Error("an idle node has more than one interval longer")
		}
		w.silent["a"] = true
		w.run(200 * time.Millisecond)
		w.silent["a"] = false
		w.run(time.Second)
		w.nobody("a stall of 200 ms")
		for range 2 {
			w.set("a", func(g *Candidacy) { g.LastIndex++ })
			w.run(interval)
		}
		if pause := w.detectors["a"].Pause(); pause != interval {
			t.Errorf("a node whose log grows pauses for %v", pause)
		}
	}
}

// The other one comes in where the first does not win, and none asks again at once.
func TestSurvivorsCampaignInTurnAndNoneRetriesAtOnce(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.run(time.Second)
	w.silent["a"] = true
	w.run(300 * time.Millisecond)
	w.run(800 * time.Millisecond) // nobody wins
	b, c := w.asked["b"], w.asked["c"]
	if len(b) < 2 || len(c) < 1 {
		t.Fatalf("b asks %v, c %v", b, c)
	}
	// c counts from when it lost the leader, b from when it also knew that c has.
	if wait := c[0].at - b[0].at; wait < DefaultTiming().Step-DefaultTiming().Interval {
		t.Errorf("c waited %v for b", wait)
	}
	if pause := b[1].at - b[0].at; pause < campaign.First {
		t.Errorf("b asked again after %v", pause)
	}
}

func TestLogAheadCampaignsFirst(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.set("c", func(s *Candidacy) { s.LastIndex = 101 })
	w.run(time.Second)
	w.silent["a"] = true
	w.run(350 * time.Millisecond)
	if len(w.asked["b"]) > 0 || len(w.asked["c"]) != 1 {
		t.Fatalf("%v", w.asked)
	}
}

func TestNobodyCampaignsWhileAnotherFollowerHearsTheLeader(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.run(time.Second)
	w.cut[[2]string{"a", "b"}] = true
	w.run(2 * time.Second)
	w.nobody("c hears the leader")
}

func TestALeaderThatHearsNobodyIsChallenged(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.run(time.Second)
	w.cut[[2]string{"b", "a"}], w.cut[[2]string{"c", "a"}] = true, true
	w.run(time.Second)
	if len(w.asked["b"]) == 0 {
		t.Fatal("nobody follows a leader that its followers do not reach")
	}
}

// A candidate died before anybody heard of its election. The others don't wait to be brought to its term.
func TestSurvivorsCampaignWithoutWaitingForADeadCandidatesTerm(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.run(time.Second)
	w.set("a", func(s *Candidacy) { s.Leads, s.Follows, s.Leader = false, true, "" })
	w.set("b", func(s *Candidacy) { s.Term, s.Leader = 4, "" })
	w.set("c", func(s *Candidacy) { s.Leader = "" })
	w.run(100 * time.Millisecond)
	w.silent["b"] = true
	w.run(3 * time.Second)
	if len(w.asked["a"])+len(w.asked["c"]) == 0 {
		t.Error("nobody asks for votes")
	}
}

// A candidate waits for votes, and the others leave it alone. When its disk hangs they don't: it can't store its own vote.
func TestACandidateWhoseDiskHangsIsNotWaitedFor(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.run(time.Second)
	w.silent["a"] = true
	for _, node := range []string{"b", "c"} {
		w.set(node, func(s *Candidacy) { s.Term, s.Leader, s.Asks = 4, "", node == "b" })
	}
	w.run(time.Second)
	w.nobody("a candidate waits for votes")
	w.stalled["b"] = true
	w.run(200 * time.Millisecond)
	if len(w.asked["c"]) > 0 {
		t.Error("c asks for votes that nobody is there to give")
	}
	w.silent["a"] = false
	w.set("a", func(s *Candidacy) { s.Term, s.Leads, s.Follows, s.Leader = 4, false, true, "" })
	w.run(500 * time.Millisecond)
	if len(w.asked["a"])+len(w.asked["c"]) == 0 {
		t.Error("nobody asks for votes")
	}
}

func TestALeaderNeverHeardFromIsNotTakenForDead(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.silent["a"] = true
	w.run(5 * time.Second)
	w.nobody("a was never heard of")
	if w.detectors["b"].Known("a") || !w.detectors["b"].Known("c") {
		t.Error("b should know c alone")
	}
}

func TestMinorityAsksForNothing(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.run(time.Second)
	w.silent["a"], w.silent["b"] = true, true
	w.run(3 * time.Second)
	w.nobody("one of three is left")
}

func TestLateNodeGivesAFreshGrace(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.run(time.Second)
	w.silent["a"], w.silent["b"], w.silent["c"] = true, true, true // the machine stood still
	w.run(3 * time.Second)
	clear(w.silent)
	w.run(time.Second)
	w.nobody("all paused at once")
	if w.detectors["b"].Late() != 1 {
		t.Errorf("late %d times, want once", w.detectors["b"].Late())
	}
}

func TestALeaderWhoseDiskHangsIsChallengedOnlyByAHealthyMajority(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.run(time.Second)
	w.stalled["a"], w.stalled["b"] = true, true
	w.run(time.Second)
	w.nobody("two of three disks hang")
	w.stalled["b"] = false
	w.run(300 * time.Millisecond)
	if len(w.asked["a"]) > 0 || len(w.asked["b"])+len(w.asked["c"]) == 0 {
		t.Errorf("%v", w.asked)
	}
}

func TestALeaderThatForgotThatItLedStartsAnElection(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.run(time.Second)
	w.set("a", func(s *Candidacy) { s.Leads, s.Follows, s.Leader = false, true, "" })
	w.run(150 * time.Millisecond)
	w.nobody("an election may be under way")
	w.run(500 * time.Millisecond)
	if n := len(w.asked["a"]) + len(w.asked["b"]) + len(w.asked["c"]); n == 0 {
		t.Fatal("nobody follows a leader that does not know that it led")
	}
}

// A follower may hear of its new leader before it hears a probe in which that one knows that it leads.
func TestANewLeadersOutdatedProbeStartsNoElection(t *testing.T) {
	w := newWorld(t, "", 0)
	w.set("a", func(s *Candidacy) { s.Leads, s.Follows = false, false })
	w.run(100 * time.Millisecond)
	w.set("b", func(s *Candidacy) { s.Leader = "a" })
	w.set("c", func(s *Candidacy) { s.Leader = "a" })
	w.run(100 * time.Millisecond)
	w.set("a", func(s *Candidacy) { s.Leads, s.Leader = true, "a" })
	w.run(time.Second)
	w.nobody("a leads")
}

func TestOvertakenPacketIsDropped(t *testing.T) {
	d := NewDetector("b", DefaultTiming())
	d.Heard(start, Packet{Node: "a", Boot: 7, Sequence: 2})
	d.Heard(start.Add(time.Second), Packet{Node: "a", Boot: 7, Sequence: 1})
	if !d.Dead(start.Add(time.Second), "a") {
		t.Error("an old packet counts as a sign of life")
	}
	d.Heard(start.Add(time.Second), Packet{Node: "a", Boot: 8, Sequence: 1})
	if d.Dead(start.Add(time.Second), "a") {
		t.Error("a new start does not")
	}
	d.Forget(func(string) bool { return false })
	if d.Known("a") {
		t.Error("it was to be forgotten")
	}
}

// The prober decodes all packets into one buffer.
func TestADetectorKeepsNoMemoryOfItsCaller(t *testing.T) {
	d, now := NewDetector("b", DefaultTiming()), time.Unix(1_800_000_000, 0)
	buffer := []Candidacy{{Shard: 1, Term: 2, Voters: 3, Votes: true, Leads: true, Leader: "a"}}
	d.Heard(now, Packet{Node: "a", Sequence: 1, Groups: buffer})
	buffer[0].Leads = false
	d.Heard(now, Packet{Node: "a", Sequence: 2, Groups: buffer})
	own := []Candidacy{{Shard: 1, Term: 2, Voters: 3, Votes: true, Follows: true, Leader: "a"}}
	if d.Tick(now, own, false, 0); !own[0].Lost {
		t.Error("a has said that it no longer leads, and still counts as the leader")
	}
}

func TestOnlyALiveNodeCountsAsAShardsLeader(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(*world)
		want  string
	}{
		"all is well":          {func(*world) {}, "a"},
		"it is silent":         {func(w *world) { w.silent["a"] = true }, ""},
		"its disk hangs":       {func(w *world) { w.stalled["a"] = true }, ""},
		"it does not hear c":   {func(w *world) { w.cut[[2]string{"c", "a"}] = true }, ""},
		"it has stepped down":  {func(w *world) { w.set("a", func(g *Candidacy) { g.Leads, g.Leader = false, "" }) }, ""},
		"b leads a later term": {func(w *world) { w.set("b", func(g *Candidacy) { g.Leads, g.Leader, g.Term = true, "b", 4 }) }, "b"},
	} {
		w := newWorld(t, "a", 0)
		w.groups["c"] = nil
		w.run(time.Second)
		c.fault(w)
		w.run(time.Second)
		if got := w.detectors["c"].Leader(w.now, 0); got != c.want {
			t.Errorf("%s: the leader is %q, want %q", name, got, c.want)
		}
	}
}
