package bounded

import (
	"context"
	"errors"
	"testing"

	"github.com/watershed-db/watershed/processor/rows"
)

func TestARunStopsInAnEarlierStageWhenItsContextEnds(t *testing.T) {
	cfg := config(t, [][]byte{[]byte(`{"ts":1,"who":"a"}`)})
	cfg.Job = parse(t, `{name: a, sources: [{stage: b, aggregates: {m: max(n)}}], stages: {b: {window: {tumbling: 1m},
		sources: [{topic: rides, format: json, time: {field: ts, unit: ms}, key: [who], aggregates: {n: count()}}]}}}`)
	r, err := New(cfg)
	if err == nil {
		_, err = r.Read(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.RowsContext(ctx, func(*rows.Row) error { return nil }); !errors.Is(err, context.Canceled) {
		t.Errorf("the run ends with %v", err)
	}
}
