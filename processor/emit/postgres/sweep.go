package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

// sweep deletes what a sweep voids, or appends it. It is never put aside, since stale rows would then stay unnoticed.
func (o *outlet) sweep(ctx context.Context, sweep *rows.Row) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var b pgx.Batch
	if o.table.appends {
		o.queue(&b, []*rows.Row{sweep})
	} else {
		if o.table.defers {
			o.queueEntrySweep(&b, sweep, o.spec.Stage.Window.Kind == keyspace.Global)
		}
		windows, args := o.sweptWindows(sweep)
		lower := "(epoch, revision) < ($1::bigint, $3::bigint)"
		o.table.queueDelete(&b, nil, "generation = $2 AND shard = $4 AND "+lower+" AND "+windows,
			append([]any{o.spec.Epoch, o.spec.GenerationName(), sweep.Revision, o.table.shard}, args...)...)
	}
	err := o.tx.SendBatch(ctx, &b).Close()
	if refusal := new(pgconn.PgError); errors.As(err, &refusal) && refusal.Code == notNull {
		return fmt.Errorf("%w: the sink can't retract a range of earlier rows, because it does so by inserting one marker row with null key and value columns. In the sink's table, drop NOT NULL from those columns", err)
	}
	if err != nil || !o.table.defers {
		return err
	}
	return o.inheritWhere(ctx, "window_end > $1", sweep.Sweep) // nobody knows which keys are gone
}

// sweptWindows returns the condition for a sweep's windows, with its arguments from $5 on. It bounds their starts too, since the index
// begins with those. Other generations of a shared table may have had longer windows.
func (o *outlet) sweptWindows(sweep *rows.Row) (string, []any) {
	w := o.spec.Stage.Window
	if w.Kind == keyspace.Global {
		return "window_start IS NULL AND window_end IS NULL", nil
	}
	first := rows.Row{Start: rows.Everything().From, End: sweep.End}
	if !o.spec.Shared() {
		first.Start = w.Start(w.NextEnd(sweep.Sweep))
	}
	start, end := first.Bounds()
	return fmt.Sprintf("window_start >= $5::text::%s AND window_end > $6::text::%s AND window_end <= $7::text::%[2]s",
		o.table.columns[0].Type, o.table.columns[1].Type), []any{start.Format(time.RFC3339Nano), emit.SweepTime(sweep), end.Format(time.RFC3339Nano)}
}

// sweepCell returns the column sweep of a row.
func sweepCell(row *rows.Row) pgtype.Text {
	if !emit.IsSweep(row) {
		return pgtype.Text{}
	}
	return text(emit.SweepTime(row))
}

// checkAlone fails if the outlet needs a table of its own, and another region has written there. It follows the fence, which locks the
// region's cursor: an owner that fences other regions at the same time is either seen here, or takes the new token away.
func (o *outlet) checkAlone(ctx context.Context, tx session) error {
	if !o.spec.NeedsOwnTarget() {
		return nil
	}
	// The lock makes the second of two regions that begin at once see the first.
	if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtext($1))`, o.spec.ID()); err != nil {
		return err
	}
	return o.table.checkWriters(ctx, tx, o.spec)
}

// tryAlone is checkAlone for a trial.
func (t *table) tryAlone(ctx context.Context, tx session, spec emit.Spec) error {
	if !spec.Exclusive() {
		return nil
	}
	if there, err := exists(ctx, tx, t.siblingName(cursorsTable)); !there {
		return err
	}
	return t.checkWriters(ctx, tx, spec)
}

func (t *table) checkWriters(ctx context.Context, tx session, spec emit.Spec) error {
	var other *string
	err := tx.QueryRow(ctx, `SELECT min(region) FROM `+t.siblingName(cursorsTable)+`
		WHERE outlet = $1 AND sink = $2 AND region NOT IN ('', $3)`, spec.ID(), t.cursorName(), spec.Region).Scan(&other)
	if other != nil {
		return fmt.Errorf("table %s: %w", t, emit.TargetTaken(*other))
	}
	return err
}
