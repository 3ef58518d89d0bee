package fold_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/operator"
	"github.com/watershed-db/watershed/processor/plan"
)

const (
	bound       = 300
	forgetAfter = 2500
)

func testJob(t *testing.T) *plan.Plan {
	t.Helper()
	j, err := job.LoadJob("job.yaml", fmt.Appendf(nil, `
name: sums
sources:
  - {topic: in, format: json, time: {field: ts, unit: ms}, out_of_orderness: %dms, key: [k], takes: {n: int}}
fold: {call: p.sum, version: 1, gives: {what: text}, forget_after: %dms}
`, bound, forgetAfter))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// key is a key as the function under test sees it.
type key struct {
	sum     int64
	touched int64
	timers  map[string]int64
	rows    []fold.Row
}

// call is the function: everything that it gives depends on the order of all that came before. It reports whether it takes the event.
func (k *key) call(timer string, n, time, now int64) bool {
	if timer == "" {
		k.touched = now
	}
	if n == 13 {
		return false
	}
	k.sum = (k.sum*31 + n + int64(len(timer))) % 1_000_003
	k.rows = append(k.rows, fold.Row{Time: now, Values: crdt.AppendValues(nil, crdt.Text(fmt.Sprint(timer, n, time, now > time, k.sum)))})
	switch {
	case timer == "again" && k.sum%4 != 0:
		k.timers[timer] = time + 400
	case n%7 == 1:
		k.timers["again"] = time + n
	case n%7 == 2:
		k.timers["far"] = time + 40*n
	case n == 50:
		k.sum = 0
		clear(k.timers)
	}
	return true
}

// fire fires the first timer, if it is due by a time.
func (k *key) fire(upto int64) bool {
	names := slices.SortedFunc(maps.Keys(k.timers), func(a, b string) int { return cmp.Or(cmp.Compare(k.timers[a], k.timers[b]), cmp.Compare(a, b)) })
	if len(names) == 0 || max(k.timers[names[0]], k.touched) > upto {
		return false
	}
	at := k.timers[names[0]]
	delete(k.timers, names[0])
	return k.call(names[0], 0, at, max(at, k.touched))
}

// sdk keeps the contract, stops early when it likes, and loses calls.
type sdk struct {
	rng      *rand.Rand
	lost     bool
	kills    int64  // an event of this value never gets an answer
	deadly   string // nor does a timer of this name
	isolator fold.CrashIsolator
	taken    int
}

func (s *sdk) CallFold(_ context.Context, j *plan.Plan, parts []fold.Part) (replies []fold.Reply, err error) {
	s.lost = !s.lost && s.rng.IntN(10) == 0
	if s.lost {
		return nil, fold.ErrNoAnswer
	}
	left, value, taken := 1+s.rng.IntN(20), make([]crdt.Value, 1), 0
	for _, p := range parts {
		k, r := key{timers: map[string]int64{}, touched: p.Touched}, fold.Reply{}
		k.sum, _ = strconv.ParseInt(string(p.State), 10, 64)
		for _, t := range p.Timers {
			k.timers[t.Name] = t.At
		}
		for ; left > 0; left-- {
			upto := p.End - 1
			if r.Taken < len(p.Events) {
				upto = p.Events[r.Taken].Place
			}
			if at, set := k.timers[s.deadly]; set && max(at, k.touched) <= upto && at == slices.Min(slices.Collect(maps.Values(k.timers))) {
				return nil, fold.ErrNoAnswer
			}
			if r.Taken == len(p.Events) {
				if !k.fire(p.End - 1) {
					break
				}
			} else if e := &p.Events[r.Taken]; !k.fire(e.Place) {
				if err := j.Fold.Values(e, value); err != nil {
					return nil, err
				}
				if s.kills != 0 && value[0].Int() == s.kills {
					return nil, fold.ErrNoAnswer
				}
				r.Taken++
				if !k.call("", value[0].Int(), e.Time, e.Place) {
					r.Refusals = append(r.Refusals, fold.Refusal{Event: e, Reason: "thirteen"})
				}
			}
		}
		r.Rows = k.rows
		if k.sum != 0 {
			r.State = strconv.AppendInt(nil, k.sum, 10)
		}
		for name, at := range k.timers {
			r.Timers = append(r.Timers, fold.Timer{Name: name, At: at})
		}
		if replies, taken = append(replies, r), taken+r.Taken; left == 0 {
			break
		}
	}
	s.taken += taken
	return replies, nil
}

// Try implements fold.CrashIsolator.
func (s *sdk) Try(ctx context.Context, j *plan.Plan, c fold.Case) (replies []fold.Reply, err error) {
	for range 2 { // it never loses two calls in a row
		if replies, err = s.CallFold(ctx, j, []fold.Part{c.Suspect}); err == nil {
			return replies, nil
		}
	}
	return nil, fold.ErrProved
}

type record struct {
	partition              int
	offset, time, n, place int64
	key                    string
}

// logs draws the records of three partitions, some of them far out of order.
func logs(rng *rand.Rand) (all [3][]record) {
	for p := range all {
		now, watermark := int64(0), int64(crdt.MinTime)
		for offset := range int64(rng.IntN(80)) {
			now += []int64{0, 50, 100, 200, 1500}[rng.IntN(5)]
			r := record{partition: p, offset: offset, time: now - []int64{0, 0, 0, 200, 2000}[rng.IntN(5)], n: 1 + rng.Int64N(60), key: fmt.Sprint("k", rng.IntN(4))}
			r.place, watermark = max(r.time, watermark), max(watermark, r.time-bound)
			all[p] = append(all[p], r)
		}
	}
	return all
}

// byHand applies the function to each key's records, in one go.
func byHand(all []record, end int64) (rows []string) {
	slices.SortFunc(all, func(a, b record) int {
		return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.place, b.place), cmp.Compare(a.time, b.time), a.partition-b.partition, int(a.offset-b.offset))
	})
	k := key{timers: map[string]int64{}}
	for i, r := range all {
		for k.fire(r.place) {
		}
		k.call("", r.n, r.time, r.place)
		last := i+1 == len(all) || all[i+1].key != r.key
		if last || all[i+1].place >= r.place+forgetAfter {
			for k.fire(min(r.place+forgetAfter, end) - 1) {
			}
			numbers := map[int64]int{}
			for _, row := range k.rows {
				values, _ := crdt.DecodeValues(nil, row.Values)
				rows = append(rows, fmt.Sprint(r.key, " ", row.Time, numbers[row.Time], " ", values[0].Text()))
				numbers[row.Time]++
			}
			k = key{timers: map[string]int64{}}
		}
	}
	slices.Sort(rows)
	return rows
}

