package shard

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/processor/rows"
)

func TestAStageKeepsTheCaveatsOfItsFeedsThroughARestart(t *testing.T) {
	x := newFedShard(t, twoStages)
	cut := x.feed(1, 10)
	cut.Caveats[rows.PairsCut] = 10
	if got := commandFormat(cut); got != 13 {
		t.Errorf("the Feed needs format %d", got)
	}
	x.take(cut)
	x.take(x.feed(1, 20))
	cfg := *x.m.Config()
	closeMachine(t, x.m)
	x.m = openMachine(t, cfg, x.fs)
	if c := x.result().Inherited(); !slices.Equal(c.After(9), []rows.Caveat{rows.PairsCut}) || c.After(1000) != nil {
		t.Errorf("the stage has %v", c)
	}
}
