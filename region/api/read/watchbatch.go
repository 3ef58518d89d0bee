package read

import (
	"context"

	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
)

// watchBatch collects rows for one message.
type watchBatch struct {
	*watch
	ctx   context.Context
	name  string // of the generation, as rows have it
	state *watershedv1.ShardState
	of    *changes // the changes that shared rows come from; nil if there are none
	own   bool     // there is a row that does not come from them
	rows  []*watershedv1.Row
	size  answer.Page // of rows
	meter *pace.Meter // counts the reading of all rows in the readers' share; else nil
}

// add adds a row that only this watcher gets.
func (b *watchBatch) add(r *rows.Row) error {
	return b.put(b.segment.shape.of(r), nil)
}

// put adds r, which has the answer's columns. row is nil, or the message of r's generation that watchers share: nobody may modify it.
func (b *watchBatch) put(r *rows.Row, row *watershedv1.Row) error {
	if b.retractParts(r) || !b.segment.wants(r) || !b.segment.records.has(r) {
		return b.ctx.Err()
	}
	k := sentKey{r.End, string(r.Key)}
	_, known := b.sent[k]
	if r.Hidden && !known && b.sent != nil && !b.segment.retractsUnsent() {
		return b.ctx.Err()
	}
	if row == nil || r.Hidden || b.segment.shape != nil {
		row, b.own = answer.Row(r, b.state.GetShard(), b.name), true
	}
	switch {
	case r.Hidden:
		row.Retracted, row.Values = true, nil
		if known {
			delete(b.sent, k)
			b.server.remembered.Give(1)
		}
	default:
		if b.remember(k); b.sent != nil && b.segment.spec.Window.Kind == keyspace.Session {
			b.sessions.add(r)
		}
	}
	if b.push(row); len(b.rows) < BatchRows && b.size.Bytes < partBytes {
		return b.ctx.Err()
	}
	return b.flush()
}

func (b *watchBatch) push(row *watershedv1.Row) {
	b.rows = append(b.rows, row)
	b.size.Add(row)
}

func (b *watchBatch) flush() error {
	if len(b.rows) == 0 {
		return nil
	}
	if b.meter != nil { // waiting for the client is no work
		b.meter.Stop()
	}
	b.recount()
	rows := b.rows
	b.rows, b.size = nil, answer.Page{}
	if b.of != nil && !b.own && len(rows) == len(b.of.rows) {
		m, err := b.of.message(b.segment.omitPoints)
		if err != nil {
			return err
		}
		return b.send(m)
	}
	return b.send(&watershedv1.WatchResponse{Rows: rows, Shard: b.state})
}
