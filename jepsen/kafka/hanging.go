package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/port"
)

// finishWithin bounds the time for ending hanging transactions.
const finishWithin = time.Minute

// finish ends the transactions that a killed broker has left hanging, and stops the broker cleanly.
//
// A lone broker of Kafka 4.3.1 that is killed between deciding a transaction and writing its markers may skip them when it starts. The
// writer's next marker then decides for those records too, so an abort removes committed records. That is why the broker runs on
// a port that no writer knows.
func (b *Broker) finish(ctx context.Context) (err error) {
	hidden := *b
	hidden.port, err = port.Reserve()
	if err != nil {
		return err
	}
	listeners := fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://127.0.0.1:%d", hidden.Addr(), b.control)
	if err := hidden.run(ctx, "--override", listeners, "--override", "advertised."+listeners); err != nil {
		return err
	}
	defer hidden.Stop()
	cl, err := kgo.NewClient(kgo.SeedBrokers(hidden.Addr()), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, finishWithin)
	defer cancel()
	for {
		err := writeSkippedMarkers(ctx, kadm.NewClient(cl))
		if err == nil || !clock.Sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

// writeSkippedMarkers ends the transactions that are complete for their coordinator, and still open in a partition. It fails
// unless all that it finds open are undecided.
func writeSkippedMarkers(ctx context.Context, admin *kadm.Client) error {
	// The states come first: what was complete then had all the markers that the broker writes.
	known, err := admin.ListTransactions(ctx, nil, nil)
	if err != nil {
		return err
	}
	states := map[int64]string{}
	for _, t := range known {
		states[t.ProducerID] = t.State
	}
	producers, err := admin.DescribeProducers(ctx, nil)
	if err != nil {
		return err
	}
	var failures []error
	for _, partition := range producers.SortedPartitions() {
		failures = append(failures, partition.Err)
	}
	for _, p := range producers.SortedProducers() {
		state := states[p.ProducerID]
		if p.CurrentTxnStartOffset < 0 || state == "Ongoing" {
			continue
		}
		failures = append(failures, fmt.Errorf("a transaction in the state %q is open in %s/%d", state, p.Topic, p.Partition))
		if state == "CompleteCommit" || state == "CompleteAbort" {
			_, err := admin.WriteTxnMarkers(ctx, kadm.TxnMarkers{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
				Commit: state == "CompleteCommit", CoordinatorEpoch: max(p.CoordinatorEpoch, 0), Topics: kadm.TopicsSet{p.Topic: {p.Partition: {}}}})
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}
