package evaluator_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/join"
)

const toast = `"__debezium_unavailable_value"`

// updates returns changes of row 1, each with some more members.
func updates(members ...string) (all []log.Record) {
	for i, m := range members {
		all = append(all, change("u", 1000*(i+1), "null", `{"id":1,`+m+`}`))
	}
	return all
}

func TestAnUnchangedValueStaysInEveryType(t *testing.T) {
	const binary = `"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="`
	numbers := strings.ReplaceAll(fmt.Sprint([]byte(strings.Trim(toast, `"`))), " ", ", ")
	for _, c := range []struct{ column, value, placeholder string }{
		{"text", `"a"`, toast},
		{"text", `"YQ=="`, binary},
		{"text", `"61"`, fmt.Sprintf(`"%x"`, strings.Trim(toast, `"`))},
		{"text", `"{}"`, fmt.Sprintf("%q", "{"+toast+":"+toast+"}")},
		{`"decimal(4,1)"`, `1.5`, toast},
		{"{array: text}", `["a","b"]`, "[" + toast + "]"},
		{"{array: text}", `["YQ=="]`, "[" + binary + "]"},
		{"{array: text}", `["a"]`, `["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`},
		{"{array: int}", `[95,95]`, numbers},
		{"{array: float}", `[0.5]`, strings.ReplaceAll(numbers, ",", ".0,")},
		{"{map: text}", `{"a":"b"}`, "{" + toast + ":" + toast + "}"},
	} {
		v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, debeziumTable+"format: json, not_null: [n], columns: {n: "+c.column+"}")}
		v.Read("a", updates(`"n":`+c.value, `"n":`+c.placeholder, `"n":`+c.placeholder)...).Want("1=" + c.value)
	}
	v := &enginetest.Versions{T: t, Job: enginetest.ParseJob(t, "{name: t, sources: [{topic: t, table: true, format: json, envelope: upsert, key: [id]}], select: {n: n.color}}")}
	v.Read("a", enginetest.Upsert(`{"id":1}`, `{"n":{"color":"red"}}`), enginetest.Upsert(`{"id":1}`, `{"n":{`+toast+":"+toast+"}}")).Want(`1="red"`)
}

// lacksValue reports whether the only row of a table is withheld, because it has a value that is not known.
func lacksValue(v *enginetest.Versions) bool {
	span, lacks, shown := rows.Everything(), false, false
	span.Withheld = func(w rows.Withheld) { lacks = w.Limit == rows.UnknownValue }
	v.Rewind()
	v.Check(rows.NewMaker(v.Job.Last()).Rows(span, v, func(*rows.Row) error { shown = true; return nil }))
	return lacks && !shown
}

func TestANullThatMayBeAnUnchangedArrayIsNeverGuessed(t *testing.T) {
	const unknown = "?"
	for _, c := range []struct{ source, selected, first, before, want string }{
		{"columns: {n: {array: float}}", "n", "[1]", "null", unknown},
		{"columns: {n: {array: smallint}}", "n", "[1]", "null", unknown},
		{"columns: {n: {array: float}}", "'n[0] ?? 7'", "[1]", "null", unknown},
		{"columns: {n: {array: float}}, where: '!isnull(n)'", "id", "[1]", "null", unknown},
		{"columns: {n: {array: float}}, not_null: [n]", "n", "[1]", "null", "[1]"},
		{"columns: {n: {array: float}}", "n", "[1]", `{"id":1,"n":[1]}`, "null"},
		{"columns: {n: {array: int}}", "n", "[1]", "null", "null"},
		{"columns: {n: {array: float}}", "n", "null", "null", "null"},
		{"columns: {n: {array: float}}", "'n[0] ?? 7'", "null", "null", "7"},
		{"columns: {n: {array: float}}, where: 'isnull(n)'", "id", "null", "null", "1"},
	} {
		j := enginetest.ParseJob(t, "{name: t, sources: [{topic: t, table: true, format: json, envelope: debezium, key: [id], "+c.source+"}], select: {v: "+c.selected+"}}")
		v := &enginetest.Versions{T: t, Job: j}
		v.Read("a", change("c", 1000, "null", `{"id":1,"n":`+c.first+"}"), change("u", 2000, c.before, `{"id":1,"n":null}`), change("u", 3000, c.before, `{"id":1,"n":null}`))
		if lacksValue(v) != (c.want == unknown) {
			t.Errorf("%+v: the value is known: %t", c, c.want == unknown)
		} else if c.want != unknown {
			v.Want("1=" + c.want)
		}
	}
}

