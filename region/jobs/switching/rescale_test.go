package switching

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// rescaleIn returns the View of a job with three stages, all of whose shards are ready for the next phase.
func rescaleIn(t *testing.T, phase catalog.Phase) View {
	j := parseFile(t, `stages: {
  a: {sources: [{topic: t, format: json, time: {field: ts, unit: ms}, idle_after: 30s, key: [k], aggregates: {n: count()}}], window: {tumbling: 1s}},
  b: {sources: [{stage: a, key: [n], aggregates: {m: count()}}]}},
  sources: [{stage: b, aggregates: {most: max(m)}}]`)
	l := catalog.PlainLineage("toy", v1)
	l.Generations = append(l.Generations, catalog.Generation{ID: v2, Number: 2, Rate: catalog.Unlimited, Start: crdt.MinTime})
	l.Rescale = &catalog.Rescale{From: v1, To: v2, FromShards: keyspace.ShardRange{First: 1, Count: 2}, ToShards: keyspace.AllShards(4), Phase: phase,
		Stop: catalog.Stop{Offsets: readUpTo(10)}}
	x := Extent{Read: readUpTo(10), Senders: []uint32{1, 2}, WholeFrom: crdt.MinTime}
	return View{Lineage: l, Generations: []Generation{{l.Generations[0], x, j, l.Rescale.FromShards}, {l.Generations[1], x, j, l.Rescale.ToShards}}}
}

func TestARescaleGoesOnOnlyWhenBothGenerationsAreAtRest(t *testing.T) {
	type change = func(r *catalog.Rescale, from, to *Generation)
	ready := func(*catalog.Rescale, *Generation, *Generation) {}
	waits := func(_ *catalog.Rescale, _, to *Generation) { to.WaitsFor = "a sink" }
	passed := func(_ *catalog.Rescale, _, to *Generation) { to.Read = readUpTo(11) }
	for _, c := range []struct {
		name     string
		phase    catalog.Phase
		change   change // before each survey; they are a second apart
		surveys  int
		next     catalog.Phase
		mentions string
	}{
		{"caught up", catalog.Copying, ready, 1, catalog.Pausing, ""},
		{"held up", catalog.Copying, waits, 5, catalog.Copying, "a sink"},
		{"paused", catalog.Copying, func(_ *catalog.Rescale, from, _ *Generation) { from.Rate = 0 }, 5, catalog.Copying, "resumed"},
		{"a lower watermark", catalog.Copying, func(_ *catalog.Rescale, _, to *Generation) { to.Due = -1 }, 5, catalog.Copying, "idle"},
		{"a third attempt", catalog.Copying, func(r *catalog.Rescale, _, _ *Generation) { r.Attempt = 2 }, 20, catalog.Pausing, ""},
		{"a replay that lacks records", catalog.Copying, func(r *catalog.Rescale, _, to *Generation) { r.ToShards.Count, to.WholeFrom = 1, 5 },
			1, catalog.Cancelled, "no longer"},
		{"flushed", catalog.Pausing, ready, 1, catalog.Aligning, ""},
		{"a survey for each stage", catalog.Aligning, ready, 3, catalog.HandingOver, ""},
		{"a late batch", catalog.Aligning, passed, 1, catalog.Aligning, ""},
		{"a later time", catalog.Aligning, func(_ *catalog.Rescale, from, _ *Generation) { from.Times = []catalog.StopTimes{{}} }, 1, catalog.Aligning, ""},
		{"a backlog", catalog.Aligning, func(_ *catalog.Rescale, from, _ *Generation) {
			from.Unread, from.WaitsFor = max(cmp.Or(from.Unread, 21)-1, 1), "records"
		}, 25, catalog.Copying, "records"},
		{"handed over", catalog.HandingOver, ready, 2, catalog.Switched, ""},
		{"a batch during the handover", catalog.HandingOver, passed, 1, catalog.Copying, "workers"},
		{"a slow sink", catalog.HandingOver, waits, 5, catalog.Copying, "a sink"},
		{"a flip", catalog.HandingOver, func(_ *catalog.Rescale, from, _ *Generation) { from.Senders = nil }, 5, catalog.Copying, "owner"},
		{"switched", catalog.Switched, ready, 1, catalog.Done, ""},
	} {
		v := rescaleIn(t, c.phase)
		x := NewRescaler(v.Lineage, time.Unix(0, 0))
		next, surveys := v.Lineage, 0
		for due := false; !due && surveys < 100; {
			surveys++
			c.change(v.Lineage.Rescale, &v.Generations[0], &v.Generations[1])
			next, due = x.Step(v, "", time.Unix(int64(surveys), 0))
		}
		if r := next.Rescale; surveys != c.surveys || r.Phase != c.next || !strings.Contains(r.WaitsFor+r.Failure, c.mentions) {
			t.Errorf("%s: %+v after %d surveys, want %v after %d", c.name, r, surveys, c.next, c.surveys)
		}
	}
}

