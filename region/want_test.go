package region

import (
	"context"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/router"
)

// fakeWorker is a router.Worker whose functions may be nil.
type fakeWorker struct {
	want      func(crdt.GenerationID, router.Wanted)
	unflushed func(ctx context.Context, keys [][]byte) router.Wanted
}

func (w fakeWorker) Want(_ int, generation crdt.GenerationID, below router.Wanted) {
	if w.want != nil {
		w.want(generation, below)
	}
}

func (w fakeWorker) Unflushed(ctx context.Context, _ int, _ crdt.GenerationID, keys [][]byte) router.Wanted {
	if w.unflushed == nil {
		return nil
	}
	return w.unflushed(ctx, keys)
}

// A read that names a record that its shard does not have yet has every node's worker told of it, and returns when it is there.
func TestAReadHurriesWhatItWaitsFor(t *testing.T) {
	c := newCluster(t, 3, 1)
	f := c.feed(c.apply(0, toyJob).GetJob().GetGeneration(), 0)
	source, want := f.source, f.next.Offset+1
	told := make(chan int, 1000)
	for i, n := range c.nodes {
		n.node.env.Router.SetWorker(fakeWorker{want: func(generation crdt.GenerationID, w router.Wanted) {
			if generation == f.id && w[source] == want {
				told <- i
			}
		}})
	}
	rows := make(chan int, 1)
	go func() {
		defer close(rows)
		for t.Context().Err() == nil { // it is refused after 5 s
			out, err := watershedv1.NewStateServiceClient(c.conn(0)).Get(t.Context(), &watershedv1.GetRequest{Selection: &watershedv1.Selection{
				Job: "toy", Key: []*watershedv1.KeyFilter{{Name: "k", Value: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: "a"}}}},
				Seen: []*watershedv1.SourcePoint{{Region: string(source.Region), Topic: source.Topic, Offset: want}},
			}})
			if err == nil {
				rows <- len(out.GetRows())
				return
			}
		}
	}()
	for all := map[int]bool{}; len(all) < len(c.nodes); {
		select {
		case i := <-told:
			all[i] = true
		case <-rows:
			t.Fatalf("the read returned without the record, when nodes %v had been told", all)
		}
	}
	f.send(0, 1000, "a")
	if n := <-rows; n != 1 {
		t.Errorf("%d rows", n)
	}
}
