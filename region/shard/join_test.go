package shard

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// joinRig is a shard with a join of the topics l and r in the regions a and b. It stands in for their workers, and for the feeder.
type joinRig struct {
	testing.TB
	m       *Machine
	job     *plan.Plan
	id      crdt.GenerationID
	index   uint64
	feeds   [4]*batcher.Batcher // by log: a's l and r, then b's
	offsets [4]int64
	fed     map[joinWindow][]string // what the feeder has passed on
}

type joinWindow struct {
	end int64
	key string
}

// joinRecord is a record of a join, or a change of its table.
type joinRecord struct {
	key, time, id, v int64
	deleted          bool
	latest           int64 // of a version: the greatest time of its log so far
}

func joinSource(log int) crdt.Source {
	return crdt.Source{Input: uint16(log % 2), Region: crdt.RegionID("ab"[log/2 : log/2+1]), Topic: "lr"[log%2 : log%2+1]}
}

// newJoinRig applies a job with some further members, which name its join.
func newJoinRig(tb testing.TB, m *Machine, members string) *joinRig {
	second := "unique: id"
	if strings.Contains(members, "lookup") {
		second = "table: true, envelope: debezium"
	}
	file := fmt.Appendf(nil, `{name: j, retention: forever, select: {l: l.v, r: r.v}, %s, sources: [
		{as: l, topic: l, format: json, time: {field: ts, unit: ms}, out_of_orderness: 0s, key: [k], unique: id},
		{as: r, topic: r, format: json, time: {field: ts, unit: ms}, out_of_orderness: 0s, key: [k], %s}]}`, members, second)
	return joinRigOf(tb, m, file)
}

