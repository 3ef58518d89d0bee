package log

import "context"

// Seeker is a Cluster that finds records by their timestamps. Jobs with a start read any other one from its beginning.
type Seeker interface {
	// Seek returns an offset for each partition of a topic, such that no record below it is stamped at or after t, in ms. That is the
	// first such record, or the committed end. A lower offset is correct too, if the log holds it: it only costs time.
	Seek(ctx context.Context, topic string, t int64) (map[Partition]int64, error)
}
