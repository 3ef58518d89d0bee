package stage

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FailingBroker is a Server that can answer with errors.
type FailingBroker interface {
	// Fail has it answer with one of BrokerErrors, until stop is called or it is killed. stop returns how many requests are known to
	// have failed.
	Fail(name string) (stop func() int, err error)
}

// BrokerError is an error of Kafka, and the requests that get it.
type BrokerError struct {
	Code     *kerr.Error
	Requests []kmsg.Key
}

// BrokerErrors are those of a cluster that has lost replicas or a disk, by their names.
var BrokerErrors = map[string]BrokerError{
	"NOT_ENOUGH_REPLICAS":              {kerr.NotEnoughReplicas, []kmsg.Key{kmsg.Produce}},
	"NOT_ENOUGH_REPLICAS_AFTER_APPEND": {kerr.NotEnoughReplicasAfterAppend, []kmsg.Key{kmsg.Produce}},
	"REQUEST_TIMED_OUT":                {kerr.RequestTimedOut, []kmsg.Key{kmsg.Produce}},
	"KAFKA_STORAGE_ERROR":              {kerr.KafkaStorageError, []kmsg.Key{kmsg.Produce, kmsg.Fetch}},
	"COORDINATOR_NOT_AVAILABLE": {kerr.CoordinatorNotAvailable,
		[]kmsg.Key{kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn, kmsg.OffsetCommit}},
}
