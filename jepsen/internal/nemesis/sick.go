package nemesis

import (
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// These faults leave a region that answers its clients and passes connection tests, and does no work.
var (
	brokerErrors = Kind{Name: "broker-errors", About: "an embedded broker answers the nodes' writes with the error `by`",
		harm: sickens, weight: 4, takes: someServers, by: errorName, plan: planBrokerErrors, play: failBrokers}
	isolation = Kind{Name: "isolate", About: "a region reaches only its clients; its nodes restart after `by`, unless that is 0s",
		harm: sickens, weight: 2, takes: oneRegion, by: span, plan: planIsolation, play: isolateRegion}
)

func planBrokerErrors(p *planner, s *schedule.Step) bool {
	s.On, s.By = []string{stage.Broker(p.pick(owner, p.region()))}, p.pick(lists.SortedKeys(stage.BrokerErrors)...)
	if p.random.IntN(2) == 0 {
		s.For = p.long()
	}
	return !p.Has(schedule.Kafka) && !p.Has(schedule.Pulsar)
}

func failBrokers(a *act) error {
	var stops []func() int
	for _, name := range a.on {
		broker, ok := a.stage.Servers[name].(stage.FailingBroker)
		if !ok {
			a.missed(name + " is no embedded broker")
		} else if stop, err := broker.Fail(a.step.By); err != nil {
			a.missed(err) // another fault has killed it
		} else {
			stops = append(stops, stop)
		}
	}
	a.last()
	failed := 0
	for _, stop := range stops {
		failed += stop()
	}
	a.saw(failed > 0, "%d requests have failed with %s", failed, a.step.By)
	return nil
}

// planIsolation makes it last until the region must have noticed, and some health checks longer.
func planIsolation(p *planner, s *schedule.Step) bool {
	const checks = 3 * time.Second
	s.For = p.long() + checks
	s.By = p.pick("0s", p.between(p.outlasts/2, s.For-checks).String())
	return p.oneRegion(s) && len(p.Topology.Regions()) > 1
}

func isolateRegion(a *act) (err error) {
	r, end := a.hit()[0].Region, time.Now().Add(a.step.For)
	outside := []string{stage.Broker(r.Name)}
	for _, other := range a.stage.Cluster.Regions { // also those that are added meanwhile
		if other != r {
			outside = append(outside, other.Nodes.IDs()...)
		}
	}
	mend := a.bothWays(a.on, outside, cut)
	a.starve(r, true)
	if a.by > 0 {
		clock.Sleep(a.ctx, min(time.Duration(a.by), a.step.For))
		start := a.keepDown(r.Nodes)
		r.Nodes.Kill()
		err = start()
	}
	clock.Sleep(a.ctx, time.Until(end))
	a.sawHits(mend())
	return err
}

// starve records that a region can apply no input for the step's length.
func (a *act) starve(r *cluster.Region, isolated bool) {
	now := a.stage.Journal.Now()
	a.update(func(f *journal.Fault) {
		f.Starved = &journal.Starvation{Region: r.Name, From: now, To: now + a.step.For, Isolated: isolated}
	})
}
