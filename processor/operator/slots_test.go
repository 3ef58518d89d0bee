package operator_test

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/join"
	"github.com/watershed-db/watershed/processor/sheet"
)

// keeping returns a job over rides, with more members for its source and for itself.
func keeping(source, rest string) string {
	return fmt.Sprintf("{name: j, sources: [{topic: rides, format: json, time: {field: ts, unit: ms}, out_of_orderness: 0s, %s}], retention: 1d, %s}", source, rest)
}

// origin is what the records of one region have given.
type origin struct {
	deltas  []crdt.Delta
	reasons []string // of the records that don't count
}

// fedReader is a Reader with its Batcher.
type fedReader struct {
	batcher.Reader
	feed *batcher.Batcher
}

// readerOf returns a reader of the first input in a region.
func readerOf(t testing.TB, j *plan.Plan, region crdt.RegionID, shards int) fedReader {
	t.Helper()
	source, f := crdt.Source{Region: region, Topic: "rides"}, batcher.New(j, crdt.GenerationID{}, region, shards)
	if _, err := f.Add(source, decode.Layout{}, slices.Repeat([]crdt.Point{crdt.FirstPoint(source, 0)}, shards)); err != nil {
		t.Fatal(err)
	}
	r, err := f.Reader(source)
	if err != nil {
		t.Fatal(err)
	}
	return fedReader{r, f}
}

func logOf(values ...string) (records []log.Record) {
	for i, v := range values {
		records = append(records, log.Record{Offset: int64(i), Timestamp: log.NoTimestamp, Value: []byte(v)})
	}
	return records
}

func originOf(t *testing.T, file string, region crdt.RegionID, values ...string) origin {
	t.Helper()
	var o origin
	j := enginetest.ParseJob(t, file).First()
	r := readerOf(t, j.Plan, region, 1)
	err := r.ReadAll(logOf(values...), func(rec *log.Record, d outcome.Decision) {
		if d.Outcome != crdt.Counted {
			o.reasons = append(o.reasons, fmt.Sprintf("%d %s: %s", rec.Offset, d.Outcome, d.Reason))
		}
	})
	a := r.feed.Flush(0)
	if err == nil {
		err = a.Validate(j.Schema())
	}
	if err != nil {
		t.Fatal(err)
	}
	o.deltas = a.Deltas
	return o
}

// expectRows checks the window's end, key, values, revision and time of the rows of some origins, in whichever order these are merged.
func expectRows(t *testing.T, file string, want []string, origins ...origin) {
	t.Helper()
	for range 2 {
		var streams []rows.Stream
		for _, o := range origins {
			streams = append(streams, rows.NewSorted(o.deltas))
		}
		var got []string
		err := rows.NewMaker(enginetest.ParseJob(t, file).Last()).Rows(rows.Everything(), rows.MergeStreams(streams...), func(r *rows.Row) error {
			got = append(got, fmt.Sprintf("%d %s %s r%d t%d", r.End, crdt.ListOf(r.KeyValues...).AppendJSON(nil), crdt.ListOf(r.Values...).AppendJSON(nil), r.Revision, r.Time))
			return nil
		})
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("got\n%s\nwant\n%s\n%v", strings.Join(got, "\n"), strings.Join(want, "\n"), err)
		}
		slices.Reverse(origins)
	}
}

const uniqueSum = `unique: id, key: [k], aggregates: {n: count(), sum: sum(v)}`

func TestOfCopiesWithOtherContentTheFirstCountsAndAllRaiseTheRevision(t *testing.T) {
	file := keeping(uniqueSum, "window: {tumbling: 10ms}")
	east := originOf(t, file, "east", `{"ts":1,"id":1,"k":"a","v":1}`, `{"ts":1,"id":1.0,"k":"a","v":20}`, `{"ts":1,"id":"1","k":"a","v":300}`)
	west := originOf(t, file, "west", `{"ts":1,"id":1,"k":"a","v":4000}`, `{"ts":1,"id":1,"k":"b","v":5}`, `{"ts":2,"id":1,"k":"a","v":60000}`)
	expectRows(t, file, []string{`10 ["a"] [3,60301] r5 t9`, `10 ["b"] [1,5] r1 t9`}, east, west)
}

func TestACopyThatIsLateForSomeWindowsChangesOnlyTheRevisionOfTheOthers(t *testing.T) {
	file := keeping(uniqueSum, "window: {hopping: 30ms, every: 10ms}")
	east := originOf(t, file, "east", `{"ts":12}`, `{"ts":1,"id":1,"k":"a","v":1}`)
	west := originOf(t, file, "west", `{"ts":1,"id":1,"k":"a","v":2}`)
	expectRows(t, file, []string{`20 ["a"] [1,1] r1 t19`, `30 ["a"] [1,1] r1 t29`}, east)
	expectRows(t, file, []string{`10 ["a"] [1,2] r1 t9`, `20 ["a"] [1,2] r2 t19`, `30 ["a"] [1,2] r2 t29`}, east, west)
}

