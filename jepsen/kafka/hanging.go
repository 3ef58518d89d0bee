package kafka

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
)

// finishWithin is how long a restarted broker is watched for hanging transactions.
const finishWithin = 10 * time.Second

// started names a transaction that is open in a partition.
type started struct {
	topic     string
	partition int32
	producer  int64
	offset    int64
}

// finish ends the transactions that the broker has left hanging. A broker that is killed after deciding to commit, but
// before writing all markers to the partitions, considers the transaction complete after a restart (seen with Kafka 4.3.1
// in a one-node cluster). Read-committed consumers then wait forever. An operator ends such transactions with
// kafka-transactions.sh, and so does finish. It returns when no transaction that began before since is open, or after
// finishWithin: the broker knows of any that are still open then, and they end with their writers.
func (b *Broker) finish(ctx context.Context, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, finishWithin)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	for before := map[started]bool{}; ctx.Err() == nil; clock.Sleep(ctx, 200*time.Millisecond) {
		open, err := adm.DescribeProducers(ctx, nil)
		if err != nil {
			continue
		}
		// A transaction is hanging if it was open before the broker was asked which ones are complete, and still is.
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

// complete returns the transactions whose producer the broker believes to be idle, and whether to commit each. All are
// committed except those that it reports as aborted, because writers that are cut off are waiting for a commit.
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
