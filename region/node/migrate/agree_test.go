package migrate

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/raft/group"
)

// replicas are the members of a group, with every standing that each has ever shown.
type replicas [][]standing

// committed is the index up to which a majority of newReplicas has the log.
const committed = 10

func newReplicas(random *rand.Rand, n int) (all replicas) {
	var seats []group.Seat
	for i := range n {
		seats = append(seats, group.Seat{ID: fmt.Sprint("n", i), Voter: true})
	}
	order := random.Perm(n)
	for i, seat := range seats {
		end := group.Position{Term: 3, Index: committed + random.Uint64N(3)}
		if order[i] > n/2 { // it lags, or has a long end of a deposed leader
			end = []group.Position{{Term: 3, Index: 5}, {Term: 2, Index: 20}}[random.IntN(2)]
		}
		all = append(all, []standing{{Node: seat.ID, Seats: seats, Term: end.Term + random.Uint64N(2), Origin: origin{end, random.Uint64N(5)}}})
	}
	return all
}

func (r replicas) now(i int) standing { return r[i][len(r[i])-1] }

// step lets a replica take one step, as candidate.advance does.
func (r replicas) step(i int, others []standing) {
	s := r.now(i)
	switch step := next(s, others); step.action {
	case wait:
		return
	case promise:
		s.Promised = step.round
	case propose:
		s.Accepted = s.Promised
		if s.State == nil {
			s.State = &state{Head: group.SnapshotHead{Term: step.term, Seats: s.Seats}, Chain: crdt.Hash{byte(i + 1)}, Format: format.Newest, Origin: s.Origin}
		}
	case accept:
		s.Accepted, s.State = s.Promised, step.from.State
	case choose:
		s.Chosen = true
	case learn:
		s.Chosen, s.State = true, step.from.State
	}
	r[i] = append(r[i], s)
}

// stumble lets replicas step in any order, while they hear only some of the others, and late.
func (r replicas) stumble(random *rand.Rand) {
	for range random.IntN(40 * len(r)) {
		i := random.IntN(len(r))
		var others []standing
		for j, shown := range r {
			if j != i && random.IntN(2) == 0 {
				others = append(others, shown[max(len(shown)-1-random.IntN(4)/2, 0)])
			}
		}
		r.step(i, others)
	}
}

// settle lets some replicas hear each other.
func (r replicas) settle(up []int) {
	for range 10 {
		for _, i := range up {
			r.step(i, lists.Map(lists.Filter(up, func(j int) bool { return j != i }), r.now))
		}
	}
}

func TestReplicasChooseOneStateWithAllCommittedEntries(t *testing.T) {
	seeds := uint64(1_000)
	if long.Wanted() {
		seeds = 20_000
	}
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newReplicas(random, 1+2*random.IntN(3))
		r.stumble(random)
		order := random.Perm(len(r))
		majority := order[:len(r)/2+1]
		r.settle(majority)
		if !lists.All(lists.Map(majority, r.now), func(s standing) bool { return s.Chosen }) {
			t.Fatalf("seed %d: a majority has not ended: %+v", seed, lists.Map(majority, r.now))
		}
		r.settle(order)
		want := r.now(0).State
		for i := range r {
			if s := r.now(i); !s.Chosen || s.State != want || want.Head.Term <= s.Origin.End.Term {
				t.Fatalf("seed %d: replica %d has %+v, and the first has %+v", seed, i, s, want)
			}
		}
		if end := want.Origin.End; end.Term != 3 || end.Index < committed {
			t.Fatalf("seed %d: the chosen state has the log up to %+v", seed, end)
		}
	}
}

func TestOnlyAMajorityOfWholeLogsBegins(t *testing.T) {
	r := newReplicas(rand.New(rand.NewPCG(1, 0)), 3)
	a, b := r.now(0), r.now(1)
	fenced, stranger := b, b
	fenced.Fenced, stranger.Node = true, "learner"
	for name, others := range map[string][]standing{"alone": nil, "with a fenced voter": {fenced}, "with a non-voter": {stranger}} {
		if a.canEnd(others) || next(a, others).action != wait {
			t.Errorf("%s, a replica begins", name)
		}
	}
	if !a.canEnd([]standing{b}) {
		t.Error("two of three don't begin")
	}
}

func TestWhenAReplicaTakesTheStateOfOneThatRuns(t *testing.T) {
	r := newReplicas(rand.New(rand.NewPCG(1, 0)), 3)
	running := func(node string, inForce uint32) standing {
		return standing{Node: node, vote: vote{Chosen: true, State: &state{Format: inForce}}}
	}
	fresh, accepted := r.now(0), r.now(0)
	accepted.vote = vote{Promised: round{1, "n0"}, Accepted: round{1, "n0"}, State: &state{Head: group.SnapshotHead{Seats: fresh.Seats}}}
	for name, c := range map[string]struct {
		self   standing
		others []standing
		learns bool
	}{
		"behind a raise":                   {fresh, []standing{running("n1", format.Previous)}, true},
		"in a majority that can convert":   {fresh, []standing{running("n1", format.Previous), r.now(2)}, false},
		"late for a conversion":            {fresh, []standing{running("n1", format.Newest), r.now(2)}, true},
		"with a state that may be final":   {accepted, []standing{running("n1", format.Previous)}, false},
		"with a state that can't be final": {accepted, []standing{running("n1", format.Previous), running("n2", format.Previous)}, true},
	} {
		if got := next(c.self, c.others); (got.action == learn) != c.learns {
			t.Errorf("%s: got the action %d", name, got.action)
		}
	}
}

// A replica that has needed no conversion runs meanwhile. The others may take its state or convert, but never both.
func TestReplicasEndAlikeBesideOneThatRuns(t *testing.T) {
	for seed := range uint64(1_000) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newReplicas(random, 3+2*random.IntN(2))
		r[0][0].vote = vote{Chosen: true, State: &state{Format: format.Previous}}
		r.stumble(random)
		r.settle(random.Perm(len(r)))
		ends := map[uint32]int{}
		for i := range r {
			if s := r.now(i); s.Chosen {
				ends[s.State.Format]++
			}
		}
		if majority := len(r)/2 + 1; ends[format.Previous] != len(r) && (ends[format.Newest] < majority || ends[format.Previous]+ends[format.Newest] < len(r)) {
			t.Fatalf("seed %d: of %d replicas, so many have ended in each format: %v", seed, len(r), ends)
		}
	}
}
