package logtest

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

var consumerTests = []contractTest{
	{"records come back as they were written", testRoundTrip},
	{"a position begins at its offset", testStartAtOffset},
	{"aborted records are not read", testAborted},
	{"an open transaction is not read, and ends tell of it", testOpenTransaction},
	{"a fetch begins at its offset, or says why it can't", testFetch},
	{"polls are bounded", testPollLimit},
	{"partitions can be given up and taken again", testReassign},
	{"topics and spans are told", testMetadata},
}

func testRoundTrip(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	messages := []log.Message{
		{Topic: p.Topic, Key: []byte("k"), Value: []byte("v"), Timestamp: 1447286400123,
			Headers: []crdt.Header{{Key: "a", Value: []byte("1")}, {Key: "a", Value: []byte("2")}, {Key: "null"}}},
		{Topic: p.Topic, Key: nil, Value: []byte{}, Timestamp: 1},
		{Topic: p.Topic, Key: []byte{}, Value: nil, Timestamp: 1447286400000},
		{Topic: p.Topic, Value: bytes.Repeat([]byte("large "), 20000), Timestamp: 1447286400000},
	}
	c.Produce(t, messages)
	want := c.records(t, p)
	if len(want) != len(messages) {
		t.Fatalf("%d records were fetched, want %d", len(want), len(messages))
	}
	for i, m := range messages {
		if s, ok := c.Fixture.(Storer); ok {
			m = s.Stores(t, m, want[i].Timestamp)
		}
		want[i] = log.Record{Offset: want[i].Offset, Timestamp: m.Timestamp, Key: m.Key, Value: m.Value, Headers: m.Headers}
	}
	wantRead(t, c.consumer(t, c.first(t, p)), want...)
}

func testStartAtOffset(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	records := c.produce(t, p, "v", 10)
	r := c.consumer(t, c.after(t, p, records[6]))
	wantRead(t, r, records[7:]...)
	// At the end of the log there are no records, until new ones arrive.
	r.Remove(p)
	must(t, "assign at the end", r.Assign(t.Context(), c.after(t, p, records[9]))[0])
	wantRead(t, r, c.produce(t, p, "w", 1)[10])
}

func testAborted(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	c.Begin(t, p.Topic, "a", "b")(true)
	c.Begin(t, p.Topic, "x", "y")(false)
	c.Begin(t, p.Topic, "c")(true)
	records := c.produce(t, p, "d", 1)
	if got, want := values(records), []string{"a", "b", "c", "d0"}; !slices.Equal(got, want) {
		t.Fatalf("fetched %q, want %q", got, want)
	}
	wantRead(t, c.consumer(t, c.first(t, p)), records...)
	// A position is right after the last record, before the gap.
	pos := c.after(t, p, records[1])
	if id, err := c.Check(t.Context(), pos); err != nil || id != pos.TopicID {
		t.Errorf("a position before a gap: topic %s, %v", id, err)
	}
	wantRead(t, c.consumer(t, pos), records[2:]...)
}

func testOpenTransaction(t *testing.T, c cluster) {
	p := c.topic(t, 2)
	before := c.produce(t, p, "v", 2)
	committed := c.span(t, p).End
	end := c.Begin(t, p.Topic, "later")
	r := c.consumer(t, c.first(t, p))
	wantRead(t, r, before...)
	if span := c.span(t, p); span.End != committed {
		t.Errorf("the span ends at %d, want %d", span.End, committed)
	}
	ends, err := c.Ends(t.Context(), p, log.Partition{Topic: p.Topic, Index: 1}, log.Partition{Topic: p.Topic, Index: 7})
	if err != nil || len(ends) != 2 || ends[p].Committed != committed || ends[p].Written <= committed {
		t.Errorf("ends are %v (%v): want %d, more written, and nothing of a partition that does not exist", ends, err, committed)
	}
	end(true)
	got := Read(t, r, 1)[0]
	if string(got.Value) != "later" {
		t.Errorf("read %q, want later", got.Value)
	}
	if ends, err = c.Ends(t.Context(), p); err != nil || ends[p].Committed <= got.Offset || ends[p].Written != ends[p].Committed {
		t.Errorf("after the commit of offset %d, ends are %v: %v", got.Offset, ends, err)
	}
}

