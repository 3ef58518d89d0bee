// Package deadletter has the dead-letter topic that all jobs share. It also keeps a record that is too large for its topic from blocking
// those behind it.
package deadletter

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/rowheader"
)

// Topic gets the records that jobs skip, and the rows that sinks can't hold.
const Topic = sinks.RejectedTopic

// Of readdresses the message for a side output that a job does not have. The message loses its timestamp, by which the Topic might reject
// it, or delete it at once.
func Of(job string, m log.Message) log.Message {
	m.Topic, m.Partition, m.Timestamp = Topic, log.AnyPartition, 0
	m.Headers = append(slices.Clip(m.Headers), crdt.Header{Key: rowheader.Job, Value: []byte(job)})
	return m
}

// Has reports whether a record of a topic is in the Topic, or has come from there after this job set it aside. Writing it again could
// go on for ever.
func Has(job, topic string, r *log.Record) bool {
	if topic == Topic {
		return true
	}
	hasReason := false
	for _, h := range r.Headers {
		if hasReason && h.Key == rowheader.Job && string(h.Value) == job {
			return true
		}
		hasReason = hasReason || h.Key == "reason"
	}
	return false
}

// live returns the cluster that is written to, if another one extends it for readers.
func live(cluster log.Metadata) any {
	if c, ok := cluster.(interface{ Live() log.Cluster }); ok {
		return c.Live()
	}
	return cluster
}

// creator is a cluster in which nodes can create topics.
type creator interface {
	CreateRoomyTopic(ctx context.Context, name string) error
}

// Create creates the Topic unless it exists.
func Create(ctx context.Context, cluster log.Metadata) error {
	found, err := cluster.Describe(ctx, Topic)
	if err != nil || found[Topic].Partitions > 0 {
		return err
	}
	if c, ok := live(cluster).(creator); ok {
		return c.CreateRoomyTopic(ctx, Topic)
	}
	return errors.ErrUnsupported
}

// sizer is a cluster that knows the limits of its topics.
type sizer interface {
	CheckSize(ctx context.Context, m log.Message) error
}

// CheckSize fails if a message is known to be too large for its topic. The cluster may know that only once a write has failed.
func CheckSize(ctx context.Context, cluster log.Metadata, m log.Message) error {
	if c, ok := live(cluster).(sizer); ok {
		return c.CheckSize(ctx, m)
	}
	return nil
}

// A record that is truncated keeps so many bytes of its key, its value and each header, and so many of its last headers.
const truncatedBytes, truncatedHeaders = 1 << 10, 32

// Fit truncates a dead letter that is too large for its topic. The header `truncated` then has the size of its whole value.
func Fit(ctx context.Context, cluster log.Metadata, m log.Message) log.Message {
	if CheckSize(ctx, cluster, m) == nil {
		return m
	}
	cut := func(b []byte) []byte { return b[:min(len(b), truncatedBytes)] }
	headers := slices.Clone(m.Headers[max(0, len(m.Headers)-truncatedHeaders):])
	for i := range headers {
		headers[i].Value = cut(headers[i].Value)
	}
	m.Headers = append(headers, crdt.Header{Key: "truncated", Value: strconv.AppendInt(nil, int64(len(m.Value)), 10)})
	m.Key, m.Value = cut(m.Key), cut(m.Value)
	return m
}