func TestANewOwnerFinishesARescaleThatMayHaveSwitched(t *testing.T) {
	for phase, want := range map[catalog.Phase]catalog.Phase{
		catalog.Copying: catalog.Copying, catalog.Aligning: catalog.Copying, catalog.HandingOver: catalog.Switched, catalog.Switched: catalog.Switched,
	} {
		r := NewRescaler(rescaleIn(t, phase).Lineage, time.Time{}).TakeOver(time.Time{}).Rescale
		if r.Phase != want || r.Forced != (phase == catalog.HandingOver) {
			t.Errorf("%v becomes %+v", phase, r)
		}
	}
}

func TestSinksDoNotWaitOutALongAttemptForARegionThatDoesNotAnswer(t *testing.T) {
	for phase, givesUp := range map[catalog.Phase]bool{catalog.Aligning: false, catalog.HandingOver: true, catalog.Switched: false} {
		l := rescaleIn(t, phase).Lineage
		l.Rescale.Attempt = 5
		next, due := NewRescaler(l, time.Unix(0, 0)).Unanswered("region b", time.Unix(1, 0))
		if got := due && next.Rescale.Phase == catalog.Copying; got != givesUp {
			t.Errorf("%v becomes %+v, due %v", phase, next.Rescale, due)
		}
	}
}

func TestOnlyAnswersOfAllRegionsShowThatNoSwitchStands(t *testing.T) {
	v, began, now := rescaleIn(t, catalog.Copying), time.Unix(1000, 0), time.Unix(1005, 0)
	v.Lineage.Rescale.WaitsFor = "a sink"
	if next, _ := NewRescaler(v.Lineage, began).Unanswered("region b", now); next.Rescale.Unswitched {
		t.Error("a silent region is taken not to have switched")
	}
	next, due := NewRescaler(v.Lineage, began).Step(v, "a sink", now)
	if !due || !next.Rescale.Unswitched {
		t.Fatalf("fenced writers are not told: %+v, due %v", next.Rescale, due)
	}
	x := NewRescaler(next, began)
	if _, due := x.Step(v, "a sink", now); due {
		t.Error("they are told twice")
	}
	if next, _ := x.Step(v, "", now); !next.Rescale.Stopped() || next.Rescale.Unswitched {
		t.Errorf("they would ignore the fence of the next attempt: %+v", next.Rescale)
	}
}

func TestALaterAttemptLastsLongerOnlyWhileItMakesProgress(t *testing.T) {
	for _, c := range []struct {
		name   string
		phase  catalog.Phase
		change func(from, to *Generation) // before each survey
		want   time.Duration
	}{
		{"a source hangs", catalog.Aligning, func(from, to *Generation) { to.Unread, from.Computing = 3, true }, longestStall},
		{"a repair hangs", catalog.Aligning, func(_, _ *Generation) {}, longestStall},
		{"a sink hangs", catalog.HandingOver, func(from, _ *Generation) { from.Batches = 7 }, longestStall},
		{"records are read", catalog.Aligning, func(_, to *Generation) { to.Unread = cmp.Or(to.Unread, 100) - 1 }, longestPause},
		{"stages are fed", catalog.Aligning, func(_, to *Generation) { to.Computing = true }, longestPause},
		{"rows are written", catalog.HandingOver, func(from, _ *Generation) { from.Batches++ }, longestPause},
	} {
		v, began := rescaleIn(t, c.phase), time.Unix(0, 0)
		v.Lineage.Rescale.Attempt, v.Generations[0].WaitsFor = 9, c.name
		x := NewRescaler(v.Lineage, began)
		for paused := time.Duration(0); paused <= c.want; paused += time.Second {
			c.change(&v.Generations[0], &v.Generations[1])
			next, due := x.Step(v, "", began.Add(paused))
			if resumed := due && !next.Rescale.Stopped(); resumed != (paused == c.want) {
				t.Errorf("%s: resumed is %v after %v", c.name, resumed, paused)
			}
		}
	}
}
