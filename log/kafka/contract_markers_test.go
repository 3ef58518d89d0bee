package kafka_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

// A log ends with markers, but a position is right after a record. If retention has removed only what was read, nothing is
// lost.
func testRetentionBehindMarkers(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	c.transact(t, topic, kgo.TryCommit, "a", "b") // 0, 1, marker 2
	c.transact(t, topic, kgo.TryAbort, "x")       // 3, marker 4
	at, first := c.position(t, topic, 2, true), c.position(t, topic, 0, false)
	running := c.reader(t, kafka.ConsumerConfig{})
	if err := running.Assign(t.Context(), first)[0]; err != nil {
		t.Fatal(err)
	}
	readUntil(t, running, 2)
	readToMarker(t, c, topic, at, 5)
	c.deleteRecords(t, topic, 5)

	restarted := c.reader(t, kafka.ConsumerConfig{})
	wantErr(t, restarted.Assign(t.Context(), at)[0], log.ErrRecordsGone)
	behind := at
	behind.Read = 4
	wantErr(t, restarted.Assign(t.Context(), behind)[0], log.ErrRecordsGone)
	behind.Read = 5
	if err := restarted.Assign(t.Context(), behind)[0]; err != nil {
		t.Fatal(err)
	}
	c.transact(t, topic, kgo.TryCommit, "c") // 5, marker 6
	for name, r := range map[string]*kafka.Consumer{"running": running, "restarted": restarted} {
		if got := readUntil(t, r, 1); got[0].Offset != 5 || string(got[0].Value) != "c" {
			t.Errorf("the %s reader got %q at %d, want c at 5", name, got[0].Value, got[0].Offset)
		}
	}
}

// readToMarker reads from a position until the reader reports that it has passed a marker.
func readToMarker(t *testing.T, c *cluster, topic string, at log.Position, next int64) {
	t.Helper()
	r := c.reader(t, kafka.ConsumerConfig{})
	if err := r.Assign(t.Context(), at)[0]; err != nil {
		t.Fatal(err)
	}
	for {
		batches, err := r.Poll(t.Context(), 100)
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range batches {
			if b.Err != nil || len(b.Records) > 0 {
				t.Fatalf("behind the last record came %d more: %v", len(b.Records), b.Err)
			}
			if b.Next == next {
				return
			}
		}
	}
}

// If an empty log begins after the end of what was read, it has lost records, whatever emptied it.
func testEmptyLogBeyondWhatWasRead(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	c.transact(t, topic, kgo.TryCommit, "a") // 0, marker 1
	at := c.position(t, topic, 1, true)
	at.Read = 2
	first := c.position(t, topic, 0, false)
	first.Read = 2
	c.produce(t, topic, "v", 1) // 2
	c.deleteRecords(t, topic, 3)
	r := c.reader(t, kafka.ConsumerConfig{})
	wantErr(t, r.Assign(t.Context(), at)[0], log.ErrRecordsGone)
	wantErr(t, r.Assign(t.Context(), first)[0], log.ErrRecordsGone)
}

// Ends shows open transactions: their records may still be committed.
func testEnds(t *testing.T, c *cluster) {
	topic := c.topic(t, 2)
	p := log.Partition{Topic: topic}
	c.transact(t, topic, kgo.TryCommit, "a") // 0, marker 1
	open := c.begin(t, topic, "later")       // 2
	ends, err := c.client.Ends(t.Context(), p, log.Partition{Topic: topic, Index: 1}, log.Partition{Topic: topic, Index: 7})
	if err != nil {
		t.Fatal(err)
	}
	if len(ends) != 2 || ends[p] != (log.End{Committed: 2, Written: 3}) {
		t.Errorf("ends are %v: want 2, written 3, for the partition with an open transaction, and nothing of one that does not exist", ends)
	}
	if err := open.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	for ends[p] != (log.End{Committed: 4, Written: 4}) {
		if ends, err = c.client.Ends(t.Context(), p); err != nil {
			t.Fatalf("ends are %v, want 4 and 4: %v", ends, err)
		}
	}
	if c.position(t, topic, 3, true).Last == (crdt.Hash{}) {
		t.Error("the record that was open is not there")
	}
}
