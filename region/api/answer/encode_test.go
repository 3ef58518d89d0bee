package answer

import (
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestEncodedRowsArriveAsTheirMessages(t *testing.T) {
	price, _ := crdt.ParseDecimal("-0.30")
	values := []crdt.Value{
		crdt.Null(), crdt.Bool(false), crdt.Int(0), crdt.Int(math.MinInt64), crdt.Float(-1.5), crdt.Text(""), crdt.Text(strings.Repeat("é", 200)),
		crdt.Big("18446744073709551616"), price, crdt.ListOf(crdt.Int(1), crdt.Text("a")),
	}
	var batch Batch
	var got, want watershedv1.Rows
	for generation, row := range map[string]*rows.Row{
		"":       {Start: crdt.MinTime, End: crdt.MaxTime},
		"job-v2": {Start: -1000, End: 0, KeyValues: values[:3], Values: values, Revision: 300, Complete: true},
	} {
		encoded, err := AppendRow(nil, row, 7, generation)
		if err != nil {
			t.Fatal(err)
		}
		if start, end, err := WindowOf(encoded); start != row.Start || end != row.End || err != nil {
			t.Errorf("the window of %+v is %d to %d: %v", row, start, end, err)
		}
		batch.AddRow(encoded)
		want.Rows = append(want.Rows, Row(row, 7, generation))
	}
	sent, err := proto.Marshal(batch.Take())
	if err != nil {
		t.Fatal(err)
	}
	if err := proto.Unmarshal(sent, &got); err != nil || !proto.Equal(&got, &want) {
		t.Errorf("got %v and %v, want %v", &got, err, &want)
	}
}

func TestAUsualRowIsEncodedWithoutAllocating(t *testing.T) {
	row := &rows.Row{End: 1000, KeyValues: []crdt.Value{crdt.Text("k")}, Values: []crdt.Value{crdt.Int(1), crdt.Float(0.5), crdt.Null()}}
	room := make([]byte, 0, 100)
	if n := testing.AllocsPerRun(10, func() { _, _ = AppendRow(room, row, 1, "") }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
