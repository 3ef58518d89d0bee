package random

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/catalog"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// sinkPartitions is how many a sink's topic has.
const sinkPartitions = 2

// job is a job that runs. It implements stage.Job.
type job struct {
	*spec
	workload *workload
	stage    *stage.Stage
	upstream *job          // the spec's writer
	folder   outlet.Outlet // if it is shared
	groups   []*group

	paused, switching atomic.Bool // from before the command until one that ends it has succeeded
	recreated         atomic.Bool // one of its topics
	rescaled          atomic.Bool // an operator has asked for that

	rates, versions, rescales catalog.History[standing]

	replacing sync.Mutex
	newest    int           // the last version that an operator has asked for
	changed   time.Duration // when the first one was

	recreating sync.Mutex
	mu         sync.Mutex
	topics     map[string]*stream.Topic // of its sink, by region
}

func (w *workload) newJob(s *spec) (j *job, err error) {
	j = &job{spec: s, workload: w, stage: w.stage, topics: map[string]*stream.Topic{}}
	j.upstream, _ = lists.Find(w.jobs, func(other *job) bool { return other.spec == s.writer })
	if s.shared {
		j.folder, err = outlet.Folder(w.stage, outlet.Job{Name: s.name}, outlet.JSONLines)
	}
	return j, errors.Join(err, j.save(0))
}

func (j *job) createTopic(ctx context.Context, in *cluster.Region) error {
	topic, err := stream.NewTopicIn(ctx, j.stage, []*cluster.Region{in}, j.sinkTopic(), sinkPartitions)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.topics[in.Name] = topic
	return nil
}

func (j *job) sinkTopics() map[string]*stream.Topic {
	j.mu.Lock()
	defer j.mu.Unlock()
	return maps.Clone(j.topics)
}

func (j *job) fileName(version int) string { return fmt.Sprintf("%s-version-%d.sql", j.name, version) }

func (j *job) path(version int) string {
	return filepath.Join(j.stage.Dir, stage.KeptFolder, j.fileName(version))
}

func (j *job) save(version int) error {
	return j.stage.Keep(j.fileName(version), []byte(j.file(version)))
}

// Name implements stage.Job.
func (j *job) Name() string { return j.name }

// Repair implements stage.Job.
func (j *job) Repair(ctx context.Context, endpoints []string) error {
	_, err := j.stage.Cluster.Command(ctx, endpoints, "job", "repair", j.name)
	return err
}

// Replace implements stage.Job.
func (j *job) Replace(ctx context.Context, endpoints []string) error {
	if !j.replacing.TryLock() {
		return errors.New("another operator is replacing it")
	}
	defer j.replacing.Unlock()
	if j.newest == 0 {
		j.changed = j.stage.Journal.Now()
	}
	j.newest++
	if err := j.save(j.newest); err != nil {
		return err
	}
	j.switching.Store(true)
	err := j.applyNewest(ctx, endpoints)
	j.switching.Store(err != nil)
	return err
}

// isHeld reports whether an operator may be holding the job's rows back.
func (j *job) isHeld() bool {
	return j.paused.Load() || j.switching.Load() || (j.upstream != nil && j.upstream.isHeld())
}

// unchangedUntil returns when the job's query, or its writer's, was first replaced. Call it after the last step.
func (j *job) unchangedUntil() time.Duration {
	until := time.Duration(math.MaxInt64)
	for ; j != nil; j = j.upstream {
		if j.newest > 0 {
			until = min(until, j.changed)
		}
	}
	return until
}

// applyNewest gives all windows to the newest version, unless the job appends. It does not wait for a region that is down.
func (j *job) applyNewest(ctx context.Context, endpoints []string) error {
	at := "earliest"
	if j.form == appends && (j.stage.Schedule.Seed+uint64(j.newest))%2 == 0 {
		at = "next"
	}
	args := []string{"job", "apply", j.path(j.newest), "--replace", "--abandon", "--from", "earliest", "--at", at, "--keep", "1s"}
	if at == "next" { // the new filter leaves no event out, which a switch of sessions or an outer join can't know
		args = append(args, "--force")
	}
	for _, r := range j.stage.Cluster.DataRegions() {
		if !slices.ContainsFunc(r.Nodes, (*cluster.Node).Runs) {
			args = append(args, "--without", r.Name)
		}
	}
	version := j.newest
	return j.give(ctx, &j.versions, func(s standing) bool { return s.version == version }, endpoints, args...)
}

// finishReplacement repeats the last replacement if a fault has interrupted it, or may rightly have cost it. After a region's removal it
// may rightly be refused, since the new version would lack that region's records.
func (j *job) finishReplacement(ctx context.Context) (ok bool) {
	c := j.stage.Cluster
	if j.newest == 0 || isFirm(j.stage, &j.versions) || len(c.With(cluster.Removed)) > 0 {
		return true
	}
	return j.stage.Eventually(ctx, verdict.Switches, j.name+" is to be replaced", func(ctx context.Context) error {
		return j.applyNewest(ctx, c.DataRegions()[0].Nodes.Endpoints())
	})
}

// RecreateTopic implements stage.Job.
func (j *job) RecreateTopic(ctx context.Context, in *cluster.Region) error {
	if j.read {
		return fmt.Errorf("another job reads the topic of %s: %w", j.name, errors.ErrUnsupported)
	}
	if j.freeze > 0 {
		return fmt.Errorf("no repair writes the frozen rows of %s: %w", j.name, errors.ErrUnsupported)
	}
	j.recreating.Lock()
	defer j.recreating.Unlock()
	j.recreated.Store(true)
	if err := j.sinkTopics()[in.Name].Delete(ctx); err != nil {
		return err
	}
	return j.createTopic(ctx, in)
}
