package topic

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// newWithoutSettings returns a cluster that denies DescribeConfigs.
func newWithoutSettings(t *testing.T) *lossy {
	l := newLossy(t)
	l.broker.ControlKey(int16(kmsg.DescribeConfigs), func(in kmsg.Request) (kmsg.Response, error, bool) {
		l.broker.KeepControl()
		out := in.ResponseKind().(*kmsg.DescribeConfigsResponse)
		out.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceName: "out", ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return out, nil, true
	})
	return l
}

// expect reads the topic back, and returns what it says of some rows.
func (l *lossy) expect(s emit.Spec, rows ...rows.Row) []emit.Expected {
	target, err := l.node.Read(l.Context(), s)
	succeeds(l.T, err)
	defer target.Close()
	succeeds(l.T, target.Scan(l.Context(), crdt.MinTime, func(*emit.Held) error { return nil }))
	expected, err := target.Expect(l.Context(), rows)
	succeeds(l.T, err)
	return expected
}

func TestATopicWithUnknownSettingsMayBeCompacted(t *testing.T) {
	for _, s := range []emit.Spec{counting(t, "json", "n"), flat(t, "form: append, key: [k], columns: {k: text, n: int}")} {
		l := newWithoutSettings(t)
		succeeds(t, emittest.Send(t, l.node, s, "1", counted(1, "x")))
		for i, e := range l.expect(s, counted(0, "x"), counted(2, "x"), counted(0, "y")) {
			if !e.Kept || e.MayBeRemoved != (i == 0) {
				t.Errorf("%+v: row %d is expected as %+v", s.Sinks[0], i, e)
			}
		}
	}
}

func TestATopicWithUnknownSettingsMayHaveAnyRetentionAndTimestamps(t *testing.T) {
	l := newWithoutSettings(t)
	s := flat(t, "form: append, timestamp: until, columns: {until: {from: window_end, type: timestamp(3)}, n: int}")
	succeeds(t, emittest.Send(t, l.node, s, "1", counted(0, "x")))
	client, err := kgo.NewClient(kgo.SeedBrokers(l.broker.ListenAddrs()...))
	succeeds(t, err)
	defer client.Close()
	_, err = kadm.NewClient(client).DeleteRecords(t.Context(), kadm.Offsets{"out": {0: {Topic: "out", At: 2}}})
	succeeds(t, err)
	if e := l.expect(s, counted(1, "x"))[0]; !e.Kept || !e.MayBeRemoved || e.Timestamp != 0 {
		t.Errorf("the row is expected as %+v", e)
	}
}

func TestASweepNeedsNoSettingsOfItsTopic(t *testing.T) {
	l := newWithoutSettings(t)
	succeeds(t, l.open(l.node, "").writeSweep(t.Context(), row(1)[0]))
}

func TestACursorShrinksToTheBrokersLimit(t *testing.T) {
	const limit, partitions = 1024, 400
	l := newLossy(t)
	l.broker.ControlKey(int16(kmsg.TxnOffsetCommit), func(in kmsg.Request) (kmsg.Response, error, bool) {
		l.broker.KeepControl()
		topic, out := in.(*kmsg.TxnOffsetCommitRequest).Topics[0], in.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
		out.Topics = []kmsg.TxnOffsetCommitResponseTopic{{Topic: topic.Topic,
			Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: kerr.OffsetMetadataTooLarge.Code}}}}
		return out, nil, len(*topic.Partitions[0].Metadata) > limit
	})
	for try, want := range []error{log.ErrCursorTooLarge, nil, nil} {
		w := l.open(l.node, "")
		w.watch.remove(w.watch) // an inspection would find a single partition
		w.watch.mu.Lock()
		w.watch.topics[0].raise(partitions, log.Mark{})
		w.watch.mu.Unlock()
		cursor := w.Extent()
		w.PrefetchCursor(t.Context(), cursor)
		err := errors.Join(w.Write(t.Context(), row(1)), w.Commit(t.Context(), cursor))
		if marks := parseExtents(cursor)[hashName("out")].Marks; !errors.Is(err, want) || len(marks) < partitions/4 {
			t.Fatalf("try %d has %d marks, and returns %v", try, len(marks), err)
		}
		w.Close()
	}
}