func TestARecordWithoutAnIdOrTooLargeForItsSlotIsInvalid(t *testing.T) {
	file := keeping(`unique: id, key: [k], aggregates: {v: first(v)}`, "window: {tumbling: 10ms}")
	long := func(n int) string { return strings.Repeat("x", n) }
	o := originOf(t, file, "east", `{"ts":1,"k":1}`, `{"ts":1,"k":1,"id":null}`, `{"ts":1,"k":1,"id":{}}`, `{"ts":1,"id":1,"k":"`+long(record.MaxUserKey)+`"}`,
		`{"ts":1,"id":1,"k":1,"v":"`+long(10<<20+1)+`"}`, `{"ts":1,"id":"`+long(2*keyspace.MaxUserKey)+`","k":"`+long(record.MaxUserKey-3)+`"}`)
	want := []string{"0 invalid: its id for unique, id, is null", "1 invalid: its id", "2 invalid: ", "3 invalid: the key takes", "4 invalid: the values"}
	if !slices.EqualFunc(o.reasons, want, strings.HasPrefix) || len(o.deltas) != 1 || len(o.deltas[0].Slot.Key) > keyspace.MaxUserKey {
		t.Errorf("%d slots, and %q", len(o.deltas), o.reasons)
	}
}

func TestARecordWhoseRowsWouldNotFitInAnAdvanceIsInvalid(t *testing.T) {
	var wide, repeated []string
	for i := range 200 {
		wide = append(wide, fmt.Sprintf("v%d: items", i))
	}
	items := func(n int) string { return `{"ts":1,"items":[` + strings.Repeat("0.1,", n-1) + `0.1]}` }
	o := originOf(t, keeping("explode: items", "select: {"+strings.Join(wide, ", ")+"}"), "east", items(decode.MaxItems), items(2))
	if len(o.deltas) != 2 || len(o.reasons) != 1 || !strings.HasPrefix(o.reasons[0], "0 invalid: the values that the job keeps of its rows") {
		t.Errorf("of an array: %d slots, and %q", len(o.deltas), o.reasons)
	}

	// Each of the function's rows repeats the record's text.
	for i := range 100 {
		repeated = append(repeated, fmt.Sprintf("v%d: text", i))
	}
	j := enginetest.ParseJob(t, keeping("process: {call: parts.split, version: 1, takes: {n: int}, gives: {part: text}}", "select: {"+strings.Join(repeated, ", ")+"}"))
	preEvaluator, err := readerOf(t, j, "east", 1).PreEvaluator()
	if err != nil {
		t.Fatal(err)
	}
	var evaluated evaluator.Results
	preEvaluator.Evaluate(logOf(`{"ts":1,"n":1,"text":"`+strings.Repeat("x", 1000)+`"}`), &evaluated)
	gives := sheet.New([]sheet.Field{{Name: "part", Type: sheet.Text}})
	for range 200 {
		gives.Append([]crdt.Value{crdt.Text("p")})
	}
	answer, err := sheet.NewAnswer(gives.Fields, 1, gives.Columns, []uint32{200}, nil)
	if err != nil {
		t.Fatal(err)
	}
	preEvaluator.Answer(&evaluated, answer)
	if d := evaluated.At(0).Decision; d.Outcome != crdt.Invalid || !strings.HasPrefix(d.Reason, "the values that the job keeps of its rows") {
		t.Errorf("of a function: %s, %q", d.Outcome, d.Reason)
	}
}

func TestEachElementOfARepeatedRecordCountsOnce(t *testing.T) {
	file := keeping(`explode: items, unique: id, key: [k], aggregates: {sum: sum(items), first: first(items), last: last(items)}`, "window: {tumbling: 10ms}")
	const order = `{"ts":1,"id":7,"k":"a","items":[5,1,1,9,3]}`
	expectRows(t, file, []string{`10 ["a"] [19,5,3] r15 t9`}, originOf(t, file, "east", order, order), originOf(t, file, "west", order))
}

