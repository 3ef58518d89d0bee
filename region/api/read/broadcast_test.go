package read

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/redact"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func watcher(keys ...string) *watch {
	w := newWatch(nil, nil, view{}, &segment{after: crdt.MinTime, upTo: crdt.MaxTime}, nil)
	for _, k := range keys {
		w.segment.keys = append(w.segment.keys, []byte(k))
	}
	return w
}

func testBroadcast(ws ...*watch) *broadcast {
	f := &broadcast{pace: new(pace.Bucket), spec: new(plan.Stage)}
	f.watching.all, f.watching.broad = map[*watch]struct{}{}, map[*watch]struct{}{}
	f.watching.keyed = map[string]map[*watch]struct{}{}
	for _, w := range ws {
		f.add(w)
	}
	return f
}

// A change goes to the watchers of its key.
func TestAChangeGoesOnlyToTheWatchersOfItsKey(t *testing.T) {
	x, y, all := watcher("x"), watcher("y", "z"), watcher()
	f := testBroadcast(x, y, all)
	f.tell(t.Context(), &changes{rows: []*rows.Row{{Key: []byte("x")}, {Key: []byte("q")}, {Key: []byte("x"), End: 1}}})
	if len(x.mu.queue) != 1 || x.mu.rows != 2 || len(y.mu.queue) != 0 || all.mu.rows != 3 {
		t.Errorf("x has %d, y %d, all %d", x.mu.rows, y.mu.rows, all.mu.rows)
	}
	if f.remove(x) || f.remove(y) || !f.remove(all) || len(f.watching.keyed) != 0 {
		t.Errorf("left behind: %v", f.watching.keyed)
	}
}

// However many watchers there are, a node serves them no faster than its pace. Neither a broadcast with thousands of watchers nor
// one with a long message holds up another.
func TestWatchersAreToldAtAPace(t *testing.T) {
	for name, many := range map[string]int{"many": 1, "long": 10_000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				busy, quiet := testBroadcast(), testBroadcast()
				quiet.pace = busy.pace
				for range 10_000 / many * 2 {
					busy.add(watcher("x"))
				}
				for range 20 {
					quiet.add(watcher("y"))
				}
				begun, took := time.Now(), make(chan time.Duration)
				go func() {
					busy.tell(t.Context(), &changes{rows: slices.Repeat([]*rows.Row{{Key: []byte("x")}}, many)})
					took <- time.Since(begun)
				}()
				for range 10 {
					<-time.After(10 * time.Millisecond)
					asked := time.Now()
					quiet.tell(t.Context(), &changes{rows: []*rows.Row{{Key: []byte("y")}}})
					if d, most := time.Since(asked), 20*(perMessage+perRow)*3; d > most {
						t.Errorf("20 watchers of a quiet broadcast are told within %v, want %v", d, most)
					}
				}
				all := time.Duration(10_000/many*2)*(perMessage+time.Duration(many)*perRow) + 200*(perMessage+perRow)
				if d := <-took; d < all-atOnce-turn || d > all+turn {
					t.Errorf("all are told within %v, want %v", d, all)
				}
			})
		})
	}
}

