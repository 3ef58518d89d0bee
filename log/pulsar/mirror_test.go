//go:build !nopulsar

package pulsar_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	realpulsar "github.com/watershed-db/watershed/jepsen/pulsar"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/log/pulsar"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func namespace(t *testing.T) *pulsar.Client {
	b := realpulsar.Shared(t)
	c, err := pulsar.Dial(t.Context(), pulsar.Config{URL: b.URL() + "/" + b.Namespace(t), AdminURL: b.AdminURL()}, logtest.Logger(t))
	noError(t, err)
	t.Cleanup(c.Close)
	return c
}

// The test is here, and not in package mirror, to share the broker. Two mirrors run at each time, and the older one is stopped while
// records come.
func TestACopyInPulsarHasTheOriginsRecordsWhileMirrorsComeAndGo(t *testing.T) {
	t.Parallel()
	from, to, p := namespace(t), namespace(t), log.Partition{Topic: "rides", Index: 1}
	_, err := from.CreateTopic(t.Context(), p.Topic, 2)
	noError(t, err)
	w, err := from.NewWriter(t.Context(), p.Topic)
	noError(t, err)
	defer w.Close()
	origin := mirror.NewCluster("east")
	origin.Connect(from)
	start := func() (stop func()) {
		m := mirror.New(mirror.Config{Name: "test", From: origin, To: "west", Heartbeat: 300 * time.Millisecond, Logger: logtest.Logger(t),
			Topics: func(context.Context) ([]string, error) { return []string{p.Topic}, nil }})
		stop = sync.OnceFunc(clock.Beside(t.Context(), func(ctx context.Context) { m.Run(ctx, mirror.InPulsar(to)) }))
		t.Cleanup(stop)
		return stop
	}
	read := func(of log.Readable, pos log.Position, n int) []log.Record {
		r, err := of.Open(logtest.Logger(t))
		noError(t, err)
		defer r.Close()
		noError(t, r.Assign(t.Context(), pos)[0])
		return logtest.Read(t, r, n)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	const rounds, each = 3, 2000
	stop := start()
	for round := range rounds {
		messages := make([]log.Message, each)
		for i := range messages {
			messages[i] = log.Message{Partition: p.Index, Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, "%300d", round*each+i), Headers: []crdt.Header{{Key: "h"}}}
		}
		noError(t, w.Produce(ctx, messages))
		older := stop
		stop = start()
		if round > 0 {
			older()
		}
		spans, err := from.Spans(ctx, p.Topic)
		noError(t, err)
		for reach := (mirror.Reach{}); reach.Next < spans[p].End; reach, err = mirror.NewCopies(to, "east").Reach(ctx, p) {
			if !clock.Sleep(ctx, 200*time.Millisecond) {
				t.Fatalf("the copy reaches %d of %d: %v", reach.Next, spans[p].End, err)
			}
		}
		older()
	}
	var h crdt.Hasher
	want := read(from, log.Position{Partition: p}, rounds*each)
	middle := log.Position{Partition: p, Offset: want[each+7].Offset + 1, Last: want[each+7].Hash(&h)}
	for pos, want := range map[log.Position][]log.Record{{Partition: p}: want, middle: want[each+8:]} {
		if got := read(mirror.NewLog(to, "east"), pos, len(want)); !slices.EqualFunc(got, want, func(a, b log.Record) bool { return a.Hash(&h) == b.Hash(&h) }) {
			t.Errorf("from %d on the copy has other records than the origin: %d, want %d", pos.Offset, len(got), len(want))
		}
	}
}