func TestEachOfAFunctionsRowsForARepeatedRecordCountsOnce(t *testing.T) {
	file := strings.NewReplacer("key: [part, city]", "unique: id\n    key: [city]", "window:", "retention: 1d\nwindow:").Replace(enginetest.ProcessJob)
	records := logOf(`{"ts":1,"id":1,"n":3,"city":"a"}`, `{"ts":1,"id":2,"n":1,"city":"a"}`, `{"ts":1,"id":1,"n":3,"city":"a"}`)
	deltas, _ := enginetest.TakeAll(t, file, records, 2)
	expectRows(t, file, []string{`10 ["a"] [4,5,1] r7 t9`}, origin{deltas: deltas})
}

func TestASelectPlacesALateRecordAtItsWatermarkUnlessItHasUnique(t *testing.T) {
	records := []string{`{"ts":2500,"id":1,"v":"x"}`, `{"ts":2100,"id":2,"v":0.50}`, `{"ts":100,"id":3}`}
	name := func(time, offset int64) []byte {
		return record.AppendPlace(record.AppendHead(nil, 0, time), &crdt.Source{Region: "east"}, offset)
	}
	file := keeping("where: ts > 0", "select: {v: v, pair: 'row(id, ts)'}")
	expectRows(t, file, []string{
		fmt.Sprintf(`3000 ["%s"] [null,[3,100]] r1 t2000`, name(100, 2)),
		fmt.Sprintf(`3000 ["%s"] [0.5,[2,2100]] r1 t2100`, name(2100, 1)),
		fmt.Sprintf(`3000 ["%s"] ["x",[1,2500]] r1 t2500`, name(2500, 0)),
	}, originOf(t, file, "east", records...))

	file = keeping("unique: id", "select: {v: v}")
	east := originOf(t, file, "east", records...)
	if len(east.reasons) != 1 || !strings.HasPrefix(east.reasons[0], "2 late") {
		t.Errorf("with unique: %q", east.reasons)
	}
	unique := func(time, id int64) []byte {
		return record.AppendHash(record.AppendHead(nil, 0, time), crdt.Int(id).AppendKey(nil))
	}
	expectRows(t, file, []string{fmt.Sprintf(`3000 ["%s"] [0.5] r1 t2100`, unique(2100, 2)), fmt.Sprintf(`3000 ["%s"] ["x"] r2 t2500`, unique(2500, 1))},
		east, originOf(t, file, "west", `{"ts":2500,"id":1,"v":"y"}`))
}

func TestARecordOfAnIntervalJoinIsLateByItsOwnSliceAndIsKeptWithANullKey(t *testing.T) {
	const source = "format: json, time: {field: ts, unit: ms}, out_of_orderness: 0s, key: [k]"
	o := originOf(t, "{name: j, sources: [{as: a, topic: rides, "+source+"}, {as: b, topic: fares, "+source+"}], join: {type: left, between: [0s, 10s]}, "+
		"select: {v: a.v}, retention: 1d}", "east", `{"ts":2500,"k":null}`, `{"ts":2000,"k":1}`, `{"ts":1999,"k":1}`)
	if len(o.deltas) != 2 || len(o.reasons) != 1 || !strings.HasPrefix(o.reasons[0], "2 late") {
		t.Errorf("%d slots, and %q", len(o.deltas), o.reasons)
	}
}

func TestRecordsGoToTheShardOfTheirKeyOrWithoutOneOfTheirName(t *testing.T) {
	var values []string
	for i := range 200 {
		values = append(values, fmt.Sprintf(`{"ts":%d,"id":%[1]d,"k":"hot"}`, i))
	}
	for _, c := range []struct {
		file   string
		shards int // that get any
	}{
		{keeping(uniqueSum, "window: {session: 10ms}"), 1},
		{keeping("unique: id, aggregates: {n: count()}", "window: {tumbling: 10ms}"), 1},
		{keeping("key: [k]", "select: {id: id}"), 1},
		{keeping("unique: id", "select: {id: id}"), 4},
	} {
		j := enginetest.ParseJob(t, c.file)
		r, shards := readerOf(t, j, "east", 4), 0
		if err := r.ReadAll(logOf(values...), func(*log.Record, outcome.Decision) {}); err != nil {
			t.Fatal(err)
		}
		for shard := range 4 {
			deltas := r.feed.Flush(shard).Deltas
			shards += min(len(deltas), 1)
			for _, d := range deltas {
				if got := keyspace.ShardOf(j.Last().Keys().ShardKey(d.Slot.Key), 4); int(got) != shard {
					t.Fatalf("%s: shard %d gets a slot of shard %d", c.file, shard, got)
				}
			}
		}
		if shards != c.shards || r.feed.Size() != 0 {
			t.Errorf("%s: %d shards get records, and %d bytes stay", c.file, shards, r.feed.Size())
		}
	}
}