func TestARowIsWithheldWhileAnExpressionFailsForIt(t *testing.T) {
	const failing, unknown = "failing", "unknown"
	for _, c := range []struct {
		where, selected string
		updates         []string
		want            string
	}{
		{"n >= 0", "div(6, n)", []string{`"n":2`, `"n":0`}, failing},
		{"n >= 0", "div(6, n)", []string{`"n":0`, `"n":2`}, "1=3"},
		{"div(6, n) > 0", "s", []string{`"n":0,"s":"secret"`}, failing},
		{"div(6, n) > 0", "s", []string{`"n":2,"s":"a"`, `"n":0,"s":` + toast, `"n":2,"s":` + toast}, `1="a"`},
		{"n >= 0", "int(s)", []string{`"n":0,"s":"7"`, `"n":0,"s":"x"`, `"n":1,"s":` + toast}, unknown},
		{"n >= 0", "div(len(s), n)", []string{`"n":1,"s":"ab"`, `"n":0,"s":` + toast}, failing},
		{"n >= 0", "div(len(s), n)", []string{`"n":0,"s":"ab"`, `"n":1,"s":` + toast}, "1=2"},
	} {
		source := "{topic: t, table: true, format: json, envelope: debezium, key: [id], where: '" + c.where + "'}"
		v := &enginetest.Versions{T: t, Job: enginetest.ParseJob(t, "{name: t, nulls: sql, sources: ["+source+"], select: {v: '"+c.selected+"'}}")}
		v.Read("a", updates(c.updates...)...)
		span, got := rows.Everything(), ""
		span.Withheld = func(w rows.Withheld) {
			got = map[rows.Caveat]string{rows.FailedExpression: failing, rows.UnknownValue: unknown}[w.Limit]
		}
		for v.Rewind(); v.Next(); {
			if strings.Contains(string(v.Cell()), "secret") {
				t.Errorf("%+v: the state has a value that the filter may reject", c)
			}
		}
		v.Rewind()
		v.Check(rows.NewMaker(v.Job.Last()).Rows(span, v, func(row *rows.Row) error { got += "1=" + string(row.Values[0].AppendJSON(nil)); return nil }))
		if got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// avroChanges returns the schema of changes whose rows have an id and some more fields.
func avroChanges(fields string) string {
	return enginetest.AvroOf(`{"name":"op","type":"string"},{"name":"after","type":["null",{"type":"record","name":"V","fields":[{"name":"id","type":"long"},` + fields + `]}]},` +
		`{"name":"source","type":{"type":"record","name":"S","fields":[{"name":"ts_ms","type":"long"}]}}`)
}

func protobufChanges(fields string) string {
	return `syntax = "proto3"; message E { V before = 1; V after = 2; S source = 3; string op = 4; } message S { int64 ts_ms = 1; } message V { int64 id = 1; ` + fields + ` }`
}

func TestAValueStaysIfItIsUnchangedOrItsColumnIsGoneFromTheSchema(t *testing.T) {
	for f, schemas := range map[schema.Format][]string{
		schema.Avro:     {avroChanges(`{"name":"n","type":["null","string"],"default":null}`), avroChanges(`{"name":"m","type":"string"}`)},
		schema.Protobuf: {protobufChanges("optional string n = 2;"), protobufChanges("string m = 3;")},
	} {
		own := "schema: r.avsc"
		if f == schema.Protobuf {
			own = "schema: r.proto, message: E"
		}
		for _, reader := range []string{"}]", fmt.Sprintf(", framing: confluent, %s}], schemas: {%s: '%s'}", own, strings.Trim(strings.Fields(own)[1], ","), schemas[0])} {
			v := &enginetest.Versions{T: t, Job: enginetest.ParseJob(t, `{name: t, select: {n: 'n ?? "none"'}, sources: [{topic: t, table: true, `+debeziumTable+"format: "+f.String()+reader+"}")}
			v.Register(f, schemas...)
			row := func(id int32, after string) log.Record {
				return log.Record{Value: v.Written(id, changeOf("u", 1, "null", after)), Timestamp: log.NoTimestamp}
			}
			v.Read("a", row(2, `{"id":1,"m":"older"}`), row(1, `{"id":2,"n":"a"}`), row(1, `{"id":2,"n":`+toast+`}`), row(2, `{"id":2,"m":"renamed"}`),
				row(1, `{"id":3,"n":"a"}`), row(1, `{"id":3,"n":null}`)).Want(`1="none" 2="a" 3="none"`)
		}
	}
}

func TestAnUnchangedValueThatTheJobNeverHadIsUnknown(t *testing.T) {
	deleted := slices.Insert(updates(`"n":"a"`, `"n":`+toast), 1, change("d", 1500, `{"id":1}`, "null"))
	for _, records := range [][]log.Record{updates(`"n":` + toast), deleted, {change("c", 1, "null", `{"id":2,"n":`+toast+`}`)}} {
		v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, debeziumTable+"format: json")}
		if !lacksValue(v.Read("a", records...)) {
			t.Errorf("after %s the value passes for known", records[len(records)-1].Value)
		}
	}
}

