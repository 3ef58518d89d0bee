package log

import "github.com/watershed-db/watershed/crdt"

// AnyPartition lets the key choose the partition, as Kafka's own clients do. Records without a key are spread over partitions.
const AnyPartition = -1

// Message is a record to write.
type Message struct {
	Topic string
	// Partition is where the record goes, or AnyPartition.
	Partition int32
	// Timestamp is in ms since the epoch; 0 means the time of writing.
	Timestamp int64
	// Key and Value are nil for null. A write does not keep them after it returns.
	Key, Value []byte
	Headers    []crdt.Header
}
