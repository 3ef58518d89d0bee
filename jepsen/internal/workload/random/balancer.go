package random

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

const (
	// staleWithin is the 10 s that a node may apply nothing, and 2 s for it to learn that input waits.
	staleWithin = 12 * time.Second
	// healthCheckWithin is the load balancer's timeout.
	healthCheckWithin = time.Second
)

// pass is a health check that a node has passed.
type pass struct {
	node, region    string
	asked, answered time.Duration
}

// balance checks the nodes as a load balancer does, until ctx ends. Some region must always pass, and a stale one must not.
func (w *workload) balance(ctx context.Context) {
	j, series := w.stage.Journal, fmt.Sprintf("a region that passes /freshz (%s)", w.prefix)
	j.Promise(series, journal.Terms{AnyRegion: true, Firm: true})
	var passes []pass
	for pause := w.unit; clock.Sleep(ctx, pause); {
		begin, passed := j.Now(), w.checkHealth(ctx)
		passes = append(passes, passed...)
		if len(passed) > 0 {
			j.Record(series, begin, journal.OK)
			pause = w.unit
		} else {
			j.Record(series, begin, journal.Failed)
			pause = healthCheckWithin / 2
		}
	}
	judged, err := judgePasses(passes, j.Faults(), staleWithin+w.unit+w.stage.Grace)
	if err != nil {
		w.stage.Verdicts.Violated(verdict.Freshness, err.Error())
	}
	w.stage.Verdicts.Held(verdict.Freshness, judged)
}

func (w *workload) checkHealth(ctx context.Context) []pass {
	ctx, cancel := context.WithTimeout(ctx, healthCheckWithin)
	defer cancel()
	asked := w.stage.Journal.Now()
	nodes := lists.Filter(w.stage.Cluster.Nodes(), func(n *cluster.Node) bool { return !n.Region.Witness })
	answers := lists.Concurrently(nodes, func(n *cluster.Node) pass {
		if _, _, err := n.Get(ctx, "/freshz"); err != nil {
			return pass{}
		}
		return pass{n.ID, n.Region.Name, asked, w.stage.Journal.Now()}
	})
	return lists.Filter(answers, func(p pass) bool { return p != pass{} })
}

// judgePasses checks that no node has passed once its region had been starved for some time. It returns how many faults lasted that long.
func judgePasses(passes []pass, faults []journal.Fault, within time.Duration) (judged int, err error) {
	for _, f := range faults {
		s := f.Starved
		if s == nil || s.To-s.From <= within {
			continue
		}
		// A stale region rightly passes if it sees that no other is better off.
		if !s.Isolated && lists.Count(faults, func(other journal.Fault) bool { return other.Overlaps(s.From, s.To) }) > 1 {
			continue
		}
		for _, p := range passes {
			if p.region == s.Region && s.From+within < p.asked && p.answered < s.To {
				return judged, fmt.Errorf("%s passes /freshz at %.1f s, although it has applied nothing since %s began at %.1f s",
					p.node, p.asked.Seconds(), f.Name, s.From.Seconds())
			}
		}
		judged++
	}
	return judged, nil
}