// twinLogs returns random changes of two rows in two regions: with all values, and with placeholders for the unchanged ones.
func twinLogs(r *rand.Rand, changes int) (whole, patched [2][]log.Record) {
	held := map[int][2]string{}
	for i := range changes {
		id, region, time := r.IntN(2), r.IntN(2), 500*i+1
		values, exists := held[id]
		sent, op := [2]string{toast, toast}, "u"
		for c := range values {
			if !exists || r.IntN(6+10*c) == 0 {
				values[c] = []string{`"a"`, `"bb"`, `"ccc"`, "null"}[r.IntN(4)]
				sent[c] = values[c]
			}
		}
		if held[id] = values; r.IntN(40) == 0 {
			op = "d"
			delete(held, id)
		}
		k := r.IntN(3)
		of := func(v [2]string) log.Record {
			return change(op, time, fmt.Sprintf(`{"id":%d}`, id), fmt.Sprintf(`{"id":%d,"k":%d,"x":%s,"y":%s}`, id, k, v[0], v[1]))
		}
		whole[region], patched[region] = append(whole[region], of(values)), append(patched[region], of(sent))
	}
	return whole, patched
}

// rowsOver returns the rows after a horizon of a job whose last input is a table with these logs, and how many versions it needs for them.
func rowsOver(t *testing.T, j *plan.Plan, logs [2][]log.Record, horizon int64) (got []string, kept int) {
	stage := j.First()
	var origins []*enginetest.Versions
	for i, region := range []crdt.RegionID{"a", "b"} {
		v := &enginetest.Versions{T: t, Job: j, Private: true}
		if stage.Join() != nil {
			var events []log.Record
			for second := range 40 {
				events = append(events, enginetest.Upsert("", fmt.Sprintf(`{"id":%d,"ts":%d}`, i, second)))
			}
			v.Read(region, events...).Input = 1
		}
		v.Read(region, logs[i]...).Rewind()
		left := &enginetest.Versions{T: t, Job: j}
		for c := rows.Trimmed(stage.Plan, horizon, v); c.Next(); {
			left.Deltas = append(left.Deltas, crdt.Delta{Slot: c.Slot(), Cell: c.Cell()})
			if c.Slot().Time == rows.VersionsTime {
				kept++
			}
		}
		origins = append(origins, left)
	}
	span := rows.Everything()
	span.Horizon = horizon
	each := func(r *rows.Row) error {
		got = append(got, string(crdt.ListOf(r.Values...).AppendJSON(nil)))
		return nil
	}
	if a, b := origins[0], origins[1]; stage.Join() == nil {
		a.Check(rows.NewMaker(j.Last()).Rows(span, rows.MergeStreams(a, b), each))
	} else {
		a.Check(join.NewReader(stage, func() ([]rows.Cursor, error) { return []rows.Cursor{new(*a), new(*b)}, nil }, nil).Rows(span, each))
	}
	return got, kept
}