// A message that all watchers get unchanged is encoded once. A watcher that has to retract a row gets its own message.
func TestWatchersShareAMessage(t *testing.T) {
	var sent [3]any
	ws := make([]*watch, len(sent))
	for i := range ws {
		ws[i] = watcher("x")
		ws[i].server = New(Options{Bounds: limit.NewSet(), Registerer: prometheus.NewRegistry()})
		ws[i].segment.spec = plan.NewStage(plan.Stage{Body: &plan.Windows{}})
		ws[i].segment.from, ws[i].segment.to = crdt.MinTime, crdt.MaxTime
		ws[i].send = func(m any) error { sent[i] = m; return nil }
	}
	f := testBroadcast(ws...)
	say := func(r *rows.Row) {
		f.tell(t.Context(), &changes{g: emptyStage(), state: &watershedv1.ShardState{Shard: 3}, rows: []*rows.Row{r}})
		for _, w := range ws {
			if err := w.flush(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	say(&rows.Row{Key: []byte("x"), Revision: 7})
	first, ok := sent[0].(*encoded)
	if !ok {
		t.Fatalf("a %T is sent", sent[0])
	}
	for i, m := range sent {
		if m != first {
			t.Errorf("watcher %d is sent a message of its own", i)
		}
	}
	if m := decodeSent(t, first); len(m.GetRows()) != 1 || m.GetRows()[0].GetRevision() != 7 || m.GetRows()[0].GetShard() != 3 {
		t.Errorf("sent: %v", m)
	}
	say(&rows.Row{Key: []byte("x"), Revision: 8, Hidden: true})
	if gone, _ := sent[0].(*watershedv1.WatchResponse); len(gone.GetRows()) != 1 || !gone.GetRows()[0].GetRetracted() {
		t.Errorf("sent of a row that is gone: %v", sent[0])
	}
}

func TestWatchersWithOneClearanceShareARedactedMessage(t *testing.T) {
	state := &watershedv1.ShardState{Points: []*watershedv1.SourcePoint{{Offset: 5, Chain: []byte("hash")}}}
	whole, err := (&changes{state: state, rows: []*rows.Row{{Key: []byte("x"), Revision: 7}}}).message(false)
	if err != nil {
		t.Fatal(err)
	}
	first, _, _ := RedactStates(redact.Clearance{Level: redact.Results}, whole)
	second, _, _ := RedactStates(redact.Clearance{Level: redact.Results}, whole)
	if first != second || &first.(*encoded).rows[0] != &whole.rows[0] {
		t.Error("a watcher gets a copy of its own")
	}
	for m, hash := range map[any]string{whole: "hash", first: ""} {
		got := decodeSent(t, m)
		if p := got.GetShard().GetPoints()[0]; got.GetRows()[0].GetRevision() != 7 || p.GetOffset() != 5 || string(p.GetChain()) != hash {
			t.Errorf("got %v, want the hash %q", got, hash)
		}
	}
}

// decodeSent returns a message of a watch as its client gets it.
func decodeSent(t *testing.T, sent any) *watershedv1.WatchResponse {
	t.Helper()
	m := &watershedv1.WatchResponse{}
	data, err := Codec().Marshal(sent)
	if err == nil {
		err = proto.Unmarshal(data.Materialize(), m)
	}
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// A replica that was behind gets the leader's state instead of commands. Its watchers read all rows: otherwise they would
// never hear of the changes in between.
func TestWatchersHearOfAStateFromElsewhere(t *testing.T) {
	f := testBroadcast(watcher())
	f.generation = catalog.GenerationOf(1, 1)
	f.observe(shard.Change{Generation: catalog.GenerationOf(1, 2), Whole: true})
	if f.mu.all || f.mu.look {
		t.Error("a change of another generation is looked at")
	}
	if f.observe(shard.Change{Restored: true}); !f.mu.all {
		t.Error("not all rows are looked at")
	}
}

// A watcher that does not read holds no more than its limit, and then has to read all rows.
func TestAWatcherThatFallsBehindHoldsABound(t *testing.T) {
	w := watcher()
	f := testBroadcast(w)
	many := make([]*rows.Row, 1000)
	for i := range many {
		many[i] = &rows.Row{Key: fmt.Append(nil, i)}
	}
	for i := range 100 {
		f.tell(t.Context(), &changes{rows: many})
		if w.mu.rows > maxQueued {
			t.Fatalf("%d rows wait after %d changes", w.mu.rows, i+1)
		}
	}
	if !w.mu.all || len(w.mu.queue) != 0 {
		t.Errorf("it goes on with a part: %d of %d", w.mu.rows, maxQueued)
	}
}

// The cost of sending a change does not depend on how many watch other keys.
func TestWatchersOfOtherKeysCostNothing(t *testing.T) {
	f := testBroadcast()
	for i := range 10_000 {
		f.add(watcher(fmt.Sprint(i)))
	}
	n := 0
	for _, a := range f.audiences(&changes{rows: []*rows.Row{{Key: []byte("5")}}}) {
		n += len(a.of)
	}
	if n != 1 {
		t.Errorf("%d watchers are told", n)
	}
}

// BenchmarkTellingAWatcher measures the cost of one more watcher of a key at each change, up to the stream: with a message
// that all share, and with its own.
func BenchmarkTellingAWatcher(b *testing.B) {
	for name, apart := range map[string]bool{"shared": false, "own": true} {
		b.Run(name, func(b *testing.B) {
			w := watcher("x")
			w.server = New(Options{Bounds: limit.NewSet(), Registerer: prometheus.NewRegistry()})
			w.segment.spec, w.segment.from, w.segment.to = plan.NewStage(plan.Stage{Body: &plan.Windows{}}), crdt.MinTime, crdt.MaxTime
			w.send = func(m any) error {
				_, err := Codec().Marshal(m)
				return err
			}
			row := &rows.Row{Key: []byte("x"), KeyValues: []crdt.Value{crdt.Text("x")}, Values: []crdt.Value{crdt.Int(7), crdt.Text("note")}}
			state := &watershedv1.ShardState{Shard: 3}
			for p := range int32(8) { // partitions: points are most of a message
				state.Points = append(state.Points, apivalue.Point(crdt.Source{Topic: "rides", Region: "us-east", Partition: p}, crdt.Point{Offset: 1 << 20}))
			}
			t := &changes{g: emptyStage(), state: state, rows: []*rows.Row{row}}
			b.ReportAllocs()
			for b.Loop() {
				if apart {
					t = &changes{g: t.g, state: t.state, rows: t.rows}
				}
				w.enqueue(t)
				if err := w.flush(b.Context()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func emptyStage() *shard.StageView {
	empty := plan.New(plan.Plan{Stages: []*plan.Stage{{Body: &plan.Windows{}}}})
	return (&shard.Generation{Plan: empty}).First()
}
