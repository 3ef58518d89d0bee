package random

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/catalog"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// standing is what operators' commands have made of a job.
type standing struct {
	version     int
	paused      bool
	parallelism int
	// resized says that something other than an operator's rescale may have decided the parallelism: a replacement, a split of the
	// shards, a region's removal, or the nodes, which widen a job and give up for a full disk.
	resized bool
}

func (s standing) String() string {
	return fmt.Sprintf("version %d, paused %t, parallelism %d", s.version, s.paused, s.parallelism)
}

// give runs a command that changes the catalog, and records it.
func (j *job) give(ctx context.Context, h *catalog.History[standing], leaves catalog.Effect[standing], endpoints []string, args ...string) error {
	return h.Give(j.stage, strings.Join(args, " "), leaves, func() (catalog.Response[standing], error) {
		printed, err := j.stage.Cluster.Command(ctx, endpoints, append(args, "--output", "jsonl")...)
		if err != nil {
			return catalog.Response[standing]{}, err
		}
		return parseResponse(printed)
	})
}

func parseResponse(printed []byte) (catalog.Response[standing], error) {
	var r struct {
		Changed  bool
		Missing  []string
		Replaced struct{ Switch struct{ Missing []string } }
	}
	if err := json.Unmarshal(printed, &r); err != nil {
		return catalog.Response[standing]{}, fmt.Errorf("the command has printed %.200q: %w", printed, err)
	}
	return catalog.Response[standing]{Changed: r.Changed, Missing: append(r.Missing, r.Replaced.Switch.Missing...), Silent: r.Missing == nil}, nil
}

// isFirm reports whether the last command of a history was acknowledged, and nothing so far could excuse its loss.
func isFirm(s *stage.Stage, h *catalog.History[standing]) bool {
	return catalog.PastOf(s).Lasts(h.Last().Call, true)
}

// awaitStanding judges the operators' commands about the job.
func (j *job) awaitStanding(ctx context.Context) (ok bool) {
	return catalog.Await(ctx, j.stage, j.name, func(ctx context.Context, v catalog.View) (total int, _ error) {
		final, err := j.readStanding(ctx, v)
		if err != nil {
			return 0, err
		}
		for _, h := range []*catalog.History[standing]{&j.rates, &j.versions, &j.rescales} {
			n, err := catalog.Judge(v.Past, h.Commands(), final, v.Conflicts[j.name])
			if err != nil {
				return 0, err
			}
			total += n
		}
		return total, nil
	})
}

func (j *job) readStanding(ctx context.Context, v catalog.View) (standing, error) {
	shown, err := v.Client.ShowJobBriefly(ctx, j.name)
	if err != nil {
		return standing{}, err
	}
	rescale := shown.GetJob().GetLineage().GetRescale()
	split := j.stage.Journal.Any(func(f journal.Fault) bool { return f.Forgot != nil && f.Forgot.Everywhere })
	s := standing{paused: shown.GetJob().GetState() == "paused", parallelism: int(shown.GetJob().GetShards().GetCount()),
		resized: j.newest > 0 || split || len(j.stage.Cluster.With(cluster.Removed)) > 0 || rescale.GetReason() != "" || rescale.GetFailure() != ""}
	t, err := j.timelineAt(ctx, v.Client)
	if err != nil {
		return standing{}, err
	}
	s.version = t.serving()
	return s, nil
}