func TestPlaceholdersGiveTheRowsThatWholeUpdatesGive(t *testing.T) {
	const events = "{as: e, topic: e, format: json, time: {field: ts, unit: s}, key: [id]}"
	for _, where := range []string{"", ", where: k > 0", `, where: 'k > 1 || x != "a"'`, `, where: '!(x == "a" || k == 1 && y != "bb")'`} {
		table := "topic: t, table: true, " + debeziumTable + "format: json" + where
		for name, file := range map[string]string{
			"select": `select: {x: 'upper(x ?? "-")', both: "concat(k, y)"}, sources: [{` + table + "}]",
			"join":   "join: {type: left}, window: {global: true}, select: {x: r.x, y: r.y}, sources: [" + events + ", {as: r, " + table + "}]",
			"lookup": "join: {type: left, lookup: r}, retention: 1h, select: {at: e.ts, x: r.x, y: r.y}, sources: [" + events + ", {as: r, " + table + "}]",
		} {
			j, horizons := enginetest.ParseJob(t, "{name: t, "+file+"}"), []int64{crdt.MinTime}
			if name == "lookup" {
				horizons = append(horizons, 10_000, 38_000)
			}
			for seed := range uint64(10) {
				whole, patched := twinLogs(rand.New(rand.NewPCG(seed, 0)), 70)
				for _, horizon := range horizons {
					want, needed := rowsOver(t, j, whole, horizon)
					const donors = 2 * 2 * 2 // regions, rows, columns
					if got, kept := rowsOver(t, j, patched, horizon); !slices.Equal(got, want) || kept > needed+donors {
						t.Fatalf("%s%s, seed %d, horizon %d: %d versions give\n%s\nand %d whole ones\n%s", name, where, seed, horizon, kept, got, needed, want)
					}
				}
			}
		}
	}
}

func filteredTable(t *testing.T, where, values string) *enginetest.Versions {
	const file = "{name: t, select: {%s}, sources: [{topic: t, table: true, %s format: json, where: '%s'}]}"
	return &enginetest.Versions{T: t, Job: enginetest.ParseJob(t, fmt.Sprintf(file, values, debeziumTable, where))}
}

func TestAFieldThatOnlyTheFilterReadsIsNotStored(t *testing.T) {
	for _, where := range []string{`x != "secret-b"`, `n > 0 && !(x == "secret-b")`, `x != y`} {
		for x, want := range map[string]string{"secret-a": "1=2", "secret-b": "1=-"} {
			v := filteredTable(t, where, "n: n")
			v.Read("a", updates(`"n":1,"y":"secret-b","x":"`+x+`"`, `"n":2,"y":"secret-b","x":`+toast)...)
			if where != `x != y` {
				v.Want(want)
			} else if !lacksValue(v) { // y may have changed, and x is not stored
				t.Errorf("where %s has an outcome for %s", where, x)
			}
			for _, d := range v.Deltas {
				if strings.Contains(string(d.Cell), "secret") {
					t.Errorf("where %s stores %q", where, d.Cell)
				}
			}
			crossing := v.Job.First().Plan.Crossing()[0]
			if !strings.Contains(crossing, "; n as single values;") || !strings.Contains(crossing, "of the rows that are filtered out, only the key") {
				t.Errorf("where %s: %s", where, crossing)
			}
		}
	}
}