// shard takes records through the real operator, and folds in steps.
type shard struct {
	t         *testing.T
	job       *plan.Plan
	sdk       *sdk
	operators []*operator.Operator
	slots     []crdt.Delta
	done      fold.Progress
	held      map[string][]byte
	rows      []string
	refusals  []fold.Refusal
}

func newShard(t *testing.T, rng *rand.Rand) *shard {
	s := &shard{t: t, job: testJob(t), sdk: &sdk{rng: rng}, done: fold.Start(), held: map[string][]byte{}}
	for p := range int32(3) {
		source := crdt.Source{Region: "here", Topic: "in", Partition: p}
		o, err := operator.New(s.job.First(), source, decode.Layout{}, crdt.FirstPoint(source, 0))
		s.check(err)
		s.operators = append(s.operators, o)
	}
	return s
}

func (s *shard) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shard) take(records ...record) {
	b := batch.New(s.job.First().Schema())
	for _, r := range records {
		o := s.operators[r.partition]
		d, err := o.Judge(&log.Record{Offset: r.offset, Timestamp: log.NoTimestamp, Value: fmt.Appendf(nil, `{"ts":%d,"k":%q,"n":%d}`, r.time, r.key, r.n)})
		if s.check(err); d.Outcome != crdt.Counted {
			s.t.Fatalf("%+v is %v: %s", r, d.Outcome, d.Reason)
		}
		o.AddTo(b)
	}
	s.slots = append(s.slots, b.Drain()...)
}

