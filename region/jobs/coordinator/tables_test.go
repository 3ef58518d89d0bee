package coordinator

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// makingLogs can make copies, and all its records were written in 1970.
type makingLogs struct{ *fakeLogs }

func (m makingLogs) MakeCopy(_ context.Context, name, _ string, partitions int32) error {
	m.set(name, log.Topic{Partitions: partitions})
	return nil
}

func (makingLogs) Fetch(_ context.Context, _ log.Partition, offset int64, _ int32) ([]log.Record, int64, error) {
	return []log.Record{{Offset: offset, Timestamp: 1}}, offset + 1, nil
}

func tableJob(t *testing.T, members string) *plan.Plan {
	j, err := job.LoadJob("job.yaml", []byte("{name: t, select: {n: n}, sources: [{format: json, table: true, "+members+"}]}"))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// enter applies a job or a pipe in the newest format.
func (f *fixture) enter(j *plan.Plan) crdt.GenerationID {
	f.t.Helper()
	res := f.propose(&catalog.JobApply{Epoch: 1<<16 | 1, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	if res.Code != shard.Applied {
		f.t.Fatalf("%+v", res)
	}
	return res.Generation
}

func TestACompactedTopicIsReadThroughACopyThatTheRegionMakes(t *testing.T) {
	f := newFixture(t)
	f.c.o.Logs = makingLogs{f.logs}
	f.logs.set("users", log.Topic{Partitions: 2, Compacted: true, DeleteRetention: 1000})
	if _, err := f.c.Check(t.Context(), tableJob(t, "topic: users, envelope: upsert, key: [id]")); err == nil || !strings.Contains(err.Error(), "copy: users.copy") {
		t.Errorf("without a copy: %v", err)
	}
	j := tableJob(t, "topic: users, copy: all-users, envelope: upsert, key: [id]")
	if warnings, err := f.c.Check(t.Context(), j); err != nil || len(warnings) > 0 {
		t.Errorf("with a copy: %q, %v", warnings, err)
	}
	id := f.enter(j)
	f.acceptLoss(j.Name)
	f.run()
	warned := func(id crdt.GenerationID, part string) func() bool {
		return func() bool { return strings.Contains(strings.Join(f.c.Warnings(id), "\n"), part) }
	}
	f.await("a warning of the missing pipe", warned(id, "no pipe copies topic users to all-users"))

	p, err := job.LoadPipe(job.CopyingPipe(&j.Sources()[0]))
	if err != nil {
		t.Fatal(err)
	}
	pipe := f.enter(p)
	f.await("both read", func() bool {
		return f.sources(id) == 2 && f.sources(pipe) == 2 && len(f.c.Warnings(id))+len(f.c.Warnings(pipe)) == 0
	})
	f.logs.set("users", log.Topic{Partitions: 3, Compacted: true, DeleteRetention: 1000})
	f.await("the copy grows", func() bool { return f.sources(id) == 3 })

	st := f.shards.State(0).Generation(pipe).SourceStates("a")[0]
	f.propose(&shard.Advance{Advance: crdt.Advance{Generation: pipe, Origin: "a",
		Ranges: []crdt.Range{{Source: st.Source, From: st.Point.Mark(), To: st.Point.After(st.Point.Offset, crdt.Hash{}, crdt.MinTime, crdt.Counted)}}}})
	f.await("a warning of the lag", warned(pipe, "it may miss deletes"))
	f.logs.set("all-users", log.Topic{Partitions: 3, Retention: 1000})
	f.await("a warning of the retention", warned(pipe, "a copy needs retention.ms=-1"))
}

func TestACopyBeginsInNoTopicThatLosesOrChangesRecords(t *testing.T) {
	f := newFixture(t)
	f.logs.set("users", log.Topic{Partitions: 1, Compacted: true})
	j := tableJob(t, "topic: users, copy: all-users, envelope: upsert, key: [id]")
	for want, topic := range map[string]log.Topic{
		"<nil>":           {Partitions: 1},
		"retention.ms=-1": {Partitions: 1, Retention: 1000},
		"CreateTime":      {Partitions: 1, LogAppendTime: true},
	} {
		f.logs.set("all-users", topic)
		if _, err := f.c.Check(t.Context(), j); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestAJobIsWarnedIfItTakesAnotherJobsRowsForEvents(t *testing.T) {
	f := newFixture(t)
	f.logs.set("rows", log.Topic{Partitions: 1})
	writer, err := job.LoadJob("job.yaml", jobFile("emit: {from: owner, sinks: [{kafka: {topic: rows}}]}"))
	if err != nil {
		t.Fatal(err)
	}
	id := f.enter(writer)
	f.run()
	f.await("the writer begins", func() bool { return f.shards.State(0).Generation(id) != nil })
	for members, want := range map[string]bool{"envelope: rows": false, "envelope: upsert, key: [zone]": true} {
		warnings, err := f.c.Check(t.Context(), tableJob(t, "topic: rows, "+members))
		if err != nil || strings.Contains(strings.Join(warnings, "\n"), "has the rows of job toy") != want {
			t.Errorf("%s: %q, %v", members, warnings, err)
		}
	}
}

func TestATableIsReadFromItsFirstRecordWhateverTheStart(t *testing.T) {
	j, err := job.LoadJob("job.yaml", []byte(`{name: t, retention: 1h, join: {lookup: r}, select: {n: r.n}, sources: [
		{as: e, topic: e, format: json, time: ts, key: [id]}, {as: r, topic: r, table: true, format: json, envelope: upsert, time: ts, key: [id]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	j, g := j, catalog.Generation{Start: 1e12}
	if events, table := firstStamp(j, g, &j.Sources()[0]), firstStamp(j, g, &j.Sources()[1]); events == crdt.MinTime || table != crdt.MinTime {
		t.Errorf("events are read from %d on, and the table from %d on", events, table)
	}
}
