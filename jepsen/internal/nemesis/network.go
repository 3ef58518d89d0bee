package nemesis

import (
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
)

var networkFaults = []Kind{
	{Name: "partition", About: "nothing passes between two sides",
		harm: severs, weight: 4, takes: twoSides, plan: (*planner).twoSides, play: partition},
	{Name: "mute", About: "one way: nothing passes from `on` to `to`",
		harm: degrades, takes: twoSides, plan: (*planner).twoSides,
		play: func(a *act) error { return a.oneWay(a.on, a.to) }},
	{Name: "deaf", About: "one way: nothing passes from `to` to `on`",
		harm: degrades, takes: twoSides, plan: (*planner).twoSides,
		play: func(a *act) error { return a.oneWay(a.to, a.on) }},
	{Name: "bridge", About: "two nodes or regions are parted, and a third reaches both",
		harm: degrades, weight: 2, takes: twoSides, plan: planBridge, play: partition},
	{Name: "flap", About: "a partition that comes and goes",
		harm: degrades, takes: twoSides, by: span, plan: withAmount((*planner).twoSides, "150ms", "400ms", "1100ms"), play: flap},
	{Name: "refuse", About: "connections are reset, and new ones refused",
		harm: degrades, takes: twoSides, plan: (*planner).twoSides,
		play: impair(func(float64) network.Link { return network.Link{Reset: true} })},
	{Name: "hang", About: "connections go silent for good, and new ones work",
		harm: degrades, takes: twoSides, plan: (*planner).twoSides,
		play: impair(func(float64) network.Link { return network.Link{Hang: true} })},
	{Name: "delay", About: "delay with jitter, which reorders packets",
		harm: degrades, takes: twoSides, by: span, plan: withAmount((*planner).twoSides, "20ms", "150ms", "600ms"),
		play: impair(func(by float64) network.Link {
			return network.Link{Delay: time.Duration(by), Jitter: time.Duration(by / 2)}
		})},
	{Name: "loss", About: "some packets are lost, and some come twice",
		harm: degrades, takes: twoSides, by: percent, plan: withAmount((*planner).twoSides, "1%", "10%", "30%"),
		play: impair(func(by float64) network.Link { return network.Link{Loss: by, Duplicate: by / 2} })},
	{Name: "slow-link", About: "a link with little bandwidth",
		harm: degrades, takes: twoSides, by: bitRate, plan: withAmount((*planner).twoSides, "64kbit", "512kbit"),
		play: impair(func(by float64) network.Link { return network.Link{BytesPerSecond: int(by)} })},
}

// cut is a link on which nothing passes.
var cut = network.Link{Drop: true}

// bothWays impairs the links between two sides. The function that it returns mends them, and says how often they were hit.
func (n *Nemesis) bothWays(a, b []string, l network.Link) (mend func() (hits int64)) {
	there, back := n.stage.Network.Impair(a, b, l), n.stage.Network.Impair(b, a, l)
	return func() int64 {
		there.Mend()
		back.Mend()
		return there.Hits() + back.Hits()
	}
}

func (a *act) sawHits(hits int64) { a.saw(hits > 0, "it has hit %d packets or connections", hits) }

func impair(link func(by float64) network.Link) func(*act) error {
	return func(a *act) error {
		mend := a.bothWays(a.on, a.to, link(a.by))
		a.last()
		a.sawHits(mend())
		return nil
	}
}

func partition(a *act) error {
	return impair(func(float64) network.Link { return cut })(a)
}

func (a *act) oneWay(from, to []string) error {
	i := a.stage.Network.Impair(from, to, cut)
	a.last()
	i.Mend()
	a.sawHits(i.Hits())
	return nil
}

func flap(a *act) error {
	hits, period := int64(0), max(time.Duration(a.by), 10*time.Millisecond)
	for end := time.Now().Add(a.step.For); time.Now().Before(end) && a.ctx.Err() == nil; clock.Sleep(a.ctx, period) {
		mend := a.bothWays(a.on, a.to, cut)
		clock.Sleep(a.ctx, period)
		hits += mend()
	}
	a.sawHits(hits)
	return nil
}

func planBridge(p *planner, s *schedule.Step) bool {
	voters := p.Topology.Voters()
	switch region := p.region(); {
	case p.Topology.Nodes() > 1 && (len(voters) < 3 || p.random.IntN(2) == 0):
		i := p.random.Perm(p.Topology.Nodes())
		s.On, s.To = []string{nodeOf(region, i[0])}, []string{nodeOf(region, i[1])}
	case len(voters) > 2:
		i := p.random.Perm(len(voters))
		s.On, s.To = []string{voters[i[0]]}, []string{voters[i[1]]}
	default:
		return false
	}
	return true
}
