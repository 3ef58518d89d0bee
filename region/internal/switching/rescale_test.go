package switching

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// rescaleIn returns the View of a job with three stages, all of whose shards are ready for the next phase.
func rescaleIn(t *testing.T, phase registry.Phase) View {
	j := parseFile(t, `stages: {
  a: {sources: [{topic: t, format: json, time: {field: ts, unit: ms}, idle_after: 30s, key: [k], aggregates: {n: count()}}], window: {tumbling: 1s}},
  b: {sources: [{stage: a, key: [n], aggregates: {m: count()}}]}},
  sources: [{stage: b, aggregates: {most: max(m)}}]`)
	l := registry.PlainLineage("toy", v1)
	l.Generations = append(l.Generations, registry.Generation{ID: v2, Number: 2, Rate: registry.Unlimited, Start: crdt.MinTime})
	l.Rescale = &registry.Rescale{From: v1, To: v2, FromShards: keyspace.ShardRange{First: 1, Count: 2}, ToShards: keyspace.AllShards(4), Phase: phase,
		Stop: registry.Stop{Offsets: readUpTo(10)}}
	x := Extent{Read: readUpTo(10), Senders: []uint32{1, 2}, WholeFrom: crdt.MinTime}
	return View{Lineage: l, Generations: []Generation{{l.Generations[0], x, j, l.Rescale.FromShards}, {l.Generations[1], x, j, l.Rescale.ToShards}}}
}

func TestARescaleGoesOnOnlyWhenBothGenerationsAreAtRest(t *testing.T) {
	type change = func(r *registry.Rescale, from, to *Generation)
	ready := func(*registry.Rescale, *Generation, *Generation) {}
	waits := func(_ *registry.Rescale, _, to *Generation) { to.WaitsFor = "a sink" }
	passed := func(_ *registry.Rescale, _, to *Generation) { to.Read = readUpTo(11) }
	for _, c := range []struct {
		name     string
		phase    registry.Phase
		change   change // before each survey; they are a second apart
		surveys  int
		next     registry.Phase
		mentions string
	}{
		{"caught up", registry.Copying, ready, 1, registry.Pausing, ""},
		{"held up", registry.Copying, waits, 5, registry.Copying, "a sink"},
		{"paused", registry.Copying, func(_ *registry.Rescale, from, _ *Generation) { from.Rate = 0 }, 5, registry.Copying, "resumed"},
		{"a lower watermark", registry.Copying, func(_ *registry.Rescale, _, to *Generation) { to.Due = -1 }, 5, registry.Copying, "idle"},
		{"a third attempt", registry.Copying, func(r *registry.Rescale, _, _ *Generation) { r.Attempt = 2 }, 20, registry.Pausing, ""},
		{"a replay that lacks records", registry.Copying, func(r *registry.Rescale, _, to *Generation) { r.ToShards.Count, to.WholeFrom = 1, 5 },
			1, registry.Cancelled, "no longer"},
		{"flushed", registry.Pausing, ready, 1, registry.Aligning, ""},
		{"a survey for each stage", registry.Aligning, ready, 3, registry.HandingOver, ""},
		{"a late batch", registry.Aligning, passed, 1, registry.Aligning, ""},
		{"a later time", registry.Aligning, func(_ *registry.Rescale, from, _ *Generation) { from.Times = []registry.StopTimes{{}} }, 1, registry.Aligning, ""},
		{"a backlog", registry.Aligning, func(_ *registry.Rescale, from, _ *Generation) {
			from.Unread, from.WaitsFor = max(cmp.Or(from.Unread, 21)-1, 1), "records"
		}, 25, registry.Copying, "records"},
		{"handed over", registry.HandingOver, ready, 2, registry.Switched, ""},
		{"a batch during the handover", registry.HandingOver, passed, 1, registry.Copying, "workers"},
		{"a slow sink", registry.HandingOver, waits, 5, registry.Copying, "a sink"},
		{"a flip", registry.HandingOver, func(_ *registry.Rescale, from, _ *Generation) { from.Senders = nil }, 5, registry.Copying, "owner"},
		{"switched", registry.Switched, ready, 1, registry.Done, ""},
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
	for phase, want := range map[registry.Phase]registry.Phase{
		registry.Copying: registry.Copying, registry.Aligning: registry.Copying, registry.HandingOver: registry.Switched, registry.Switched: registry.Switched,
	} {
		r := NewRescaler(rescaleIn(t, phase).Lineage, time.Time{}).TakeOver(time.Time{}).Rescale
		if r.Phase != want || r.Forced != (phase == registry.HandingOver) {
			t.Errorf("%v becomes %+v", phase, r)
		}
	}
}

func TestSinksDoNotWaitOutALongAttemptForARegionThatDoesNotAnswer(t *testing.T) {
	for phase, givesUp := range map[registry.Phase]bool{registry.Aligning: false, registry.HandingOver: true, registry.Switched: false} {
		l := rescaleIn(t, phase).Lineage
		l.Rescale.Attempt = 5
		next, due := NewRescaler(l, time.Unix(0, 0)).Unanswered("region b", time.Unix(1, 0))
		if got := due && next.Rescale.Phase == registry.Copying; got != givesUp {
			t.Errorf("%v becomes %+v, due %v", phase, next.Rescale, due)
		}
	}
}

func TestOnlyAnswersOfAllRegionsShowThatNoSwitchStands(t *testing.T) {
	v, began, now := rescaleIn(t, registry.Copying), time.Unix(1000, 0), time.Unix(1005, 0)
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
		phase  registry.Phase
		change func(from, to *Generation) // before each survey
		want   time.Duration
	}{
		{"a source hangs", registry.Aligning, func(from, to *Generation) { to.Unread, from.Computing = 3, true }, longestStall},
		{"a repair hangs", registry.Aligning, func(_, _ *Generation) {}, longestStall},
		{"a sink hangs", registry.HandingOver, func(from, _ *Generation) { from.Batches = 7 }, longestStall},
		{"records are read", registry.Aligning, func(_, to *Generation) { to.Unread = cmp.Or(to.Unread, 100) - 1 }, longestPause},
		{"stages are fed", registry.Aligning, func(_, to *Generation) { to.Computing = true }, longestPause},
		{"rows are written", registry.HandingOver, func(from, _ *Generation) { from.Batches++ }, longestPause},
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
