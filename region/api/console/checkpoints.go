package console

import (
	"cmp"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	checkpointsPath = Prefix + "checkpoints"
	// shownCheckpoints bounds each of the page's lists.
	shownCheckpoints = 100
)

// checkpointsPage is the data of checkpoints.html.
type checkpointsPage struct {
	Lists    []checkpointList
	Problems []string
	None     string // why the region makes none
}

type checkpointList struct {
	Title string
	Named bool
	Rows  []*watershedv1.Checkpoint // the newest first
	More  int
}

// loadCheckpoints makes a page that does not refresh, since each load lists a bucket and reads from it.
func loadCheckpoints(v *visit) (view, error) {
	out, err := v.cluster().Checkpoints(v.ctx, &watershedv1.CheckpointsRequest{})
	if status.Code(err) == codes.FailedPrecondition {
		return view{Title: "Checkpoints", Data: checkpointsPage{None: sentence(status.Convert(err).Message())}, Still: true}, nil
	} else if err != nil {
		return view{}, err
	}
	p := checkpointsPage{Problems: out.GetProblems()[:min(len(out.GetProblems()), shownWarnings)]}
	for _, l := range []checkpointList{{Title: "Savepoints", Named: true}, {Title: "Checkpoints"}} {
		all := lists.Filter(out.GetCheckpoints(), func(c *watershedv1.Checkpoint) bool { return (c.GetSavepoint() != "") == l.Named })
		slices.SortStableFunc(all, func(a, b *watershedv1.Checkpoint) int { return cmp.Compare(b.GetTimeMs(), a.GetTimeMs()) })
		l.Rows = all[:min(len(all), shownCheckpoints)]
		l.More = len(all) - len(l.Rows)
		if len(all) > 0 || !l.Named {
			p.Lists = append(p.Lists, l)
		}
	}
	return view{Title: "Checkpoints", Lead: "Those of " + v.node.Region + ", in " + out.GetPlace() + ". Reload the page for newer ones.", Data: p, Still: true}, nil
}
