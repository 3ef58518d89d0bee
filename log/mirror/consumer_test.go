package mirror

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/kafka"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// dial returns a client of a broker of the test's own.
func dial(t *testing.T) *kafka.Client {
	t.Helper()
	b, err := embedded.Start(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	client, err := kafka.Dial(t.Context(), kafka.Config{Brokers: b.Addrs()}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// write appends entries to a copy, one batch per call.
func write(t *testing.T, client *kafka.Client, entries ...log.Record) {
	t.Helper()
	writeTo(t, client, log.Partition{Topic: Topic(origin.Region, origin.Topic), Index: origin.Index}, entries...)
}

func writeTo(t *testing.T, client *kafka.Client, to log.Partition, entries ...log.Record) {
	t.Helper()
	p, err := kafka.NewProducer(client, kafka.ProducerConfig{}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	messages := make([]log.Message, len(entries))
	for i, e := range entries {
		messages[i] = log.Message{Topic: to.Topic, Partition: to.Index, Key: e.Key, Value: e.Value, Headers: e.Headers}
	}
	if err := p.Produce(t.Context(), messages); err != nil {
		t.Fatal(err)
	}
}

// read returns the first n records of the origin from pos on, or fewer and the error that stopped the partition.
func read(t *testing.T, c Copies, pos log.Position, n int) ([]log.Record, error) {
	t.Helper()
	r, err := c.Open(hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Assign(t.Context(), pos)[0]; err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out []log.Record
	for len(out) < n {
		batches, err := r.Poll(ctx, 100)
		if err != nil {
			t.Fatalf("after %d of %d records: %v", len(out), n, err)
		}
		for _, b := range batches {
			switch {
			case b.Err != nil && len(out) >= n:
				return out, nil
			case b.Err != nil:
				return out, b.Err
			}
			if b.Partition != pos.Partition || len(b.Records) > 0 && b.End <= b.Records[len(b.Records)-1].Offset {
				t.Errorf("batch of %s, to %d", b.Partition, b.End)
			}
			for i := range b.Records {
				out = append(out, b.Records[i].Clone())
			}
		}
	}
	return out, nil
}

// TestReaderFindsPositionsByOrigin: a copy with two lives can be read from any position of either, although its own offsets
// say nothing about the origin's.
func TestReaderFindsPositionsByOrigin(t *testing.T) {
	long.Test(t, "it needs much data")
	client := dial(t)
	c := NewCopies(client, origin.Region)
	pos := log.Position{Partition: origin.Partition}
	if _, err := read(t, c, pos, 1); !errors.Is(err, ErrNoCopy) {
		t.Errorf("no topic: %v", err)
	}
	if _, err := client.CreateTopic(t.Context(), Topic(origin.Region, origin.Topic), origin.Index+1, 1, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Reach(t.Context(), origin.Partition); !errors.Is(err, ErrNoCopy) {
		t.Errorf("empty topic: %v", err)
	}
	const batches, each = 20, 50
	lives := []Origin{origin, origin}
	lives[0].Life, lives[1].Life = 0, 1
	lives[1].TopicID[5]++
	at := func(i int) int64 { return int64(3*i + 7) }
	for _, o := range lives {
		next, last := int64(7), crdt.Hash{}
		for b := range batches {
			var entries []log.Record
			for i := b * each; i < (b+1)*each; i++ {
				r := record(at(i))
				entries, next, last = append(entries, copied(o, next, r)), r.Offset+1, hashOf(r)
			}
			entries = append(entries, marked(o, Progress{From: next, Next: next + 1, End: next + 5, Heard: 9, Offset: next, Last: last}))
			write(t, client, entries...)
			next++
		}
	}
	for _, o := range lives {
		for _, i := range []int{0, 1, 49, 50, 51, 500, 999} {
			pos := log.Position{Partition: o.Partition, TopicID: o.TopicID, Offset: at(i)}
			if i > 0 {
				pos.Offset, pos.Last = at(i-1)+1, hashOf(record(at(i-1)))
			}
			got, err := read(t, c, pos, 1)
			if err != nil || hashOf(got[0]) != hashOf(record(at(i))) {
				t.Errorf("life %d, record %d: got %+v, %v", o.Life, i, got, err)
			}
		}
	}
	end := at(batches*each-1) + 1
	reach, err := c.Reach(t.Context(), origin.Partition)
	want := Reach{Position: log.Position{Partition: origin.Partition, TopicID: lives[1].TopicID, Offset: end,
		Last: hashOf(record(end - 1))}, Life: 1, Next: end + 1, End: end + 5, Heard: 9}
	if err != nil || reach != want {
		t.Errorf("reaches %+v, %v; want %+v", reach, err, want)
	}
	got, err := read(t, c, log.Position{Partition: origin.Partition, TopicID: lives[0].TopicID, Offset: 7}, 2*batches*each)
	if !errors.Is(err, log.ErrTopicReplaced) || len(got) != batches*each {
		t.Errorf("%d records came of the first life, then %v", len(got), err)
	}
	if _, err := read(t, c, log.Position{Partition: origin.Partition, TopicID: log.TopicID{9}}, 1); !errors.Is(err, log.ErrTopicReplaced) {
		t.Errorf("an id that never was: %v", err)
	}
}

// A new leader of the copy does not know yet what is committed. The last entry is not read from
// it, since the mirror would find the one before, and copy the last one again.
func TestTheLastEntryIsNotReadFromACommittedEndThatWentBack(t *testing.T) {
	client := dial(t)
	c := NewCopies(client, origin.Region)
	if _, err := client.CreateTopic(t.Context(), Topic(origin.Region, origin.Topic), origin.Index+1, 1, nil); err != nil {
		t.Fatal(err)
	}
	write(t, client, marked(origin, Progress{From: 7, Next: 7, End: 7, Offset: 7}))
	span, err := c.span(t.Context(), origin.Partition)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.reach(t.Context(), origin.Partition, span); err != nil {
		t.Fatal(err)
	}
	span.End++
	if r, err := c.reach(t.Context(), origin.Partition, span); err == nil || permanent(err) || errors.Is(err, ErrNoCopy) {
		t.Errorf("reaches %+v, %v", r, err)
	}
}

// TestProgressIsToldOnce: a mark without news brings nothing. Otherwise two mirrors that read each other's copies would answer
// each other forever.
func TestProgressIsToldOnce(t *testing.T) {
	of := log.Partition{Topic: "copy"}
	r := &consumer{names: map[log.Partition]log.Partition{of: origin.Partition},
		cursors: map[log.Partition]*cursor{origin.Partition: newCursor(origin.Region, log.Position{Partition: origin.Partition})}}
	for i, c := range []struct {
		mark Progress
		next int64 // 0 for nothing
	}{{Progress{}, 0}, {Progress{Next: 10}, 10}, {Progress{Next: 10}, 0}, {Progress{From: 10, Next: 10, End: 99}, 0}, {Progress{From: 10, Next: 12}, 12}} {
		r.batches = nil
		r.take(&log.Batch{Partition: of, Records: []log.Record{marked(origin, c.mark)}})
		if len(r.batches) != min(int(c.next), 1) || c.next > 0 && r.batches[0].Next != c.next {
			t.Errorf("mark %d: %+v", i, r.batches)
		}
	}
}

// Records that MirrorMaker 2 writes under the name of a copy are not a copy. The reader finds that
// out without reading all of them, and a mirror adds nothing to them. A few records of other programs do not harm a copy.
func TestMirrorMakersCopyIsNeitherReadNorExtended(t *testing.T) {
	t.Parallel()
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	p := log.Partition{Topic: "rides"}
	a.topic(t, p.Topic, 1)
	a.produce(t, p.Topic, 1, 10, kgo.TryCommit)
	c, of := NewCopies(b.Client, a.Region), log.Partition{Topic: Topic(a.Region, p.Topic)}
	b.topic(t, of.Topic, 1)
	writeTo(t, b.Client, of, copied(origin, 0, record(4)))
	others := make([]log.Record, 5*foreignRecords)
	for range 4 {
		writeTo(t, b.Client, of, others...)
	}
	if _, err := c.Reach(t.Context(), p); !errors.Is(err, ErrForeign) || !errors.Is(err, ErrNoCopy) {
		t.Errorf("its reach: %v", err)
	}
	m, stop := a.mirrorTo(t, b, nil, p.Topic)
	await(t, "the mirror to refuse", func() bool { return stateOf(m) == Retrying })
	if err := m.Status()[0].Err; !errors.Is(err, ErrForeign) {
		t.Errorf("the mirror says %v", err)
	}
	stop()
	if spans, err := b.Client.Spans(t.Context(), of.Topic); err != nil || spans[of].End != 1+4*int64(len(others)) {
		t.Errorf("the topic is %v, %v", spans, err)
	}
	if _, err := b.adm.DeleteTopic(t.Context(), of.Topic); err != nil {
		t.Fatal(err)
	}
	a.mirrorTo(t, b, nil, p.Topic)
	a.wantCopy(t, b, p)
	writeTo(t, b.Client, of, others[:3]...)
	a.wantCopy(t, b, p)
}
