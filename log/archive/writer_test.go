package archive

import (
	"bytes"
	"context"
	"errors"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
)

func (w *world) wantNames(want ...int64) {
	w.t.Helper()
	if got := w.names(w.p); !slices.Equal(got, want) {
		w.t.Fatalf("the files begin at %v, want %v", got, want)
	}
}

// metric returns the sum of a metric's series.
func metric(t *testing.T, writer *Writer, name string) (sum float64) {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(Writers{writer})
	families, err := registry.Gather()
	must(t, err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

func TestAWriterThatLosesContinuesAfterTheWinnersFile(t *testing.T) {
	w := newWorld(t)
	loser, winner := w.writer(w.p.Topic, 2), w.writer(w.p.Topic, 3)
	w.produce(w.p, 1)
	must(t, w.catchUp(loser))
	w.produce(w.p, upTo(4)...)
	must(t, w.catchUp(winner))
	w.produce(w.p, upTo(3)...)
	must(t, w.catchUp(loser))
	w.wantNames(0, 1, 4, 5, 7)
	records := w.move(w.p, 1)
	sameRecords(t, w.fetchAll(w.Log, w.p), records)
	if n := metric(t, loser, "watershed_archive_records_total") + metric(t, winner, "watershed_archive_records_total"); n != 8 {
		t.Errorf("%v of 8 records are counted", n)
	}
}

func TestWritersThatSeeDifferentBeginningsMakeOneChain(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(8)...)
	w.expire(w.p, 1)
	w.files.fail(func(method, _ string) error {
		if method != "Create" {
			return nil
		}
		w.files.fail(nil) // another writer overtakes this one, after retention has gone on
		w.expire(w.p, 2)
		return w.catchUp(w.writer(w.p.Topic, 3))
	})
	writer := w.writer(w.p.Topic, 4)
	must(t, w.catchUp(writer))
	w.wantNames(0, 2, 5)
	records := w.move(w.p, 1)
	sameRecords(t, w.fetchAll(w.Log, w.p), records)
	if n := metric(t, writer, "watershed_archive_lost_offsets_total"); n != 0 {
		t.Errorf("%v offsets from before the archive count as lost", n)
	}
}

func TestAFullStoreIsReportedAndLosesNothing(t *testing.T) {
	w := newWorld(t)
	writer := w.writer(w.p.Topic, 2)
	if metric(t, writer, "watershed_archive_unanswered") != 1 {
		t.Error("a writer that has not begun seems to know its topics")
	}
	w.produce(w.p, upTo(5)...)
	w.produce(log.Partition{Topic: w.p.Topic, Index: 1}, 1)
	w.files.fail(func(method, key string) error {
		if method == "Create" && strings.HasSuffix(key, "/0/"+fileName(2)) {
			return syscall.ENOSPC
		}
		return nil
	})
	wantError(t, w.catchUp(writer), syscall.ENOSPC, w.chain(w.p).path(2))
	page := httptest.NewRecorder()
	Writers{writer}.ServeHTTP(page, nil)
	for _, want := range []string{`"partition":"rides/0","state":"retrying","archived":2,"next_offset":2,"lag_records":3`, "no space left",
		`"partition":"rides/1","state":"archiving","archived":1`} {
		if !strings.Contains(page.Body.String(), want) {
			t.Errorf("the health page lacks %s:\n%s", want, page.Body)
		}
	}
	if s := writer.Status(); !writer.partitions[w.p].due.IsZero() || s[0].Behind == 0 {
		t.Errorf("the partition counts as archived: %+v", s)
	}
	w.files.fail(nil)
	must(t, w.catchUp(writer))
	w.wantNames(0, 2, 4)
}

func TestRetentionThatOvertakesTheWriterLeavesAHoleThatIsReported(t *testing.T) {
	w := newWorld(t)
	writer := w.writer(w.p.Topic, 2)
	w.produce(w.p, 10, 20)
	before := w.fetchAll(w.client, w.p)
	must(t, w.catchUp(writer))
	w.produce(w.p, 30, 40, 50, 60, 70)
	w.expire(w.p, 5)
	must(t, w.catchUp(writer))
	after := w.move(w.p, 2)
	w.wantNames(0, 2, 5)
	if n := metric(t, writer, "watershed_archive_lost_offsets_total"); n != 3 {
		t.Errorf("%v offsets count as lost, want 3", n)
	}
	got, stopped := logtest.Poll(t, w.consumer(w.position(w.p, nil)), 3)
	sameRecords(t, got, before)
	wantError(t, stopped, log.ErrRecordsGone, "offsets 2 to 4 were deleted before they were archived")
	for at, want := range map[int64]int64{35: 2, 61: 5} {
		if found, err := w.Seek(t.Context(), w.p.Topic, at); err != nil || found[w.p] != want {
			t.Errorf("time %d is found at %v, want %d: %v", at, found, want, err)
		}
	}
	w.replace(w.p, 0, nil) // the log then begins behind the hole
	sameRecords(t, w.fetchAll(w.Log, w.p), after)
}

// rewriteLast makes it seem that the cluster held something else when the last file was written.
func (w *world) rewriteLast(change func(*file)) {
	var f file
	from := slices.Max(w.names(w.p))
	must(w.t, w.chain(w.p).load(w.t.Context(), from, &f))
	change(&f)
	f.Last = f.lastBelow(f.Next)
	content, err := encode(f.summary, f.records)
	must(w.t, err)
	w.replace(w.p, from, content)
}

func TestAWriterDoesNotContinueAnotherHistory(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	for name, x := range map[string]struct {
		change func(*file)
		why    error
	}{
		"another last record": {func(f *file) { f.records[1].Value = nil }, log.ErrRewritten},
		"a record in a gap":   {func(f *file) { f.records = f.records[:1] }, log.ErrRewritten},
		"a shorter log":       {func(f *file) { f.records[1].Offset, f.Next = 20, 21 }, log.ErrTruncated},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			writer := w.writer(w.p.Topic, 2)
			w.produce(w.p, upTo(4)...)
			must(t, w.catchUp(writer))
			w.rewriteLast(x.change)
			w.produce(w.p, 5)
			wantError(t, w.catchUp(writer), x.why, "")
			w.wantNames(0, 2)
			w.replace(w.p, 2, nil) // as the runbook says
			must(t, w.catchUp(writer))
			w.wantNames(0, 2, 4)
		})
	}
}

