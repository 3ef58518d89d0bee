package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const (
	kafkaSink = "{kafka: {topic: out}}"
	tableSink = "{postgres: {dsn: 'env:D', table: t}}"
	table     = "postgres env:D/t" // its outlet
)

// withSinks returns a job file with other sinks.
func withSinks(file string, sinks ...string) string {
	return strings.Replace(file, kafkaSink, strings.Join(sinks, ", "), 1)
}

// byOutlet has an opener for each outlet.
type byOutlet map[string]emit.Opener

func (b byOutlet) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	return b[sinks.OutletOf(spec.Sinks[0])].Open(ctx, spec)
}

type openerFunc func(context.Context, emit.Spec) (emit.Outlet, error)

func (f openerFunc) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	return f(ctx, spec)
}

// running is a shard whose leader emits.
type running struct {
	*machine
	registry *prometheus.Registry
	told     atomic.Value
}

func run(t *testing.T, sinks byOutlet, owner Owner, file string) *running {
	r := &running{machine: newMachineOf(t, file), registry: prometheus.NewRegistry()}
	r.told.Store("")
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		New(Config{Replica: r.machine, Sinks: sinks, Metrics: NewMetrics(r.registry),
			Tell: func(_ crdt.GenerationID, why string) { r.told.Store(why) }}).Run(ctx, owner)
	})
	t.Cleanup(func() { cancel(); wg.Wait() })
	return r
}

func (r *running) outbox(outlet string) outbox.State {
	return r.State().Generation(r.id).For(outlet).Outbox
}

func (r *running) awaitSent(outlet string, end int64) {
	r.t.Helper()
	await(r.t, fmt.Sprintf("%s has all up to %d", outlet, end), func() bool {
		o := r.outbox(outlet)
		return o.Open == nil && o.Pending == 0 && o.Full == end && !o.PassDue()
	})
}

// window closes the window that ends at end, with a row of x.
func (r *running) window(end int64) {
	r.advance("a", "x", end-5, end+5)
	r.advance("b", "x", end-4, end+5)
}

func (r *running) update(file string) {
	r.must(&shard.UpdateGeneration{ID: r.id, File: []byte(file), Meaning: r.j.Meaning()})
}

// held returns the sinks and reasons that the metric counts a shard under.
func (r *running) held() (list []string) {
	families, err := r.registry.Gather()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "watershed_sink_held_shards" && m.GetGauge().GetValue() != 0 {
				list = append(list, m.GetLabel()[2].GetValue()+": "+m.GetLabel()[1].GetValue())
			}
		}
	}
	return list
}

func (r *running) floor() int64 {
	snap, err := r.Snapshot()
	if err != nil {
		r.t.Fatal(err)
	}
	defer snap.Close()
	floor, err := snap.Floor(snap.Generation(r.id))
	if err != nil {
		r.t.Fatal(err)
	}
	return floor
}

// A sink that is down stops no other one, is named, gathers nothing for the windows that close meanwhile, keeps them from expiring, and
// catches up.
func TestASinkThatIsDownCatchesUp(t *testing.T) {
	t.Parallel()
	for down, up := range map[string]string{table: sinks.KafkaKind, sinks.KafkaKind: table} {
		t.Run(down, func(t *testing.T) {
			failing, working := &sink{}, &sink{}
			r := run(t, byOutlet{down: failing, up: working}, nil, withSinks(file, kafkaSink, tableSink)+"retention: 10ms\n")
			r.window(10)
			r.awaitSent(down, 10)
			failing.set(errors.New("no route"))
			r.advance("a", "y", 5, 15)
			await(t, "the job says which sink waits", func() bool { return r.told.Load() == "sink "+down+": no route" })
			const last = 500
			for end := int64(20); end <= last; end += 10 {
				r.window(end)
			}
			r.awaitSent(up, last)
			if o := r.outbox(down); o.Pending != 1 || r.floor() >= 10 {
				t.Errorf("%d marks wait, want the one late row; the floor is %d", o.Pending, r.floor())
			}
			await(t, "the metric says which sink waits", func() bool { return slices.Equal(r.held(), []string{down + ": sink"}) })
			failing.set(nil)
			r.awaitSent(down, last)
			await(t, "nothing waits", func() bool { return r.told.Load() == "" && len(r.held()) == 0 })
			if got, want := slices.Sorted(slices.Values(failing.taken())), slices.Sorted(slices.Values(working.taken())); !slices.Equal(got, want) ||
				len(got) != last/10+1 || r.floor() < last-20 {
				t.Errorf("the floor is %d, and the sinks hold\n%q\n%q", r.floor(), got, want)
			}
		})
	}
}

