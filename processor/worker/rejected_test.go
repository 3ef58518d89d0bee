package worker

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
)

var withoutSideOutputs, _, _ = strings.Cut(jobFile, "side_outputs")

// rejected returns the job, the offset and the outcome of the records of partition 0 that are in the dead-letter topic.
func (b *bench) rejected() (list []string) {
	for _, r := range b.committed(deadletter.Topic, 0) {
		headers := map[string]string{}
		for _, h := range r.Headers {
			headers[h.Key] = string(h.Value)
		}
		if outcome, _, _ := strings.Cut(headers["reason"], ":"); headers["source"] == "here/events/0" {
			list = append(list, fmt.Sprint(headers["job"], " ", headers["offset"], " ", outcome))
		}
	}
	slices.Sort(list)
	return list
}

func TestSkippedRecordsGoToTheDeadLetterTopicOnce(t *testing.T) {
	values := []string{`{"ts":1000,"k":"a"}`, `{"ts":9000,"k":"a"}`, `{"ts":5000,"k":"a"}`, `broken`, `{"ts":9e13,"k":"a"}`, `{"ts":9000,"k":"filtered"}`}
	job := strings.Replace(withoutSideOutputs, "max_future: none", "max_future: 1h\n    where: k != 'filtered'", 1)
	for file, want := range map[string][]string{
		job: {"counts 0 expired", "counts 2 late", "counts 3 invalid", "counts 4 implausible"},
		job + "side_outputs: {late: {topic: broken}}": {"counts 3 invalid", "counts 4 implausible"},
		selectPipe: {"marks 3 invalid"},
	} {
		b, _ := newPipeBench(t, 2)
		b.file = file
		b.produce(2*len(values), func(i int) string { return values[i/2] })
		for range 2 { // the second region reads everything again
			b.region = newFakeRegion(2, b.sources)
			b.region.shards[0].horizon, b.region.shards[1].horizon = 2000, 2000
			b.start()
			b.await("all is taken", func() bool { return b.everywhereAt(int64(len(values))) })
			b.stop()
		}
		if got := b.rejected(); !slices.Equal(got, want) {
			t.Errorf("%s\nsets aside %q, want %q", file, got, want)
		}
	}
}

func TestAJobWaitsAndSaysSoWhileItsDeadLettersCannotBeWritten(t *testing.T) {
	for _, file := range []string{withoutSideOutputs, selectPipe} {
		b, _ := newPipeBench(t, 2)
		b.file = file
		var allowed atomic.Bool
		b.broker.ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
			b.broker.KeepControl()
			refusal := r.ResponseKind().(*kmsg.CreateTopicsResponse)
			refusal.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: deadletter.Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
			return refusal, nil, !allowed.Load()
		})
		b.start()
		b.produce(2, func(int) string { return "broken" })
		b.await("it waits before the records", func() bool {
			says := func(r Report) bool {
				return r.Fails && strings.Contains(r.Waits, "can't be written to topic "+deadletter.Topic)
			}
			return b.everywhereAt(0) && slices.ContainsFunc(b.region.reports, says)
		})
		allowed.Store(true)
		b.await("it continues", func() bool {
			return b.everywhereAt(1) && !slices.ContainsFunc(b.region.reports, func(r Report) bool { return r.Fails })
		})
		b.stop()
		if got := b.rejected(); len(got) != 1 {
			t.Errorf("%s\nsets aside %q", file, got)
		}
	}
}

func TestARecordThatReturnsFromTheDeadLetterTopicIsNotSetAsideAgain(t *testing.T) {
	b := newBench(t, 2)
	b.file = withoutSideOutputs
	b.start()
	defer b.stop()
	b.produce(2, func(int) string { return "broken" })
	b.await("all is taken", func() bool { return b.everywhereAt(1) })
	letter := &b.committed(deadletter.Topic, 0)[0]
	if !deadletter.Has("counts", "events", letter) || !deadletter.Has("other", deadletter.Topic, &log.Record{}) {
		t.Error("a dead letter would go round for ever")
	}
	if deadletter.Has("other", "events", letter) {
		t.Error("another job would not keep the record")
	}
}
