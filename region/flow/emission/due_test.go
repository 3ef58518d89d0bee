package emission

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestEachWriteOfALongBatchIsProgressOnlyOnce(t *testing.T) {
	m, s := newMachine(t), &sink{hold: make(chan struct{}), wrote: make(chan struct{}, 16)}
	e := New(Config{Replica: m, Sinks: s})
	for i := range 2*batchRows + 1 {
		m.advance("a", fmt.Sprint("k", i), 5, 15)
	}
	if due := e.Due(); len(due) > 0 {
		t.Fatalf("before a window has closed: %+v", due)
	}
	m.advance("b", "y", 6, 25)
	if due := e.Due(); len(due) != 1 || !strings.HasPrefix(due[0].What, "no batch has begun") {
		t.Fatalf("while nothing runs: %+v", due)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { e.Run(ctx, nil) })
	defer running.Wait()
	defer cancel()
	<-s.wrote
	opened := e.Due()[0].Done
	for i, write := range []struct {
		fails error
		steps int64
	}{{nil, 1}, {errors.New("it is full"), 1}, {nil, 1}, {nil, 2}} { // the failure makes the batch begin again
		s.set(write.fails)
		s.hold <- struct{}{}
		<-s.wrote
		if due := e.Due(); len(due) != 1 || due[0].Done != opened || due[0].Steps != write.steps || i == 1 && !strings.HasSuffix(due[0].Cause, "it is full") {
			t.Fatalf("after write %d: %+v", i, due)
		}
	}
	close(s.hold)
	await(t, "nothing is due", func() bool { return len(e.Due()) == 0 })
}

func TestRowsMayRestOnlyBetweenTheBatchesOfAPacedSink(t *testing.T) {
	const outlet = "files lake/counts"
	r := run(t, byOutlet{outlet: &sink{}}, nil, withSinks(file, "{files: {target: lake, every: 10m}}"))
	r.window(10)
	r.awaitSent(outlet, 10)
	pace := func(g *shard.OutletView) time.Duration {
		s, due := dueRows(g, outlet)
		if !due || s.Subject != outlet {
			t.Fatalf("due is %+v, %v", s, due)
		}
		return s.Pace
	}
	g := r.State().Generation(r.id).For(outlet)
	g.Watermark = 25
	if got := pace(g); got != 10*time.Minute {
		t.Errorf("the second batch may wait %v", got)
	}
	g.Outbox.Open = &outbox.OpenPlan{To: 20}
	if got := pace(g); got != 0 {
		t.Errorf("an open batch may wait %v", got)
	}
	g.Outbox = outbox.New()
	if got := pace(g); got != 0 {
		t.Errorf("the first batch may wait %v", got)
	}
}
