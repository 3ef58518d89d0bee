package region

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

// A log is stopped in one job, and another one reads it: it is not sealed, nor held for that one. When it is stopped there as well it
// can be sealed.
func TestALogThatIsReadIsNotSealed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 2)
	feeds := []*feed{
		c.feed(c.apply(0, toyJob).Job.Generation, 0),
		c.feed(c.apply(0, strings.Replace(toyJob, "toy", "other", 1)).Job.Generation, 0),
	}
	for _, f := range feeds {
		f.send(0, 500, "x", "y")
	}
	from := int64(9)
	for i, f := range feeds {
		until(t, "stop the source", func(ctx context.Context) error {
			_, err := c.nodes[0].node.local.Get(0).Propose(ctx, &shard.SourceStopped{Generation: f.id, Source: f.source, Reason: "log was cut"})
			return err
		})
		answer, err := watershedv1.NewClusterServiceClient(c.conn(0)).SealSource(t.Context(),
			&watershedv1.SealSourceRequest{Source: "a/events/0", From: &from})
		switch last := i == len(feeds)-1; {
		case !last && (status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), "other still reads it")):
			t.Fatalf("sealed as %+v, or refused for another reason: %v", answer, err)
		case last && (err != nil || answer.GetSources()[0].GetIncarnation() != 1 || answer.GetSources()[0].GetFirst() != from):
			t.Fatalf("sealed as %+v: %v", answer, err)
		}
	}
}

// madeAgain is a log whose topics have all been deleted and recreated, once that is set.
type madeAgain struct {
	coordinator.Logs
	now *atomic.Bool
}

func (l madeAgain) Describe(ctx context.Context, topics ...string) (map[string]log.Topic, error) {
	out, err := l.Logs.Describe(ctx, topics...)
	for name, t := range out {
		if l.now.Load() {
			t.ID = log.TopicID{2}
			out[name] = t
		}
	}
	return out, err
}

// A topic is made again, and its region is lost before it can say so: the others agree on the seal of all partitions without it, and are told
// the same when they are asked again. When the region is back its log goes on by itself, one partition that is sealed without the others.
func TestATopicIsSealedWithoutItsRegion(t *testing.T) {
	t.Parallel()
	again := new(atomic.Bool)
	cs := newClustersWith(t, 1, 2, func(o *Options) { o.Parts.Logs = madeAgain{o.Parts.Logs, again} }, "a", "b", "c")
	job, lost := cs[0].apply(0, toyJob).GetJob().GetGeneration(), cs[2]
	feeds := []*feed{lost.feed(job, 0), lost.feed(job, 1)}
	want := []string{"1000 x n=2 s=4 r=2 false"}
	for _, f := range feeds {
		f.send(0, 500, "x")
		until(t, "stop the source", func(ctx context.Context) error {
			_, err := lost.nodes[0].node.local.Get(0).Propose(ctx, &shard.SourceStopped{Generation: f.id, Source: f.source, Reason: "made again"})
			return err
		})
	}
	for _, c := range cs {
		c.expect(0, toyScan(0), want)
	}
	again.Store(true)
	lost.stop(0)
	seal := func(in *watershedv1.SealSourceRequest) (*watershedv1.SealSourceResponse, error) {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		return watershedv1.NewClusterServiceClient(cs[1].conn(0)).SealSource(ctx, in)
	}
	if answer, err := seal(&watershedv1.SealSourceRequest{Source: "c/events/1"}); status.Code(err) != codes.Unavailable {
		t.Fatalf("without the word of its region it is sealed as %+v: %v", answer, err)
	}
	var first *watershedv1.SealSourceResponse
	for range 2 {
		var answer *watershedv1.SealSourceResponse
		until(t, "a majority to answer in time", func(context.Context) (err error) {
			answer, err = seal(&watershedv1.SealSourceRequest{Source: "c/events/1", Lost: true})
			return err
		})
		if first != nil && !proto.Equal(answer, first) {
			t.Fatalf("%v, after %v", answer, first)
		}
		first = answer
	}
	if got := fmt.Sprint(first.GetSources()[0]); first.GetSources()[0].GetFirst() != catalog.Undecided || !strings.Contains(got, `silent:"c"`) {
		t.Fatalf("sealed as %s", got)
	}
	lost.start(0, Listeners{})
	goesOn := func(f *feed, rows ...string) {
		t.Helper()
		f.goOn(5)
		f.send(0, 600, "x")
		for _, c := range cs {
			c.expect(0, toyScan(0), rows)
		}
	}
	goesOn(feeds[1], "1000 x n=3 s=6 r=3 false")
	answer, err := seal(&watershedv1.SealSourceRequest{Source: "c/events"})
	if err != nil || len(answer.GetSources()) != 2 || answer.GetSources()[0].GetFirst() != 5 || answer.GetSources()[1].GetFirst() != 5 {
		t.Fatalf("the whole topic is sealed as %v: %v", answer, err)
	}
	goesOn(feeds[0], "1000 x n=4 s=8 r=4 false")
}

