package functions

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

func TestEachRowOfTheFunctionCountsAndEachRecordMovesTheWatermark(t *testing.T) {
	log := oracle.Partition{Region: "r", Topic: "t"}
	for i, value := range []string{
		`{"id":"two","ts":1000,"k":"a","v":5}`,
		`{"id":"one","ts":1100,"k":"a","v":4}`,
		`{"id":"poison","ts":1200,"k":"a","v":4}`,
		`garbage`,
		`{"id":"none","ts":7000,"k":"a","v":3}`,
		`{"id":"late after none","ts":1300,"k":"a","v":4}`,
		`{"id":"refused","ts":9000,"k":"a","v":30}`,
		`{"id":"late after refused","ts":2100,"k":"a","v":4}`,
	} {
		log.Records = append(log.Records, oracle.Record{Offset: int64(i), Value: []byte(value)})
	}
	got, err := expect(file(&stream.Stream{Topic: &stream.Topic{Name: "t"}, Unit: time.Second}), []oracle.Partition{log}, "poison")
	if err != nil {
		t.Fatal(err)
	}
	const window = `{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:00:02Z",`
	want := []string{window + `"key":{"part":"a/0"},"n":2,"s":9}`, window + `"key":{"part":"a/1"},"n":1,"s":10}`}
	if rows := lists.Map(got.rows, func(r oracle.Row) string { return string(r.Line) }); !slices.Equal(rows, want) {
		t.Errorf("the rows are %q, want %q", rows, want)
	}
	if invalid := slices.Sorted(maps.Keys(got.invalid)); !slices.Equal(invalid, []string{"r/t/0@2", "r/t/0@3", "r/t/0@6"}) {
		t.Errorf("invalid are %q", invalid)
	}
}