func TestATopicThatWasMadeAgainHasFilesOfItsOwn(t *testing.T) {
	w := newWorld(t)
	writer := w.writer(w.p.Topic, 2)
	w.produce(w.p, upTo(4)...)
	must(t, w.catchUp(writer))
	old, files := w.position(w.p, nil), w.chain(w.p)
	w.deleteTopic(w.p.Topic)
	w.createTopic(w.p.Topic, 1)
	w.produce(w.p, upTo(4)...)
	records, early := w.fetchAll(w.client, w.p), w.Archives(t.Context(), w.p.Topic)
	must(t, w.catchUp(writer))
	if late := w.Archives(t.Context(), w.p.Topic); early || !late {
		t.Errorf("the new topic counts as archived: %v before its first file, %v after it", early, late)
	}
	w.expire(w.p, 4)
	wantRead(t, w.consumer(w.position(w.p, nil)), records)
	_, err := w.Check(t.Context(), old)
	wantError(t, err, log.ErrTopicReplaced, "")
	must(t, files.load(t.Context(), 2, new(file)))
	if s := writer.Status(); len(s) != 1 {
		t.Errorf("the writer tells of %+v", s)
	}
}

func TestKnownTopicsAreArchivedWhileTheListFails(t *testing.T) {
	w := newWorld(t)
	writer, away := w.writer(w.p.Topic, 2), errors.New("no node answers")
	must(t, w.catchUp(writer))
	writer.config.Topics = func(context.Context) ([]string, error) { return nil, away }
	w.produce(w.p, 1)
	wantError(t, w.catchUp(writer), away, "")
	w.wantNames(0)
}

func TestAPartitionKeepsItsUnitUntilItIsToldOtherwise(t *testing.T) {
	w := newWorld(t)
	writer := w.writer(w.p.Topic, 1)
	write := func(offset int64, unit string) {
		t.Helper()
		w.produce(w.p, 1700000000123)
		must(t, w.catchUp(writer))
		content, err := w.files.read(t.Context(), w.chain(w.p).key(offset))
		must(t, err)
		f, err := parquet.OpenFile(bytes.NewReader(content), int64(len(content)))
		must(t, err)
		if schema := f.Schema().String(); !strings.Contains(schema, unit) {
			t.Errorf("file %d lacks %s: %s", offset, unit, schema)
		}
	}
	write(0, "MICROS")
	var first file
	must(t, w.chain(w.p).load(t.Context(), 0, &first))
	first.Version = millisVersion
	older, err := encode(first.summary, first.records)
	must(t, err)
	w.replace(w.p, 0, older)
	write(1, "MILLIS")
	writer.config.Microseconds = true
	write(2, "MICROS")
	writer.config.Microseconds = false
	write(3, "MICROS")
	records := w.move(w.p, 1)
	sameRecords(t, w.fetchAll(w.Log, w.p), records)
}
