package worker

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
)

// stopped reports whether all sources are reported as stopped. The caller holds the region's lock.
func (b *bench) stopped() bool {
	n := 0
	for _, r := range b.region.reports {
		if r.Stopped != "" {
			n++
		}
	}
	return n == len(b.sources)
}

// cutLog has one record, and can't be read any further.
type cutLog struct {
	at  log.Partition
	why error
}

type cutReader struct {
	cutLog
	polls int
}

func (l cutLog) Open(hclog.Logger) (log.Consumer, error) { return &cutReader{cutLog: l}, nil }

func (l cutLog) Ends(context.Context, ...log.Partition) (map[log.Partition]log.End, error) {
	return nil, nil
}

func (r *cutReader) Assign(_ context.Context, at ...log.Position) []error {
	return make([]error, len(at))
}

func (r *cutReader) Poll(ctx context.Context, _ int) ([]log.Batch, error) {
	r.polls++
	switch r.polls {
	case 1:
		return []log.Batch{{Partition: r.at, Records: []log.Record{{Timestamp: 1000, Value: []byte(event(0))}}}}, nil
	case 2:
		return []log.Batch{{Partition: r.at, Err: r.why}}, nil
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func (r *cutReader) Remove(...log.Partition) {}
func (r *cutReader) Close()                  {}

// If a log breaks off, the records read before reach every shard, including shards that none of them belongs to, before the
// source is stopped: it may be impossible to read them again.
func TestWhatWasReadOfABrokenLogIsTaken(t *testing.T) {
	b := newBench(t, 3)
	source := crdt.Source{Region: "there", Topic: "events"}
	first := crdt.FirstPoint(source, 0)
	for _, s := range b.region.shards {
		s.points = crdt.Frontier{source: first}
	}
	b.flush, b.empty = 300*time.Millisecond, time.Hour
	b.copies, b.sources = cutLog{partition(source), log.ErrTruncated}, []Source{{ID: source, First: first}}
	b.start()
	defer func() { b.stop() }()
	b.await("the source is stopped", b.stopped)
	b.region.mu.Lock()
	defer b.region.mu.Unlock()
	if !b.everywhereAt(1) || b.counted() != 1 {
		t.Errorf("%d records of 1 are taken, and the shards stand at %v, %v, %v", b.counted(), b.region.shards[0].points,
			b.region.shards[1].points, b.region.shards[2].points)
	}
}

// A log was cut to an end that is below one shard's point, and above another's. New records do not pass for the lost ones.
func TestNewRecordsOfATruncatedLogDoNotPassForTheLostOnes(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 2)
	b.produce(20, event)
	far := b.region.shards[1]
	for _, s := range b.sources {
		p := far.points[s.ID]
		for i := range int64(12) { // of records that are not there any more
			p = p.After(i, crdt.Hash{1, byte(i)}, 5, crdt.Counted)
		}
		far.points[s.ID] = p
	}
	b.start()
	defer func() { b.stop() }()
	b.await("the sources are stopped", b.stopped)
	b.region.mu.Lock()
	defer b.region.mu.Unlock()
	if p := b.region.shards[0].points[b.sources[0].ID]; p.Offset != 0 {
		t.Errorf("the shard that lags was given records up to %d of what may be another log", p.Offset)
	}
}

// A log that can't be read on, without proof that it is another one, is retried again and again. Its source gives the reason.
func TestASourceSaysWhyItsLogCantBeRead(t *testing.T) {
	t.Parallel()
	b := newBench(t, 1)
	why := errors.New("batch at offset 1: unknown compression 7")
	b.feed(cutLog{partition(b.sources[0].ID), why})
	b.await("the source to say it", func() bool {
		return slices.ContainsFunc(b.fed.report(nil), func(r Report) bool {
			return r.Source == b.sources[0].ID && strings.Contains(r.Waits, why.Error()) && r.Stopped == ""
		})
	})
}
