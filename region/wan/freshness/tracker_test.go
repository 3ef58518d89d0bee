package freshness

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/wan/logwatch"
)

// conditions describe one second in the life of a node, whose only peer is b.
type conditions struct {
	here, there                    uint64 // records applied
	noBrokers, noPeer, peerUnready bool
	witness, noJobs, newCatalog    bool
}

var healthy = conditions{here: 10, there: 10}

type node struct {
	*testing.T
	tracker
	now         time.Time
	here, there logwatch.Progress
}

func newNode(t *testing.T) *node {
	return &node{T: t, now: time.Unix(1000, 0), here: logwatch.Progress{Catalog: 1}, there: logwatch.Progress{Catalog: 1}}
}

// stays checks the verdict after each of some seconds.
func (n *node) stays(want Reason, seconds int, c conditions) *node {
	n.Helper()
	for second := range seconds {
		n.now = n.now.Add(time.Second)
		n.here.Offsets += c.here
		n.there.Offsets += c.there
		if c.newCatalog {
			n.here.Catalog++
			n.there.Catalog++
		}
		o := Observation{Ready: true, Progress: n.here, NeedsInput: !c.noJobs, Majority: c.witness, Peers: map[crdt.RegionID]Report{"b": {}}}
		if !c.noBrokers {
			o.Brokers = n.now
		}
		if c.peerUnready {
			o.Peers["b"] = Report{At: n.now}
		} else if !c.noPeer {
			o.Peers["b"] = Report{n.now, n.there}
		}
		n.observe(n.now, o)
		if got := n.verdict(n.now).Reason; got != want {
			n.Fatalf("after %d s of %+v: %q, want %q", second+1, c, got, want)
		}
	}
	return n
}

const fresh Reason = ""

func TestANodeIsFreshWhileNoRegionIsKnownToBeBetter(t *testing.T) {
	for name, c := range map[string]conditions{
		"a quiet topic, or a job that is stuck everywhere": {},
		"all brokers and the witness are down":             {noBrokers: true},
		"all brokers and the other region are down":        {noBrokers: true, noPeer: true, witness: true},
		"all links are down":                               {noPeer: true, here: 5, there: 9},
		"all jobs are paused":                              {noBrokers: true, noPeer: true, noJobs: true},
		"the other region lags":                            {here: 10},
		"the other region is not ready":                    {there: 10, peerUnready: true},
	} {
		t.Run(name, func(t *testing.T) { newNode(t).stays(fresh, 5, healthy).stays(fresh, 600, c) })
	}
}

func TestAnIsolatedNodeIsStaleUntilItHasCaughtUp(t *testing.T) {
	isolated := conditions{noBrokers: true, noPeer: true, there: 10}
	n := newNode(t).stays(fresh, 5, healthy).stays(fresh, 9, isolated).stays(Isolated, 51, isolated)
	n.stays(Lagging, 5, conditions{here: 110, there: 10}).stays(fresh, 1, conditions{here: 110, there: 10})
}

func TestANodeThatLagsIsStaleUntilItHasMadeUpHalf(t *testing.T) {
	stuck, gaining := conditions{there: 10}, conditions{here: 20, there: 10}
	n := newNode(t).stays(fresh, 5, healthy).stays(fresh, 9, stuck).stays(Lagging, 1, stuck)
	n.stays(Lagging, 1, conditions{here: 10, there: 10, newCatalog: true}).stays(Lagging, 60, healthy)
	n.stays(Lagging, 5, gaining).stays(fresh, 1, gaining).stays(fresh, 60, healthy)
}

func TestALagOutlastsAPeerThatIsNotReadyButNotOneThatIsLost(t *testing.T) {
	n := newNode(t).stays(fresh, 5, healthy).stays(fresh, 9, conditions{there: 10}).stays(Lagging, 1, conditions{there: 10})
	n.stays(Lagging, 60, conditions{peerUnready: true}).stays(Lagging, 4, conditions{noPeer: true}).stays(fresh, 60, conditions{noPeer: true})
}

func TestAReturningRegionDoesNotMakeTheSurvivorStaleAtOnce(t *testing.T) {
	newNode(t).stays(fresh, 5, healthy).stays(fresh, 60, conditions{noPeer: true, there: 10}).stays(fresh, 10, healthy).stays(Lagging, 1, healthy)
}

func TestANodeThatStartsIsNotFreshWithoutEvidence(t *testing.T) {
	for want, c := range map[Reason]conditions{Isolated: {noBrokers: true, noPeer: true}, Lagging: {there: 10}, fresh: {noPeer: true}} {
		newNode(t).stays(Starting, 4, c).stays(want, 60, c)
	}
}

func TestANodeThatWasPausedIsStaleBeforeItsNextObservation(t *testing.T) {
	n := newNode(t).stays(fresh, 5, healthy)
	if v := n.verdict(n.now.Add(time.Minute)); v.Reason == fresh {
		t.Error("it is fresh")
	}
}

func TestTheOnlyRegionIsNeverStale(t *testing.T) {
	n := newNode(t)
	n.observe(n.now, Observation{Ready: true, NeedsInput: true})
	if v := n.verdict(n.now.Add(time.Hour)); v.Reason != fresh {
		t.Error(v)
	}
}

func TestANodeThatIsReadyBeforeItHasLoadedItsJobsIsNotFresh(t *testing.T) {
	var node tracker
	now := time.Unix(1000, 0)
	for second := range 8 {
		now = now.Add(time.Second)
		node.observe(now, Observation{Ready: true, NeedsInput: second > 1, Peers: map[crdt.RegionID]Report{"eu-west": {}}})
		want := Starting
		if second >= 6 {
			want = Isolated
		}
		if got := node.verdict(now).Reason; got != want {
			t.Errorf("second %d: %q, want %q", second, got, want)
		}
	}
}
