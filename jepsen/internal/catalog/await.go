package catalog

import (
	"context"
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// View is what one region says in the end.
type View struct {
	Past
	Client *client.Client
	// Conflicts has the jobs that both sides of a fork have changed.
	Conflicts map[string]bool
}

// Await waits until judge finds no fault in any region, and reports whether that has happened. judge also returns how many commands it
// has found to stand. Call it after the last fault, and before any further command.
func Await(ctx context.Context, s *stage.Stage, what string, judge func(context.Context, View) (int, error)) (ok bool) {
	past, standing := PastOf(s), 0
	for _, r := range s.Cluster.DataRegions() {
		c, err := s.Client(r.Nodes)
		if err != nil {
			s.Verdicts.Undecided(verdict.Durable, fmt.Sprintf("the commands about %s: %v", what, err))
			return false
		}
		if !s.Eventually(ctx, verdict.Durable, fmt.Sprintf("the commands about %s are to stand in %s", what, r.Name), func(ctx context.Context) error {
			conflicts, err := jobsInConflict(ctx, c)
			if err == nil {
				standing, err = judge(ctx, View{past, c, conflicts})
			}
			return err
		}) {
			return false
		}
	}
	s.Verdicts.Held(verdict.Durable, standing)
	return true
}

func jobsInConflict(ctx context.Context, c *client.Client) (map[string]bool, error) {
	ledger, err := c.Conflicts(ctx, &watershedv1.ConflictsRequest{Settled: true, Shard: new(uint32(0))})
	jobs := map[string]bool{}
	for _, conflict := range ledger.GetConflicts() {
		if job, ok := strings.CutPrefix(conflict.GetKey().GetText(), "job "); ok && conflict.GetOperation() == "catalog" {
			jobs[job] = true
		}
	}
	return jobs, err
}
