package logtest

import (
	"context"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

var checkTests = []contractTest{
	{"records that are gone stop the partition", testRecordsGone},
	{"retention behind aborted records loses nothing", testRetentionBehindAGap},
	{"an empty log beyond what was read has lost records", testEmptyLogBeyondWhatWasRead},
	{"a position above the end is a cut log", testTruncated},
	{"a rewritten log does not fit", testRewritten},
	{"a topic made again stops the partition", testTopicReplaced},
	{"a missing topic stops the partition", testTopicMissing},
	{"a missing topic stops its partition beside one that stays", testTopicMissingBesideAnother},
}

func testRecordsGone(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	records := c.produce(t, p, "v", 20)
	first, below, at := c.first(t, p), c.after(t, p, records[4]), c.after(t, p, records[9])
	at.Read = records[10].Offset
	c.DeleteRecords(t, p.Topic, records[10].Offset)
	c.wantUnfit(t, first, log.ErrRecordsGone)
	c.wantUnfit(t, below, log.ErrRecordsGone)
	// The record before the position is deleted, but the log begins exactly there. Only its id says that it is the same log.
	unknown := at
	unknown.TopicID = log.TopicID{}
	c.wantUnfit(t, unknown, log.ErrRecordsGone)
	wantRead(t, c.consumer(t, at), records[10:]...)
}

// A position is right after a record, and the log may go on with offsets that hold none. If retention has removed only what was
// read, nothing is lost.
func testRetentionBehindAGap(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	c.Begin(t, p.Topic, "a", "b")(true)
	c.Begin(t, p.Topic, "x")(false)
	records, end := c.records(t, p), c.span(t, p).End
	at, running := c.after(t, p, records[1]), c.consumer(t, c.first(t, p))
	wantRead(t, running, records...)
	readGap(t, c.consumer(t, at), end)
	c.DeleteRecords(t, p.Topic, end)

	c.wantUnfit(t, at, log.ErrRecordsGone)
	at.Read = end - 1
	c.wantUnfit(t, at, log.ErrRecordsGone)
	at.Read = end
	restarted := c.consumer(t, at)
	c.Begin(t, p.Topic, "c")(true)
	next := c.records(t, p)[0]
	wantRead(t, running, next)
	wantRead(t, restarted, next)
}

// readGap polls until the consumer reports that it has read up to an offset without finding a record.
func readGap(t *testing.T, r log.Consumer, end int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	for {
		batches, err := r.Poll(ctx, 100)
		must(t, "poll", err)
		for _, b := range batches {
			if b.Err != nil || len(b.Records) > 0 {
				t.Fatalf("behind the last record came %d more: %v", len(b.Records), b.Err)
			}
			if b.Next == end {
				return
			}
		}
	}
}

func testEmptyLogBeyondWhatWasRead(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	c.Begin(t, p.Topic, "a")(true)
	first, at, read := c.first(t, p), c.after(t, p, c.records(t, p)[0]), c.span(t, p).End
	first.Read, at.Read = read, read
	c.produce(t, p, "v", 1)
	c.DeleteRecords(t, p.Topic, c.span(t, p).End)
	c.wantUnfit(t, at, log.ErrRecordsGone)
	c.wantUnfit(t, first, log.ErrRecordsGone)
}

func testTruncated(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	pos := c.after(t, p, c.produce(t, p, "v", 10)[9])
	pos.Offset = 2 * c.span(t, p).End
	c.wantUnfit(t, pos, log.ErrTruncated)
	pos.Last = crdt.Hash{}
	c.wantUnfit(t, pos, log.ErrTruncated)
}

func testRewritten(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	pos := c.after(t, p, c.produce(t, p, "v", 10)[9])
	pos.Last[0]++
	c.wantUnfit(t, pos, log.ErrRewritten)
}

func testTopicReplaced(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	old := c.produce(t, p, "v", 10)
	pos := c.after(t, p, old[4])
	r := c.consumer(t, pos)
	wantRead(t, r, old[5:]...)
	c.DeleteTopic(t, p.Topic)
	c.CreateTopic(t, p.Topic, 1)
	records := c.produce(t, p, "w", 20)
	WantStop(t, r, log.ErrDoubtful)
	c.wantUnfit(t, pos, log.ErrTopicReplaced)
	// The same consumer can read it as the source's next incarnation.
	must(t, "assign the new topic", r.Assign(t.Context(), c.first(t, p))[0])
	wantRead(t, r, records...)
}

func testTopicMissing(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	records, pos := c.produce(t, p, "v", 3), c.first(t, p)
	r := c.consumer(t, pos)
	wantRead(t, r, records...)
	c.DeleteTopic(t, p.Topic)
	WantStop(t, r, log.ErrUnknownTopic)
	wantErr(t, r.Assign(t.Context(), pos)[0], log.ErrUnknownTopic)
}

func testTopicMissingBesideAnother(t *testing.T, c cluster) {
	gone := c.topic(t, 1)
	kept := log.Partition{Topic: gone.Topic + "-kept"}
	c.CreateTopic(t, kept.Topic, 1)
	r := c.consumer(t, c.first(t, gone), c.first(t, kept))
	for _, p := range []log.Partition{gone, kept, kept, kept} { // after a while, requests may leave an idle topic out
		c.produce(t, p, "v", 1)
		Read(t, r, 1)
	}
	c.DeleteTopic(t, gone.Topic)
	WantStop(t, r, log.ErrUnknownTopic)
	wantRead(t, r, c.produce(t, kept, "w", 1)[3])
}
