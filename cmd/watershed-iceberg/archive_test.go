package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/schema"
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// archive writes the file of some offsets, and returns its URL. Each record is a millisecond after noon for each offset.
func (w *world) archive(topic string, partition int, from, next int64, records bool) string {
	folder := fmt.Sprintf("us-east/%s/%032d/%d/", topic, 7, partition)
	var times []int64
	for offset := from; records && offset < next; offset++ {
		times = append(times, noon.UnixMilli()+offset)
	}
	key := fmt.Sprintf("%s%020d.parquet", folder, from)
	w.put(key, parquetFile(w, "timestamp", schema.TimeUnitMillis, fmt.Sprintf(`{"version":1,"log":%q,"from":%d,"next":%d}`, folder, from, next), times...))
	return w.place.URL(key)
}

func TestEachFileOfAnArchiveIsAddedOnce(t *testing.T) {
	inBoth(t, func(t *testing.T, at string) {
		w := newWorld(t, "--archive", at)
		w.refuses("has no archive yet")
		w.want = []string{w.archive("rides", 1, 0, 5, true), w.archive("rides", 1, 9, 12, true), w.archive("rides", 10, 40, 42, true)}
		w.archive("rides", 1, 5, 9, false)
		others := []string{w.archive("rides-eu", 0, 0, 1, true), w.archive("rides0", 0, 0, 1, true)}
		w.put("us-east/README", nil)
		w.commits("--topic", "rides", "--max-files", "1")
		w.want = append(append(w.want, others...), w.archive("rides", 1, 12, 13, true))
		w.commits()
		w.commits()

		tenth := iceberg.EqualTo(iceberg.Reference("timestamp"), iceberg.Timestamp(noon.UnixMicro()+10_000))
		if read := w.files(table.WithRowFilter(tenth)); !slices.Equal(read, w.want[1:2]) {
			t.Errorf("a filter on the time reads %q", read)
		}
		if read := w.files(table.WithRowFilter(iceberg.EqualTo(iceberg.Reference("partition"), int32(10)))); !slices.Equal(read, w.want[2:3]) {
			t.Errorf("a filter on the partition reads %q", read)
		}
		if w.table().Properties()["gc.enabled"] != "false" {
			t.Error("the table's maintenance may delete the archive's files")
		}
	})
}

func TestAHoleInAnArchiveIsWaitedFor(t *testing.T) {
	w := newWorld(t, "--archive", t.TempDir())
	w.want = []string{w.archive("rides", 0, 0, 5, true)}
	w.commits()
	must(t, os.Remove(strings.TrimPrefix(w.archive("rides", 0, 5, 9, true), "file://")))
	later := w.archive("rides", 0, 9, 12, true)
	w.want = append(w.want, w.archive("rides", 1, 0, 1, true))
	w.refuses("(offsets 5 to 8) is missing")
	must(t, w.complete())
	w.want = append(w.want, later)
	w.commits("--skip-missing")
	w.commits()
}
