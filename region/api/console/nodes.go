package console

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const nodesPath = Prefix + "nodes"

type nodesOfRegion struct {
	*watershedv1.RegionOverview
	State    badge
	Rows     []nodeRow
	Findings []*watershedv1.Finding
	Own      bool // a node drains, rebuilds and checkpoints only in its own region
	Groups   []groupRow
}

type nodeRow struct {
	*watershedv1.NodeOverview
	Badge   badge
	Limit   []string // the name of the fullest, in the parts between which a line may break
	Percent int64    // of that limit
}

func loadNodes(v *visit) (view, error) {
	o, err := v.overview()
	if err != nil {
		return view{}, err
	}
	var all, up int
	regions := lists.Map(o.Regions, func(r *watershedv1.RegionOverview) nodesOfRegion {
		all, up = all+len(r.Nodes), up+lists.Count(r.Nodes, (*watershedv1.NodeOverview).GetUp)
		findings := lists.Filter(answerTo(o, "serving").GetFindings(), func(f *watershedv1.Finding) bool { return f.About.GetRegion() == r.Name })
		return nodesOfRegion{r, regionState(r), lists.Map(r.Nodes, newNodeRow), findings, r.Name == v.node.Region, groupRows(o, r.Name)}
	})
	return view{Title: "Nodes", Lead: fmt.Sprintf("%d of %s up.", up, plural(all, "known node")), Data: regions}, nil
}

// answerTo returns the answer to one of the overview's questions, or nil.
func answerTo(o *watershedv1.OverviewResponse, question string) *watershedv1.Answer {
	a, _ := lists.Find(o.Answers, func(a *watershedv1.Answer) bool { return a.Question == question })
	return a
}

// Address returns the parts of the node's address between which a line may break: after a dot of a host name, and never before or
// within the port.
func (n nodeRow) Address() []string {
	if _, err := netip.ParseAddrPort(n.Grpc); err == nil {
		return []string{n.Grpc}
	}
	return strings.SplitAfter(n.Grpc, ".")
}

// pseudoVersion matches the version that Go gives a build between releases, and captures its commit and what follows.
var pseudoVersion = regexp.MustCompile(`[-.][0-9]{14}-([0-9a-f]{12}.*)$`)

// Build returns a release's name, or else the commit, which tells such builds apart.
func (n nodeRow) Build() string {
	if m := pseudoVersion.FindStringSubmatch(n.Version); m != nil {
		return shortened(m[1], 40)
	}
	return shortened(n.Version, 40)
}

func newNodeRow(n *watershedv1.NodeOverview) nodeRow {
	row := nodeRow{NodeOverview: n, Badge: nodeState(n)}
	for _, l := range slices.Backward(n.Limits) {
		if percent := 100 * l.Used / max(l.Limit, 1); percent >= row.Percent {
			row.Limit = strings.SplitAfter(l.Name, "_")
			row.Percent = percent
		}
	}
	return row
}

func nodeState(n *watershedv1.NodeOverview) badge {
	switch {
	case !n.Up:
		return badge{critical, "Down"}
	case n.Damaged > 0:
		return badge{critical, "Damaged"}
	case n.State == "draining":
		return badge{busy, "Draining"}
	case n.State == "joining":
		return badge{busy, "Joining"}
	case n.NotReady != "":
		return badge{warning, "Not ready"}
	case n.Note != "":
		return badge{unknown, "Up"}
	}
	return badge{fine, "Ready"}
}
