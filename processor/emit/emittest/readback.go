package emittest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// ReadBack returns what a target holds of the windows that end after a time, and what it expects of some rows.
func ReadBack(t testing.TB, opener emit.Opener, spec emit.Spec, after int64, rows ...rows.Row) (held []emit.Held, _ []emit.Expected, _ error) {
	target, err := opener.(emit.Readable).Read(t.Context(), spec)
	if err != nil {
		return nil, nil, err
	}
	defer target.Close()
	err = target.Scan(t.Context(), after, func(h *emit.Held) error {
		kept := *h
		kept.Row = *h.Clone()
		held = append(held, kept)
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	expected, err := target.Expect(t.Context(), rows)
	return held, expected, err
}

// Verdicts is what a repair makes of a target, in numbers of rows.
type Verdicts struct {
	Equal, Different, Missing int
	Excused                   int // the target is right to lack them
	Stale, Guessed            int // only the target has them, under a key that is sure or is not
}

// Compare checks how the highest versions in a target differ from some rows.
func Compare(t testing.TB, opener emit.Opener, spec emit.Spec, want Verdicts, wanted ...rows.Row) {
	t.Helper()
	held, expected, err := ReadBack(t, opener, spec, crdt.MinTime, wanted...)
	if err != nil {
		t.Fatal(err)
	}
	name := func(r rows.Row) string { return fmt.Sprintf("%d %d %q", r.Start, r.End, r.Key) }
	current := map[string]emit.Held{}
	for _, h := range held {
		if h.Revision >= current[name(h.Row)].Revision {
			current[name(h.Row)] = h
		}
	}
	maps.DeleteFunc(current, func(_ string, h emit.Held) bool { return h.Hidden })
	var got Verdicts
	for i, row := range wanted {
		switch h, there := current[name(row)]; {
		case (!there || h.Displaced) && expected[i].Kept:
			got.Missing++
		case !there || h.Displaced:
			got.Excused++
		case h.Sum != 0 && h.Sum == expected[i].Sum && h.Complete == row.Complete:
			got.Equal++
		default:
			got.Different++
		}
		delete(current, name(row))
	}
	for _, h := range current {
		if h.Guessed {
			got.Guessed++
		} else {
			got.Stale++
		}
	}
	if got != want {
		t.Errorf("the rows are %+v, want %+v; only the target has %.500s", got, want, fmt.Sprint(lists.SortedKeys(current)))
	}
}

var readBackTests = []test{
	{"rows are read back with their ranks", readsRanks},
	{"values and keys of every type are read back", readsTypes},
	{"a select and its sweeps are read back", readsSelects},
	{"a target is read in pages, beside its writer", readsPages},
}

// RunReadBack runs the part of the contract that reads back. It needs no Target.Read.
func RunReadBack(t *testing.T, kind string, s Sink) { run(t, kind, s, readBackTests) }

func (c *contract) needsReadable() {
	if _, ok := c.Opener().(emit.Readable); !ok {
		c.Skip("the sink can't be read")
	}
}

func readsRanks(c *contract) {
	c.needsReadable()
	rows := []Row{version(0, "x", 2), version(0, "stale", 1), version(11, "y", 3)}
	rows[2].Complete = false
	Compare(c, c.Opener(), c.spec, Verdicts{Missing: 3}, typed(rows)...)

	foreign, neighbour := c.spec, Successor(c.spec, c.spec.Stage)
	foreign.Generation[14]++
	neighbour.Shard++
	c.must(c.send(c.open(foreign), "1", version(11, "foreign", 1)))
	c.must(c.send(c.open(c.spec), "1", version(0, "x", 1), version(0, "gone", 1), rows[0], rows[1], retraction(0, "gone", 2)))
	c.must(c.send(c.open(neighbour), "1", rows[2]))
	Compare(c, c.Opener(), neighbour, Verdicts{Equal: 3}, typed(rows)...)

	rows[0].Revision += emit.Correction // which is no difference
	rows[1].K = "new"
	rows[2].Note += "!"
	Compare(c, c.Opener(), c.spec, Verdicts{Equal: 1, Different: 1, Missing: 1, Stale: 1}, typed(rows)...)

	held, _, err := ReadBack(c, c.Opener(), c.spec, rows[0].End)
	c.must(err)
	for _, h := range held {
		if h.End != rows[2].End || h.Epoch != epoch || h.Revision != 3 || h.Complete || h.Guessed {
			c.Errorf("after the first window the target has %+v, want %+v", h, rows[2])
		}
	}
	if len(held) == 0 {
		c.Error("after the first window the target has nothing")
	}
}

// specOf returns the contract's spec for another job.
func (c *contract) specOf(body string) emit.Spec {
	j, err := job.LoadJob("contract.yaml", fmt.Appendf(nil, "name: contract\n%s\nemit: {sinks: [%s]}", body, c.Target.Sink))
	c.must(err)
	spec := c.spec
	spec.Stage, spec.Sinks = j.Last(), j.Emit.Sinks
	return spec
}

func withKey(row rows.Row, key ...crdt.Value) rows.Row {
	row.Key, row.KeyValues = nil, key
	for _, v := range key {
		row.Key = v.AppendKey(row.Key)
	}
	return row
}

// fillNulls replaces the nulls in the keys of rows.
func fillNulls(rows []rows.Row, members ...crdt.Value) {
	for r, row := range rows {
		for i, v := range row.KeyValues {
			if v.IsNull() {
				row.KeyValues[i] = members[i]
			}
		}
		rows[r] = withKey(row, row.KeyValues...)
	}
}

func readsTypes(c *contract) {
	c.needsReadable()
	spec := c.specOf(`sources: [{topic: events, format: json, time: ts,
  key: {a: a, d: "decimal(d, 2)", f: float(f), t: timestamp(t), s: string(s), b: "b > 1"},
  aggregates: {any: last(x), total: sum(x), mean: avg(x), money: "sum(decimal(x, 2))", at: max(timestamp(t)), top: "topn(x, x, 2)"}}]
window: {global: true, every: 1s}`)
	null, at := crdt.Null(), crdt.Text("2024-01-01T23:50:00.120Z")
	values := []crdt.Value{crdt.Text("7"), crdt.Float(1e21), crdt.Float(1.0 / 3), Decimal("-1.50"), at, crdt.ListOf(crdt.Text("a]"), crdt.Int(2))}
	global := rows.Row{Start: crdt.MinTime, End: crdt.MaxTime, Revision: 1, Values: values}
	rows := []rows.Row{
		withKey(global, crdt.Int(7), Decimal("-12.50"), crdt.Float(0.1), at, crdt.Text("7"), crdt.Bool(true)),
		withKey(global, crdt.Text("a:\"b\\,}\n日本"), Decimal("3.00"), crdt.Float(1e-9), null, crdt.Text(""), crdt.Bool(false)),
		withKey(global, Decimal("12345678901234567890123"), null, crdt.Float(1e20), null, crdt.Text("null"), null),
		withKey(global, crdt.Bool(true), null, crdt.Int(2), null, null, null),
		withKey(global, crdt.Float(2.5), null, null, null, null, null),
		withKey(global, null, null, null, null, null, null),
	}
	if c.Flat {
		c.must(Send(c, c.Opener(), spec, "0", rows...))
		Compare(c, c.Opener(), spec, Verdicts{Equal: 1, Excused: len(rows) - 1}, rows...)
		fillNulls(rows, crdt.Text("null"), Decimal("0.00"), crdt.Float(0), at, crdt.Text(" "), crdt.Bool(false))
	}
	c.must(Send(c, c.Opener(), spec, "1", rows...))
	Compare(c, c.Opener(), spec, Verdicts{Equal: len(rows)}, rows...)
	Compare(c, c.Opener(), spec, Verdicts{Stale: len(rows)})
	for i, v := range []crdt.Value{crdt.Int(7), crdt.Int(1), crdt.Float(0.33333333333333337), Decimal("-1.51"), null, crdt.ListOf()} {
		rows[i].Values = slices.Clone(values)
		rows[i].Values[i] = v
	}
	Compare(c, c.Opener(), spec, Verdicts{Different: len(rows)}, rows...)
}

func readsSelects(c *contract) {
	c.needsReadable()
	if c.Flat {
		c.Skip("the rows of a select have no primary key")
	}
	spec := c.specOf(`stages: {counts: {window: {tumbling: 1m},
  sources: [{topic: events, format: json, time: ts, key: [k, m], aggregates: {n: count()}}]}}
sources: [{stage: counts, key: [k]}]
select: {m: m}`)
	row := withKey(Typed(1, 5, crdt.Null(), crdt.Int(2)), crdt.Text("7"), crdt.Text("0aZ~"))
	sweep := emit.NewSweep(spec.Stage, start, row.End, 5)
	c.must(Send(c, c.Opener(), spec, "1", row))
	c.must(Send(c, c.Opener(), spec, "2", sweep))
	Compare(c, c.Opener(), spec, Verdicts{Equal: 1}, row)
	held, _, err := ReadBack(c, c.Opener(), spec, start)
	c.must(err)
	swept := slices.ContainsFunc(held, func(h emit.Held) bool {
		return emit.IsSweep(&h.Row) && h.Sweep == start && h.End == row.End && h.Revision == 5
	})
	if swept == c.Current || slices.ContainsFunc(held, func(h emit.Held) bool { return h.Shard != "3/8" }) {
		c.Errorf("the target has %+v", held)
	}
}

func readsPages(c *contract) {
	c.needsReadable()
	var all []Row
	for i := range 10_001 {
		all = append(all, version(i/5000, fmt.Sprint("key", i), 1))
	}
	o := c.open(c.spec)
	c.must(c.send(o, "1", all...))
	Compare(c, c.Opener(), c.spec, Verdicts{Equal: len(all)}, typed(all)...)

	target, err := c.Opener().(emit.Readable).Read(c.Context(), c.spec)
	c.must(err)
	defer target.Close()
	enough := errors.New("enough")
	err = target.Scan(c.Context(), crdt.MinTime, func(*emit.Held) error {
		c.must(c.send(o, "2", version(0, "key0", 2)))
		return enough
	})
	if !errors.Is(err, enough) || target.History() == c.Current {
		c.Errorf("the scan ends with %v, and the target keeps its history: %t", err, target.History())
	}
}

// lostCommits sets the target back under an outlet that stays open, as a failover of a database does.
func lostCommits(c *contract) {
	if c.Backup == nil {
		c.Skip("the cursor is compared when an outlet opens")
	}
	o := c.open(c.spec)
	c.must(c.send(o, "1", version(0, "x", 1)))
	restore := c.Backup()
	c.must(c.send(o, "2"))
	restore()
	if err := c.send(o, "3", version(0, "x", 2)); !errors.Is(err, emit.ErrLost) {
		c.Errorf("the next commit returns %v, want ErrLost", err)
	}
	c.wantCursor(c.open(c.spec), "1")
	c.want(version(0, "x", 1))
}