func TestRecordsReadOneByOneGiveTheSameSlots(t *testing.T) {
	file, values := keeping(uniqueSum, "window: {tumbling: 10ms}"), []string{}
	for i := range 500 {
		values = append(values, fmt.Sprintf(`{"ts":%d,"id":%d,"k":"k%d","v":%d}`, i/100, i%40, i%4, i))
	}
	r := readerOf(t, enginetest.ParseJob(t, file), "east", 1)
	for _, rec := range logOf(values...) {
		if _, err := r.Read(&rec); err != nil {
			t.Fatal(err)
		}
	}
	if got := r.feed.Flush(0).Deltas; len(got) != 200 || !reflect.DeepEqual(got, originOf(t, file, "east", values...).deltas) {
		t.Errorf("%d slots, or other ones", len(got))
	}
}

// BenchmarkRecordSlots takes records to Advances.
func BenchmarkRecordSlots(b *testing.B) {
	for _, c := range []struct {
		name, file string
		keys       int
	}{
		{"unique", keeping(uniqueSum, "window: {tumbling: 1m}"), 10_000},
		{"unique-one-key", keeping(uniqueSum, "window: {tumbling: 1m}"), 1},
		{"select", keeping("where: v >= 0", "select: {id: id, k: k, v: v}"), 10_000},
	} {
		b.Run(c.name, func(b *testing.B) {
			values := make([]string, 1<<15)
			for i := range values {
				values[i] = fmt.Sprintf(`{"ts":%d,"id":%d,"k":"key-%d","v":%d}`, 1709629200000+i/100, i, i*7919%c.keys, i%1000)
			}
			records, r := logOf(values...), readerOf(b, enginetest.ParseJob(b, c.file), "east", 4)
			b.ReportAllocs()
			b.ResetTimer()
			for n := 0; n < b.N; n += len(records) {
				for part := range slices.Chunk(records, 64) {
					if err := r.ReadAll(part, func(rec *log.Record, _ outcome.Decision) { rec.Offset += int64(len(records)) }); err != nil {
						b.Fatal(err)
					}
				}
				for shard := range 4 {
					r.feed.Flush(shard)
				}
			}
		})
	}
}

func TestTheSmallRecordsOfAJoinShareSlotsWhateverTheBatches(t *testing.T) {
	j := enginetest.ParseJob(t, `{name: j, retention: forever, window: {global: true}, join: {type: left}, select: {v: l.v}, sources: [
		{as: l, topic: rides, format: json, time: {field: ts, unit: ms}, key: [k]}, {as: r, topic: r, format: json, time: ts, key: [k]}]}`).First()
	var values, want []string
	for i := range 5000 {
		v := fmt.Sprint(i)
		if i%1000 == 0 {
			v += strings.Repeat(".", record.MaxBundled)
		}
		values, want = append(values, fmt.Sprintf(`{"ts":%d,"k":1,"v":%q}`, i%2*record.BundleTimes, v)), append(want, v)
	}
	slotsOf := func(batch int) map[string][]byte {
		r, slots := readerOf(t, j.Plan, "east", 1), map[string][]byte{}
		for some := range slices.Chunk(logOf(values...), batch) {
			err := r.ReadAll(some, func(*log.Record, outcome.Decision) {})
			a := r.feed.Flush(0)
			if err = cmp.Or(err, a.Validate(j.Schema())); err != nil {
				t.Fatal(err)
			}
			for _, d := range a.Deltas {
				if held := slots[string(d.Slot.Key)]; held != nil {
					d.Cell, _ = crdt.MergeCells(nil, held, d.Cell)
				}
				slots[string(d.Slot.Key)] = d.Cell
			}
		}
		return slots
	}
	slots := slotsOf(len(values))
	if len(slots) != 2*2+5 || !reflect.DeepEqual(slots, slotsOf(7)) { // two times by two ranges of offsets, and the large records
		t.Fatalf("%d slots, or others with small batches", len(slots))
	}
	var deltas []crdt.Delta
	for _, key := range slices.Sorted(maps.Keys(slots)) {
		deltas = append(deltas, crdt.Delta{Slot: crdt.Slot{Time: crdt.MaxTime, Key: []byte(key)}, Cell: slots[key]})
	}
	var got []string
	reader := join.NewReader(j, func() ([]rows.Cursor, error) { return []rows.Cursor{rows.NewSorted(deltas)}, nil }, nil)
	err := reader.Rows(rows.Everything(), func(r *rows.Row) error { got = append(got, strings.Clone(r.Values[0].Text())); return nil })
	if err != nil || !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("%d rows, which are not those of the records: %v", len(got), err)
	}
}
