package archive

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
)

func TestAReaderGoesFromTheArchiveToTheClusterOverGaps(t *testing.T) {
	w := newWorld(t)
	w.begin(w.p.Topic, "a", "b", "c")(true)
	w.begin(w.p.Topic, "x")(false)
	records := w.move(w.p, 2)
	w.begin(w.p.Topic, "y", "z")(false) // a file without records
	w.move(w.p, 2)
	w.produce(w.p, 1, 2)
	records = append(records, w.fetchAll(w.client, w.p)...)
	wantRead(t, w.consumer(w.position(w.p, nil)), records)
	for i := range len(records) - 1 {
		wantRead(t, w.consumer(w.position(w.p, &records[i])), records[i+1:])
	}
}

// handovers tells of the positions that the cluster's consumers are given.
type handovers struct {
	log.Consumer
	given chan log.Position
}

func (h handovers) Assign(ctx context.Context, positions ...log.Position) []error {
	h.given <- positions[0]
	return h.Consumer.Assign(ctx, positions...)
}

func TestTheClusterGetsTheLastHashWhenTheArchivesRecordsArePolled(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(4)...)
	records := w.move(w.p, 2)
	c := w.consumer().(*consumer)
	h := handovers{c.cluster, make(chan log.Position, 1)}
	c.cluster = h
	must(t, c.Assign(t.Context(), w.position(w.p, nil))[0])
	wantRead(t, c, records)
	w.produce(w.p, 5)
	if len(h.given) > 0 {
		t.Error("the cluster was given the partition while records of the archive could be waiting")
	}
	wantRead(t, c, w.fetchAll(w.client, w.p))
	if got, want := <-h.given, w.position(w.p, &records[3]); got.Offset != want.Offset || got.Last != want.Last || got.TopicID != want.TopicID {
		t.Errorf("the cluster was given %+v, want %+v", got, want)
	}
}

func TestTheArchiveNeverTellsWhereALogEnds(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(3)...)
	w.move(w.p, 3)
	w.produce(w.p, 4, 5)
	batches, err := w.consumer(w.position(w.p, nil)).Poll(t.Context(), 100)
	must(t, err)
	ends, err := w.Ends(t.Context(), w.p)
	if b := batches[0]; err != nil || b.Next != 3 || b.End != 5 || ends[w.p].Committed != 5 {
		t.Errorf("the archive's last batch is %+v, and the ends are %v: %v", b, ends, err)
	}
}

func TestRetentionThatOvertakesAReaderLosesNothing(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(3)...)
	records := w.move(w.p, 2)
	c := w.consumer(w.position(w.p, nil))
	w.produce(w.p, 4, 5)
	wantRead(t, c, append(records, w.move(w.p, 2)...))
}

func TestAFileThatIsMissingOrDamagedStopsItsPartitionAndIsNamed(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	for _, x := range []struct {
		name, says string
		change     func(old, other []byte) []byte
	}{
		{"missing", "is missing", func(_, _ []byte) []byte { return nil }},
		{"cut short", "is damaged: the archive file is truncated", func(old, _ []byte) []byte { return old[:len(old)/2] }},
		{"changed", "is damaged: the archive file's checksum does not match", func(old, _ []byte) []byte { old[40]++; return old }},
		{"misplaced", "is damaged: the archive file was written under a different name", func(_, other []byte) []byte { return other }},
	} {
		t.Run(x.name, func(t *testing.T) {
			w := newWorld(t)
			w.produce(w.p, upTo(6)...)
			records := w.move(w.p, 2)
			other, err := w.files.read(t.Context(), w.chain(w.p).key(4))
			must(t, err)
			old := w.replace(w.p, 2, nil)
			w.replace(w.p, 2, x.change(slices.Clone(old), other))
			says := w.chain(w.p).path(2) + " " + x.says

			got, stopped := logtest.Poll(t, w.consumer(w.position(w.p, nil)), 3)
			sameRecords(t, got, records[:2])
			wantError(t, stopped, log.ErrRecordsGone, says)
			at := w.position(w.p, &records[1])
			_, err = w.cursor(t.Context(), at) // so the source stays stopped
			wantError(t, err, log.ErrRecordsGone, says)

			w.replace(w.p, 2, old)
			wantRead(t, w.consumer(at), records[2:])
		})
	}
}

func TestAFileIsNotMissedWhileTheClusterHasItsRecords(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(6)...)
	records := w.fetchAll(w.client, w.p)
	must(t, w.catchUp(w.writer(w.p.Topic, 2)))
	w.expire(w.p, 2)
	w.replace(w.p, 2, nil)
	wantRead(t, w.consumer(w.position(w.p, nil)), records)
}

func TestAFileOfAnotherHistoryStopsItsPartition(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(4)...)
	records := w.move(w.p, 2)
	var f file
	must(t, w.chain(w.p).load(t.Context(), 2, &f))
	f.Before.Hash[0]++
	content, err := encode(f.summary, f.records)
	must(t, err)
	w.replace(w.p, 2, content)
	got, stopped := logtest.Poll(t, w.consumer(w.position(w.p, nil)), 3)
	sameRecords(t, got, records[:2])
	wantError(t, stopped, log.ErrRewritten, fileName(2))
}

