package staging

import (
	"context"
	"testing"

	"github.com/watershed-db/watershed/region/shard"
)

func TestOnlyChunksThatStandAreCounted(t *testing.T) {
	next := shard.Result{Code: shard.Applied, Copy: 7}
	c, err := Begin(t.Context(), func(ctx context.Context, _ shard.Command) (shard.Result, error) { return next, ctx.Err() }, &shard.StagingBegin{})
	if err != nil || c.Number != 7 {
		t.Fatalf("copy %+v: %v", c, err)
	}
	for _, outcome := range []shard.Code{shard.Applied, shard.Duplicate, shard.Refused} {
		next = shard.Result{Code: outcome}
		if err := c.Add(t.Context(), &shard.StagingChunk{}); (err != nil) != (outcome == shard.Refused) {
			t.Errorf("%v: %v", outcome, err)
		}
	}
	if c.Chunks != 2 {
		t.Errorf("%d chunks are counted, want 2", c.Chunks)
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	next = shard.Result{Code: shard.Applied}
	if err := c.Abandon(ended, &shard.StagingAbandon{}); err != nil {
		t.Errorf("a copy is left open when its context has ended: %v", err)
	}
}

func TestNoCopyBeginsWithoutANumber(t *testing.T) {
	for _, outcome := range []shard.Code{shard.Duplicate, shard.Refused} {
		propose := func(context.Context, shard.Command) (shard.Result, error) { return shard.Result{Code: outcome}, nil }
		if c, err := Begin(t.Context(), propose, &shard.StagingBegin{}); err == nil {
			t.Errorf("%v: began the copy %+v", outcome, c)
		}
	}
}
