package coordinator

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

type sharedCluster struct{ why []string }

func (s *sharedCluster) SharedClusters() []string { return s.why }

func (s *sharedCluster) CheckClusters(context.Context) error {
	return errors.Join(lists.Map(s.why, errors.New)...)
}

func TestTwoRegionsOnOneKafkaRefuseEveryJobAndWarnRunningOnes(t *testing.T) {
	f := newFixture(t, "b")
	f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 1, LogAppendTime: true})
	clusters := new(sharedCluster)
	f.c.o.Clusters = clusters
	j, err := job.LoadJob("job", jobFile(""))
	if err != nil {
		t.Fatal(err)
	}
	id := f.apply("")
	if _, err := f.c.Check(t.Context(), j); err != nil {
		t.Errorf("with a cluster for each: %v", err)
	}
	const why = "regions a and b read the same Kafka cluster"
	clusters.why = []string{why}
	if _, err := f.c.Check(t.Context(), j); err == nil || err.Error() != why {
		t.Errorf("a job beside one that runs: %v", err)
	}
	if warnings := f.c.Warnings(id); !slices.Contains(warnings, why) {
		t.Errorf("the job that runs has the warnings %q", warnings)
	}
}

// A topic that the region may not look at is named to who applies its job, and keeps no other job from starting.
func TestAForbiddenTopicHoldsUpItsOwnJobAlone(t *testing.T) {
	f := newFixture(t)
	f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 2})
	f.logs.set("secret", log.Topic{Refused: errors.New("TOPIC_AUTHORIZATION_FAILED")})
	file := bytes.ReplaceAll(bytes.Replace(jobFile(""), []byte("name: toy"), []byte("name: other"), 1), []byte("events"), []byte("secret"))
	other, err := job.LoadJob("job", file)
	if err != nil {
		t.Fatal(err)
	}
	named := func(s string) bool {
		return strings.Contains(s, "secret can't be looked at in a (TOPIC_AUTHORIZATION_FAILED)")
	}
	if warnings, err := f.c.Check(t.Context(), other); err != nil || !slices.ContainsFunc(warnings, named) {
		t.Errorf("%q, %v", warnings, err)
	}
	forbidden := f.propose(&catalog.JobApply{Epoch: 1<<16 | 1, Name: other.Name, File: other.File, Meaning: other.Meaning()}).Generation
	id := f.apply("")
	f.run()
	f.await("the other job has its sources", func() bool { return f.sources(id) == 2 })
	f.await("the job is warned of", func() bool { return slices.ContainsFunc(f.c.Warnings(forbidden), named) })
}
