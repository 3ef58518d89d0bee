package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka/bypass"
	"github.com/watershed-db/watershed/log/kafka/internal/streak"
)

// maxPollBytes is how many bytes a poll decompresses before it ends.
const maxPollBytes = 8 << 20

// smallPoll is the limit below which polls take turns among partitions. Else a slow reader would stay with one partition's share of a
// fetch for minutes, and its watermark would stand still. Smaller shares are no remedy: a broker may starve a partition whose batches
// exceed them.
const smallPoll = 256

// fetched is what the client has returned for one partition. Poll takes its records from the front.
type fetched struct {
	kgo.FetchPartition
	partition log.Partition
	topicID   log.TopicID
	of        *assigned // a partition that was assigned again since is another
	begun     bool

	// The batch that the first record is a placeholder for, once it is open.
	open    bool
	batch   bypass.Records
	decoded []byte // its records, if they were compressed
}

// Poll recycles the last poll's batches, waits for records or for a partition to stop, and returns at most limit records
// (limit > 0). One poll may return several batches of a partition, in order, and one without records for transaction markers.
// It fails only if ctx has ended or the consumer is closed.
func (r *Consumer) Poll(ctx context.Context, limit int) ([]log.Batch, error) {
	for {
		r.recycle()
		if len(r.pending) == 0 {
			if err := r.fetch(ctx, limit); err != nil {
				return nil, err
			}
		}
		for len(r.pending) > 0 && r.take(ctx, &r.pending[0], limit) {
			r.pending[0] = fetched{}
			r.pending = r.pending[1:]
		}
		if limit < smallPoll {
			r.takeTurns()
		}
		if len(r.batches) > 0 {
			return r.batches, nil
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
}

// takeTurns moves the first pending partition after the others, unless later records of it are among them.
func (r *Consumer) takeTurns() {
	if len(r.pending) < 2 {
		return
	}
	first := r.pending[0]
	if !slices.ContainsFunc(r.pending[1:], func(f fetched) bool { return f.partition == first.partition }) {
		copy(r.pending, r.pending[1:])
		r.pending[len(r.pending)-1] = first
	}
}

// fetch waits for the client.
func (r *Consumer) fetch(ctx context.Context, limit int) error {
	if limit < smallPoll {
		limit = 0 // all that it holds, so that every partition gets its turn
	}
	fetches := r.cl.PollRecords(ctx, limit)
	if fetches.IsClientClosed() {
		return fmt.Errorf("poll: %w", kgo.ErrClientClosed)
	}
	// If the client has already moved a partition to another offset, no record from there may come through.
	fetches.EachError(func(topic string, index int32, err error) {
		if loss, ok := errors.AsType[*kgo.ErrDataLoss](err); ok {
			r.stop(log.Partition{Topic: topic, Index: index}, fmt.Errorf("%w: %w", log.ErrDoubtful, loss))
		}
	})
	for _, f := range fetches {
		for _, t := range f.Topics {
			for _, fp := range t.Partitions {
				p := log.Partition{Topic: t.Topic, Index: fp.Partition}
				r.polled = append(r.polled, fp.Records...)
				r.pending = append(r.pending, fetched{FetchPartition: fp, partition: p, topicID: t.TopicID, of: r.assigned(p)})
			}
		}
	}
	return nil
}

// take makes a batch of a partition's fetched records, as far as the poll has room. It reports whether f is finished.
func (r *Consumer) take(ctx context.Context, f *fetched, limit int) bool {
	a := f.of
	if a == nil || r.assigned(f.partition) != a {
		return true
	}
	first, from := len(r.records), a.next
	err := r.takeRecords(f, limit)
	if len(r.records) > first || a.next > from {
		r.batches = append(r.batches, log.Batch{Partition: f.partition, Start: f.LogStartOffset, End: f.LastStableOffset, Next: a.next,
			Records: r.records[first:len(r.records):len(r.records)]})
	}
	switch {
	case err != nil:
		r.stop(f.partition, err)
	case len(f.Records) > 0:
		return false
	case f.Err != nil:
		r.fail(ctx, f.partition, a, f.Err)
	}
	return true
}

func (r *Consumer) takeRecords(f *fetched, limit int) error {
	if !f.begun && len(f.Records) > 0 {
		if err := r.accept(f); err != nil {
			return err
		}
		f.begun, f.of.missing = true, time.Time{}
		f.of.failed = streak.Streak{}
	}
	for ; len(f.Records) > 0 && len(r.records) < limit && r.decoded < maxPollBytes; f.Records = f.Records[1:] {
		switch rec := f.Records[0]; {
		case r.bypass.IsPlaceholder(rec):
			if err := r.takeBatch(f, limit); err != nil || f.open {
				return err
			}
		case !rec.Attrs.IsControl():
			r.records = append(r.records, toRecord(rec, &r.headers))
		}
		f.of.next = f.Records[0].Offset + 1
	}
	return nil
}

// accept checks that fetched records continue where the partition's last ones ended.
func (r *Consumer) accept(f *fetched) error {
	a, first := f.of, f.Records[0].Offset
	if r.bypass.IsPlaceholder(f.Records[0]) && first >= a.next {
		b, err := r.bypass.Find(f.Records[0])
		if err != nil {
			return fmt.Errorf("%w: %w", log.ErrDoubtful, err)
		}
		first = max(b.First(), a.next)
	}
	switch {
	case a.isOther(f.topicID):
		return fmt.Errorf("%w: the topic's id is now %s, but was %s. No action is needed yet: Watershed checks the partition again, and either resumes reading or reports what is wrong with it", log.ErrDoubtful, f.topicID, a.topicID)
	case first < a.next:
		return fmt.Errorf("%w: the offsets went backwards: the broker returned offset %d after offset %d. No action is needed yet: Watershed checks the partition again, and either resumes reading or reports what is wrong with it", log.ErrDoubtful, first, a.next-1)
	case first > a.next && f.LogStartOffset > a.next:
		return fmt.Errorf("%w: the partition now starts at offset %d, but the next offset to read is %d. No action is needed yet: Watershed checks the partition again, and either resumes reading or reports what is wrong with it", log.ErrDoubtful, f.LogStartOffset, a.next)
	}
	return nil
}

// takeBatch takes records of the batch that f's first record is a placeholder for. The batch stays open while it has more.
func (r *Consumer) takeBatch(f *fetched, limit int) (err error) {
	if !f.open {
		b, err := r.bypass.Find(f.Records[0])
		if err != nil {
			return fmt.Errorf("%w: %w", log.ErrDoubtful, err)
		}
		plain := b.Payload()
		f.decoded = nil
		if b.Compression() != kgo.CodecNone {
			if plain, err = r.decompressor.Decompress(plain, b.Compression()); err != nil {
				return fmt.Errorf("decompress the batch at offset %d: %w", b.First(), err)
			}
			f.decoded = plain
		}
		f.batch = b.Records(plain)
	}
	had := len(r.records)
	r.records, err = f.batch.Append(r.records, &r.headers, f.of.next, limit)
	if len(r.records) > had {
		f.of.next = r.records[len(r.records)-1].Offset + 1
	}
	f.open = f.batch.More()
	if !f.open && f.decoded != nil {
		r.plain, r.decoded = append(r.plain, f.decoded), r.decoded+len(f.decoded)
	}
	return err
}

// recycle takes back what the last poll lent, and what the client has returned once all of it is read.
func (r *Consumer) recycle() {
	for _, b := range r.plain {
		r.pool.PutDecompressBytes(b)
	}
	r.plain, r.decoded = emptied(r.plain), 0
	r.records, r.headers, r.batches = emptied(r.records), emptied(r.headers), emptied(r.batches)
	if len(r.pending) == 0 {
		for _, rec := range r.polled {
			rec.Recycle()
		}
		r.polled = emptied(r.polled)
		r.bypass.Release()
	}
}

// emptied returns s without elements, and without references to what they held.
func emptied[S ~[]E, E any](s S) S {
	clear(s)
	return s[:0]
}

// toRecord converts the client's record and shares its bytes. Headers are appended to arena, if there is one.
func toRecord(rec *kgo.Record, arena *[]crdt.Header) log.Record {
	out := log.Record{Offset: rec.Offset, Timestamp: bypass.Timestamp(rec.Timestamp.UnixMilli()), Key: rec.Key, Value: rec.Value}
	if rec.Attrs.TimestampType() < 0 {
		out.Timestamp = log.NoTimestamp
	}
	if len(rec.Headers) == 0 {
		return out
	}
	if arena == nil {
		arena = new([]crdt.Header)
	}
	first := len(*arena)
	for _, h := range rec.Headers {
		*arena = append(*arena, crdt.Header{Key: h.Key, Value: h.Value})
	}
	out.Headers = (*arena)[first:len(*arena):len(*arena)]
	return out
}