// A sink that hangs in the middle of a batch stops no other one either.
func TestASinkThatHangsStopsNoOther(t *testing.T) {
	hanging, working := &sink{hold: make(chan struct{}), wrote: make(chan struct{}, 16)}, &sink{}
	r := run(t, byOutlet{table: hanging, sinks.KafkaKind: working}, nil, withSinks(file, kafkaSink, tableSink))
	r.window(10)
	<-hanging.wrote
	r.window(20)
	r.awaitSent(sinks.KafkaKind, 20)
	close(hanging.hold)
	r.awaitSent(table, 20)
	check(t, hanging, working.taken()...)
}

// A sink that is added to a running job gets all windows, and the others get nothing again. One that is removed holds no window.
func TestAnAddedSinkGetsAllWindowsAndARemovedOneHoldsNone(t *testing.T) {
	topic, rows := &sink{}, &sink{}
	file := file + "retention: 10ms\n"
	r := run(t, byOutlet{sinks.KafkaKind: topic, table: rows}, nil, file)
	r.window(10)
	r.awaitSent(sinks.KafkaKind, 10)
	r.update(withSinks(file, tableSink, kafkaSink))
	r.window(20)
	r.awaitSent(table, 20)
	r.awaitSent(sinks.KafkaKind, 20)
	want := []string{`-.010 x "n":2,"revision":2,"complete":true`, `.010-.020 x "n":2,"revision":2,"complete":true`}
	check(t, topic, want...)
	check(t, rows, want...)

	r.update(withSinks(file, tableSink))
	r.window(30)
	r.window(40)
	r.advance("a", "y", 5, 45)
	r.awaitSent(table, 40)
	if check(t, topic, want...); r.floor() < 30 || r.State().Generation(r.id).Pending() > 0 {
		t.Errorf("a removed sink holds the floor at %d, or has marks", r.floor())
	}

	rows.set(errors.New("no route"))
	r.advance("a", "z", 5, 45)
	await(t, "the table waits", func() bool { return len(r.held()) == 1 })
	r.update(file)
	await(t, "nothing waits for a sink that is gone", func() bool { return r.told.Load() == "" && len(r.held()) == 0 })
	r.awaitSent(sinks.KafkaKind, 40)
	rows.set(nil)
	r.update(withSinks(file, kafkaSink, tableSink))
	r.awaitSent(table, 40)
	isZ := func(row string) bool { return strings.HasPrefix(row, `-.010 z "n":1,`) }
	if !slices.ContainsFunc(rows.taken(), isZ) || !slices.ContainsFunc(topic.taken(), isZ) {
		t.Errorf("a sink that came back lacks what changed meanwhile:\n%q\n%q", rows.taken(), topic.taken())
	}
}

// A sink that refuses to be opened is counted under the reason for that.
func TestASinkThatFailsToOpenIsCountedUnderItsReason(t *testing.T) {
	for reason, err := range map[string]error{"sink": fmt.Errorf("%w: no column n", emit.ErrShape), "newer_epoch": &emit.EpochError{Epoch: 9<<16 | 2}} {
		refusing := openerFunc(func(context.Context, emit.Spec) (emit.Outlet, error) { return nil, err })
		r := run(t, byOutlet{table: refusing}, nil, withSinks(file, tableSink))
		r.window(10)
		await(t, "the reason is "+reason, func() bool { return slices.Equal(r.held(), []string{table + ": " + reason}) })
	}
}

// paced is an outlet that wants a batch an hour.
type paced struct{ emit.Outlet }

func (paced) MinInterval() time.Duration { return time.Hour }

func TestEachSinkHasItsOwnPace(t *testing.T) {
	slow, fast := &sink{}, &sink{}
	hourly := openerFunc(func(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
		o, err := slow.Open(ctx, spec)
		return paced{o}, err
	})
	r := run(t, byOutlet{table: hourly, sinks.KafkaKind: fast}, nil, withSinks(file, kafkaSink, tableSink))
	r.window(10)
	r.awaitSent(table, 10)
	for end := int64(20); end <= 40; end += 10 {
		r.window(end)
		r.awaitSent(sinks.KafkaKind, end)
	}
	if len(slow.taken()) != 1 || len(fast.taken()) != 4 {
		t.Errorf("the sinks hold %q and %q", slow.taken(), fast.taken())
	}
}
