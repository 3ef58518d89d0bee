package operator_test

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/operator"
)

const salesJob = `
name: sales
sources:
  - topic: sales
    format: csv
    columns: {time: text, shop: text, paid: bool, sold: int, code: text}
    time: time
    where: "sold > 0"
    key: [shop]
    aggregates: {n: count()}
  - topic: clicks
    format: json
    time: {field: ts, unit: ms}
    key: {shop: shop}
    aggregates: {clicks: count()}
window: {global: true}
`

// TestRecordsKeepTheirMeaning: what a record of a topic comes to is pinned by the job. The first outcome is that of jobs which the
// released build began; no later change may touch it.
func TestRecordsKeepTheirMeaning(t *testing.T) {
	const counted, invalid = crdt.Counted, crdt.Invalid
	for _, c := range []struct {
		input         uint16
		record        string
		first, newest crdt.Outcome
	}{
		{0, `2024-03-05T09:00:00Z,Bern,true,1,a`, counted, counted},
		{0, `2024-03-05T9:00:00Z,Bern,true,1,a`, counted, invalid},
		{0, `2024-03-05T09:00:00+24:00,Bern,true,1,a`, counted, invalid},
		{0, `2024-03-05T09:00:00,5Z,Bern,true,1`, invalid, invalid},
		{0, `2024-03-05t09:00:00z,Bern,true,1,a`, invalid, counted},
		{0, `2016-12-31T23:59:60Z,Bern,true,1,a`, invalid, counted},
		{0, `2024-03-05 09:00,Bern,true,1,a`, invalid, counted},
		{0, `2024-03-05T09:00:00Z,Bern,true,1,a,`, invalid, counted},
		{0, `2024-03-05T09:00:00Z, "Bern",true,1,a`, invalid, counted},
		{0, `2024-03-05T09:00:00Z,Bern,true, 1,a`, invalid, counted},
		{0, `2024-03-05T09:00:00Z;Bern;true;1;a`, invalid, invalid}, // nothing is guessed from a topic's shape
		{1, `{"ts":1709629200000,"shop":"Bern"}`, counted, counted},
		{1, `{"ts":"1709629200000","shop":"Bern"}`, invalid, counted},
		{1, `[{"ts":1709629200000,"shop":"Bern"}]`, invalid, invalid},
	} {
		for pinned, want := range map[bool]crdt.Outcome{true: c.first, false: c.newest} {
			j, err := job.Parse("job.yaml", []byte(salesJob))
			if pinned {
				j, err = job.ParsePinned("job.yaml", []byte(salesJob), job.Released())
			}
			if err != nil {
				t.Fatal(err)
			}
			source := crdt.Source{Input: c.input, Region: "us", Topic: j.Inputs[c.input].Topic}
			o, err := operator.New(j.Plan().First(), source, input.DeclaredLayout(&j.Inputs[c.input]), crdt.FirstPoint(source, 0))
			if err != nil {
				t.Fatal(err)
			}
			v, err := o.Judge(&log.Record{Timestamp: log.NoTimestamp, Value: []byte(c.record)})
			if err != nil || v.Outcome != want {
				t.Errorf("%s, pinned %t: %v (%s), %v; want %v", c.record, pinned, v.Outcome, v.Reason, err, want)
			}
		}
	}
}
