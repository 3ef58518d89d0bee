package topic

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
)

// lossy is a cluster with the topic out, and a node that writes to it.
type lossy struct {
	*testing.T
	broker *kfake.Cluster
	client *kafka.Client
	node   *Opener
}

func newLossy(t *testing.T) *lossy {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "out", "other"))
	succeeds(t, err)
	t.Cleanup(broker.Close)
	client, err := kafka.Dial(t.Context(), kafka.Config{Brokers: broker.ListenAddrs()}, hclog.NewNullLogger())
	succeeds(t, err)
	t.Cleanup(client.Close)
	succeeds(t, client.UseCursorTopic(t.Context()))
	return &lossy{t, broker, client, NewOpener(client, hclog.NewNullLogger())}
}

// watching is an outlet with what its Watch has said.
type watching struct {
	*outlet
	loss     error
	notified chan struct{}
}

func (l *lossy) open(node *Opener, extent string) watching {
	w := watching{outlet: open(l.T, node, spec(l.T, "out")).(*outlet), notified: make(chan struct{}, 1)}
	w.loss = w.Watch(extent, func() { clock.Wake(w.notified) })
	return w
}

func (l *lossy) send(w watching) error {
	return errors.Join(w.Write(l.Context(), row(1)), w.Commit(l.Context(), "cursor"))
}

// truncate makes the broker say that the topic is empty.
func (l *lossy) truncate() {
	l.broker.ControlKey(int16(kmsg.ListOffsets), func(in kmsg.Request) (kmsg.Response, error, bool) {
		l.broker.KeepControl()
		out := in.ResponseKind().(*kmsg.ListOffsetsResponse)
		out.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "out", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{}}}}
		return out, nil, true
	})
}

func (l *lossy) recreate() {
	succeeds(l.T, errors.Join(l.broker.DeleteTopic("out"), l.broker.CreateTopic("out", 1, nil)))
}

func TestALossIsReportedUntilACursorAccountsForIt(t *testing.T) {
	for name, lose := range map[string]func(*lossy){"recreated": (*lossy).recreate, "truncated": (*lossy).truncate} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLossy(t)
			w := l.open(l.node, "")
			succeeds(t, errors.Join(w.loss, l.send(w)))
			lose(l)
			<-w.notified
			if err := l.send(w); !w.Lost() || !errors.Is(err, emit.ErrLost) {
				t.Errorf("after the loss, Lost is %v and a transaction returns %v", w.Lost(), err)
			}
			for range 2 {
				w.Close()
				if w = l.open(l.node, ""); w.loss == nil {
					t.Fatal("the next outlet knows of no loss")
				}
			}
			succeeds(t, w.Commit(t.Context(), "repaired"))
			w.Close()
			succeeds(t, l.open(l.node, "").loss)
		})
	}
}

func TestAnotherNodeLearnsOfALossFromTheCursor(t *testing.T) {
	for name, lose := range map[string]func(*lossy){"recreated": (*lossy).recreate, "truncated": (*lossy).truncate} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLossy(t)
			w := l.open(l.node, "")
			succeeds(t, l.send(w))
			extent := w.Extent()
			w.Close()
			lose(l)
			if w = l.open(NewOpener(l.client, hclog.NewNullLogger()), extent); w.loss == nil {
				<-w.notified
			}
		})
	}
}

func TestARecordBelowAKnownEndShowsATruncation(t *testing.T) {
	l := newLossy(t)
	w := l.open(l.node, "")
	w.watch.remove(w.watch) // no inspection sees it first
	succeeds(t, l.send(w))
	l.broker.ControlKey(int16(kmsg.Produce), func(in kmsg.Request) (kmsg.Response, error, bool) {
		out := in.ResponseKind().(*kmsg.ProduceResponse)
		out.Topics = []kmsg.ProduceResponseTopic{{Topic: "out", TopicID: l.broker.TopicInfo("out").TopicID, Partitions: []kmsg.ProduceResponseTopicPartition{{}}}}
		return out, nil, true
	})
	succeeds(t, l.send(w))
	if !w.Lost() {
		t.Error("two records at offset 0 show no loss")
	}
}

func TestLeaderEpochsShowATruncationAfterTheLogHasGrownAgain(t *testing.T) {
	l := newLossy(t)
	succeeds(t, l.send(l.open(l.node, "")))
	inspect := func(earlier log.Extent) log.Inspection {
		found, err := l.client.Inspect(t.Context(), map[string]log.Extent{"out": earlier})
		succeeds(t, err)
		return found["out"]
	}
	before := inspect(log.Extent{}).Extent
	l.broker.ShufflePartitionLeaders()
	succeeds(t, errors.Join(l.send(l.open(l.node, "")), l.broker.DeleteRecords("out", 0, 1)))
	if now := inspect(before); now.Loss != nil || now.Marks[0].Epoch == before.Marks[0].Epoch {
		t.Fatalf("after a clean election and retention: %+v", now)
	}
	answer := kmsg.OffsetForLeaderEpochResponseTopicPartition{ErrorCode: kerr.UnknownServerError.Code}
	l.broker.ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(in kmsg.Request) (kmsg.Response, error, bool) {
		l.broker.KeepControl()
		out := in.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		out.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "out", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{answer}}}
		return out, nil, true
	})
	if now := inspect(before); now.Loss != nil || now.Marks[0] != (log.Mark{}) {
		t.Errorf("without a response about the epoch: %+v", now)
	}
	answer.ErrorCode = 0
	if now := inspect(before); !errors.Is(now.Loss, log.ErrTruncated) {
		t.Errorf("after an unclean election: %+v", now)
	}
}

func TestExtentsFitIntoACursor(t *testing.T) {
	x := new(watch)
	for i := range 3 {
		extent := log.Extent{ID: log.TopicID{1}}
		for range 1000 {
			extent.Marks = append(extent.Marks, log.Mark{End: 1 << 40, EpochEnd: 7, Epoch: 3})
		}
		x.topics, x.extents = append(x.topics, &watchedTopic{name: strconv.Itoa(i)}), append(x.extents, extent)
	}
	text := x.formatExtents(maxExtentBytes)
	read := parseExtents(text)
	if len(text) > 3600 || strings.Contains(text, " ") || read[hashName("2")].ID != x.extents[2].ID || read[hashName("0")].Marks[99] != x.extents[0].Marks[99] {
		t.Errorf("%d bytes: %s", len(text), text)
	}
}

func TestATopicInWhichARowIsIntactDoesNotGetIt(t *testing.T) {
	l := newLossy(t)
	o := open(t, l.node, spec(t, "out", "other"))
	rows := row(1)
	rows[0].Intact = 1
	succeeds(t, errors.Join(o.Write(t.Context(), rows), o.Commit(t.Context(), "cursor")))
	if out, other := l.broker.PartitionInfo("out", 0).HighWatermark, l.broker.PartitionInfo("other", 0).HighWatermark; out != 0 || other == 0 {
		t.Errorf("the topics end at %d and %d", out, other)
	}
}
