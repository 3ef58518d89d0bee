package nemesis

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// Times of a plan.
const (
	warmUp = 2 * time.Second
	grain  = 100 * time.Millisecond
)

// planner makes the choices of a seed.
type planner struct {
	schedule.Schedule
	random   *rand.Rand
	outlasts time.Duration // what a long fault lasts at least
	final    time.Duration // when the last step of a final kind has ended
	reshaped bool          // a step changes the regions or the shards. Seeds choose one such step at most, since each takes long
}

// Fits reports whether a kind of fault can be played in a schedule's topology.
func (k Kind) Fits(s schedule.Schedule) bool {
	return k.plan(&planner{Schedule: s, random: rand.New(rand.NewPCG(0, 0))}, &schedule.Step{At: time.Minute})
}

// Choose returns at most n of some kinds, by their weights. Few kinds that come again and again find more than all at once.
func Choose(random *rand.Rand, kinds []Kind, n int) (chosen []Kind) {
	var urn []Kind
	for _, k := range kinds {
		urn = append(urn, slices.Repeat([]Kind{k}, cmp.Or(k.weight, 1))...)
	}
	for len(chosen) < n && len(urn) > 0 {
		k := urn[random.IntN(len(urn))]
		chosen, urn = append(chosen, k), slices.DeleteFunc(urn, func(x Kind) bool { return x.Name == k.Name })
	}
	return chosen
}

// Plan returns steps for a schedule's length, in rounds of up to three that overlap. All kinds must fit the schedule.
// A fault that tests the promise of service outlasts the longest gap that the checkers allow.
func Plan(random *rand.Rand, s schedule.Schedule, kinds []Kind, allowedGap time.Duration) (steps []schedule.Step) {
	p := &planner{Schedule: s, random: random, outlasts: allowedGap}
	for at := warmUp; at < s.Length-warmUp && len(kinds) > 0; at += p.between(0, 3*time.Second) {
		round := p.round(kinds, at)
		for _, step := range round {
			at = max(at, step.At+step.For+grain)
		}
		steps = append(steps, round...)
	}
	slices.SortStableFunc(steps, func(a, b schedule.Step) int { return cmp.Compare(a.At, b.At) })
	return steps
}

func (p *planner) round(kinds []Kind, at time.Duration) (steps []schedule.Step) {
	for range 1 + p.random.IntN(3) {
		k := kinds[p.random.IntN(len(kinds))]
		step := schedule.Step{At: at, Fault: k.Name, For: p.length()}
		if k.alone {
			step.For = min(step.For, 5*time.Second)
		}
		if (k.alone && len(steps) > 0) || (k.Reshapes && p.reshaped) || !k.plan(p, &step) {
			continue
		}
		p.reshaped = p.reshaped || k.Reshapes
		if k.final {
			p.final = step.At + step.For + grain
		}
		steps = append(steps, step)
		if k.alone {
			return append(steps, p.companion(kinds, k, step)...)
		}
		at += p.between(0, max(step.For/2, time.Second))
	}
	return steps
}

// companion mostly chooses a fault for the time of a procedure, or a command for the time of a fault that is otherwise alone.
func (p *planner) companion(kinds []Kind, alone Kind, during schedule.Step) []schedule.Step {
	kinds = lists.Filter(kinds, func(k Kind) bool { return !k.alone && k.Operation != alone.Operation })
	if len(kinds) == 0 || p.random.IntN(4) == 0 {
		return nil
	}
	k := kinds[p.random.IntN(len(kinds))]
	step := schedule.Step{At: during.At + p.between(grain, during.For+4*time.Second), Fault: k.Name, For: p.length(), Beside: true}
	if !k.plan(p, &step) {
		return nil
	}
	return []schedule.Step{step}
}

// WithUpgrade returns a schedule with an upgrade after its first third, unless it has one.
func WithUpgrade(s schedule.Schedule) schedule.Schedule {
	if Wants(s, OldBuild) {
		return s
	}
	at := (s.Length / 3).Round(grain)
	i := lists.Count(s.Steps, func(step schedule.Step) bool { return step.At < at })
	s.Steps = slices.Insert(slices.Clone(s.Steps), i, schedule.Step{At: at, Fault: upgrade.Name})
	return s
}

