package worker

import (
	"context"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
)

// poisoned is twice, but has no answer for the key "poison".
type poisoned struct{ twice }

func (f *poisoned) Call(ctx context.Context, p *plan.Process, asked *sheet.Sheet) (*sheet.Answer, error) {
	for i := range asked.Rows {
		if asked.Value(i, 0).Text() == "poison" {
			return nil, &sheet.Fault{Record: i, What: "it dies", Proved: true}
		}
	}
	return f.twice.Call(ctx, p, asked)
}

// onePoison is event, except at offset 20 of partition 1.
func onePoison(i int) string {
	if i == 41 {
		return `{"ts":1041,"k":"poison"}`
	}
	return event(i)
}

// TestARecordWaitsForItsVerdict: its source names it and waits, alone. With the verdict it is invalid and aside, and whoever reads the log again
// comes to the same point.
func TestARecordWaitsForItsVerdict(t *testing.T) {
	b := newBench(t, 2)
	b.file, b.functions = askingJob, &poisoned{}
	b.produce(100, onePoison)
	b.start()
	defer b.stop()
	well, ill := b.sources[0], b.sources[1]
	b.await("one source waits, and the other one is taken", func() bool {
		return b.region.shards[0].points[well.ID].Offset == 50 && b.reported(func(r Report) bool {
			return r.Source == well.ID || r.Suspect != nil && *r.Suspect == 20 && r.Unanswered && !r.Idle && strings.Contains(r.Waits, "events/1@20: it dies")
		})
	})
	b.region.take <- []Assigned{{Generation: generation, Origin: "here", File: []byte(b.file), Pinned: ofNewJob, Sources: b.sources,
		Passed: map[crdt.Source][]int64{ill.ID: {20}}}}
	var end crdt.Point
	b.await("both are taken", func() bool {
		end = b.region.shards[1].points[ill.ID]
		return b.everywhereAt(50) && b.counted() == 2*99 && b.reported(func(r Report) bool { return r.Suspect == nil })
	})
	aside := b.committed("broken", 0)
	if end.Passed != 1 || end.Counts[crdt.Invalid] != 1 || len(aside) != 1 || !strings.Contains(string(aside[0].Headers[0].Value), outcome.Passed) {
		t.Errorf("the point is %+v, and %d records are aside", end, len(aside))
	}
	j, err := job.LoadJob("job", []byte(askingJob))
	if err != nil {
		t.Fatal(err)
	}
	same, err := VerifyMarkAndAnswers(t.Context(), "", b.client, j, b.functions, nil, ill.ID, []int64{20}, ill.First.Mark(), end.Mark(), hclog.NewNullLogger())
	if err != nil || !same {
		t.Errorf("the log does not lead to the shard's mark: %v", err)
	}
}

// TestAPipeWaitsAtARecordWithoutAnAnswer: it writes what comes before, and goes on when its file leaves the record out.
func TestAPipeWaitsAtARecordWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	b, _ := newPipeBench(t, 2)
	b.file, b.functions = strings.Replace(pipeFile, "$id: text", "k: text", 1), &poisoned{}
	b.produce(100, onePoison)
	b.start()
	b.await("one source waits at the record", func() bool {
		return b.reported(func(r Report) bool {
			return r.Offset == 50 || r.Offset == 20 && r.Unanswered && r.Suspect == nil && strings.Contains(r.Waits, "events/1@20")
		})
	})
	b.stop()
	b.file = strings.Replace(b.file, "format: json", `format: json, where: "$partition != 1 or $offset != 20"`, 1)
	b.start()
	defer b.stop()
	b.await("it goes on", func() bool { return b.everywhereAt(50) })
	if n := len(b.committed("marked", 1)); n != 2*49 {
		t.Errorf("%d rows, want %d", n, 2*49)
	}
}
