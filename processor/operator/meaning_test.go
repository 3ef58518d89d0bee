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

// All builds that share a job must give each record the same outcome.
func TestRecordsKeepTheirMeaning(t *testing.T) {
	const counted, invalid = crdt.Counted, crdt.Invalid
	for _, c := range []struct {
		input  uint16
		record string
		want   crdt.Outcome
	}{
		{0, `2024-03-05T09:00:00Z,Bern,true,1,a`, counted},
		{0, `2024-03-05T9:00:00Z,Bern,true,1,a`, invalid},
		{0, `2024-03-05T09:00:00+24:00,Bern,true,1,a`, invalid},
		{0, `2024-03-05T09:00:00,5Z,Bern,true,1`, invalid},
		{0, `2024-03-05t09:00:00z,Bern,true,1,a`, counted},
		{0, `2016-12-31T23:59:60Z,Bern,true,1,a`, counted},
		{0, `2024-03-05 09:00,Bern,true,1,a`, counted},
		{0, `2024-03-05T09:00:00Z,Bern,true,1,a,`, counted},
		{0, `2024-03-05T09:00:00Z, "Bern",true,1,a`, counted},
		{0, `2024-03-05T09:00:00Z,Bern,true, 1,a`, counted},
		{0, `2024-03-05T09:00:00Z;Bern;true;1;a`, invalid}, // nothing is guessed from a topic's shape
		{1, `{"ts":1709629200000,"shop":"Bern"}`, counted},
		{1, `{"ts":"1709629200000","shop":"Bern"}`, counted},
		{1, `[{"ts":1709629200000,"shop":"Bern"}]`, invalid},
	} {
		j, err := job.LoadJob("job.yaml", []byte(salesJob))
		if err != nil {
			t.Fatal(err)
		}
		source := crdt.Source{Input: c.input, Region: "us", Topic: j.Last().Inputs[c.input].Topic}
		o, err := operator.New(j.First(), source, input.DeclaredLayout(&j.Last().Inputs[c.input]), crdt.FirstPoint(source, 0))
		if err != nil {
			t.Fatal(err)
		}
		v, err := o.Judge(&log.Record{Timestamp: log.NoTimestamp, Value: []byte(c.record)})
		if err != nil || v.Outcome != c.want {
			t.Errorf("%s: %v (%s), %v; want %v", c.record, v.Outcome, v.Reason, err, c.want)
		}
	}
}
