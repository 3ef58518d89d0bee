package matrix

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	sinkPartitions = 2
	showWithin     = time.Second
)

// job is one view, with its sinks and its readers.
type job struct {
	stage    *stage.Stage
	file     file
	callers  []caller
	flat     *stream.Topic
	rejected *stream.Topic // the dead letters of all jobs
	second   outlet.Outlet // if the file has one
	taken    int           // versions of the second sink that are among seen

	mu       sync.Mutex
	versions timeline
	commands []command
	seen     []sighting
}

// command is what an operator has done to a job.
type command struct {
	operation  string
	begin, end time.Duration
	err        error
	refused    bool  // as the manual says
	version    int64 // of a replacement
	shards     int   // that a rescale has asked for, unless the job had as many
}

func (j *job) name() string { return j.file.job() }

func (j *job) setUp(ctx context.Context) (err error) {
	j.flat, err = stream.NewTopic(ctx, j.stage, j.file.flatTopic(), sinkPartitions)
	if err != nil {
		return err
	}
	if j.file.second == inVersions {
		j.second, err = outlet.Kafka(ctx, j.stage, outlet.Job{Name: j.name()})
		if err != nil {
			return err
		}
	}
	j.versions = timeline{{past: math.MinInt64, acknowledged: never}}
	apply := func(c *client.Client, ctx context.Context, _ string, file []byte) (*watershedv1.ApplyJobResponse, error) {
		return c.ApplyJob(ctx, j.name()+".sql", file)
	}
	_, err = j.save(1)
	err = errors.Join(err, stage.Apply(ctx, j.stage, j.name(), string(j.file.text(1)), apply, (*client.Client).ShowJobBriefly))
	if err == nil && j.file.family == captured { // its first cut takes longer than the time before the first step
		j.stage.Eventually(ctx, verdict.Drain, "the first rows of "+j.name(), func(context.Context) error {
			if len(j.flat.Records()) == 0 {
				return errors.New("its topic is empty")
			}
			return nil
		})
	}
	return err
}

func (j *job) save(version int64) (path string, _ error) {
	name := fmt.Sprintf("%s-version-%d.sql", j.name(), version)
	return filepath.Join(j.stage.Dir, stage.KeptFolder, name), j.stage.Keep(name, j.file.text(version))
}

// present returns the callers of the regions that are a part of the deployment now.
func (j *job) present() []caller { return lists.Filter(j.callers, caller.isPresent) }

// show returns the job as the first region has it that answers.
func (j *job) show(ctx context.Context) (_ *watershedv1.Job, err error) {
	for _, c := range j.present() {
		within, cancel := context.WithTimeout(ctx, showWithin)
		var shown *watershedv1.ShowJobResponse
		shown, err = c.ShowJobBriefly(within, j.name())
		if cancel(); err == nil {
			return shown.GetJob(), nil
		}
	}
	return nil, err
}

func (j *job) run(ctx context.Context, endpoints []string, args ...string) error {
	_, err := j.stage.Cluster.Command(ctx, endpoints, append([]string{"job"}, args...)...)
	return err
}

// record notes a command that ends now, and returns its error.
func (j *job) record(c command) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	c.end = j.stage.Journal.Now()
	j.commands = append(j.commands, c)
	return c.err
}

// replace applies the next version from now on, as a user who changes a threshold does.
func (j *job) replace(ctx context.Context, endpoints []string) error {
	c := command{operation: replace, begin: j.stage.Journal.Now()}
	next := change{past: math.MinInt64, acknowledged: never}
	if shown, _ := j.show(ctx); len(shown.GetSources()) > 0 { // without an answer, nothing is known to be past
		next.past = slices.Min(lists.Map(shown.GetSources(), func(s *watershedv1.JobSource) int64 { return s.GetPoint().GetWatermarkMs() }))
	}
	j.mu.Lock()
	j.versions = append(j.versions, next)
	c.version = int64(len(j.versions))
	j.mu.Unlock()
	path, err := j.save(c.version)
	if err != nil {
		return err
	}
	c.err = j.run(ctx, endpoints, "apply", path, "--replace", "--abandon", "--keep", "1s")
	if c.err == nil {
		j.mu.Lock()
		j.versions[c.version-1].acknowledged = time.Now().UnixMilli()
		j.mu.Unlock()
	}
	return j.record(c)
}

func (j *job) pause(ctx context.Context, endpoints []string) error {
	c := command{operation: pause, begin: j.stage.Journal.Now()}
	c.err = j.run(ctx, endpoints, "pause", j.name())
	if c.err == nil {
		c.err = stage.Retry(ctx, func() error {
			shown, err := j.show(ctx)
			if err == nil && shown.GetState() != "paused" {
				return fmt.Errorf("it is %s", shown.GetState())
			}
			return err
		})
	}
	return j.record(c)
}

// rescale only begins one. A job with stages and a webhook needs all shards, so it must be refused for that reason.
func (j *job) rescale(ctx context.Context, endpoints []string, shards int) error {
	c := command{operation: rescale, begin: j.stage.Journal.Now()}
	if shown, err := j.show(ctx); err == nil && int(shown.GetShards().GetCount()) != shards {
		c.shards = shards
	}
	c.err = j.run(ctx, endpoints, "rescale", j.name(), "--parallelism", strconv.Itoa(shards), "--detach")
	if j.file.second == inStagedWebhook && shards < j.stage.Cluster.Shards {
		c.refused = c.err != nil && strings.Contains(c.err.Error(), "it needs all shards")
		if c.err == nil {
			j.stage.Verdicts.Violated(verdict.Switches, j.name()+" is rescaled, though its webhook needs all shards")
		}
	}
	return j.record(c)
}

// jobs is a stage.Job that passes each command on to all jobs, so that one step meets every kind.
type jobs []*job

// toAll succeeds if a command does for any job. Each job records its own outcome.
func (js jobs) toAll(give func(*job) error) error {
	errs := lists.Concurrently(js, give)
	if slices.Contains(errs, nil) {
		return nil
	}
	return errors.Join(errs...)
}

// Name implements stage.Job.
func (js jobs) Name() string { return "the matrix" }

// Replace implements stage.Job.
func (js jobs) Replace(ctx context.Context, endpoints []string) error {
	return js.toAll(func(j *job) error { return j.replace(ctx, endpoints) })
}

// Pause implements stage.Job.
func (js jobs) Pause(ctx context.Context, endpoints []string) error {
	return js.toAll(func(j *job) error { return j.pause(ctx, endpoints) })
}

// Resume implements stage.Job.
func (js jobs) Resume(ctx context.Context, endpoints []string) error {
	return errors.Join(lists.Concurrently(js, func(j *job) error { return j.run(ctx, endpoints, "resume", j.name()) })...)
}

// Repair implements stage.Job.
func (js jobs) Repair(ctx context.Context, endpoints []string) error {
	return js.toAll(func(j *job) error { return j.run(ctx, endpoints, "repair", j.name()) })
}

// Rescale implements stage.Job.
func (js jobs) Rescale(ctx context.Context, endpoints []string, shards int) error {
	return js.toAll(func(j *job) error { return j.rescale(ctx, endpoints, shards) })
}

// RecreateTopic implements stage.Job. All rows of the topics are to be checked, so they stay.
func (js jobs) RecreateTopic(context.Context, *cluster.Region) error { return errors.ErrUnsupported }
