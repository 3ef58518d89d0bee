package rowdiff

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// masked is a scan whose keys are ids that don't sort as they do.
type masked struct{ *made }

func (m masked) Columns() *watershedv1.Columns {
	return &watershedv1.Columns{Key: []string{"row"}, Values: m.values, Opaque: true}
}

func (m masked) Row() *watershedv1.Row {
	r := m.made.Row()
	id := apivalue.Of(crdt.Text(fmt.Sprint(r.GetKey()[0].GetInt() * 7919 % 101)))
	return &watershedv1.Row{WindowStartMs: r.WindowStartMs, WindowEndMs: r.WindowEndMs, Key: []*watershedv1.Value{id}, Values: r.Values}
}

func TestRowsWithOpaqueIDsDifferAsTheyDoWithTheirKeys(t *testing.T) {
	random, values := rand.New(rand.NewPCG(1, 2)), []string{"n"}
	draw := func() (rows []*watershedv1.Row) {
		share := random.Float64()
		for i := range int64(60) {
			if random.Float64() < share {
				rows = append(rows, row(i/15, i%15, crdt.Int(random.Int64N(2))))
			}
		}
		return rows
	}
	for range 200 {
		old, next := draw(), draw()
		want, _ := Compare(listed(values, old...), listed(values, next...), all, 0)
		got, err := Compare(masked{listed(values, old...)}, masked{listed(values, next...)}, all, 0)
		if err != nil || fmt.Sprint(got.Equal, got.Differ, got.Windows) != fmt.Sprint(want.Equal, want.Differ, want.Windows) {
			t.Fatalf("%+v, %v; want %+v", got, err, want)
		}
	}
}
