package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

const zonesJob = `name: zones
sources:
  - topic: rides
    format: json
    time: {field: ts, unit: ms}
    where: "city != 'test'"
    process:
      call: zones.zone
      version: 3
      takes: {lat: float, n: int, who: text, ok: bool}
      with: {lat: "pos.lat * 2", ok: "fare > 1"}
      gives: {zone: text, fare: float}
    key: [zone, city]
    aggregates: {rides: count(), fares: sum(fare + tip)}
window: {tumbling: 1m}
`

func fieldNames(fields []plan.Field) string {
	var names []string
	for _, f := range fields {
		names = append(names, f.Name)
	}
	return strings.Join(names, " ")
}

func TestAFunctionTakesTheRecordsFieldsAndItsResultsHideThem(t *testing.T) {
	in := mustParse(t, zonesJob).Last().Inputs[0]
	f := in.Process
	if f.Call() != "zones.zone" || f.Version != 3 || f.Signature() != "zones.zone 3 [{lat float} {n int} {who text} {ok bool}] [{zone text} {fare float}]" {
		t.Errorf("%+v", f)
	}
	if got := fieldNames(in.Fields); got != "ts city pos.lat n who fare tip" {
		t.Errorf("the record's fields: %s", got)
	}
	// What the function gives hides the record's fare, which the function itself and no one behind it has seen.
	if got := fieldNames(f.Fields); got != "zone fare city tip" || fmt.Sprint(f.Record, in.KeyFields) != "[1 6] [2]" {
		t.Errorf("key and aggregates have %s, of the record %v, for the key %v", got, f.Record, in.KeyFields)
	}
	record := []crdt.Value{crdt.Int(5), crdt.Text("Bern"), crdt.Int(3), crdt.Text("12.7"), crdt.Int(8), crdt.Float(1.5), crdt.Null()}
	for i, want := range []crdt.Value{crdt.Float(6), crdt.Int(12), crdt.Text("8"), crdt.Bool(true)} {
		if v, err := f.Takes[i].Program.Eval(record); err != nil || v != want {
			t.Errorf("%s: %v, %v; want %v", f.Takes[i].Name, v, err, want)
		}
	}
	for i, want := range []string{"", "sources[0].process.takes.n: int of a text that is no number", "", ""} {
		v, err := f.Takes[i].Program.Eval([]crdt.Value{{}, {}, {}, crdt.Text("x"), {}, {}, {}})
		if want == "" && (err != nil || !v.IsNull()) || want != "" && (err == nil || !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("%s of nothing: %v, %v; want %q", f.Takes[i].Name, v, err, want)
		}
	}
}

func TestMistakesInAProcessBlockAreReportedAtTheirPlace(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{"zones.zone", "zone", `8:13: sources[0].process.call is "zone"; expected processor.function`},
		{"zones.zone", "zones.zone.x", `8:13: sources[0].process.call is "zones.zone.x"`},
		{"version: 3", "version: 0", "9:16: sources[0].process.version"},
		{"      version: 3\n", "", `8:7: sources[0].process lacks "version"`},
		{"n: int", "n: integer", `10:30: the type of n is "integer"`},
		{"n: int", "a-b: int", `10:27: sources[0].process.takes has the name "a-b"`},
		{"lat: \"pos", "lon: \"pos", `11:14: sources[0].process.with has "lon", which the function does not take`},
		{`"fare > 1"`, `"1"`, `11:39: sources[0].process.with.ok is a number; expected true or false`},
		{"{zone: text, fare: float}", "{}", "12:14: sources[0].process.gives is empty"},
		{"sum(fare + tip)", "sum(zone)", "14:45: sources[0].aggregates.fares is a text; expected a number"},
	} {
		if !strings.Contains(zonesJob, c.old) {
			t.Fatalf("no %q in the job", c.old)
		}
		_, err := LoadJob("job.yaml", []byte(strings.Replace(zonesJob, c.old, c.new, 1)))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v; want %s", c.new, err, c.want)
		}
	}
}
