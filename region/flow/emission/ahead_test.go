package emission

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

const appendsFile = `{name: counts, select: {n: v}, retention: 1h,
	sources: [{topic: events, format: json, time: {field: ts, unit: ms}, out_of_orderness: 5s, columns: {v: int}}],
	emit: {from: every-region, sinks: [{kafka: {topic: out, form: append}}]}}`

func (b *stagedBench) wantValues(when, want string) {
	b.t.Helper()
	if got := b.values(); got != want {
		b.t.Errorf("%s the sink gets %q, want %q", when, got, want)
	}
}

// setIdle lets time go on without a region's sources.
func (m *machine) setIdle(region crdt.RegionID) {
	for _, s := range sourcesOf(m.j, region) {
		p, _ := m.State().Generation(m.id).Point(s.Source)
		_, err := m.Propose(m.t.Context(), &shard.Idle{Generation: m.id, Idle: true, Sources: []shard.SourceMark{{Source: s.Source, Mark: p.Mark()}}})
		if err != nil {
			m.t.Fatal(err)
		}
	}
}

func (b *stagedBench) floor() int64 {
	snap, err := b.Snapshot()
	if err != nil {
		b.t.Fatal(err)
	}
	floor, err := snap.Floor(snap.Generation(b.id))
	if err = errors.Join(err, snap.Close()); err != nil {
		b.t.Fatal(err)
	}
	return floor
}

func TestSelectedRowsAreAppendedOnceAheadOfTheWatermark(t *testing.T) {
	const day = 24 * 3600 * 1000
	b := newStagedBench(t, appendsFile)
	here := newWorker(t, b.id, b.j, "a")
	there := newWorker(t, b.id, b.j, "b")
	b.must(here(day, 0, 0, 1))
	b.wantValues("of a first record", "1")

	b.must(here(day, 0, 0, 2))
	b.forget()
	b.wantValues("after a restart", "2")

	b.must(&shard.Reach{Unreachable: []crdt.RegionID{"b"}})
	b.must(here(day+1, 0, 0, 3))
	b.must(here(2*day, 0, 0, 4))
	b.wantValues("without the other region", "3 4")

	b.must(&shard.Reach{})
	b.must(there(10, 0, 0, 5))
	b.wantValues("when that is back", "5")
	if floor := b.floor(); floor >= 10 {
		t.Errorf("the floor %d has passed a source that is behind", floor)
	}

	b.must(there(3*day, 0, 0, 6))
	b.wantValues("when the windows close", "6")
	if floor := b.floor(); floor <= day {
		t.Errorf("the floor %d frees nothing", floor)
	}
}

// An outlet that is opened without an epoch drops flat rows, and would still commit their cursor.
func TestAJoiningRegionKeepsItsRowsUntilItHasAnEpoch(t *testing.T) {
	b := newStagedBench(t, appendsFile)
	b.must(&ownedlog.Rejoin{Revision: b.State().Ownership().Revision, As: 4, Incarnation: 4})
	b.must(newWorker(t, b.id, b.j, "b")(9000, 0, 0, 1))

	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that the wait ends at once
	st, g := b.State(), b.generation()
	err := b.runner.step(ctx, st, g, b.runner.observe(st, g).decide())
	if why := b.runner.e.reasons.of(b.runner.outletID); b.runner.outlet.IsOpen() || why != errNoEpoch.Error() {
		t.Fatalf("under epoch %v the outlet is open: %v, and waits because %q: %v", st.Epoch(), b.runner.outlet.IsOpen(), why, err)
	}

	b.change(election.Command{Kind: election.Promise, Epoch: election.EpochOf(3, 2)})
	b.wantValues("with an epoch", "1")
}

func TestABacklogBelowTheCursorRepeatsNoAppendedRow(t *testing.T) {
	long.Test(t, "it needs much data")
	b := newStagedBench(t, appendsFile)
	b.must(newWorker(t, b.id, b.j, "a")(9000, 0, 0, 1))
	b.wantValues("of a first record", "1")

	feed := batcher.New(b.j, b.id, "b", 1)
	s := sourcesOf(b.j, "b")[0]
	if _, err := feed.Add(s.Source, decode.Layout{}, []crdt.Point{s.Point}); err != nil {
		t.Fatal(err)
	}
	reader, err := feed.Reader(s.Source)
	if err != nil {
		t.Fatal(err)
	}
	const backlog = outbox.MaxDirty + 1
	for i := range int64(backlog) {
		if _, err := reader.Read(&log.Record{Offset: i, Timestamp: log.NoTimestamp, Value: fmt.Appendf(nil, `{"ts":%d,"v":2}`, i/10)}); err != nil {
			t.Fatal(err)
		}
		if i%4096 == 0 {
			b.must(&shard.Advance{Advance: *feed.Flush(0)})
		}
	}
	if got := b.values(); strings.Count(got, "2") != backlog || strings.Contains(got, "1") {
		t.Errorf("the sink gets %d of %d rows, and %d again", strings.Count(got, "2"), backlog, strings.Count(got, "1"))
	}
}

func TestNoHorizonTakesASelectedRowBeforeItIsSent(t *testing.T) {
	const day = 24 * 3600 * 1000
	b := newStagedBench(t, appendsFile)
	here := newWorker(t, b.id, b.j, "a")
	there := newWorker(t, b.id, b.j, "b")
	b.must(here(3*day, 0, 0, 1))
	b.setIdle("b")
	b.wantValues("of a first record", "1")
	b.must(&shard.Horizon{Generation: b.id, H: day})

	old := there(10, 0, 0, 2)
	old.Expiry = nil // as from a peer
	b.must(old)
	b.must(&shard.Horizon{Generation: b.id, H: 2 * day})
	b.wantValues("of a record below the horizon", "2")

	b.must(&shard.Horizon{Generation: b.id, H: 2 * day})
	if g := b.State().Generation(b.id); g.Horizon != 2*day || g.Expired != 0 {
		t.Errorf("once it is sent the horizon is %d, and %d records have expired", g.Horizon, g.Expired)
	}
}
