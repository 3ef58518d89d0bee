// Package registry applies and deletes jobs and tables in all regions, throughout a schedule. In the end all nodes must list the same,
// and that must be what was acknowledged.
package registry

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "registry", About: "jobs and tables that are applied and deleted",
	New: func(s *stage.Stage) (stage.Workload, error) { return &workload{stage: s}, nil }}

const (
	// prefix begins the name of each job and table. It is also the topic of the jobs, which stays empty.
	prefix  = "registry"
	jobFile = "name: %s\nsources:\n  - {topic: " + prefix + ", format: json, time: time, key: [k], aggregates: {n: count()}}\n" +
		"window: {tumbling: 1m}\n"
	tableFile = "name: %s\ntype: counter\n"

	// Each region's operator pauses for so long, times the number of regions.
	pause = 700 * time.Millisecond
	// patience bounds a call.
	patience = 10 * time.Second
	// Each operator keeps so many jobs and tables. A job costs the nodes work, and a table does not.
	keptJobs, keptTables = 1, 8
	// provisionalFormat is the first shard format in which a region on old disks gives no entry the number of a forgotten one.
	provisionalFormat = 8
)

type workload struct {
	stage     *stage.Stage
	operators []*operator
}

// operator changes the registry through one region. It uses each name once.
type operator struct {
	tables.Caller
	journal *journal.Journal
	items   []*item
}

func (w *workload) Setup(ctx context.Context) error {
	callers, err := tables.Callers(w.stage, "registry")
	if err != nil {
		return err
	}
	for _, c := range lists.Filter(callers, tables.Caller.Stays) {
		w.operators = append(w.operators, &operator{Caller: c, journal: w.stage.Journal})
	}
	_, err = stream.NewTopic(ctx, w.stage, prefix, 1)
	return err
}

func (w *workload) Load(ctx context.Context) {
	lists.Concurrently(w.operators, func(o *operator) bool {
		random, mean := w.stage.Random("registry in "+o.Place), time.Duration(len(w.operators))*pause
		for clock.Sleep(ctx, time.Duration(random.Int64N(int64(2*mean)))) {
			job, kept := random.IntN(2) == 0, keptTables
			if job {
				kept = keptJobs
			}
			within, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
			live := lists.Filter(o.items, func(i *item) bool { return i.job == job && !i.deleted.acknowledged })
			if len(live) > kept || len(live) > 0 && random.IntN(4) == 0 {
				o.delete(within, live[random.IntN(len(live))])
			} else {
				o.apply(within, job)
			}
			cancel()
		}
		return true
	})
}

func (o *operator) apply(ctx context.Context, job bool) {
	i := &item{name: fmt.Sprintf("%s-%s-%d", prefix, o.Place, len(o.items)), job: job}
	o.items = append(o.items, i)
	o.record(&i.applied, func() (missing []string, err error) {
		if job {
			out, err := o.ApplyJob(ctx, "job.yaml", fmt.Appendf(nil, jobFile, i.name))
			i.id = id(out.GetJob().GetGeneration())
			return out.GetMissing(), err
		}
		out, err := o.ApplyTable(ctx, "table.yaml", fmt.Appendf(nil, tableFile, i.name))
		i.id = id(out.GetTable().GetId())
		return out.GetMissing(), err
	})
}

func (o *operator) delete(ctx context.Context, i *item) {
	o.record(&i.deleted, func() (missing []string, err error) {
		if i.job {
			out, err := o.DeleteJob(ctx, i.name)
			i.existed = out.GetExisted()
			return out.GetMissing(), err
		}
		out, err := o.DropTable(ctx, i.name)
		i.existed = out.GetExisted()
		return out.GetMissing(), err
	})
}

func (o *operator) record(c *change, call func() (missing []string, err error)) {
	begin, outcome := o.journal.Now(), journal.Unknown
	missing, err := call()
	if err == nil {
		outcome = journal.OK
	}
	*c = change{begin, o.journal.Now(), err == nil, missing}
	o.journal.Record("changes of jobs and tables in "+o.Place, begin, outcome)
}

func (w *workload) Check(ctx context.Context) {
	s := w.stage
	oldDisks := slices.ContainsFunc(tables.Losses(s.Journal.Faults()).Amnesias(), func(a journal.Amnesia) bool { return !a.Restored })
	if oldDisks && s.Formats[0] < provisionalFormat && len(s.Cluster.Regions) == 2 {
		return // the regions may differ for good (docs/operations/restore.md)
	}
	listed, ok := tables.Agree(ctx, s, "the lists of jobs and tables", list)
	if !ok {
		return
	}
	items := slices.Concat(lists.Map(w.operators, func(o *operator) []*item { return o.items })...)
	flaws, right := past{tables.ReadTurns(s), s.Journal.Faults()}.judge(items, listed)
	flaws.Report(s.Verdicts)
	s.Verdicts.Held(verdict.Durable, right)
}

// list returns the ids of the workload's jobs and tables, by their names.
func list(ctx context.Context, c *client.Client) (map[string]id, error) {
	ids := map[string]id{}
	jobs, err := c.ListJobs(ctx)
	if err != nil {
		return nil, err
	}
	for _, j := range jobs {
		if strings.HasPrefix(j.GetName(), prefix) && j.GetState() != "deleted" {
			ids[j.GetName()] = id(j.GetGeneration())
		}
	}
	all, err := c.ListTables(ctx)
	for _, t := range all {
		if strings.HasPrefix(t.GetName(), prefix) {
			ids[t.GetName()] = id(t.GetId())
		}
	}
	return ids, err
}
