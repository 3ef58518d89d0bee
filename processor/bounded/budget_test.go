package bounded

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// plenty is a Config.Memory that no test fills.
const plenty = 1 << 40

// visits returns records of that many keys, a little out of order.
func visits(n, keys int) string {
	var b strings.Builder
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range n {
		fmt.Fprintf(&b, `{"ts":%d,"k":"k%d","v":%d,"id":%d,"large":9000000000000000000}`+"\n", (i-n/2)*100-rng.IntN(9000), rng.IntN(keys), rng.IntN(50), rng.IntN(n))
	}
	return b.String()
}

const (
	visitsSource = "topic: t, format: json, time: {field: ts, unit: ms}, key: [k]"
	visitsSums   = visitsSource + `, aggregates: {n: count(), s: sum(large), d: distinct(v), top: "topk(v, 2)", l: last(v), a: avg(v)}`
	visitsSides  = "sources: [{as: l, " + visitsSource + "}, {as: r, " + visitsSource + `, where: "v > 20"}], select: {l: l.id, r: r.id}`
)

var jobsOfAllKinds = map[string]string{
	"tumbling":   "sources: [{" + visitsSums + "}], window: {tumbling: 10s}",
	"hopping":    "sources: [{" + visitsSums + "}], window: {hopping: 12s, every: 4s}, allowed_lateness: 1s",
	"cumulative": "sources: [{" + visitsSums + "}], window: {cumulative: 12s, every: 4s}",
	"sessions":   "sources: [{" + visitsSums + "}], window: {session: 4s}",
	"unique":     "sources: [{" + visitsSums + ", unique: id}], window: {hopping: 12s, every: 4s}",
	"select":     "sources: [{" + visitsSource + "}], select: {v: v}",
	"join":       visitsSides + ", join: {type: full}, window: {tumbling: 10s}",
	"interval":   visitsSides + ", join: {type: left, between: [-3s, 5s]}",
	"stages": "stages: {a: {sources: [{" + visitsSums + "}], window: {session: 4s}}}, " +
		"sources: [{stage: a, key: [n], aggregates: {m: max(l), f: first(k)}}], window: {hopping: 8s, every: 4s}",
}

