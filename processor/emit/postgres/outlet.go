package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/internal/lease"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
)

// rejectedTable holds the rows that a table rejects, as JSON. The column is text, since jsonb refuses \u0000.
const (
	rejectedTable   = "watershed_rejected"
	rejectedColumns = `rejected_at timestamptz NOT NULL DEFAULT now(), job text NOT NULL, sink text NOT NULL, reason text NOT NULL, content text NOT NULL`
)

// begin begins a transaction whose commit is durable whatever the server's default is, and that ends if its node falls silent.
var begin = pgx.TxOptions{BeginQuery: `BEGIN ISOLATION LEVEL READ COMMITTED; ` + endWhenSilent + `;
	SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'`}

// briefly bounds the cleanup after a failure.
const briefly = 2 * time.Second

// outlet writes the rows of one generation and shard. It holds a connection only while a transaction is open.
type outlet struct {
	opener *Opener
	pool   *pool // nil when closed
	spec   emit.Spec
	sink   job.PostgresSink
	table  *table
	claims *claims // nil until a row needs one
	insert string  // the statement, for the open transaction
	token  string
	cursor *string // nil: none was written
	marked bool    // the cursor has a row in markersTable

	tx       pgx.Tx       // nil between transactions
	leased   *lease.Lease // for the connection of that
	beats    *heartbeat   // nil unless that waits for the caller
	rejected int          // rows in this transaction
	reason   string       // for the last of them
}

func (o *outlet) open(ctx context.Context) error {
	o.table = newTable(o.spec, o.sink)
	return pgx.BeginTxFunc(ctx, o.pool, begin, func(tx pgx.Tx) error {
		if err := o.table.locate(ctx, tx); err != nil {
			return err
		}
		if o.spec.Epoch == 0 { // it only fences the previous outlet
			if there, err := exists(ctx, tx, o.table.siblingName(cursorsTable)); !there {
				return err
			}
		} else if err := o.prepare(ctx, tx); err != nil {
			return err
		}
		if err := o.checkAlone(ctx, tx); err != nil {
			return err
		}
		if err := o.fence(ctx, tx); err != nil {
			return err
		}
		return o.placeMarker(ctx, tx)
	})
}

// prepare makes the table ready for rows, unless it would lose some.
func (o *outlet) prepare(ctx context.Context, tx pgx.Tx) error {
	warning, err := o.table.checkHazards(ctx, tx)
	if err != nil {
		return err
	}
	if warning != "" {
		o.opener.rejects.Warn(o.spec, warning)
	}
	if err := o.table.prepare(ctx, tx, o.spec.Shared()); err != nil {
		return err
	}
	return o.prepareMarkers(ctx, tx)
}

// Cursors implements emit.Outlet.
func (o *outlet) Cursors(context.Context) ([]string, error) {
	if o.cursor == nil {
		return nil, nil
	}
	return []string{*o.cursor}, nil
}

