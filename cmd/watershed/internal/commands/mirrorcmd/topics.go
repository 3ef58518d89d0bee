package mirrorcmd

import (
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

// topicList lists the topics that a mirror copies: those in its configuration, and those that jobs read.
type topicList struct {
	named []string
	jobs  *client.Client // nil if the jobs are not asked
}

func mirroredTopics(c config.Mirror, guard *access.Guard) (*topicList, error) {
	t := &topicList{named: c.Topics}
	if len(c.Endpoints) == 0 {
		return t, nil
	}
	var err error
	t.jobs, err = client.New(c.Endpoints, client.WithPatience(jobsPatience), client.WithAccess(""), client.WithDialOptions(guard.DialOptions("")...))
	return t, err
}

func (t *topicList) close() {
	if t.jobs != nil {
		_ = t.jobs.Close()
	}
}

// list returns the configured topics, and the jobs' topics that count. After an error some of the latter may be missing.
func (t *topicList) list(ctx context.Context, counts func(j *watershedv1.Job, scope plan.Scope, topic string) bool) ([]string, error) {
	out := slices.Clone(t.named)
	if t.jobs == nil {
		return out, nil
	}
	jobs, err := t.jobs.ListGenerations(ctx)
	for _, j := range jobs {
		p, parseErr := job.LoadJob(j.GetName(), j.GetFile())
		if parseErr != nil {
			err = errors.Join(err, parseErr)
			continue
		}
		for _, in := range p.Sources() {
			if !in.Clock && counts(j, p.Scope, in.Topic) {
				out = append(out, in.Topic)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out), err
}

// toArchive returns what lists the topics for a region's own archive.
func (t *topicList) toArchive(region string) func(context.Context) ([]string, error) {
	return func(ctx context.Context) ([]string, error) {
		return t.list(ctx, func(_ *watershedv1.Job, scope plan.Scope, _ string) bool { return scope.RunsIn(crdt.RegionID(region)) })
	}
}

// originTopics lists the topics to copy from one region. It is not safe for concurrent use.
type originTopics struct {
	*topicList
	origin    string
	onlyNamed bool // the jobs' topics are left out
	logger    hclog.Logger
	residency *config.Residency // as the origin has last told it; nil before that
	warned    clock.LogLimiter
}

// toCopy leaves out the topics of regional jobs, and those that must stay in the origin. Until that has said which must, a job counts
// only if the origin has given it sources.
func (o *originTopics) toCopy(ctx context.Context) ([]string, error) {
	o.askResidency(ctx)
	ofOrigin := func(s *watershedv1.JobSource) bool { return s.GetPoint().GetRegion() == o.origin }
	topics, err := o.list(ctx, func(j *watershedv1.Job, scope plan.Scope, topic string) bool {
		sources := lists.Filter(j.GetSources(), func(s *watershedv1.JobSource) bool { return s.GetPoint().GetTopic() == topic })
		if len(sources) > 0 && !slices.ContainsFunc(sources, ofOrigin) { // only other regions have the topic
			return false
		}
		return !o.onlyNamed && !scope.Regional && (o.residency != nil || slices.ContainsFunc(j.GetSources(), ofOrigin))
	})
	return slices.DeleteFunc(topics, func(topic string) bool {
		stays := o.residency != nil && o.residency.Keeps(topic)
		if stays && o.warned.Due(topic) {
			o.logger.Warn("a topic is not copied, since it must stay in its region", "topic", topic, "region", o.origin)
		}
		return stays
	}), err
}

func (o *originTopics) askResidency(ctx context.Context) {
	if o.jobs == nil {
		return
	}
	topology, err := o.jobs.Topology(ctx)
	if err != nil { // the list of jobs fails too, and says why
		return
	}
	for _, r := range topology.GetRegions() {
		if r.GetName() == o.origin && r.GetReachable() {
			o.residency = &config.Residency{Topics: r.GetResidentTopics(), Except: r.GetResidentExcept()}
		}
	}
}