// rowsWhenFull returns the rows of a run whose heap is full at its look with that number after the inputs are read, and how many looks there were.
func rowsWhenFull(t *testing.T, cfg Config, at int) (printed string, looks int) {
	t.Helper()
	r, err := New(cfg)
	if err == nil {
		defer r.Close()
		_, err = r.Read(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Shard == nil && cfg.SpillBytes > 0 && r.budget.limits.Folder.Files() == 0 {
		t.Error("nothing was spilled")
	}
	r.budget.full = func(_, _ int64) bool {
		looks++
		return looks == at
	}
	var out []byte
	if err := r.Rows(func(row *rows.Row) error {
		out = fmt.Appendln(rows.NewJSON(cfg.Job.Last()).AppendRow(out, row, true), row.Time, row.Key)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if cfg.Memory > 0 && r.budget.limits.Folder.Files() > 0 {
		t.Error("files are still open after the last row")
	}
	return fmt.Sprint(string(out), r.LeftOut(), r.Warnings()), looks
}

func TestSpillingDoesNotShowInTheRows(t *testing.T) {
	records := visits(800, 40)
	for name, text := range jobsOfAllKinds {
		t.Run(name, func(t *testing.T) {
			j := parse(t, "{name: j, "+text+"}")
			cfg := configOver(t, j, "east/t", records, "west/t", records[:strings.Index(records[20_000:], "\n")+20_000])
			want, _ := rowsWhenFull(t, cfg, 0)
			if strings.Count(want, "\n") < 50 {
				t.Fatalf("too few rows:\n%s", want)
			}
			cfg.Memory, cfg.SpillBytes, cfg.TempDir = plenty, 8000, t.TempDir()
			fullAt := []int{0}
			if assembles(j.Last()) {
				fullAt = []int{0, 1, 7} // never, before the first row, and after some
			}
			for _, at := range fullAt {
				for _, cfg.Shard = range []Shard{nil, plainShard{NewMemory()}} {
					if got, looks := rowsWhenFull(t, cfg, at); got != want || looks < at {
						t.Errorf("with shard %T, and a full heap at look %d of %d: other rows", cfg.Shard, at, looks)
					}
				}
			}
		})
	}
}

func TestARowInAFileKeepsEveryKindOfValue(t *testing.T) {
	amount, _ := crdt.ParseDecimal("1.50")
	want := rows.Row{Start: -5, End: 7, Key: []byte("k"), Revision: 3, Time: 6, KeyValues: []crdt.Value{crdt.Null()}, Values: []crdt.Value{
		crdt.Bool(true), crdt.Int(-1), crdt.Float(2), crdt.Text("a"), crdt.Raw("1"), crdt.Big("18446744073709551616"), amount, crdt.ListOf(crdt.Int(1))}}
	var got rows.Row
	err := readRow(&got, 1, crdt.Slot{Time: want.End, Key: appendTimed(nil, want.Start, want.Key)}, appendRow(nil, &want))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func FuzzReadRow(f *testing.F) {
	f.Add(appendRow(nil, &rows.Row{KeyValues: []crdt.Value{crdt.Big("1")}}))
	f.Fuzz(func(t *testing.T, cell []byte) {
		var row rows.Row
		if readRow(&row, 1, crdt.Slot{Key: make([]byte, timeBytes)}, cell) == nil && len(row.KeyValues) != 1 {
			t.Errorf("%+v", row)
		}
	})
}

// echo is a fold that gives a row for each event.
type echo struct{}

func (echo) CallFold(_ context.Context, _ *plan.Plan, parts []fold.Part) (replies []fold.Reply, _ error) {
	for _, p := range parts {
		reply := fold.Reply{Taken: len(p.Events)}
		for _, e := range p.Events {
			reply.Rows = append(reply.Rows, fold.Row{Time: e.Place, Values: []byte(e.Values)})
		}
		replies = append(replies, reply)
	}
	return replies, nil
}

func TestTheRowsOfAFoldAreSpilledAndItsStatesRefused(t *testing.T) {
	j := parse(t, `{name: j, sources: [{`+visitsSource+`, out_of_orderness: 10s, takes: {id: int}}], fold: {call: p.echo, version: 1, gives: {id: int}}}`)
	folded := func(spill int, full bool) (got []rows.Row, files int, err error) {
		cfg := configOver(t, j, "t", visits(900, 40))
		cfg.Memory, cfg.SpillBytes, cfg.TempDir = plenty, spill, t.TempDir()
		r, err := New(cfg)
		if err == nil {
			defer r.Close()
			_, err = r.Read(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
		files, r.budget.full = r.budget.limits.Folder.Files(), func(_, _ int64) bool { return full }
		out, err := r.Fold(t.Context(), echo{})
		if err == nil {
			err = out.Rows(func(row *rows.Row) error {
				got = append(got, *row.Clone())
				return nil
			})
		}
		return got, r.budget.limits.Folder.Files() - files, err
	}
	want, _, err := folded(plenty, false)
	inOrder := slices.IsSortedFunc(want, func(a, b rows.Row) int { return cmp.Or(cmp.Compare(a.End, b.End), bytes.Compare(a.Key, b.Key)) })
	if len(want) != 900 || !inOrder || err != nil {
		t.Fatalf("%d rows, in order: %v, %v", len(want), inOrder, err)
	}
	if got, files, err := folded(8000, false); !reflect.DeepEqual(got, want) || files <= 0 || err != nil {
		t.Errorf("%d other rows from %d files, %v", len(got), files, err)
	}
	if _, _, err := folded(8000, true); !errors.Is(err, ErrMemory) || !strings.Contains(err.Error(), "the state and timers") {
		t.Errorf("with a full heap: %v", err)
	}
}

func TestWhatCannotBeSpilledIsRefusedWithItsReason(t *testing.T) {
	for _, c := range []struct {
		job  string
		cell int  // its bound
		full bool // once the input is read
		want string
	}{
		{"sources: [{" + visitsSource + ", aggregates: {d: distinct(id)}}], window: {tumbling: 24h}", 300, false,
			`the state of k="k0" in the window that ends at 1970-01-01T00:00:00Z has grown`},
		{"stages: {a: {sources: [{" + visitsSource + "}], select: {id: id}}}, sources: [{stage: a, key: [k], aggregates: {d: distinct(id)}}], window: {tumbling: 24h}", 300, false,
			`in the last stage, the state of k="k0"`},
		{jobsOfAllKinds["hopping"], 0, true, "the open windows of a single key"},
		{jobsOfAllKinds["interval"], 0, true, "the records that are being read"},
	} {
		for _, spill := range []int{1, plenty} {
			cfg := configOver(t, parse(t, "{name: j, "+c.job+"}"), "t", visits(1500, 1))
			cfg.Memory, cfg.SpillBytes, cfg.TempDir, cfg.FlushBytes, cfg.FlushRecords = plenty, spill, t.TempDir(), plenty, 20
			r, err := New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			r.budget.limits.Cell = c.cell
			r.shard = newMemory(r.budget.limits)
			if _, err = r.Read(t.Context()); err == nil {
				r.budget.full = func(_, _ int64) bool { return c.full }
				err = r.Rows(func(*rows.Row) error { return nil })
			}
			if r.Close(); !errors.Is(err, ErrMemory) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("spilling at %d bytes: %v; want %s", spill, err, c.want)
			}
		}
	}
}

func TestAZstdFileMayNotAskForMoreThanTheMemoryHas(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.zst")
	const window32MiB, emptyLastBlock = "\x00\x78", "\x01\x00\x00"
	if err := os.WriteFile(path, []byte("\x28\xb5\x2f\xfd"+window32MiB+emptyLastBlock), 0o600); err != nil {
		t.Fatal(err)
	}
	for memory, want := range map[int64]string{plenty: "<nil>", 40 << 20: "limited to 20 MiB"} {
		r, err := New(Config{Job: parse(t, "{name: j, "+jobsOfAllKinds["select"]+"}"), Inputs: []Input{{DefaultRegion, "t", path}}, Memory: memory})
		if err == nil {
			_, err = r.Read(t.Context())
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("with %d bytes: %v", memory, err)
		}
	}
}

var garbage []byte

func TestOnlyWhatIsInUseFillsTheHeap(t *testing.T) {
	runtime.GC()
	heap := 4*heapBytes("/gc/heap/live:bytes") + 16<<20
	garbage = make([]byte, heap)
	if !heapIsFull(heap/2, heap) {
		t.Error("a heap that is all in use is not full")
	}
	garbage = nil
	if heapIsFull(heap/2, heap) {
		t.Error("garbage fills the heap")
	}
}

// BenchmarkClosedWindows runs a job whose events each make a row. With a bound on memory, the heap must not grow with the windows.
func BenchmarkClosedWindows(b *testing.B) {
	j := parse(b, "{name: j, sources: [{"+visitsSource+", aggregates: {n: count()}}], window: {tumbling: 1m}}")
	for _, windows := range []int{100, 1000} {
		path := filepath.Join(b.TempDir(), "in.jsonl")
		var text []byte
		for i := range windows * 1000 {
			text = fmt.Appendf(text, `{"ts":%d,"k":"key-%d"}`+"\n", i/1000*60_000, i%1000)
		}
		if err := os.WriteFile(path, text, 0o600); err != nil {
			b.Fatal(err)
		}
		for _, memory := range []int64{0, 64 << 20} {
			b.Run(fmt.Sprintf("windows=%d/memory=%d", windows, memory), func(b *testing.B) {
				var held int64
				for b.Loop() {
					r, err := New(Config{Job: j, Inputs: []Input{{DefaultRegion, "t", path}}, RecordTime: log.NoTimestamp, Memory: memory, TempDir: b.TempDir()})
					if err == nil {
						_, err = r.Read(b.Context())
					}
					runtime.GC()
					held = heapBytes("/gc/heap/live:bytes")
					if err != nil || r.Rows(func(*rows.Row) error { return nil }) != nil {
						b.Fatal("the run fails: ", err)
					}
				}
				b.ReportMetric(float64(held>>20), "MiB-held")
			})
		}
	}
}