func (s *shard) step(end int64) error {
	if end <= s.done.End {
		return nil
	}
	points := crdt.Frontier{}
	for _, o := range s.operators {
		points[o.Source()] = o.Point()
	}
	step := &fold.Step{From: s.done, To: s.done.To(points, end)}
	for _, d := range s.slots {
		if d.Slot.Time > s.done.Needs(step.To) {
			s.check(step.Add(d.Slot.Key, d.Cell))
		}
	}
	read := func(key string) (h fold.Held) {
		if b := s.held[key]; b != nil {
			r := &wire.Reader{B: b}
			h.Read(r)
			s.check(r.Done())
		}
		return h
	}
	for key := range s.held {
		if h := read(key); h.Due(forgetAfter) < end {
			step.Due([]byte(key))
		}
	}
	work := step.Work()
	for _, w := range work {
		w.Held = read(string(w.Key))
	}
	if err := (&fold.Folder{Job: s.job, Functions: s.sdk, CrashIsolator: s.sdk.isolator}).Fold(context.Background(), work, end); err != nil {
		return err
	}
	for _, w := range work {
		s.held[string(w.Key)] = w.Append(nil)
		if w.Empty() {
			delete(s.held, string(w.Key))
		}
		s.refusals = append(s.refusals, w.Refusals...)
		for _, row := range w.Rows {
			r, err := row.Decode(s.job)
			s.check(err)
			s.rows = append(s.rows, fmt.Sprint(r.KeyValues[0].Text(), " ", r.End, r.Values[0].Int(), " ", r.Values[1].Text()))
		}
	}
	s.done = step.To
	return nil
}

// play brings the records in a random order of partitions, with steps in between that time does not pass the first waited partitions for.
func (s *shard) play(rng *rand.Rand, rest [3][]record, waited int, end int64) {
	for len(rest[0])+len(rest[1])+len(rest[2]) > 0 {
		p := rng.IntN(3)
		n := rng.IntN(min(len(rest[p]), 12) + 1)
		s.take(rest[p][:n]...)
		rest[p] = rest[p][n:]
		watermark := int64(crdt.MaxTime)
		for _, o := range s.operators[:waited] {
			watermark = min(watermark, o.Point().Watermark)
		}
		if watermark > crdt.MinTime && rng.IntN(2) == 0 {
			s.check(s.step(watermark - rng.Int64N(2)*rng.Int64N(1000)))
		}
	}
	s.check(s.step(end))
	slices.Sort(s.rows)
}

func TestRowsDoNotDependOnHowStepsAreCut(t *testing.T) {
	rows := 0
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		all, s := logs(rng), newShard(t, rng)
		const end = 200_000
		s.play(rng, all, 3, end)
		if want := byHand(slices.Concat(all[:]...), end); !slices.Equal(s.rows, want) {
			t.Fatalf("seed %d: rows\n%s\nwant\n%s", seed, strings.Join(s.rows, "\n"), strings.Join(want, "\n"))
		}
		if len(s.held) > 0 {
			t.Fatalf("seed %d: %d keys are never forgotten", seed, len(s.held))
		}
		rows += len(s.rows)
	}
	if rows < 30_000 {
		t.Fatalf("only %d rows were compared", rows)
	}
}

func TestEventsBehindTheWatermarkAreFoldedOnce(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 1))
		all, s := logs(rng), newShard(t, rng)
		s.play(rng, all, 1, 200_000)
		if want := len(slices.Concat(all[:]...)); s.sdk.taken != want {
			t.Fatalf("seed %d: %d events were folded of %d", seed, s.sdk.taken, want)
		}
		names := map[string]bool{}
		for _, row := range s.rows {
			name := strings.Join(strings.Fields(row)[:3], " ")
			if names[name] {
				t.Fatalf("seed %d: two rows are called %s", seed, name)
			}
			names[name] = true
		}
	}
}

func TestAnEventWithoutAnAnswerIsNamed(t *testing.T) {
	s := newShard(t, rand.New(rand.NewPCG(1, 2)))
	s.sdk.kills = 99
	for offset := range int64(200) {
		s.take(record{offset: offset, time: offset, key: "k", n: 3 + 96*(offset/150)})
	}
	err := s.step(1000)
	if !errors.Is(err, fold.ErrNoAnswer) || !strings.Contains(err.Error(), `here/in/0 offset 150, of the key {"k":"k"}`) || s.sdk.taken != 150 {
		t.Fatalf("after %d events: %v", s.sdk.taken, err)
	}
}

