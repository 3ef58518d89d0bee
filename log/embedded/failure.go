package embedded

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fail has the broker answer some kinds of requests with an error, until stop is called. stop returns how many have failed.
//
// Producers without a transaction are spared, so that a test's input keeps arriving while its sinks can't write. As in Kafka, a write
// that fails with REQUEST_TIMED_OUT or NOT_ENOUGH_REPLICAS_AFTER_APPEND is in the log nevertheless.
func (b *Broker) Fail(with *kerr.Error, requests ...kmsg.Key) (stop func() (failed int)) {
	count := func(by int32) {
		for _, key := range requests {
			b.failing[key].Add(by)
		}
	}
	count(1)
	fault := b.cluster.Fault(kfake.Fault{Keys: requests, Err: with, Count: -1, When: func(in kmsg.Request) bool {
		produce, ok := in.(*kmsg.ProduceRequest)
		return !ok || produce.TransactionID != nil
	}})
	return sync.OnceValue(func() int {
		fault.Remove()
		count(-1)
		return fault.Hits()
	})
}