// joinRigOf applies a job file.
func joinRigOf(tb testing.TB, m *Machine, file []byte) *joinRig {
	j, err := job.LoadJob("j", file)
	r := &joinRig{TB: tb, m: m, job: j, id: catalog.GenerationOf(1, 1), fed: map[joinWindow][]string{}}
	r.must(err)
	r.apply(&AddGeneration{ID: r.id, Name: "j", File: file, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	var sources []crdt.SourcePoint
	for i := range r.feeds {
		s := joinSource(i)
		sources = append(sources, crdt.SourcePoint{Source: s, Point: crdt.FirstPoint(s, 0)})
		r.feeds[i] = batcher.New(j, r.id, s.Region, 1)
		_, err := r.feeds[i].Add(s, decode.Layout{}, []crdt.Point{sources[i].Point})
		r.must(err)
	}
	r.apply(&AddSources{r.id, "a", sources[:2]})
	r.apply(&AddSources{r.id, "b", sources[2:]})
	return r
}

func (r *joinRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *joinRig) apply(c Command) {
	r.Helper()
	r.index++
	if res, ok := r.m.Apply(r.index, Encode(c)).(Result); !ok || res.Code != Applied && res.Code != Duplicate {
		r.Fatalf("%T: %+v", c, res)
	}
}

// write takes the next records of a log to the shard, in one Advance.
func (r *joinRig) write(i int, records ...joinRecord) {
	reader, err := r.feeds[i].Reader(joinSource(i))
	r.must(err)
	r.feeds[i].Expire(0, r.m.State().Generation(r.id).Horizon, false)
	for _, x := range records {
		value := fmt.Appendf(nil, `{"k":%d,"ts":%d,"id":%d,"v":%d}`, x.key, x.time, x.id, x.v)
		if table := r.job.Sources()[i%2].Table; table && x.deleted {
			value = fmt.Appendf(nil, `{"op":"d","before":%s,"after":null,"ts_ms":%d}`, value, x.time)
		} else if table {
			value = fmt.Appendf(nil, `{"op":"r","before":null,"after":%s}`, value)
		}
		v, err := reader.Read(&log.Record{Offset: r.offsets[i], Timestamp: log.NoTimestamp, Value: value})
		if r.must(err); v.Outcome == crdt.Invalid {
			r.Fatal(v.Reason)
		}
		r.offsets[i]++
	}
	if a := r.feeds[i].Flush(0); a != nil {
		r.apply(&Advance{*a})
	}
}

func textOf(row *rows.Row) (joinWindow, string) {
	return joinWindow{row.End, string(row.KeyValues[0].AppendKey(nil))}, fmt.Sprintf("%s %s", crdt.ListOf(row.Values...).AppendJSON(nil), row.KeyValues[1].Text())
}

// into returns what notes rows by their window and the key of their records.
func into(got map[joinWindow][]string) func(*rows.Row) error {
	return func(row *rows.Row) error {
		at, text := textOf(row)
		got[at] = append(got[at], text)
		slices.Sort(got[at])
		return nil
	}
}

// feed reads what a feeder reads: the windows that have closed since the last time, and the dirty rows. It returns how many those were.
func (r *joinRig) feed() (dirty int) {
	g, global := r.m.State().Generation(r.id).For(FeederOutlet(1)), r.job.First().Window.Period() == 0
	span := rows.Span{From: g.Outbox.Partial, To: max(g.Spec.Window.LastEnd(g.Partial), g.Outbox.Shown)}
	next := &outbox.Batch{Generation: r.id, N: g.Outbox.Last + 1, To: span.To}
	if global {
		next.To, span.To = outbox.GlobalEnd, crdt.MaxTime
	}
	r.apply(&outbox.For{Outlet: outbox.EncodedName(FeederOutlet(1)), Command: next})
	snap, err := r.m.Snapshot()
	r.must(err)
	defer func() { r.must(snap.Close()) }()
	g = snap.Generation(r.id).For(FeederOutlet(1))
	if span.From < outbox.GlobalEnd {
		maps.DeleteFunc(r.fed, func(at joinWindow, _ []string) bool { return at.end > span.From })
		r.must(snap.Rows(g.StageView, span, into(r.fed)))
	}
	past, err := snap.Sent(g)
	r.must(err)
	defer func() { r.must(past.Close()) }()
	withdraw := func(row *rows.Row) error {
		at, text := textOf(row)
		r.fed[at] = slices.DeleteFunc(r.fed[at], func(s string) bool { return s == text })
		if len(r.fed[at]) == 0 {
			delete(r.fed, at)
		}
		return nil
	}
	r.must(snap.ChangeMarks(g, span.From, func(marks []rows.ChangeMark) error {
		dirty += len(marks)
		return snap.Changes(past, g.StageView, marks, rows.Changes{Withdraw: withdraw, Add: into(r.fed), Settle: func() error { return nil }})
	}))
	r.apply(&FeedDone{Generation: r.id, Edge: 1, N: next.N, Cursor: snap.NewFeed(g).Cursor, Floor: crdt.MinTime})
	return dirty
}

// closeAll moves every log to a time, and feeds. The records that do so have keys of their own.
func (r *joinRig) closeAll(time int64) {
	for i := range r.feeds {
		r.write(i, joinRecord{key: -1 - int64(i), time: time})
	}
	r.feed()
}

// values returns the values of the fed rows of the windows above a horizon, each with its window and key.
func (r *joinRig) values(horizon int64) (list []string) {
	for at, rows := range r.fed {
		key, _, _ := crdt.CutKey([]byte(at.key))
		for _, row := range rows {
			if values, _, _ := strings.Cut(row, " "); key.Int() >= 0 && at.end > horizon {
				list = append(list, fmt.Sprint(at.end, " ", key.Int(), " ", values))
			}
		}
	}
	return slices.Sorted(slices.Values(list))
}

// counted returns the records that count, by input: none is late or a repeat.
func counted(j *plan.Plan, logs [4][]joinRecord) (inputs [2][]joinRecord) {
	seen := map[[4]int64]bool{}
	for i, records := range logs {
		latest := int64(0)
		for _, x := range records {
			name := [4]int64{int64(i % 2), x.key, x.time, x.id}
			late := j.First().Window.Period() > 0 && j.First().Window.NextEnd(x.time)+j.First().Lateness <= latest
			latest = max(latest, x.time)
			if j.Sources()[i%2].Table {
				x.latest = latest
			} else if late || seen[name] {
				continue
			}
			seen[name], inputs[i%2] = true, append(inputs[i%2], x)
		}
	}
	return inputs
}

// asOf returns the row that some versions of one log give at a time, which none of them is after.
func asOf(versions []joinRecord, time int64) []joinRecord {
	newest := 0
	for i, v := range versions {
		if !v.deleted && (versions[newest].deleted || v.time >= versions[newest].time) {
			newest = i
		}
	}
	last := versions[newest]
	for _, v := range versions[newest:] {
		if v.time >= versions[newest].time || v.latest <= time {
			last = v
		}
	}
	if last.deleted {
		return nil
	}
	return []joinRecord{last}
}

// expectedJoin is joinRig.values for a left lookup or another join that is full, from the logs alone.
func expectedJoin(j *plan.Plan, logs [4][]joinRecord, horizon int64) (list []string) {
	join, end, inputs := j.First().Body.(*plan.Select).Join, j.First().Window.NextEnd, counted(j, logs)
	add := func(time, key int64, l, r any) {
		if end(time) > horizon {
			list = append(list, fmt.Sprintf("%d %d [%v,%v]", end(time), key, l, r))
		}
	}
	matched := map[joinRecord]bool{}
	for _, l := range inputs[0] {
		partners := slices.DeleteFunc(slices.Clone(inputs[1]), func(r joinRecord) bool {
			return r.key != l.key || join.Kind == plan.InWindow && end(l.time) != end(r.time) || join.Kind == plan.Lookup && r.time > l.time ||
				join.Kind == plan.Interval && (r.time < l.time+join.Low || r.time > l.time+join.High)
		})
		if join.Kind == plan.Lookup && len(partners) > 0 {
			partners = asOf(partners, l.time)
		}
		for _, r := range partners {
			matched[r] = true
			add(max(l.time, r.time), l.key, l.v, r.v)
		}
		if len(partners) == 0 {
			add(l.time+max(join.High, 0), l.key, l.v, "null")
		}
	}
	for _, r := range inputs[1] {
		if !matched[r] && join.Kind != plan.Lookup {
			add(r.time+max(-join.Low, 0), r.key, "null", r.v)
		}
	}
	return slices.Sorted(slices.Values(list))
}

// anyLogs returns logs that are mostly in the order of time. A table's keys each belong to one region; an event may be in both.
func anyLogs(rng *rand.Rand, table bool) (logs [4][]joinRecord) {
	for v := range int64(100) {
		i := rng.IntN(len(logs))
		x := joinRecord{key: rng.Int64N(4), time: 8000 + (v/2-[]int64{0, 0, 0, 1, 5, 14}[rng.IntN(6)])*500, id: v, v: v, deleted: rng.IntN(5) == 0}
		if table && i%2 == 1 {
			i = 1 + 2*int(x.key%2)
		} else if rng.IntN(6) == 0 {
			repeat := x
			repeat.v += 1000
			logs[i^2] = append(logs[i^2], repeat)
		}
		logs[i] = append(logs[i], x)
	}
	return logs
}

// play takes logs to a shard in random batches, feeds now and then, and raises the horizon behind the feeder. Some logs go idle, so the
// shard's watermark runs ahead of their records.
func (r *joinRig) play(rng *rand.Rand, logs [4][]joinRecord, highest int64) (dirty int) {
	for slices.ContainsFunc(logs[:], func(l []joinRecord) bool { return len(l) > 0 }) {
		i := rng.IntN(len(logs))
		n := rng.IntN(min(len(logs[i]), 8) + 1)
		r.write(i, logs[i][:n]...)
		logs[i] = logs[i][n:]
		if p, _ := r.feeds[i].Point(joinSource(i)); rng.IntN(2) == 0 {
			r.apply(&Idle{Generation: r.id, Sources: []SourceMark{{joinSource(i), p.Mark()}}, Idle: true})
		}
		if rng.IntN(3) == 0 {
			dirty += r.feed()
		}
		if sent := r.m.State().Generation(r.id).For(FeederOutlet(1)).Outbox.Sent(); sent > 0 && highest > 0 && rng.IntN(4) == 0 {
			r.apply(&Horizon{r.id, min(sent, highest)})
		}
	}
	r.closeAll(60_000)
	return dirty
}

func TestNewWindowsAndDirtyRowsAddUpToTheJoinOfTheLogs(t *testing.T) {
	long.Test(t, "it plays many histories")
	joins := []string{"join: {type: full}, window: {tumbling: 2s}", "join: {type: full}, window: {global: true}", "join: {type: left, lookup: r}",
		"join: {type: full, between: [0s, 2500ms]}", "join: {type: full, between: [-3s, 1500ms]}", "join: {type: full, between: [-4s, -500ms]}"}
	dirty := map[string]int{}
	for seed := range 48 {
		rng, members := rand.New(rand.NewPCG(uint64(seed), 0)), joins[seed%len(joins)]
		logs, horizon := anyLogs(rng, strings.Contains(members, "lookup")), int64(0)
		if !strings.Contains(members, "global") {
			horizon, members = rng.Int64N(20_000), members+[]string{"", ", allowed_lateness: 4s"}[seed/len(joins)%2]
		}
		var fed [2]map[joinWindow][]string
		for i := range fed {
			r := newJoinRig(t, openMachine(t, twoRegions(), vfs.NewMem()), members)
			dirty[members] += r.play(rng, logs, horizon)
			closeMachine(t, r.m)
			if got, want := r.values(horizon), expectedJoin(r.job, logs, horizon); !slices.Equal(got, want) {
				t.Fatalf("seed %d, %s, above %d:\n got %q\nwant %q", seed, members, horizon, got, want)
			}
			maps.DeleteFunc(r.fed, func(at joinWindow, _ []string) bool { return at.end <= horizon })
			fed[i] = r.fed
		}
		if !maps.EqualFunc(fed[0], fed[1], slices.Equal) {
			t.Fatalf("seed %d, %s: the names of rows depend on batches:\n%v\n%v", seed, members, fed[0], fed[1])
		}
	}
	for members, n := range dirty {
		if n == 0 {
			t.Errorf("%s: no row was ever dirty", members)
		}
	}
}

// idleTable returns a lookup whose table has been silent, and whose events of key 1 at some times were fed.
func idleTable(t *testing.T, times ...int64) *joinRig {
	r := newJoinRig(t, openMachine(t, twoRegions(), vfs.NewMem()), "join: {type: left, lookup: r}")
	t.Cleanup(func() { closeMachine(t, r.m) })
	for _, time := range times {
		r.write(0, joinRecord{key: 1, time: time, v: time})
	}
	r.write(0, joinRecord{key: -1, time: slices.Max(times) + 2000})
	for i := 1; i < len(r.feeds); i++ {
		r.apply(&Idle{Generation: r.id, Sources: []SourceMark{{joinSource(i), crdt.FirstPoint(joinSource(i), 0).Mark()}}, Idle: true})
	}
	r.feed()
	return r
}

func TestALateSnapshotCorrectsTheEventsFromItsTimeOn(t *testing.T) {
	r := idleTable(t, 4999, 5000, 9000)
	if got, want := r.values(0), []string{"10000 1 [9000,null]", "5000 1 [4999,null]", "6000 1 [5000,null]"}; !slices.Equal(got, want) {
		t.Fatalf("before the snapshot: %q", got)
	}
	r.write(1, joinRecord{key: 1, time: 5000, v: 7})
	if dirty := r.feed(); dirty != 1 {
		t.Errorf("%d dirty rows", dirty)
	}
	if got, want := r.values(0), []string{"10000 1 [9000,7]", "5000 1 [4999,null]", "6000 1 [5000,7]"}; !slices.Equal(got, want) {
		t.Errorf("after the snapshot: %q", got)
	}
}

func TestAVersionFromLongAgoIsOneMark(t *testing.T) {
	const later = 1000 * (outbox.MaxDirty + 10)
	r := idleTable(t, 1000, 5000, later)
	r.write(1, joinRecord{key: 1, time: 2500, v: 7}, joinRecord{key: 2, time: 2500})
	if box := r.m.State().Generation(r.id).For(FeederOutlet(1)).Outbox; box.Pending != 2 || box.Sent() != 2999 {
		t.Errorf("%d dirty rows, and the cursor at %d", box.Pending, box.Partial)
	}
	r.feed()
	if got, want := r.values(0), []string{"2000 1 [1000,null]", "6000 1 [5000,7]", fmt.Sprintf("%d 1 [%d,7]", later+1000, later)}; !slices.Equal(got, want) {
		t.Errorf("rows: %q", got)
	}
}
