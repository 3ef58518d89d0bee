package replica

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// largeAdvance counts the first records of a source, each under a long key of its own.
func largeAdvance(t *testing.T, id crdt.GenerationID, source crdt.Source) []byte {
	t.Helper()
	j, err := job.LoadJob("job.yaml", []byte(jobFile))
	if err != nil {
		t.Fatal(err)
	}
	cell := crdt.NewCell(j.Last().Schema())
	cell.Records = 1
	c := &shard.Advance{Advance: crdt.Advance{Generation: id, Origin: "a"}}
	from := crdt.FirstPoint(source, 0)
	to := from
	for i := range int64(minSharedBytes / 100) {
		to = to.After(i, crdt.Hash{1}, 500, crdt.Counted)
		key := crdt.Text(strconv.FormatInt(1000+i, 10) + strings.Repeat("k", 100)).AppendKey(nil)
		c.Deltas = append(c.Deltas, crdt.Delta{Slot: crdt.Slot{Time: 1000, Key: key}, Cell: cell.AppendTo(nil)})
	}
	c.Ranges = []crdt.Range{{Source: source, From: from.Mark(), To: to}}
	return shard.Encode(c)
}

func TestRetriesOfAnAdvanceInProgressDoNotEnterTheLog(t *testing.T) {
	r := alone(t, t.TempDir())
	generation := add(t)
	propose(t, r, generation)
	source := crdt.Source{Region: "a", Topic: "events"}
	propose(t, r, &shard.AddSources{Generation: generation.ID, Origin: "a",
		Sources: []crdt.SourcePoint{{Source: source, Point: crdt.FirstPoint(source, 0)}}})

	// The first caller gives up before its command is in the log. That try is held just before its answer.
	first, giveUp := context.WithCancel(t.Context())
	giveUp()
	index := r.State().Index + 1
	release := make(chan struct{})
	r.o.Observe = func(_ shard.Command, res shard.Result, _ time.Duration) {
		if res.Code == shard.Applied {
			<-release
		}
	}
	if res, err := r.ProposeEncoded(first, largeAdvance(t, generation.ID, source)); !errors.Is(err, group.ErrIndefinite) {
		t.Fatalf("the first try: %+v, %v", res, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := r.WaitApplied(ctx, index); err != nil {
		t.Fatalf("the proposal has ended with its caller: %v", err)
	}

	res, err := r.ProposeEncoded(onWait{t.Context(), sync.OnceFunc(func() { close(release) })}, largeAdvance(t, generation.ID, source))
	if err != nil || res.Code != shard.Applied || res.Index != index {
		t.Fatalf("the retry: %+v, %v; want the result of entry %d", res, err, index)
	}
	res, err = r.ProposeEncoded(t.Context(), largeAdvance(t, generation.ID, source))
	if err != nil || res.Code != shard.Duplicate || res.Index != index+1 {
		t.Fatalf("a try after the answer: %+v, %v; want a duplicate in entry %d", res, err, index+1)
	}
}

func TestOnlyLargeAdvancesAndFeedsShareAProposal(t *testing.T) {
	large := make([]byte, minSharedBytes)
	rows := &shard.Feed{Cursor: shard.FeedCursor{Index: 1}, Deltas: make([]crdt.Delta, 1)}
	for c, want := range map[shard.Command]bool{
		&shard.Advance{Advance: crdt.Advance{Deltas: make([]crdt.Delta, 1)}}: true,
		&shard.Feed{Deltas: make([]crdt.Delta, 1)}:                           true,
		&shard.Feeds{List: []*shard.Feed{rows}}:                              true,
		&shard.Feeds{List: []*shard.Feed{rows, {}}}:                          false,
		&shard.Advance{}: false,
		&shard.Feeds{}:   false, // a poll needs an answer that is younger than itself
	} {
		if shareable(c, large) != want || shareable(c, large[1:]) {
			t.Errorf("%T: want it shared only if it is large: %t", c, want)
		}
	}
}

// onWait is a context that calls a function when its user begins to wait.
type onWait struct {
	context.Context
	call func()
}

func (c onWait) Done() <-chan struct{} {
	c.call()
	return c.Context.Done()
}
