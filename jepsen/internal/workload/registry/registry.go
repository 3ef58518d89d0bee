// Package registry applies, replaces, pauses, rescales and deletes jobs, and applies and drops tables, in all regions and throughout a
// schedule. In the end all nodes must list the same, that must be what was acknowledged, and each job and table must have its state.
package registry

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/catalog"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "registry", About: "jobs and tables that are applied, changed and deleted",
	New: func(s *stage.Stage) (stage.Workload, error) { return &workload{stage: s}, nil }}

const (
	// prefix begins the name of each job, table and topic.
	prefix = "registry"
	// provisionalFormat is the first shard format in which a region on old disks gives no entry the number of a forgotten one.
	provisionalFormat = 8
)

type workload struct {
	stage     *stage.Stage
	operators []*operator
}

func (w *workload) Setup(ctx context.Context) error {
	s := w.stage
	callers, err := tables.Callers(s, "registry")
	if err != nil {
		return err
	}
	callers = lists.Filter(callers, tables.Caller.Stays)
	for _, c := range callers {
		o := &operator{Caller: c, stage: s, random: s.Random("registry in " + c.Place), all: callers}
		for n := range keptJobs {
			topic, err := stream.NewTopic(ctx, s, fmt.Sprintf("%s-%s-input-%d", prefix, c.Place, n), 1)
			if err != nil {
				return err
			}
			o.topics = append(o.topics, topic)
		}
		w.operators = append(w.operators, o)
	}
	return nil
}

func (w *workload) Load(ctx context.Context) {
	lists.Concurrently(w.operators, func(o *operator) bool {
		o.run(ctx)
		return true
	})
}

func (w *workload) Check(ctx context.Context) {
	s := w.stage
	oldDisks := slices.ContainsFunc(tables.Losses(s.Journal.Faults()).Amnesias(), func(a journal.Amnesia) bool { return !a.Restored })
	if oldDisks && s.Formats[0] < provisionalFormat && len(s.Cluster.Regions) == 2 {
		return // the regions may differ for good
	}
	items := slices.Concat(lists.Map(w.operators, func(o *operator) []*item { return o.items })...)
	if !catalog.Await(ctx, s, "jobs and tables", func(ctx context.Context, v catalog.View) (int, error) {
		listed, err := list(ctx, v.Client)
		if err != nil {
			return 0, err
		}
		return judge(v, items, listed)
	}) {
		return
	}
	listed, ok := tables.Agree(ctx, s, "the lists of jobs and tables", list)
	if !ok {
		return
	}
	standing := lists.Filter(items, func(i *item) bool { return !i.deleting && listed[i.name].exists() })
	lists.Concurrently(standing, func(i *item) bool {
		if i.topic == nil {
			return w.checkTable(ctx, i)
		}
		return w.checkJob(ctx, i, listed[i.name])
	})
}

// judge compares the items with what is listed in the end. It also returns how many commands stand.
func judge(v catalog.View, items []*item, listed map[string]state) (standing int, err error) {
	strangers := maps.Clone(listed)
	for _, i := range items {
		delete(strangers, i.name)
		n, err := i.judge(v.Past, listed[i.name], v.Conflicts[i.name])
		if err != nil {
			return 0, err
		}
		standing += n
	}
	if len(strangers) > 0 {
		return 0, fmt.Errorf("nobody applied %s", strings.Join(lists.SortedKeys(strangers), ", "))
	}
	return standing, nil
}

// checkJob has a job count one more record of each region, beside those that only its state has.
func (w *workload) checkJob(ctx context.Context, i *item, final state) (right bool) {
	if final.paused && !w.stage.Eventually(ctx, verdict.Drain, i.name+" is to be resumed", func(ctx context.Context) error {
		_, err := w.operators[0].SetRate(ctx, &watershedv1.SetRateRequest{Name: i.name})
		return err
	}) {
		return false
	}
	return i.topic.EndWith(ctx, func(string, int) []byte { return i.record() }, time.Time{}) &&
		w.awaitState(ctx, i, func(ctx context.Context, c *client.Client) error { return i.counts(ctx, c, len(i.records())) })
}

func (w *workload) checkTable(ctx context.Context, i *item) (right bool) {
	past := catalog.PastOf(w.stage)
	if i.increment.Outcome != journal.OK || i.increment.Begin < past.QuorumSince || past.Losses.Forgotten(i.increment.Begin, i.increment.End) {
		return true
	}
	return w.awaitState(ctx, i, func(ctx context.Context, c *client.Client) error {
		value, err := c.Table(i.name).Get(ctx, tableKey)
		if count := value.GetCount().GetInt(); err == nil && count != 1 {
			return fmt.Errorf("its counter is %d, and not 1", count)
		}
		return err
	})
}

// awaitState waits until an item's state is right in each region.
func (w *workload) awaitState(ctx context.Context, i *item, check func(context.Context, *client.Client) error) (right bool) {
	right = lists.All(w.operators, func(o *operator) bool {
		return w.stage.Eventually(ctx, verdict.Durable, fmt.Sprintf("the state of %s in %s", i.name, o.Place), func(ctx context.Context) error {
			return check(ctx, o.Client)
		})
	})
	if right {
		w.stage.Verdicts.Held(verdict.Durable, 1)
	}
	return right
}

// list returns the workload's jobs and tables, by their names. It fails while a job is being switched or rescaled.
func list(ctx context.Context, c *client.Client) (map[string]state, error) {
	states := map[string]state{}
	jobs, err := c.ListJobs(ctx)
	if err != nil {
		return nil, err
	}
	for _, j := range jobs {
		if strings.HasPrefix(j.GetName(), prefix) && j.GetState() != "deleted" {
			if states[j.GetName()], err = stateOf(j); err != nil {
				return nil, fmt.Errorf("%s: %w", j.GetName(), err)
			}
		}
	}
	all, err := c.ListTables(ctx)
	for _, t := range all {
		if strings.HasPrefix(t.GetName(), prefix) {
			states[t.GetName()] = state{id: t.GetId()}
		}
	}
	return states, err
}

func stateOf(j *watershedv1.Job) (state, error) {
	rescale := j.GetLineage().GetRescale()
	s := state{id: j.GetGeneration(), paused: j.GetState() == "paused", parallelism: j.GetShards().GetCount(),
		gaveUp: rescale.GetFailure() != "", generations: j.GetLineage().GetGenerations()}
	if _, err := fmt.Sscanf(string(j.GetFile()), header, &s.version); err != nil {
		return s, fmt.Errorf("the file %.40q has no version: %w", j.GetFile(), err)
	}
	if !slices.Contains([]string{"", "done", "cancelled"}, rescale.GetPhase()) {
		return s, fmt.Errorf("its rescale is %s, and waits for %q", rescale.GetPhase(), rescale.GetWaitsFor())
	}
	if j.GetLineage().GetHeld() {
		return s, errors.New("a switch is being decided")
	}
	return s, nil
}
