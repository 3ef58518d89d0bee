// Package rollout asks a running deployment which of its jobs would stop if the residency in new files of its nodes came into force.
package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/residency"
)

// Deployment is what a *client.Client tells of one.
type Deployment interface {
	Topology(context.Context) (*watershedv1.TopologyResponse, error)
	ListGenerations(context.Context) ([]*watershedv1.Job, error)
	ListPipes(context.Context) ([]*watershedv1.Job, error)
}

// Impact has a sentence for each job that the files forbid.
type Impact struct {
	Stopped []string // of jobs that run, also if this build can't read them and the rules change
	Notes   []string // of the others: those that are paused, forbidden already, or unreadable
}

// Err returns the jobs that would stop as an error, or nil.
func (i *Impact) Err() error {
	if i.Stopped == nil {
		return nil
	}
	return fmt.Errorf("%s; change, pause or delete these jobs before you apply the configuration", strings.Join(i.Stopped, "; "))
}

// Check compares the jobs of a deployment with the files of some of its nodes.
func Check(ctx context.Context, d Deployment, files ...config.Config) (impact Impact, _ error) {
	topology, err := d.Topology(ctx)
	if err != nil {
		return impact, err
	}
	jobs, err := d.ListGenerations(ctx)
	if err != nil {
		return impact, err
	}
	pipes, err := d.ListPipes(ctx)
	if err != nil {
		return impact, err
	}
	for _, c := range files {
		if topology.GetDeployment() != c.Deployment {
			return impact, fmt.Errorf("the node that responds belongs to the deployment %s, but the configuration file is for the deployment %s: connect to a node of the file's deployment", topology.GetDeployment(), c.Deployment)
		}
	}
	inForce := func(c config.Config) *watershedv1.Region {
		own, _ := lists.Find(topology.GetRegions(), func(r *watershedv1.Region) bool { return r.GetName() == c.Region })
		return own
	}
	for _, j := range slices.Concat(jobs, pipes) {
		if j.GetState() == "retired" {
			continue
		}
		p, err := job.LoadEither(j.GetName(), j.GetFile())
		if err != nil { // a new job could be refused the file of a migrated one
			changes := slices.ContainsFunc(files, func(c config.Config) bool { return MayForbidMore(c, inForce(c)) })
			impact.addUnreadable(j, err, changes)
			continue
		}
		for _, c := range files {
			impact.add(j, residency.OfConfig(&c).Check(p), residency.OfRegion(inForce(c)).Check(p))
		}
	}
	return impact, nil
}

// MayForbidMore reports whether a file keeps topics in its region, by other rules than those in force.
func MayForbidMore(file config.Config, inForce *watershedv1.Region) bool {
	var then, now watershedv1.Region
	residency.OfConfig(&file).Report(&then)
	residency.OfRegion(inForce).Report(&now)
	return len(file.Residency.Topics) > 0 && !proto.Equal(&then, &now)
}

// addUnreadable takes why a job's file can't be read, and whether the rules change.
func (i *Impact) addUnreadable(j *watershedv1.Job, why error, changes bool) {
	if changes && j.GetState() != "paused" {
		i.Stopped = append(i.Stopped, fmt.Sprintf("%s might stop: the rules change, and its file can't be read: %v", j.GetName(), why))
		return
	}
	i.Notes = append(i.Notes, fmt.Sprintf("%s is not checked, since its file can't be read: %v", j.GetName(), why))
}

// add takes why a new file forbids a job, and why the one in force does. Either may be nil.
func (i *Impact) add(j *watershedv1.Job, then, now error) {
	to, what := &i.Notes, "is stopped already"
	switch {
	case then == nil:
		return
	case now != nil && now.Error() == then.Error():
	case j.GetState() == "paused":
		what = "is paused, and could not resume"
	default:
		to, what = &i.Stopped, "would stop"
	}
	if text := fmt.Sprintf("%s %s: %v", j.GetName(), what, then); !slices.Contains(*to, text) {
		*to = append(*to, text)
	}
}