// A region alone has read a topic when it is lost, and the others seal its log. When it is back it gives up what it had, and continues with them.
func TestALogThatNobodyElseHasHeardOfIsSealed(t *testing.T) {
	t.Parallel()
	logs := map[string]*fakeLogs{}
	cs := newClustersWith(t, 1, 2, func(o *Options) {
		if l, ok := o.Parts.Logs.(*fakeLogs); ok {
			logs[o.Config.Region] = l
		}
	}, "a", "b", "c")
	lost := cs[2]
	logs["c"].partitions.Store(0)
	job := cs[0].apply(0, toyJob).GetJob().GetGeneration()
	until(t, "hear of the job", func(context.Context) error {
		for i := range lost.config.Shards {
			if len(lost.nodes[0].node.local.Get(keyspace.ShardID(i)).State().Generations()) == 0 {
				return context.DeadlineExceeded
			}
		}
		return nil
	})
	cs[0].stop(0)
	cs[1].stop(0)
	logs["c"].partitions.Store(1)
	f := lost.feed(job, 0)
	f.send(0, 500, "x", "y")
	lost.stop(0)
	cs[0].start(0, Listeners{})
	cs[1].start(0, Listeners{})
	until(t, "seal the log", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		_, err := watershedv1.NewClusterServiceClient(cs[0].conn(0)).SealSource(ctx, &watershedv1.SealSourceRequest{Source: "c/events/0", Lost: true})
		return err
	})
	lost.start(0, Listeners{})
	f.next.Watermark = crdt.MinTime
	f.goOn(5)
	f.send(0, 600, "x")
	for _, c := range cs {
		c.expect(0, toyScan(0), []string{"1000 x n=1 s=2 r=1 false"})
	}
}

// A region has promised to take no more of a log, and nobody has entered its seal. The log's own region is back and reads it: when an operator
// insists the seal is finished, and everybody has everything.
func TestASealThatWasLeftOffIsFinished(t *testing.T) {
	t.Parallel()
	cs := newClusters(t, 1, 2, "a", "b")
	f := cs[1].feed(cs[0].apply(0, toyJob).GetJob().GetGeneration(), 0)
	f.send(0, 500, "x")
	cs[0].expect(0, toyScan(0), []string{"1000 x n=1 s=2 r=1 false"})
	for i := range cs[0].config.Shards {
		until(t, "hold the log", func(ctx context.Context) error {
			_, err := cs[0].nodes[0].node.local.Get(keyspace.ShardID(i)).Propose(ctx, &seals.Freeze{Log: catalog.LogOf(f.source)})
			return err
		})
	}
	f.send(0, 600, "x")
	for _, c := range []struct {
		in   *watershedv1.SealSourceRequest
		says string
	}{
		{&watershedv1.SealSourceRequest{}, "--lost, which stops b from reading"},
		{&watershedv1.SealSourceRequest{Lost: true}, "read up to offset 7"},
		{&watershedv1.SealSourceRequest{From: &f.next.Offset}, ""},
	} {
		c.in.Source = "b/events/0"
		answer, err := watershedv1.NewClusterServiceClient(cs[0].conn(0)).SealSource(t.Context(), c.in)
		if (err == nil) != (c.says == "") || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Fatalf("%v: sealed as %v: %v", c.in, answer, err)
		}
	}
	f.goOn(f.next.Offset)
	f.send(0, 700, "x")
	for _, c := range cs {
		c.expect(0, toyScan(0), []string{"1000 x n=3 s=6 r=3 false"})
	}
}