// An event that ends the processor is as one that the function refuses, whatever timers fire around it.
func TestOnlyWhatEndsTheProcessorIsPassedOver(t *testing.T) {
	passed := map[bool]int{}
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 2))
		all, s := logs(rng), newShard(t, rng)
		s.sdk.kills, s.sdk.isolator = 13, s.sdk
		if seed%2 == 1 {
			s.sdk.deadly = "far"
		}
		s.play(rng, all, 3, 200_000)
		if want := byHand(slices.Concat(all[:]...), 200_000); seed%2 == 0 && !slices.Equal(s.rows, want) {
			t.Fatalf("seed %d: %d rows, want %d", seed, len(s.rows), len(want))
		}
		for _, r := range s.refusals {
			passed[r.Event != nil]++
			withDeadly := func(x fold.Refusal) bool { return x.Timer == "far" && x.Time == r.Time }
			if r.Event == nil && !slices.ContainsFunc(s.refusals, withDeadly) || r.Event != nil && all[r.Event.Source.Partition][r.Event.Offset].n != 13 {
				t.Fatalf("seed %d: %v", seed, r)
			}
		}
	}
	if passed[true] < 100 || passed[false] < 100 {
		t.Errorf("only %d events and %d timers were passed over", passed[true], passed[false])
	}
}

type fixed []fold.Reply

func (f fixed) CallFold(context.Context, *plan.Plan, []fold.Part) ([]fold.Reply, error) {
	return f, nil
}

func TestRubbishIsNoAnswer(t *testing.T) {
	for name, replies := range map[string]fixed{
		"nothing":                 {},
		"too many keys":           {{Taken: 1}, {}},
		"no progress":             {{}},
		"too many events":         {{Taken: 2}},
		"too much state":          {{Taken: 1, State: make([]byte, fold.MaxState+1)}},
		"a timer that is passed":  {{Taken: 1, Rows: []fold.Row{{Time: 200}}, Timers: []fold.Timer{{"a", 99}}}},
		"a timer after all times": {{Taken: 1, Timers: []fold.Timer{{"a", fold.LastTime + 1}}}},
		"a timer twice":           {{Taken: 1, Timers: []fold.Timer{{"a", 2000}, {"a", 3000}}}},
		"a timer without a name":  {{Taken: 1, Timers: []fold.Timer{{"", 2000}}}},
		"a row before its event":  {{Taken: 1, Rows: []fold.Row{{Time: 99}}}},
		"a row after the step":    {{Taken: 1, Rows: []fold.Row{{Time: 1000}}}},
		"rows out of order":       {{Taken: 1, Rows: []fold.Row{{Time: 200}, {Time: 100}}}},
	} {
		w := &fold.Work{Key: crdt.Text("k").AppendKey(nil), Events: []crdt.Event{{Order: crdt.Order{Time: 100, Source: &crdt.Source{}}, Place: 100}}}
		err := (&fold.Folder{Job: testJob(t), Functions: replies}).Fold(context.Background(), []*fold.Work{w}, 1000)
		if !errors.Is(err, fold.ErrNoAnswer) || len(w.Events) != 1 || !w.Empty() || len(w.Rows) > 0 {
			t.Errorf("%s: %v, and the work is %+v", name, err, w)
		}
	}
}

// foldOne folds an event at the time 100, with a fixed reply.
func foldOne(j *plan.Plan, reply fold.Reply, end int64) (warnings []string, err error) {
	w := &fold.Work{Key: crdt.Text("k").AppendKey(nil), Events: []crdt.Event{{Order: crdt.Order{Time: 100, Source: &crdt.Source{}}, Place: 100}}}
	f := &fold.Folder{Job: j, Functions: fixed{reply}, Warn: func(w string) { warnings = append(warnings, w) }}
	err = f.Fold(context.Background(), []*fold.Work{w}, end)
	return warnings, err
}

func TestATimerBeyondForgetAfterIsWarnedOf(t *testing.T) {
	for at, want := range map[int64]int{100 + forgetAfter - 1: 0, 100 + forgetAfter: 1} {
		warnings, err := foldOne(testJob(t), fold.Reply{Taken: 1, Timers: []fold.Timer{{"due", at}}}, 1000)
		if err != nil || len(warnings) != want || want > 0 && !strings.HasPrefix(warnings[0], `p.sum: the timer "due" is set beyond fold.forget_after`) {
			t.Errorf("a timer at %d: %q, %v", at, warnings, err)
		}
	}
}