func TestTheValuesOfARejectedRowAreNotStored(t *testing.T) {
	const unknown = "?"
	for _, c := range []struct {
		where   string
		changes []string
		want    string
	}{
		{"ok", []string{`"ok":false,"n":"secret"`}, "1=-"},
		{"ok", []string{`"ok":false,"n":"secret"`, `"ok":true,"n":"a"`}, `1="a"`},
		{"ok", []string{`"ok":true,"n":"a"`, `"ok":false,"n":` + toast, `"ok":true,"n":` + toast}, `1="a"`},
		{"ok", []string{`"ok":true,"n":"a"`, `"ok":false,"n":"secret"`, `"ok":true,"n":` + toast}, unknown},
		{"ok", []string{`"ok":false,"n":"secret"`, `"ok":true,"n":"a"`, `"ok":true,"n":` + toast}, `1="a"`},
		{`ok && x != "b"`, []string{`"ok":false,"x":"a","n":"secret"`, `"ok":false,"x":` + toast + `,"n":"secret"`}, "1=-"},
		{`ok && x != "b"`, []string{`"ok":false,"x":"a","n":"secret"`, `"ok":true,"x":` + toast + `,"n":"a"`}, `1="a"`},
	} {
		v := filteredTable(t, c.where, `n: n, both: "concat(n, ok)"`).Read("a", updates(c.changes...)...)
		for i := range c.changes { // a batch would merge an earlier version away
			if _, deltas := v.Fold("a", updates(c.changes[i]), 1); strings.Contains(string(deltas[0].Cell), "secret") {
				t.Errorf("%+v stores %q", c, deltas[0].Cell)
			}
		}
		if lacksValue(v) != (c.want == unknown) {
			t.Errorf("%+v: the value is known: %t", c, c.want == unknown)
		} else if c.want != unknown {
			v.Want(c.want)
		}
	}
}

func TestAConditionOverSeveralColumnsIsComputedAgainOrUnknown(t *testing.T) {
	changes := updates(`"n":1,"x":"abc"`, `"n":5,"x":`+toast)
	filteredTable(t, "len(x) > n", "n: n, x: x").Read("a", changes...).Want("1=-")
	if !lacksValue(filteredTable(t, "len(x) > n", "n: n").Read("a", changes...)) {
		t.Error("the condition keeps its last outcome")
	}
}

func TestALargeVersionThatIsOutOfOrderIsKeptOnce(t *testing.T) {
	large := enginetest.LoggedAt(9000, 1, `{"at":1000,"n":"`+strings.Repeat("x", 7<<20+1)+`"}`)
	got := lookedUp(t, format.Newest, timedUpserts, rowAt(2, 6000, 0), large)
	if got = strings.ReplaceAll(got, "x", ""); got != `-----""` {
		t.Errorf("the lookups give %s", got)
	}
}

func TestARowMayHaveTenMebibytes(t *testing.T) {
	const file = `{name: t, sources: [{topic: t, format: json, time: {field: ts, unit: s}, columns: {list: {array: text}}}], select: {n: '%s'}}`
	for _, value := range []string{"s", "row(s, ts)", `s + "!"`, "concat(s, ts)", `replace(s, "y", "zz")`, "list", "to_json(list)"} {
		for _, c := range []struct {
			size int
			want crdt.Outcome
		}{{10<<20 - 100, crdt.Counted}, {10 << 20, crdt.Invalid}} {
			j, err := job.LoadJob("t", fmt.Appendf(nil, file, value))
			if err != nil {
				t.Fatal(err)
			}
			text := `{"ts":1,"s":"y%s"}`
			if strings.Contains(value, "list") {
				text = `{"ts":1,"list":["y%s"]}`
			}
			v := &enginetest.Versions{T: t, Job: j}
			told, deltas := v.Fold("a", []log.Record{enginetest.Upsert("", fmt.Sprintf(text, strings.Repeat("x", c.size)))}, 1)
			if counted := len(deltas) == 1 && len(deltas[0].Cell) > c.size; counted != (c.want == crdt.Counted) {
				t.Errorf("%s of %d bytes: %d slots, %q", value, c.size, len(deltas), told)
			}
		}
	}
}