func (p *planner) long() time.Duration { return p.outlasts + p.between(2*time.Second, 5*time.Second) }

// timeouts are the product's, with the percentage of the faults that last about as long.
var timeouts = []struct {
	after   time.Duration
	percent int
}{
	{400 * time.Millisecond, 15}, // probes, and `partial`
	{time.Second, 15},            // leases
	{2 * time.Second, 10},        // handovers
	{3 * time.Second, 20},        // Raft, and unreachable regions and logs
	{5 * time.Second, 17},        // idle partitions, and sources without progress
	{10 * time.Second, 20},       // requests to Kafka
	{30 * time.Second, 3},        // reports of stalls, and the longest pause between retries
}

// length lies just below or above a timeout.
func (p *planner) length() time.Duration {
	i := 0
	for left := p.random.IntN(100); left >= timeouts[i].percent; i++ {
		left -= timeouts[i].percent
	}
	return p.between(timeouts[i].after*3/4, timeouts[i].after*5/4)
}

func (p *planner) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(p.random.Int64N(int64(most-least)+1))).Round(grain)
}

func (p *planner) pick(names ...string) string { return names[p.random.IntN(len(names))] }

// region returns a region with data.
func (p *planner) region() string { return p.pick(p.Topology.Regions()...) }

func nodeOf(region string, i int) string { return region + "/" + strconv.Itoa(i+1) }

// node returns one node. Leaders and owners are hit more often than others.
func (p *planner) node() string {
	region := p.pick(owner, p.region())
	if p.Topology.Nodes() == 1 {
		return region
	}
	return p.pick(region+"/"+leader, nodeOf(region, p.random.IntN(p.Topology.Nodes())))
}

func (p *planner) server(region string) string {
	servers := append(schedule.OwnHosts(p.Servers), stage.Broker(region))
	if p.RunsMirrors() {
		servers = append(servers, stage.Mirror(region))
	}
	return p.pick(servers...)
}

func (p *planner) oneNode(s *schedule.Step) bool {
	s.On = []string{p.node()}
	return true
}

// spareNode chooses a node that its region can do without.
func (p *planner) spareNode(s *schedule.Step) bool { return p.oneNode(s) && p.Topology.Nodes() > 1 }

func (p *planner) oneRegion(s *schedule.Step) bool {
	s.On = []string{p.pick(owner, p.region())}
	return true
}

func (p *planner) oneServer(s *schedule.Step) bool {
	s.On = []string{p.server(p.pick(owner, p.region()))}
	return true
}

// anyNodes chooses a node, a majority of a region, a region, or all.
func (p *planner) anyNodes(s *schedule.Step) bool {
	switch n, nodes := p.random.IntN(10), p.Topology.Nodes(); {
	case n == 0:
		s.On = []string{all}
	case n < 4:
		s.On = []string{p.pick(p.Topology.Voters()...)}
	case n < 6 && nodes > 1:
		region := p.region()
		s.On = lists.Map(p.random.Perm(nodes)[:nodes/2+1], func(i int) string { return nodeOf(region, i) })
	default:
		return p.oneNode(s)
	}
	return true
}

// twoSides chooses the sides of a network fault: regions, nodes of a region, or nodes and a server or the clients.
func (p *planner) twoSides(s *schedule.Step) bool {
	region := p.pick(owner, p.region())
	sides := [][2]string{{p.pick(region, p.node()), p.pick(p.server(region), p.server(region), network.Clients, webhook)}}
	if len(p.Topology.Regions()) > 1 {
		sides = append(sides, [2]string{region, rest}, [2]string{p.pick(p.Topology.Voters()...), rest}, [2]string{owner, follower})
	}
	if p.Topology.Nodes() > 1 {
		sides = append(sides, [2]string{p.node(), peers}, [2]string{p.node(), peers}, [2]string{p.node(), rest})
	}
	side := sides[p.random.IntN(len(sides))]
	s.On, s.To = side[:1], side[1:]
	return true
}

// withAmount extends a plan by a choice of `by`.
func withAmount(plan func(*planner, *schedule.Step) bool, amounts ...string) func(*planner, *schedule.Step) bool {
	return func(p *planner, s *schedule.Step) bool {
		s.By = p.pick(amounts...)
		return plan(p, s)
	}
}
