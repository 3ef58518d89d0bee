package kafka

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/keyspace/clock"
)

// finishWithin is how long a broker that runs again is looked at for transactions that nobody ends.
const finishWithin = 10 * time.Second

// started names a transaction that is open in a partition.
type started struct {
	topic     string
	partition int32
	producer  int64
	offset    int64
}

// finish ends the transactions that the broker has forgotten to end. A broker that is killed between its decision to commit and
// the markers in the partitions takes the transaction for complete when it runs again, though some of the markers are missing
// (seen with Kafka 4.3.1, alone in its cluster): readers of what is committed wait forever then. An operator ends those with
// kafka-transactions.sh, and so does this. It returns when nothing is open any more that began before since, or after
// finishWithin: what is open then is known to the broker, and ends with its writer.
func (b *Broker) finish(ctx context.Context, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, finishWithin)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	for before := map[started]bool{}; ctx.Err() == nil; pause(ctx) {
		open, err := adm.DescribeProducers(ctx, nil)
		if err != nil {
			continue
		}
		// One that was open before the broker was asked what it takes for complete, and still is, is hanging.
		now, hanging := map[started]bool{}, []kadm.TxnMarkers{}
		for _, p := range open.SortedProducers() {
			s := started{p.Topic, p.Partition, p.ProducerID, p.CurrentTxnStartOffset}
			if s.offset < 0 || p.LastTimestamp >= since.UnixMilli() {
				continue
			}
			now[s] = true
			if commit, over := before[s]; over {
				of := kadm.TopicsSet{}
				of.Add(p.Topic, p.Partition)
				hanging = append(hanging, kadm.TxnMarkers{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: commit,
					CoordinatorEpoch: max(p.CoordinatorEpoch, 0), Topics: of})
			}
		}
		if len(now) == 0 {
			return nil
		}
		if len(hanging) > 0 {
			if _, err := adm.WriteTxnMarkers(ctx, hanging...); err != nil {
				continue
			}
		}
		before = b.complete(ctx, adm, now)
	}
	return nil
}

// complete returns those whose producer has nothing in progress, as the broker believes, and whether they are to count: all but those
// that it says were aborted, for it is a commit that writers wait for when they are cut off.
func (b *Broker) complete(ctx context.Context, adm *kadm.Client, open map[started]bool) map[started]bool {
	out := map[started]bool{}
	known, err := adm.DescribeTransactions(ctx)
	if err != nil {
		return out
	}
	for _, t := range known {
		if t.State != "Empty" && !strings.HasPrefix(t.State, "Complete") {
			continue
		}
		for s := range open {
			if s.producer == t.ProducerID {
				out[s] = t.State != "CompleteAbort"
			}
		}
	}
	return out
}

func pause(ctx context.Context) {
	clock.Sleep(ctx, 200*time.Millisecond)
}
