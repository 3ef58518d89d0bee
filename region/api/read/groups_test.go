package read_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/api/read"
)

const joinOfDistinctRows = `CREATE MATERIALIZED VIEW result AS
WITH pairs AS (SELECT DISTINCT window_start, window_end, v, k FROM TUMBLE(clicks, ts, INTERVAL '1' SECOND))
SELECT p.v FROM pairs p JOIN (SELECT DISTINCT window_start, window_end, id FROM TUMBLE(visits, ts, INTERVAL '1' SECOND)) ids
ON p.window_start = ids.window_start AND p.window_end = ids.window_end AND p.k = ids.id`

// writeRepeats gives each topic a record with one of a few values, or nulls.
func (l *leader) writeRepeats(i int) {
	values := []string{"1", "null", "3", "2"}
	text := fmt.Appendf(nil, `{"id":%s,"k":%s,"v":%s,"ts":%d}`, values[i%4], values[i%3], values[i/2%4], epoch+40*i)
	for input := range l.job.Sources() {
		reader, err := l.worker.Reader(l.source(input))
		l.must(err)
		_, err = reader.Read(&log.Record{Offset: int64(i), Timestamp: epoch, Value: text})
		l.must(err)
	}
}

// readsOf returns a stage's columns, how many rows its watch is told, and its rows in a scan and by key.
func readsOf(t *testing.T, j *plan.Plan, stage string) (lines []string) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, j)
		l.start(func(ctx context.Context) { l.watchStage(ctx, stage) })
		for i := range 60 {
			l.writeRepeats(i)
			l.flush()
			l.pass(time.Second)
		}
		snap, err := l.Snapshot()
		l.must(err)
		defer func() { l.must(snap.Close()) }()
		g, err := read.StageNamed(snap.State, l.id, stage)
		l.must(err)
		lines = append(lines, fmt.Sprint(answer.Columns(g.Spec), l.rows.Load()))
		note := func(r *rows.Row) error {
			lines = append(lines, answer.Row(r, 0, "").String())
			return nil
		}
		l.must(snap.Rows(g, rows.Everything(), note))
		l.must(snap.Rows(g, rows.Span{From: epoch + 1000, To: epoch + 2500}, func(r *rows.Row) error { return snap.RowsOf(g, r.Key, rows.Everything(), note) }))
	})
	return lines
}

func TestStagesThatAreFusedIntoAJoinAreReadAsStoredOnesAre(t *testing.T) {
	file, err := sqljob.Open("job.sql", []byte(declarationsFor(joinOfDistinctRows)+joinOfDistinctRows), nil)
	if err != nil {
		t.Fatal(err)
	}
	fused, err := file.Plan()
	if err != nil {
		t.Fatal(err)
	}
	plain, err := file.PlanWithAllStages()
	if err != nil {
		t.Fatal(err)
	}
	if len(fused.Stages) != len(plain.Stages)-2 {
		t.Fatalf("the stages are not fused:\n%s", file.Translation())
	}
	for _, stage := range []string{"pairs", "ids"} {
		if got, want := readsOf(t, fused, stage), readsOf(t, plain, stage); len(want) < 20 || !slices.Equal(got, want) {
			t.Errorf("%s has\n%q, want\n%q", stage, got, want)
		}
	}
}
