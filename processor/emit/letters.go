package emit

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/rowheader"
	"github.com/watershed-db/watershed/processor/rows"
)

// DeadLetters takes the rows that a table can't hold.
type DeadLetters interface {
	// Reject writes messages to deadletter.Topic, and returns nil when they are durable.
	Reject(ctx context.Context, messages []log.Message) error
	Close()
}

// Letters are the dead letters of one transaction. The zero value has none.
type Letters struct {
	unsent []log.Message
	rows   int
	reason string // of the last one
}

// Add puts a row aside.
func (l *Letters) Add(spec Spec, row *rows.Row, why error) {
	table, key := spec.Sinks[0].Target(), spec.AppendKey(nil, row.KeyValues)
	l.rows++
	l.reason = fmt.Sprintf("table %s, the row %.200s: %v", table, key, why)
	l.unsent = append(l.unsent, log.Message{
		Topic: deadletter.Topic, Partition: log.AnyPartition, Key: key, Value: spec.AppendRanked(nil, row),
		Headers: []crdt.Header{
			{Key: rowheader.Job, Value: []byte(spec.Stage.Plan.Name)},
			{Key: "table", Value: []byte(table)},
			{Key: "reason", Value: []byte(why.Error())},
		},
	})
}

// Send must precede the commit. So a failure may repeat a dead letter, and can't lose one.
func (l *Letters) Send(ctx context.Context, to DeadLetters) error {
	if l.unsent == nil {
		return nil
	}
	if err := to.Reject(ctx, l.unsent); err != nil {
		return fmt.Errorf("%s; to send such rows to a dead-letter topic, create topic %s and let the nodes write to it: %w", l.reason, deadletter.Topic, err)
	}
	l.unsent = nil
	return nil
}

// Report follows the commit.
func (l *Letters) Report(spec Spec, to *Rejects) {
	to.Add(spec, l.rows, "topic "+deadletter.Topic, l.reason)
}
