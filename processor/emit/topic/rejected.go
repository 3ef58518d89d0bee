package topic

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

// rejectedTopic gets the rows that their topics can't hold, in the transaction that leaves them out.
const rejectedTopic = deadletter.Topic

// rejections is what an outlet has put aside.
type rejections struct {
	rows     int    // in the open transaction
	reason   string // of the last one
	hasTopic bool
}

// reject returns the record that puts a row aside.
func (o *outlet) reject(topic string, row *rows.Row, why error) log.Message {
	key := o.spec.AppendKey(nil, row.KeyValues)
	o.rejected.rows++
	o.rejected.reason = fmt.Sprintf("topic %s, the row %.200s: %v", topic, key, why)
	return log.Message{
		Topic: rejectedTopic, Partition: log.AnyPartition, Key: key, Value: o.spec.AppendRanked(nil, row),
		Headers: append(o.headers(), crdt.Header{Key: "topic", Value: []byte(topic)}, crdt.Header{Key: "reason", Value: []byte(why.Error())}),
	}
}

// prepareAside creates rejectedTopic when a row first needs it, and fits the messages for it to its limit. Without it rows wait, so
// that none is lost.
func (o *outlet) prepareAside(ctx context.Context, messages []log.Message) error {
	if o.rejected.rows == 0 {
		return nil
	}
	if !o.rejected.hasTopic {
		if err := deadletter.Create(ctx, o.opener.cluster); err != nil {
			return fmt.Errorf("%w: %s; to send such rows to a dead-letter topic, create topic %s and let the nodes write to it: %w", emit.ErrShape, o.rejected.reason, rejectedTopic, err)
		}
		o.rejected.hasTopic = true
	}
	for i := range messages {
		if messages[i].Topic == rejectedTopic {
			messages[i] = deadletter.Fit(ctx, o.opener.cluster, messages[i])
		}
	}
	return nil
}

// named adds the header by which a consumer finds the appended record that a rejected correction is about.
func (f *flatRows) named(m log.Message, row *rows.Row) log.Message {
	m.Headers = append(m.Headers, crdt.Header{Key: nameHeader, Value: f.appendName(nil, row)})
	return m
}
