package relay

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// The first stages of the tests. Their rows have the key k, and the values g and v.
const (
	aggregating = `{sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {g: last(g), v: last(v)}}], window: {tumbling: 1m}}`
	collecting  = `{sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {g: last(g), v: "collect(v, 9)"}}], window: {tumbling: 1m}}`
	selecting   = `{sources: [{topic: t, format: json, time: ts, key: [k]}], select: {g: g, v: v}}`
)

// chain is a job of two stages.
type chain struct{ *plan.Plan }

func newChain(t enginetest.Failer, first, rest string) chain {
	return chain{enginetest.ParseJob(t, fmt.Sprintf("{name: a, retention: forever, stages: {in: %s}, %s}", first, rest))}
}

func (c chain) relay(from keyspace.ShardID, shards int) *Relay {
	return New(c.Plan, c.Last().Edges[0], from, shards)
}

// minuteRow returns a row of the first stage, in the window that ends after that many minutes.
func minuteRow(minute int64, k string, g, v crdt.Value) *rows.Row {
	end := minute * 60_000
	return &rows.Row{Start: end - 60_000, End: end, Time: end - 1, Key: crdt.Text(k).AppendKey(nil), KeyValues: []crdt.Value{crdt.Text(k)},
		Values: []crdt.Value{g, v}}
}

