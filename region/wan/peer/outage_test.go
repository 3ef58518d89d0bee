package peer_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// outage is two regions of format 1, in which a shard keeps only its latest marks.
type outage struct {
	*peertest.World
	t       *testing.T
	job     *peertest.Job
	a, b    *peertest.Region
	sources int32
	at      int64 // of a, in each source
}

const outageRing = 4

func newOutage(t *testing.T, sources int32, prove peer.Prover) *outage {
	w := peertest.New(t, peertest.Options{Prove: prove, Marks: outageRing, Timing: peer.Timing{Again: 50 * time.Millisecond},
		Group: func(c *group.Config) { c.TrailingEntries = 1 }}, "a", "b")
	o := &outage{World: w, t: t, job: peertest.NewJob(t, 1, peertest.File()), a: w.Region("a"), b: w.Region("b"), sources: sources}
	o.a.Must(o.job.Add, o.job.Sources("a", sources))
	o.b.Must(o.job.Add, o.job.Sources("b", 1))
	o.advance()
	w.AwaitAlike(o.job)
	return o
}

// advance moves all of a's sources by one record.
func (o *outage) advance() {
	c := o.job.Step(peertest.Source("a", 0), "x", o.at, o.at+1, "k")
	for i := int32(1); i < o.sources; i++ {
		c.Ranges = append(c.Ranges, o.job.Step(peertest.Source("a", i), "x", o.at, o.at+1, "k").Ranges...)
	}
	o.a.Must(c)
	o.at++
}

// cut keeps the regions apart until a has neither the marks nor the Raft log of that time.
func (o *outage) cut() {
	o.Between("a", "b", (*peertest.Proxy).Cut)
	for range 2 * outageRing {
		o.advance()
	}
	if err := o.a.Host.Group(0).Snapshot(); err != nil {
		o.t.Fatal(err)
	}
	o.Between("a", "b", (*peertest.Proxy).Heal)
}

func (o *outage) awaitReason(text string) {
	o.t.Helper()
	o.Await("the reason "+text, func() bool { return strings.Contains(o.b.Shard.Peers()[0].Unproved, text) })
}

func onHistory(s crdt.Source, history string, m crdt.Mark) bool {
	return m == peertest.Point(s, history, m.Offset).Mark()
}

// The proofs take longer than any request waits, and retention has removed the records before the region's points.
func TestTheLogProvesHundredsOfSourcesWhoseMarksAreForgotten(t *testing.T) {
	const sources = 300
	var reads atomic.Int32
	slow := make(chan struct{})
	o := newOutage(t, sources, func(ctx context.Context, _ crdt.GenerationID, s crdt.Source, from, to crdt.Mark) (bool, error) {
		reads.Add(1)
		if from.Offset < 1 {
			return false, log.ErrRecordsGone
		}
		select {
		case <-slow:
		case <-ctx.Done():
			return false, ctx.Err()
		}
		return onHistory(s, "x", from) && onHistory(s, "x", to), nil
	})
	o.cut()
	o.awaitReason("the log is being read")
	close(slow)
	o.AwaitAlike(o.job)
	o.Await("the reason to go", func() bool { return o.b.Shard.Peers()[0].Unproved == "" })
	if n, refused := reads.Load(), o.b.Shard.Peers()[0].Refusals; n != sources || refused > 0 {
		t.Errorf("%d reads of %d logs, and %d refusals", n, sources, refused)
	}
}

func TestAProofThatFailedIsTriedAgain(t *testing.T) {
	var answers atomic.Bool
	o := newOutage(t, 1, func(context.Context, crdt.GenerationID, crdt.Source, crdt.Mark, crdt.Mark) (bool, error) {
		if !answers.Load() {
			return false, log.ErrUnknownTopic
		}
		return true, nil
	})
	o.cut()
	o.awaitReason(log.ErrUnknownTopic.Error())
	answers.Store(true)
	o.AwaitAlike(o.job)
}

func TestALogThatShowsAnotherHistoryReplacesNothing(t *testing.T) {
	o := newOutage(t, 1, func(context.Context, crdt.GenerationID, crdt.Source, crdt.Mark, crdt.Mark) (bool, error) {
		return false, nil
	})
	before := o.b.Dump(o.job)
	o.cut()
	o.awaitReason("the histories differ")
	if after := o.b.Dump(o.job); after != before {
		t.Errorf("replaced:\n%s\nbefore:\n%s", after, before)
	}
}

func TestAWaiverHoldsOnlyForItsPoints(t *testing.T) {
	o := newOutage(t, 2, func(context.Context, crdt.GenerationID, crdt.Source, crdt.Mark, crdt.Mark) (bool, error) {
		return false, log.ErrRecordsGone
	})
	for number := range 2 {
		o.cut()
		o.awaitReason("records are gone. If the topic no longer retains the records that this check needs, run: watershed region resync b")
		o.b.Must(peer.Waiver(o.job.ID, "a", number, o.b.Replica.State().Generation(o.job.ID).OriginPoints("a")))
		o.AwaitAlike(o.job)
		o.Await("the reason to go", func() bool { return o.b.Shard.Peers()[0].Unproved == "" })
	}
}

// One source is stuck. Another one, which was quiet during the outage, moves between the operator's command and the next join.
func TestAWaiverHoldsWhileOtherSourcesMove(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	o := newOutage(t, 2, func(context.Context, crdt.GenerationID, crdt.Source, crdt.Mark, crdt.Mark) (bool, error) {
		return false, log.ErrRecordsGone
	})
	o.sources = 1
	o.cut()
	o.awaitReason("records are gone")
	points := func() crdt.Frontier { return o.b.Replica.State().Generation(o.job.ID).OriginPoints("a") }
	waiver, quiet := peer.Waiver(o.job.ID, "a", 0, points()), peertest.Source("a", 1)
	o.a.Must(o.job.Step(quiet, "x", 1, 2, "k"))
	o.Await("the other source to move", func() bool { return points()[quiet].Offset == 2 })
	o.b.Must(waiver)
	o.AwaitAlike(o.job)
}
