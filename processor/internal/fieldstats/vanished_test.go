package fieldstats_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/operator"
)

// halts returns the offsets at which the source asks to go on, as they gather.
func (w *watched) halts() *[]int64 {
	offsets := new([]int64)
	w.reader.Guard(operator.Gate{Admits: func(offset int64) bool {
		*offsets = append(*offsets, offset)
		return true
	}})
	return offsets
}

func TestAFieldThatVanishesFromTheSchemaHaltsOnce(t *testing.T) {
	check := func(what string, got *[]int64, want ...int64) {
		t.Helper()
		if !slices.Equal(*got, want) {
			t.Errorf("%s: it halts at %v, want %v", what, *got, want)
		}
	}
	const table = "format: json, table: true, envelope: debezium, key: [id]"
	with, without := connectChange("u", "n", `"int32"`, "1"), connectChange("u", "m", `"int32"`, "1")

	w := newWatched(t, table)
	got := w.halts()
	w.get(5, 0, without).get(5, 0, with).get(5, 0, without).get(1, 0, with).get(1, 0, without)
	check("a column is added and dropped", got, 10)

	w = newWatched(t, table+", where: 'coalesce(m, n) == 1'")
	got = w.halts()
	w.get(5, 0, with).get(5, 0, without)
	check("the job follows a rename", got)

	w = newWatched(t, table)
	got, w.fieldStats.Whole = w.halts(), false
	w.get(5, 0, without)
	check("the earlier records are gone", got, 0)

	field := func(name string) string { return enginetest.AvroOf(`{"name":"` + name + `","type":"int"}`) }
	w = newWatched(t, "format: avro", field("old"), field("n"), strings.Replace(field("old"), `"R"`, `"Other"`, 1), field("new"))
	got = w.halts()
	for range 2 {
		w.get(1, 2, `{"n":1}`).get(1, 1, `{"old":1}`).get(1, 3, `{"old":1}`)
	}
	check("an older producer, and another type of event", got)
	w.get(2, 4, `{"new":1}`).get(1, 2, `{"n":1}`).get(1, 4, `{"new":1}`)
	check("a newer producer", got, 6)
}
