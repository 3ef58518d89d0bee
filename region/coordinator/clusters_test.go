package coordinator

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Two regions that read one Kafka count every record twice: that begins with no job, and one that runs is warned of it.
func TestTwoRegionsOnOneKafkaRefuseNewJobsAndWarnRunningOnes(t *testing.T) {
	f := newFixture(t, "b", "c")
	f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 1, LogAppendTime: true})
	clusters := map[crdt.RegionID]string{"b": "ours", "c": ""}
	f.c.o.Clusters = func(context.Context) map[crdt.RegionID]string { return clusters }
	j, err := job.LoadJob("job", jobFile(""))
	if err != nil {
		t.Fatal(err)
	}
	named := func(warnings []string) bool {
		return slices.ContainsFunc(warnings, func(s string) bool {
			return strings.Contains(s, "regions a and b read the same Kafka cluster") && !strings.Contains(s, "c read")
		})
	}
	if _, err := f.c.Check(t.Context(), j); err == nil || !named([]string{err.Error()}) {
		t.Errorf("the first job: %v", err)
	}
	id := f.apply("")
	if warnings, err := f.c.Check(t.Context(), j); err != nil || !named(warnings) {
		t.Errorf("a job beside one that runs: %q, %v", warnings, err)
	}
	clusters["b"] = "theirs"
	if warnings, err := f.c.Check(t.Context(), j); err != nil || named(warnings) {
		t.Errorf("with a cluster for each: %q, %v", warnings, err)
	}
	clusters["b"] = "ours"
	f.run()
	f.await("the job that runs is warned of it", func() bool { return named(f.c.Warnings(id)) })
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
	forbidden := f.propose(&registry.JobApply{Epoch: 1<<16 | 1, Name: other.Name, File: other.File, Meaning: other.Meaning()}).Generation
	id := f.apply("")
	f.run()
	f.await("the other job has its sources", func() bool { return f.sources(id) == 2 })
	f.await("the job is warned of", func() bool { return slices.ContainsFunc(f.c.Warnings(forbidden), named) })
}