// begin makes sure that a transaction is open, and that this outlet has the right to write until it ends.
func (o *outlet) begin(ctx context.Context) (err error) {
	if o.tx != nil {
		return o.stopHeartbeat(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	o.leased, err = o.pool.lease(ctx, o.sink)
	if err != nil {
		return err
	}
	o.tx, err = o.pool.BeginTx(ctx, begin)
	if err != nil {
		return err
	}
	if err := o.checkFence(ctx, o.tx, "FOR UPDATE"); err != nil {
		return err
	}
	if err := o.checkMarker(ctx); err != nil {
		return err
	}
	reset, err := o.table.othersColumns(ctx, o.tx, o.spec.Others())
	o.insert = o.table.insert(reset)
	return err
}

// Write implements emit.Outlet.
func (o *outlet) Write(ctx context.Context, rows []job.Row) error {
	err := o.begin(ctx)
	switch {
	case err != nil:
	case len(rows) == 1 && emit.IsSweep(&rows[0]):
		err = o.sweep(ctx, &rows[0])
	default:
		err = o.writeExact(ctx, o.table.latest(rows))
	}
	if err == nil { // afterwards, since nobody can alter a table that the transaction has written to
		err = o.table.checkUnaltered(ctx, o.tx)
	}
	if err == nil {
		o.beats = startHeartbeat(o.tx)
	}
	return o.failed(ctx, err)
}

// writeExact writes the rows that the table would not change, and rejects the others.
func (o *outlet) writeExact(ctx context.Context, rows []*job.Row) error {
	if err := o.prepareClaims(ctx, rows); err != nil {
		return err
	}
	exact := rows[:0]
	for i, reason := range o.table.narrowed(rows) {
		if reason == nil {
			exact = append(exact, rows[i])
		} else if err := o.reject(ctx, rows[i], reason); err != nil {
			return err
		}
	}
	return o.write(ctx, exact)
}

// write adds rows to the transaction. If the table refuses their values, it bisects them to find the offending rows.
func (o *outlet) write(ctx context.Context, rows []*job.Row) error {
	refusal, err := attempt(ctx, o.tx, func(b *pgx.Batch) {
		o.queueClaims(b, rows)
		o.queue(b, rows)
	})
	if refusal == nil {
		return err
	}
	if len(rows) > 1 {
		if err := o.write(ctx, rows[:len(rows)/2]); err != nil {
			return err
		}
		return o.write(ctx, rows[len(rows)/2:])
	}
	if reason := o.claimConflict(refusal); reason != nil {
		return o.reject(ctx, rows[0], reason)
	}
	if err := o.blame(ctx, rows[0], refusal); err != nil {
		return err
	}
	return o.reject(ctx, rows[0], refusal)
}

// maxReason bounds the server's message for a rejected row, which may quote a value, in characters.
const maxReason = 300

// reject puts a row aside in the same transaction.
func (o *outlet) reject(ctx context.Context, row *job.Row, refusal *pgconn.PgError) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	o.rejected, o.reason = o.rejected+1, fmt.Sprintf("%.*s (SQLSTATE %s)", maxReason, refusal.Message, refusal.Code)
	_, err := o.tx.Exec(ctx, `INSERT INTO `+o.table.siblingName(rejectedTable)+` (job, sink, reason, content) VALUES ($1, $2, $3, $4)`,
		o.spec.Stage.Plan.Name, o.sink.Target(), o.reason, string(o.spec.AppendRanked(nil, row)))
	if err != nil {
		return err
	}
	return o.withdraw(ctx, *row)
}

// withdraw deletes the version that a rejected row would have replaced, since readers would take it for the current one.
func (o *outlet) withdraw(ctx context.Context, row job.Row) error {
	row.Hidden = true
	rows := []*job.Row{&row}
	if o.table.appends || o.table.narrowed(rows)[0] != nil { // a rounded key would name another's row
		return nil
	}
	_, err := attempt(ctx, o.tx, func(b *pgx.Batch) { // a key that is refused has no row
		b.Queue("SAVEPOINT claim")
		o.queueClaims(b, rows)
		b.Queue("ROLLBACK TO claim") // it only checks that the place is no other key's
		o.queue(b, rows)
	})
	return err
}

// Commit implements emit.Outlet.
func (o *outlet) Commit(ctx context.Context, cursor string) error {
	if err := o.commit(ctx, cursor); err != nil {
		return o.failed(ctx, err)
	}
	o.opener.rejects.Add(o.spec, o.rejected, o.table.siblingName(rejectedTable), o.reason)
	o.tx, o.cursor, o.rejected = nil, &cursor, 0
	o.release(false)
	return nil
}

func (o *outlet) commit(ctx context.Context, cursor string) error {
	if err := o.begin(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := o.store(ctx, cursor); err != nil {
		return err
	}
	return o.tx.Commit(ctx)
}

// failed ends the transaction after an error, and returns the error to report. If a later outlet has ended this one's
// connection, it reports that instead of the broken connection.
func (o *outlet) failed(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if o.leased == nil { // it has got no connection
		return explain(err)
	}
	o.rollback()
	defer o.release(true)
	defer o.pool.dropReadOnly(err)
	ctx, cancel := context.WithTimeout(ctx, briefly)
	defer cancel()
	if lost := o.checkFence(ctx, o.pool, ""); errors.Is(lost, emit.ErrFenced) || errors.As(lost, new(*emit.EpochError)) {
		return lost
	}
	return explain(err)
}

func (o *outlet) rollback() {
	if o.tx != nil {
		ctx, cancel := context.WithTimeout(context.Background(), briefly)
		defer cancel()
		_ = o.stopHeartbeat(ctx) // the transaction ends either way
		rollback(o.tx)
		o.tx, o.rejected = nil, 0
	}
}

func rollback(tx pgx.Tx) {
	ctx, cancel := context.WithTimeout(context.Background(), briefly)
	defer cancel()
	_ = tx.Rollback(ctx) // if it fails, the connection is closed, which does the same
}

// release ends the lease, if there is one.
func (o *outlet) release(failed bool) {
	if o.leased != nil {
		o.leased.Release(failed)
		o.leased = nil
	}
}

// Close implements emit.Outlet.
func (o *outlet) Close() {
	if o.pool != nil {
		o.rollback()
		o.release(false)
		o.opener.release(o.pool)
		o.pool = nil
	}
}
