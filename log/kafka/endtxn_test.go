package kafka_test

import (
	"io"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/watershed-db/watershed/log"
)

func TestACommitGoesToKafka3AgainOnlyIfItHadNoEffect(t *testing.T) {
	t.Parallel()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.MaxVersions(kversion.V3_9_0()))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	c := newCluster(t, fake.ListenAddrs())
	topic := c.topic(t, 1)
	tr := c.transactor(t, topic)
	commit := func(text string) error {
		check(t, "produce", tr.Produce(t.Context(), messages(topic, text)))
		return tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: text})
	}

	fake.ControlKey(int16(kmsg.EndTxn), func(in kmsg.Request) (kmsg.Response, error, bool) {
		moved := in.ResponseKind().(*kmsg.EndTxnResponse)
		moved.ErrorCode = kerr.NotCoordinator.Code
		return moved, nil, true
	})
	check(t, "commit after the coordinator has moved", commit("a"))

	var commits atomic.Int32
	fake.ControlKey(int16(kmsg.EndTxn), func(in kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		if in.(*kmsg.EndTxnRequest).Commit && commits.Add(1) == 1 {
			return nil, io.EOF, true
		}
		return nil, nil, false
	})
	if err := commit("b"); err == nil || commits.Load() != 1 {
		t.Fatalf("a commit whose connection broke was sent %d times: %v", commits.Load(), err)
	}
	tr.Close()
	tr = c.transactor(t, topic)
	check(t, "commit with a new epoch", commit("c"))
	c.wantOutput(t, tr, topic, "c", "a", "c")
}
