package coordinator

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// What a job writes to is looked at like what it reads.
func TestOutputTopicsThatCannotBeWrittenAreWarnedOf(t *testing.T) {
	j, err := job.LoadJob("job", jobFile("emit: {from: owner, sinks: [{kafka: {topic: rows}}]}\nside_outputs: {late: {topic: late}, invalid: {topic: events-bad}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	events, withheld := log.Topic{Partitions: 1}, log.Topic{Partitions: 1, Refused: errors.New("DENIED")}
	for name, c := range map[string]struct {
		known map[string]log.Topic
		want  []string
	}{
		"all are there": {map[string]log.Topic{"rows": {Partitions: 1}, "late": {Partitions: 1}, "events-bad": {Partitions: 1, Compacted: true}}, nil},
		"settings are withheld": {map[string]log.Topic{"rows": withheld, "late": withheld, "events-bad": events},
			[]string{"the configuration of topic rows is unknown in a (DENIED)"}},
		"none is": {nil, []string{"topic rows of emit.sinks does not exist in a", "topic late of side_outputs.late does not exist in a",
			"topic events-bad of side_outputs.invalid does not exist in a"}},
		"not to be seen, and not to be written": {map[string]log.Topic{"rows": {Refused: errors.New("DENIED")}, "late": {Partitions: 1}, "events-bad": {Partitions: 1, ReadOnly: true}},
			[]string{"topic rows of emit.sinks can't be looked at in a (DENIED)", "may not write to topic events-bad of side_outputs.invalid in a"}},
	} {
		known := map[string]log.Topic{"events": events}
		for topic, x := range c.known {
			known[topic] = x
		}
		got := problems(j, known, nil, nil, "a")
		if len(got) != len(c.want) {
			t.Errorf("%s: %q", name, got)
			continue
		}
		for i, want := range c.want {
			if !strings.Contains(got[i], want) {
				t.Errorf("%s: %q, want %q", name, got[i], want)
			}
		}
	}
}

// A job that would count its own rows again and again is refused. One that runs already continues.
func TestANewJobThatReadsItsOwnRowsIsRefused(t *testing.T) {
	file := strings.Replace(string(jobFile("emit: {from: owner, sinks: [{kafka: {topic: events}}]}\n")), "time: {field: ts, unit: ms}", "time: window_end", 1)
	j, err := job.LoadJob("job", []byte(strings.Replace(file, "key: {k: k}", "key: {k: n}", 1)))
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	if _, err := f.c.Check(t.Context(), j); err == nil || !strings.Contains(err.Error(), "name another topic") {
		t.Errorf("it is taken: %v", err)
	}
	f.propose(&catalog.JobApply{Epoch: 1<<16 | 1, Name: j.Name, File: j.File, Meaning: j.Meaning()})
	if _, err := f.c.Check(t.Context(), j); err != nil {
		t.Errorf("applied before: %v", err)
	}
}

func TestATopicByShardNeedsAPartitionForEach(t *testing.T) {
	j, err := job.LoadJob("job", jobFile("emit: {from: owner, sinks: [{kafka: {topic: rows, partition_by: shard}}, {kafka: {topic: keyed}}]}\n"))
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]log.Topic{"rows": {Partitions: 4}, "keyed": {Partitions: 1}}
	if got := tooFewPartitions(j, known, 4, "a"); got != nil {
		t.Errorf("with enough partitions: %q", got)
	}
	if got := tooFewPartitions(j, known, 8, "a"); len(got) != 1 || !strings.Contains(got[0], "4, and partition_by: shard needs 8") {
		t.Errorf("with too few: %q", got)
	}
}