// rowsOf returns the rows that the slots of some relays make, each as its end in seconds, the members of its key but `row`, and its values.
func (c chain) rowsOf(t *testing.T, relays ...*Relay) (out []string) {
	var slots []crdt.Delta
	for _, r := range relays {
		for _, shard := range keyspace.Shards(len(r.added.of)) {
			for _, d := range r.Drain(shard) {
				if of := keyspace.ShardOf(c.Last().Keys().ShardKey(d.Slot.Key), len(r.added.of)); of != shard {
					t.Errorf("shard %d gets a slot of shard %d", shard, of)
				}
				slots = append(slots, d)
			}
		}
	}
	slices.SortFunc(slots, func(a, b crdt.Delta) int { return crdt.CompareSlots(a.Slot, b.Slot) })
	err := rows.NewMaker(c.Last()).Rows(rows.Everything(), rows.NewSorted(slots), func(r *rows.Row) error {
		values := slices.Concat(r.KeyValues[:len(c.Last().Inputs[0].Key)], r.Values)
		out = append(out, fmt.Sprintf("%d%s", r.End/1000, crdt.ListOf(values...).AppendJSON(nil)))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(slices.Values(out))
}

func TestARelayGivesTheSameRowsHoweverItsInputIsSharded(t *testing.T) {
	x, y := crdt.Text("x"), crdt.Text("y")
	plain := []*rows.Row{minuteRow(1, "b", x, crdt.Int(5)), minuteRow(1, "a", x, crdt.Int(5)), minuteRow(1, "c", y, crdt.Float(0.5)),
		minuteRow(2, "a", x, crdt.Int(1))}
	listed := []*rows.Row{minuteRow(1, "a", x, crdt.ListOf(crdt.Int(7), crdt.Int(3))), minuteRow(1, "b", x, crdt.Null())}
	for _, c := range []struct {
		first, rest string
		input       []*rows.Row
		want        string
	}{
		{aggregating, `sources: [{stage: in, where: "v > 0.7", key: [g], aggregates: {n: count(), s: sum(v)}}]`, plain, `120["x",1,1] 60["x",2,10]`},
		{aggregating, `sources: [{stage: in, aggregates: {s: sum(v), at: max(window_end)}}], window: {hopping: 2m, every: 1m}`, plain,
			`120[11.5,"1970-01-01T00:02:00.000Z"] 180[1,"1970-01-01T00:02:00.000Z"] 60[10.5,"1970-01-01T00:01:00.000Z"]`},
		{aggregating, `sources: [{stage: in, aggregates: {top: "topn(row(k == 'a', k), v, 1)", f: first(k), l: last(k)}}], window: {tumbling: 1h}`,
			plain, `3600[[[true,"a"]],"a","a"]`},
		{aggregating, `sources: [{stage: in, where: "k == 'c' or k == 'b'", aggregates: {f: first(g == 'x'), l: last(g == 'x')}}]`, plain, `60[true,false]`},
		{aggregating, `sources: [{stage: in, where: "k == 'a'"}], select: {from: window_start}`, plain,
			`120["1970-01-01T00:01:00.000Z"] 60["1970-01-01T00:00:00.000Z"]`},
		{collecting, `sources: [{stage: in, explode: v, key: [g]}], select: {place: $rank, v: v}`, listed, `60["x",1,7] 60["x",2,3]`},
		{collecting, `sources: [{stage: in, explode: v, aggregates: {f: first(v), l: last(v)}}]`, listed, `60[7,3]`},
	} {
		j := newChain(t, c.first, c.rest)
		for shards := 1; shards <= 3; shards++ {
			var relays []*Relay
			for _, from := range keyspace.Shards(shards) {
				relays = append(relays, j.relay(from, shards))
			}
			for i, row := range c.input {
				relays[i%shards].Add(row)
			}
			if got := strings.Join(j.rowsOf(t, relays...), " "); got != c.want {
				t.Errorf("%s\nover %d shards gives %s, want %s", c.rest, shards, got, c.want)
			}
		}
	}
}

// selectedRow returns a row of a select, in the second that ends at end.
func selectedRow(end, time int64, k, name string) *rows.Row {
	return &rows.Row{Start: end - 1000, End: end, Time: time, Key: record.AppendName(crdt.Text(k).AppendKey(nil), []byte(name)),
		KeyValues: []crdt.Value{crdt.Text(k), crdt.Text(name)}, Values: []crdt.Value{crdt.Null(), crdt.Int(1)}}
}

func TestARowStaysInItsWindowUnlessTheNextStageHasItsOwn(t *testing.T) {
	for window, want := range map[string]string{"": "9[1]", ", window: {tumbling: 1s}": "3[1]"} {
		j := newChain(t, selecting, "sources: [{stage: in, aggregates: {n: count()}}]"+window)
		r := j.relay(0, 1)
		r.Add(selectedRow(9000, 2500, "a", "pair"))
		if got := strings.Join(j.rowsOf(t, r), " "); got != want {
			t.Errorf("with %q it gives %s, want %s", window, got, want)
		}
	}
}

func TestSelectedRowsOfOneNameStayApartUnderAnotherKey(t *testing.T) {
	j := newChain(t, selecting, "sources: [{stage: in}], select: {from: k, was: row}")
	r := j.relay(0, 1)
	r.Add(selectedRow(1000, 1, "a", "id"))
	r.Add(selectedRow(1000, 1, "b", "id"))
	if got, want := strings.Join(j.rowsOf(t, r), " "), `1["a","id"] 1["b","id"]`; got != want {
		t.Errorf("it gives %s, want %s", got, want)
	}
}

func TestARowForWhichAnExpressionFailsIsLeftOutAndNamed(t *testing.T) {
	j := newChain(t, aggregating, "sources: [{stage: in, aggregates: {n: count(), s: sum(v)}}]")
	r, told := j.relay(0, 1), ""
	r.LeftOut = func(row *rows.Row, why string) { told += row.KeyValues[0].Text() + ": " + why }
	r.Add(minuteRow(1, "good", crdt.Null(), crdt.Int(2)))
	r.Add(minuteRow(1, "bad", crdt.Null(), crdt.Text("two")))
	if got := strings.Join(j.rowsOf(t, r), " "); got != "60[1,2]" || !strings.HasPrefix(told, "bad: ") || !strings.Contains(told, "text") {
		t.Errorf("it gives %s, and tells %q", got, told)
	}
}

// fedSlots are the slots of a later stage, by time and key.
type fedSlots map[string]string

// take applies what a relay of one shard has gathered, as a shard does.
func (f fedSlots) take(t *testing.T, r *Relay) {
	name := func(d crdt.Delta) string { return fmt.Sprintf("%d %x", d.Slot.Time, d.Slot.Key) }
	for _, d := range r.DrainWithdrawn(0) {
		if f[name(d)] == string(d.Cell) {
			delete(f, name(d))
			continue
		}
		cell, err := crdt.DecodeCell([]byte(f[name(d)]))
		if err == nil {
			err = cell.Subtract(d.Cell)
		}
		if err != nil {
			t.Fatal(err)
		}
		f[name(d)] = string(cell.AppendTo(nil))
	}
	for _, d := range r.Drain(0) {
		if held, ok := f[name(d)]; ok {
			var err error
			d.Cell, err = crdt.MergeCells(nil, []byte(held), d.Cell)
			if err != nil {
				t.Fatal(err)
			}
		}
		f[name(d)] = string(d.Cell)
	}
}

func TestDifferencesGiveTheBytesThatAllRowsGive(t *testing.T) {
	values := []crdt.Value{crdt.Null(), crdt.Int(0), crdt.Int(3), crdt.Int(-1 << 62), crdt.Float(0.1), crdt.Float(3), crdt.Float(1e100),
		crdt.DecimalOf(15, 1), crdt.DecimalOf(-125, 3), crdt.Text("no number")}
	for _, rest := range []string{
		`sources: [{stage: in, key: [g], aggregates: {n: count(), c: count(v), s: sum(v), a: avg(v), d: stddev(v), q: "quantile(v, 0.5)"}}], window: {global: true}`,
		`sources: [{stage: in, aggregates: {s: {of: sum(v), where: "g > 0"}}}]`,
		`sources: [{stage: in, where: "g > 0", key: [g]}], select: {v: v}`,
	} {
		j, random := newChain(t, aggregating, rest), rand.New(rand.NewPCG(1, 2))
		r, input, fed := j.relay(0, 1), make([]*rows.Row, 12), fedSlots{}
		if !r.Subtracts() {
			t.Fatalf("%s can't subtract", rest)
		}
		for round := range 300 {
			changed := random.Perm(len(input))[:random.IntN(6)]
			for _, i := range changed {
				if input[i] != nil {
					r.Withdraw(input[i])
				}
			}
			for _, i := range changed {
				if input[i] = nil; random.IntN(4) > 0 {
					input[i] = minuteRow(int64(1+i%2), fmt.Sprint(i), crdt.Int(random.Int64N(3)), values[random.IntN(len(values))])
					r.Add(input[i])
				}
			}
			r.Settle()
			fed.take(t, r)
			whole, want := j.relay(0, 1), fedSlots{}
			for _, row := range input {
				if row != nil {
					whole.Add(row)
				}
			}
			if want.take(t, whole); !maps.Equal(fed, want) {
				t.Fatalf("%s\nround %d leaves\n%q, want\n%q", rest, round, fed, want)
			}
		}
	}
}

func TestAChangeThatTheNextStageDoesNotReadGivesNothing(t *testing.T) {
	r := newChain(t, aggregating, `sources: [{stage: in, aggregates: {top: "topn(k, v, 3)"}}]`).relay(0, 1)
	r.Withdraw(minuteRow(1, "a", crdt.Int(1), crdt.Int(5)))
	r.Add(minuteRow(1, "a", crdt.Int(2), crdt.Int(5)))
	r.Settle()
	if more, less := r.Drain(0), r.DrainWithdrawn(0); r.Subtracts() || more != nil || less != nil || r.Size() != 0 {
		t.Errorf("it adds %v and withdraws %v", more, less)
	}
}

func BenchmarkRelay(b *testing.B) {
	for name, rest := range map[string]string{
		"sum":    `sources: [{stage: in, key: [g], aggregates: {s: sum(v)}}]`,
		"topn":   `sources: [{stage: in, aggregates: {top: "topn(row(k, v), v, 1, 'ties')"}}]`,
		"select": `sources: [{stage: in, key: [k]}], select: {g: g, v: v}`,
	} {
		b.Run(name, func(b *testing.B) {
			r, input := newChain(b, aggregating, rest).relay(0, 4), make([]*rows.Row, 1<<14)
			for i := range input {
				input[i] = minuteRow(1, fmt.Sprint(i), crdt.Int(int64(i%100)), crdt.Int(int64(i*7919%len(input))))
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				r.Add(input[i%len(input)])
				for shard := keyspace.ShardID(0); shard < 4 && (i+1)%len(input) == 0; shard++ {
					r.Drain(shard)
				}
			}
		})
	}
}
