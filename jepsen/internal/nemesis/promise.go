package nemesis

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// takesOver reports whether a lost region is replaced without an operator, as the deployment is now.
func (n *Nemesis) takesOver() bool { return len(n.stage.Cluster.With(cluster.Present)) > 2 }

// promiseWithout records which service is promised while some nodes are away.
func (a *act) promiseWithout(nodes cluster.Nodes) {
	inOneRegion := len(nodes) > 0 && lists.All(nodes, func(n *cluster.Node) bool { return n.Region == nodes[0].Region })
	switch {
	case minority(nodes):
		a.tolerated(true)
	case inOneRegion && a.takesOver():
		a.promiseRows(nodes[0].Region)
	}
}

// promiseWithoutServer records which service is promised while a server is away.
func (a *act) promiseWithoutServer(name string) {
	regions := a.stage.Cluster.DataRegions()
	for _, r := range regions {
		switch {
		case name == stage.Mirror(r.Name):
			a.tolerated(true)
		case name == stage.Broker(r.Name) && len(regions) > 1 && r.Pulsar == "": // a Pulsar is the sink of all regions too
			a.promiseRows(r)
		}
	}
}

// promiseRows records that the other regions must send new rows while one is lost. An upgrade tests the new build, so the old one
// is not held to that.
func (a *act) promiseRows(lost *cluster.Region) {
	upgraded := a.stage.Verdicts.Of(verdict.Upgrade).Status == verdict.Held
	if a.builds.Old == "" || upgraded {
		a.update(func(f *journal.Fault) { f.Lost = lost.Name })
	}
}