func TestAStoreThatIsAwayStopsNoSource(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(4)...)
	records := w.move(w.p, 2)
	w.produce(w.p, 5)
	w.files.fail(func(string, string) error { return objects.ErrBusy })
	if _, err := w.Check(t.Context(), w.position(w.p, nil)); !errors.Is(err, objects.ErrBusy) || log.Unfit(err) {
		t.Errorf("a position in the archive: %v", err)
	}
	if spans, err := w.Spans(t.Context(), w.p.Topic); err == nil {
		t.Errorf("the log is said to span %v", spans)
	}
	wantRead(t, w.consumer(w.position(w.p, &records[3])), w.fetchAll(w.client, w.p))
}

func TestPartitionsOfTheArchiveAndOfTheClusterAreReadTogether(t *testing.T) {
	w := newWorld(t)
	live := log.Partition{Topic: w.p.Topic, Index: 1}
	w.produce(w.p, upTo(20)...)
	want := map[log.Partition][]log.Record{w.p: w.move(w.p, 1)}
	w.produce(live, upTo(20)...)
	want[live] = w.fetchAll(w.client, live)
	c := w.consumer(w.position(w.p, nil), w.position(live, nil))
	got := map[log.Partition][]log.Record{}
	for len(got[w.p])+len(got[live]) < 40 {
		batches, err := c.Poll(t.Context(), 3)
		must(t, err)
		for _, b := range batches {
			must(t, b.Err)
			for i := range b.Records {
				got[b.Partition] = append(got[b.Partition], b.Records[i].Clone())
			}
		}
	}
	for p := range want {
		sameRecords(t, got[p], want[p])
	}
}

func TestAPartitionThatIsRemovedGivesBackItsFiles(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(4*filesAhead)...)
	records := w.move(w.p, 2)
	c := w.consumer()
	for range 2 * filesAhead {
		must(t, c.Assign(t.Context(), w.position(w.p, nil))[0])
		batches, err := c.Poll(t.Context(), 1)
		must(t, err)
		sameRecords(t, batches[0].Records, records[:1])
		c.Remove(w.p)
	}
}

func TestATimeIsFoundInTheArchiveOrTheCluster(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, 10, 20, 50, 30, 40, 45, 60, 70)
	w.move(w.p, 2)
	w.produce(w.p, 65)
	w.produce(w.p, 80)
	w.produce(w.p, 90)
	for at, want := range map[int64]int64{crdt.MinTime: 0, 20: 0, 21: 2, 45: 2, 51: 6, 70: 6, 71: 9, 90: 10, math.MaxInt32: 11} {
		if found, err := w.Seek(t.Context(), w.p.Topic, at); err != nil || found[w.p] != want || len(found) != 2 {
			t.Errorf("time %d is found at %v, want %d: %v", at, found, want, err)
		}
	}
	w.replace(w.p, 4, nil)
	if found, err := w.Seek(t.Context(), w.p.Topic, 51); err != nil || found[w.p] != 4 {
		t.Errorf("the missing file may have had that time, but it is found at %v: %v", found, err)
	}
}

func TestASlowReaderGetsLongFilesInParts(t *testing.T) {
	const n = (filesAhead + 2) * pollsPerShare
	w := newWorld(t)
	other := log.Partition{Topic: w.p.Topic, Index: 1}
	w.produce(w.p, upTo(n)...)
	w.produce(other, upTo(n)...)
	want := [][]log.Record{w.move(w.p, n), w.move(other, n)}
	c := w.consumer(w.position(w.p, nil), w.position(other, nil))
	_, err := c.Poll(t.Context(), 1) // from now on it knows the size of its polls
	must(t, err)
	if share := c.(*consumer).share(); share != pollsPerShare {
		t.Errorf("a share has %d records", share)
	}
	c.Remove(w.p, other)
	must(t, errors.Join(c.Assign(t.Context(), w.position(w.p, nil), w.position(other, nil))...))
	got := make([][]log.Record, 2)
	for range 2 * n {
		batches, err := c.Poll(t.Context(), 1)
		must(t, err)
		must(t, batches[0].Err)
		got[batches[0].Index] = append(got[batches[0].Index], batches[0].Records[0].Clone())
	}
	sameRecords(t, got[0], want[0])
	sameRecords(t, got[1], want[1])
}

func TestThePositionOfAnUnknownTopicIsCheckedByItsArchivedRecord(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(4)...)
	records := w.move(w.p, 2)
	pos := w.position(w.p, &records[3])
	pos.TopicID = log.TopicID{}
	_, err := w.Check(t.Context(), pos)
	must(t, err)
	pos.Last[0]++
	_, err = w.cursor(t.Context(), pos)
	wantError(t, err, log.ErrRewritten, fileName(2))
	w.replace(w.p, 2, nil)
	_, err = w.cursor(t.Context(), pos)
	wantError(t, err, log.ErrRecordsGone, fileName(2))
}

func TestFilesCountAsMemoryAndAreNotReadAheadWithoutRoom(t *testing.T) {
	w := newWorld(t)
	w.produce(w.p, upTo(4*filesAhead)...)
	records := w.move(w.p, 2)
	for _, limit := range []int64{1 << 30, 0} {
		memory := &budgettest.Memory{Limit: limit}
		w.archive.Memory = memory
		c := w.consumer(w.position(w.p, nil))
		wantRead(t, c, records[:4])
		if held := c.(*consumer).current.slots; memory.Used() == 0 || (held == filesAhead) != (limit == 0) {
			t.Errorf("in %d bytes it holds %d, and a file takes %d slots", limit, memory.Used(), held)
		}
		c.Close()
		_, _, err := w.Fetch(t.Context(), w.p, 0, 1)
		must(t, err)
		memory.WantReleased(t, 1)
	}
}
