package region

import (
	"context"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// compactingLogs have the topics kept and expiring beside the others, which are both compacted. Only the second also deletes old records.
type compactingLogs struct{ coordinator.Logs }

func (l compactingLogs) Describe(ctx context.Context, topics ...string) (map[string]log.Topic, error) {
	known, err := l.Logs.Describe(ctx, topics...)
	for _, name := range topics {
		switch {
		case err != nil:
		case name == "kept" || name == "expiring":
			known[name] = log.Topic{Name: name, Partitions: 1, Compacted: true, OnlyCompacted: name == "kept"}
		case strings.HasSuffix(name, ".copy"):
			delete(known, name)
		}
	}
	return known, err
}

func (l compactingLogs) Spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	spans, err := l.Logs.Spans(ctx, topics...)
	for _, name := range topics {
		if err == nil && (name == "kept" || name == "expiring") {
			spans[log.Partition{Topic: name}] = log.Span{Start: 5, End: 5}
		}
	}
	return spans, err
}

// The log of the topic events does not start at offset 0.
func TestATableOverATrimmedTopicIsRejectedUnlessThatIsAccepted(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Parts.Logs = compactingLogs{o.Parts.Logs} }, "a")[0]
	jobs := watershedv1.NewJobServiceClient(c.conn(0))
	over := func(topic string) []byte {
		return []byte("{name: t, select: {n: n}, sources: [{topic: " + topic + ", format: json, table: true, envelope: upsert, key: [id]}]}")
	}
	for topic, lacks := range map[string]bool{"events": true, "kept, copy: kept.copy": false, "expiring, copy: expiring.copy": true} {
		var answer *watershedv1.ValidateJobResponse
		until(t, "validate", func(ctx context.Context) (err error) {
			answer, err = jobs.Validate(ctx, &watershedv1.ValidateJobRequest{File: over(topic)})
			if answer.GetFindings().GetStarting() {
				return context.DeadlineExceeded
			}
			return err
		})
		if refusal := answer.GetFindings().GetRefusal(); strings.Contains(refusal, "--accept-missing-history") != lacks || len(answer.GetProblems()) > 0 {
			t.Errorf("%s: %v", topic, answer)
		}
	}
	until(t, "a rejection", func(ctx context.Context) error {
		_, err := jobs.Apply(ctx, &watershedv1.ApplyJobRequest{File: over("events")})
		if err == nil {
			t.Fatal("the job is accepted")
		}
		if client.Detail(err).GetReason() == "missing history" {
			return nil
		}
		return err
	})
	for _, accepts := range []bool{true, false} { // a job that runs is applied again without the flag
		until(t, "apply", func(ctx context.Context) error {
			_, err := jobs.Apply(ctx, &watershedv1.ApplyJobRequest{File: over("events"), AcceptMissingHistory: accepts})
			return err
		})
	}
}
