package kafka_test

import (
	"errors"
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

// wantLag fails the test unless a group's offsets lie beside the topics given, and show this lag.
func (c *cluster) wantLag(t *testing.T, group string, lag int64, topics ...string) {
	t.Helper()
	for {
		found, err := c.adm.FetchOffsets(kadm.RequireStable(t.Context()), group)
		check(t, "fetch offsets", err)
		if !errors.Is(found.Error(), kerr.UnstableOffsetCommit) { // else the transaction is being ended
			break
		}
	}
	lags, err := c.adm.Lag(t.Context(), group)
	check(t, "ask for the lag", err)
	l := lags[group]
	check(t, "ask for the lag", l.Error())
	beside := map[string]bool{}
	for _, m := range l.Lag.Sorted() {
		if m.Commit.At >= 0 {
			beside[m.Topic] = true
		}
	}
	want := map[string]bool{}
	for _, topic := range topics {
		want[topic] = true
	}
	if !maps.Equal(beside, want) || l.Lag.Total() != lag {
		t.Errorf("the group lags by %d, with cursors beside %v; want %d, %v", l.Lag.Total(), beside, lag, want)
	}
}

// cursorsOf returns a writer's cursors by topic.
func cursorsOf(t *testing.T, tr *kafka.Transactor) (map[string]string, error) {
	list, err := tr.Cursors(t.Context())
	found := map[string]string{}
	for _, c := range list {
		found[c.Topic] = c.Text
	}
	return found, err
}

func wantCursor(t *testing.T, tr *kafka.Transactor, topic, cursor string) {
	t.Helper()
	if found, err := cursorsOf(t, tr); err != nil || found[topic] != cursor {
		t.Errorf("the cursors are %q (%v), want %q beside %s", found, err, cursor, topic)
	}
}

// A cursor that lies beside the rows shows them all as lag. It moves with the next commit, and shows none there.
func testCursorsApart(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	tr := c.transactor(t, topic)
	write := func(tr *kafka.Transactor, value string) {
		t.Helper()
		check(t, "produce", tr.Produce(t.Context(), messages(topic, value)))
		check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: value}))
	}
	write(tr, "a")
	c.wantLag(t, topic, 2, topic) // the record, and the marker of its transaction
	other := newCluster(t, c.addrs)
	err := other.client.UseCursorTopic(t.Context())
	for errors.Is(err, kerr.InvalidReplicationFactor) { // the only broker is slow, and does not count for a moment
		err = other.client.UseCursorTopic(t.Context())
	}
	check(t, "keep cursors apart", err)
	tr = other.transactor(t, topic)
	write(tr, "b")
	c.wantLag(t, topic, 0, kafka.CursorTopic)
	wantCursor(t, tr, kafka.CursorTopic, "b")
	check(t, "a cursor alone", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "c"}))
	c.wantLag(t, topic, 0, kafka.CursorTopic)

	// A node that does not keep them apart continues from there, and leaves no older one behind.
	tr = c.transactor(t, topic)
	wantCursor(t, tr, kafka.CursorTopic, "c")
	write(tr, "d")
	c.wantOutput(t, tr, topic, "d", "a", "b", "d")
	wantCursor(t, tr, kafka.CursorTopic, "d")
	tr = other.transactor(t, topic)
	write(tr, "e")
	c.wantLag(t, topic, 0, kafka.CursorTopic)
}

// Where a cluster forbids that old cursors are removed, they are as new as the others.
func TestOldCursorsThatCannotBeRemovedAreKeptUpToDate(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	fake.ControlKey(int16(kmsg.OffsetDelete), func(in kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		out := in.ResponseKind().(*kmsg.OffsetDeleteResponse)
		out.ErrorCode = kerr.GroupAuthorizationFailed.Code
		return out, nil, true
	})
	c := newCluster(t, fake.ListenAddrs())
	topic := c.topic(t, 1)
	tr := c.transactor(t, topic)
	check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"}))
	check(t, "keep cursors apart", c.client.UseCursorTopic(t.Context()))
	for _, cursor := range []string{"2", "3"} {
		check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: cursor}))
		for _, beside := range []string{topic, kafka.CursorTopic} {
			wantCursor(t, tr, beside, cursor)
		}
	}
}

// An old cursor that could not be removed is removed with the next commit.
func TestOldCursorsAreRemovedLater(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	fake.ControlKey(int16(kmsg.OffsetDelete), func(in kmsg.Request) (kmsg.Response, error, bool) { // once
		out := in.ResponseKind().(*kmsg.OffsetDeleteResponse)
		out.ErrorCode = kerr.UnknownServerError.Code
		return out, nil, true
	})
	c := newCluster(t, fake.ListenAddrs())
	topic := c.topic(t, 1)
	tr := c.transactor(t, topic)
	check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"}))
	check(t, "keep cursors apart", c.client.UseCursorTopic(t.Context()))
	check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "2"}))
	c.wantLag(t, topic, 0, topic, kafka.CursorTopic)
	check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "3"}))
	c.wantLag(t, topic, 0, kafka.CursorTopic)
}

// If somebody deletes the topic, rows continue, with their cursors beside them, until it is made again.
func TestCommitsGoOnAfterTheCursorTopicIsDeleted(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	c := newCluster(t, fake.ListenAddrs())
	topic := c.topic(t, 1)
	check(t, "keep cursors apart", c.client.UseCursorTopic(t.Context()))
	tr := c.transactor(t, topic)
	check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"}))
	gone, err := kadm.NewClient(c.raw).DeleteTopics(t.Context(), kafka.CursorTopic)
	check(t, "delete the topic", err)
	check(t, "delete the topic", gone.Error())
	if err := tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "2"}); err == nil {
		t.Error("a cursor is committed beside a topic that does not exist")
	}
	tr.Close()
	tr = c.transactor(t, topic)
	check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "3"}))
	c.wantOutput(t, tr, topic, "3")
	check(t, "keep cursors apart", c.client.UseCursorTopic(t.Context()))
	check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "4"}))
	c.wantLag(t, topic, 0, kafka.CursorTopic)
}