func testFetch(t *testing.T, c cluster) {
	p := c.topic(t, 2)
	records := c.produce(t, p, "v", 100)
	for _, want := range []log.Record{records[0], records[50], records[99]} {
		got, next, err := c.Fetch(t.Context(), p, want.Offset, 1)
		if err != nil || len(got) == 0 || got[0].Offset != want.Offset || !bytes.Equal(got[0].Value, want.Value) || next <= got[len(got)-1].Offset {
			t.Errorf("at %d: fetched %q, next %d: %v", want.Offset, values(got), next, err)
		}
	}
	end := c.span(t, p).End
	if got, next, err := c.Fetch(t.Context(), p, end, 1); err != nil || len(got) > 0 || next != end {
		t.Errorf("at the end %d: fetched %q, next %d: %v", end, values(got), next, err)
	}
	c.DeleteRecords(t, p.Topic, records[50].Offset)
	for _, bad := range []struct {
		of     log.Partition
		offset int64
		why    error
	}{
		{p, 2 * end, log.ErrTruncated},
		{p, records[49].Offset, log.ErrRecordsGone},
		{log.Partition{Topic: p.Topic, Index: 2}, 0, log.ErrUnknownTopic},
		{log.Partition{Topic: p.Topic + "-none"}, 0, log.ErrUnknownTopic},
	} {
		_, _, err := c.Fetch(t.Context(), bad.of, bad.offset, 1)
		wantErr(t, err, bad.why)
	}
}

func testPollLimit(t *testing.T, c cluster) {
	const n, limit = 100, 7
	p := c.topic(t, 1)
	c.produce(t, p, "v", n)
	r := c.consumer(t, c.first(t, p))
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	for got := 0; got < n; {
		batches, err := r.Poll(ctx, limit)
		must(t, "poll", err)
		had := got
		for _, b := range batches {
			got += len(b.Records)
		}
		if got-had > limit {
			t.Fatalf("a poll brought %d records, want at most %d", got-had, limit)
		}
	}
	cancel()
	_, err := r.Poll(ctx, limit)
	wantErr(t, err, context.Canceled)
}

func testReassign(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	records := c.produce(t, p, "v", 100)
	r := c.consumer(t, c.first(t, p))
	if r.Assign(t.Context(), c.after(t, p, records[49]))[0] == nil {
		t.Error("a partition was assigned twice")
	}
	_, err := r.Poll(t.Context(), 10)
	must(t, "poll", err)
	r.Remove(p, log.Partition{Topic: "unknown"})
	must(t, "assign again", r.Assign(t.Context(), c.after(t, p, records[89]))[0])
	wantRead(t, r, records[90:]...)
}

func testMetadata(t *testing.T, c cluster) {
	p := c.topic(t, 3)
	topics, err := c.Describe(t.Context(), p.Topic, p.Topic+"-none")
	if got := topics[p.Topic]; err != nil || len(topics) != 1 || got.Partitions != 3 || got.Compacted || got.ReadOnly || got.Refused != nil {
		t.Errorf("topics are %+v: %v", topics, err)
	}
	records := c.produce(t, p, "v", 5)
	c.DeleteRecords(t, p.Topic, records[2].Offset)
	spans, err := c.Spans(t.Context(), p.Topic)
	if err != nil || len(spans) != 3 || spans[p].Start != records[2].Offset || len(c.records(t, p)) != 3 {
		t.Errorf("spans are %v, want the last 3 records from %d: %v", spans, records[2].Offset, err)
	}
	_, err = c.Spans(t.Context(), p.Topic+"-none")
	wantErr(t, err, log.ErrUnknownTopic)
	must(t, "commit the lag", c.CommitLag(t.Context(), p.Topic, map[log.Partition]int64{p: records[4].Offset}))
}
