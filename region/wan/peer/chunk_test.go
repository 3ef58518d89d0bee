package peer

import (
	"context"
	"errors"
	"testing"

	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/staging"
)

func TestAChunkWaitsForABusyShard(t *testing.T) {
	answers := []error{nil, &limit.Exhausted{}, errors.Join(group.ErrIndefinite, group.ErrUnavailable), nil, shard.ErrInvalid}
	c, err := staging.Begin(t.Context(), func(context.Context, shard.Command) (res shard.Result, err error) {
		err, answers = answers[0], answers[1:]
		return shard.Result{Code: shard.Applied}, err
	}, &shard.StagingBegin{})
	if err != nil {
		t.Fatal(err)
	}
	s := &Shard{}
	if err := s.addChunk(t.Context(), c, &shard.StagingChunk{}); err != nil || c.Chunks != 1 {
		t.Fatalf("%d chunks: %v", c.Chunks, err)
	}
	if err := s.addChunk(t.Context(), c, &shard.StagingChunk{}); !errors.Is(err, shard.ErrInvalid) {
		t.Errorf("an invalid chunk: %v", err)
	}
}
