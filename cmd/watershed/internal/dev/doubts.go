package dev

import (
	"context"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// doubtsEvery is how often a deployment asks for the doubts of the jobs that it was started with.
const doubtsEvery = 10 * time.Second

// tellDoubts prints the first doubt of each job file, until ctx ends. Nothing else would show it: the job's rows look complete.
func (d *Deployment) tellDoubts(ctx context.Context) {
	untold := slices.DeleteFunc(slices.Clone(d.jobs), func(f jobFile) bool { return f.pipe })
	for len(untold) > 0 && clock.Sleep(ctx, doubtsEvery) {
		for _, r := range d.layout.Regions { // each knows only the doubts of its own sources
			untold = slices.DeleteFunc(untold, func(f jobFile) bool {
				return !r.Witness && d.tellDoubt(ctx, local(r.Nodes[0].GRPC), f)
			})
		}
	}
}

// tellDoubt prints a doubt that a node knows of a job, and reports whether there is one. The node may be down on purpose.
func (d *Deployment) tellDoubt(ctx context.Context, address string, f jobFile) bool {
	ctx, cancel := context.WithTimeout(ctx, doubtsEvery)
	defer cancel()
	conn, err := d.dial(address)
	if err != nil {
		return false
	}
	defer conn.Close()
	shown, _ := watershedv1.NewJobServiceClient(conn).Show(ctx, &watershedv1.ShowJobRequest{Name: f.job.Name})
	doubts := shown.GetJob().GetDoubts()
	if len(doubts) > 0 {
		d.event("%s: warning: %s", f.Name, doubts[0])
	}
	return len(doubts) > 0
}
