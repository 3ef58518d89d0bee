package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/watershed-db/watershed/internal/lease"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/fence"
	"github.com/watershed-db/watershed/processor/rows"
)

// rejectedTable holds the rows that a table rejects, as JSON. The column is text, since jsonb refuses \u0000.
const (
	rejectedTable   = "watershed_rejected"
	rejectedColumns = `rejected_at timestamptz NOT NULL DEFAULT now(), job text NOT NULL, sink text NOT NULL, reason text NOT NULL, content text NOT NULL`
)

// outlet writes the rows of one generation and shard. It holds a connection only while a transaction is open.
type outlet struct {
	opener         *Opener
	pool           *pool // nil when closed
	spec           emit.Spec
	sink           sinks.PostgresSink
	table          *table
	claims         *claims  // nil until a row needs one
	insert         string   // the statement, for the open transaction
	reset          []string // the columns that it resets
	token          string
	cursor         *string // nil: none was written
	marked         bool    // the cursor has a row in markersTable
	nextSettlement time.Time

	tx       *pgxpool.Conn   // in the open transaction; nil between transactions
	leased   *lease.Lease    // for that connection
	beats    fence.Heartbeat // runs while that waits for the caller
	rejected int             // rows in this transaction
	reason   string          // for the last of them
	vacated  []string        // see noteVacated
	inherits bool            // it is writing a displaced row
}

func (o *outlet) open(ctx context.Context) error {
	o.table = newTable(o.spec, o.sink)
	conn, err := o.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer releaseConn(conn)
	if o.spec.Epoch == 0 { // it only fences the previous outlet
		if err := o.table.locate(ctx, conn); err != nil {
			return err
		}
		if there, err := exists(ctx, conn, o.table.siblingName(cursorsTable)); !there {
			return err
		}
	} else if err := o.prepareOnce(ctx, conn); err != nil {
		return err
	}
	if !o.spec.NeedsOwnTarget() {
		return pipeline(ctx, conn, queueBegin, o.queueFence, o.queueMarker, queueCommit)
	}
	if err := pipeline(ctx, conn, queueBegin, o.queueFence); err != nil {
		return err
	}
	if err := o.checkAlone(ctx, conn); err != nil {
		return err
	}
	return pipeline(ctx, conn, o.queueMarker, queueCommit)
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
		return o.beats.Stop(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	o.leased, err = o.pool.lease(ctx, o.sink)
	if err != nil {
		return err
	}
	o.tx, err = o.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	steps := []func(*pgx.Batch){queueBegin, o.fenceCheck("FOR UPDATE"), o.queueMarkerCheck, o.queueSameTable}
	if o.table.linked && o.table.defers && o.table.postpones() {
		steps = append(steps, queueImmediate)
	}
	if err := pipeline(ctx, o.tx, steps...); err != nil {
		return err
	}
	o.reset, err = o.table.othersColumns(ctx, o.tx, o.spec.Others())
	o.insert = o.table.insert(o.reset)
	return err
}

// Write implements emit.Outlet.
func (o *outlet) Write(ctx context.Context, rows []rows.Row) error {
	err := o.begin(ctx)
	sweeps := len(rows) == 1 && emit.IsSweep(&rows[0])
	switch {
	case err != nil:
	case sweeps:
		err = o.sweep(ctx, &rows[0])
	default:
		err = o.writeExact(ctx, o.table.latest(rows))
	}
	if err == nil {
		err = o.inherit(ctx)
	}
	if err == nil && (sweeps || o.rejected > 0) { // otherwise the check was pipelined with the rows
		err = o.table.checkUnaltered(ctx, o.tx)
	}
	if err == nil {
		o.beats.Start(o.tx.Ping)
	}
	return o.failed(ctx, err)
}

// writeExact writes the rows that the table would not change, and rejects the others.
func (o *outlet) writeExact(ctx context.Context, rows []*rows.Row) error {
	if err := o.prepareClaims(ctx, rows); err != nil {
		return err
	}
	if err := o.forget(ctx, rows); err != nil {
		return err
	}
	if o.claims != nil && o.table.releases() { // a delete may make room for a key that the table takes for the same
		rows = append(lists.Filter(rows, isHidden), slices.DeleteFunc(rows, isHidden)...)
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

func isHidden(row *rows.Row) bool { return row.Hidden }

// write adds rows to the transaction. If the table refuses their values, it bisects them to find the offending rows.
func (o *outlet) write(ctx context.Context, rows []*rows.Row) error {
	refusal, err := attempt(ctx, o.tx, func(b *pgx.Batch) {
		o.queueEntryLocks(b, rows)
		o.queueClaims(b, rows)
		o.queue(b, rows)
		o.table.queueUnaltered(b)
	})
	if o.spec.Steps != nil && err == nil { // a failure is no progress, or its hang would not count towards a handover
		o.spec.Steps.Step()
	}
	if refusal == nil {
		for _, row := range lists.Filter(rows, isHidden) {
			o.noteVacated(row)
		}
		return err
	}
	if len(rows) > 1 {
		if err := o.write(ctx, rows[:len(rows)/2]); err != nil {
			return err
		}
		return o.write(ctx, rows[len(rows)/2:])
	}
	if reason := o.claimConflict(refusal); reason != nil {
		return o.contest(ctx, rows[0], reason)
	}
	if violatesForeignKey(refusal) {
		return o.postpone(ctx, rows[0], refusal)
	}
	if err := o.blame(ctx, rows[0], refusal); err != nil {
		return err
	}
	return o.reject(ctx, rows[0], refusal)
}

// maxReason bounds the server's message for a rejected row, which may quote a value, in characters.
const maxReason = 300

// reject puts a row aside in the same transaction, and withdraws its earlier version.
func (o *outlet) reject(ctx context.Context, row *rows.Row, refusal *pgconn.PgError) error {
	if err := o.record(ctx, row, refusal); err != nil {
		return err
	}
	return o.withdraw(ctx, *row)
}

// record adds a row to rejectedTable.
func (o *outlet) record(ctx context.Context, row *rows.Row, refusal *pgconn.PgError) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	o.rejected, o.reason = o.rejected+1, fmt.Sprintf("%.*s (SQLSTATE %s)", maxReason, refusal.Message, refusal.Code)
	_, err := o.tx.Exec(ctx, `INSERT INTO `+o.table.siblingName(rejectedTable)+` (job, sink, reason, content) VALUES ($1, $2, $3, $4)`,
		o.spec.Stage.Plan.Name, o.sink.Target(), o.reason, string(o.spec.AppendRanked(nil, row)))
	return err
}

// withdraw deletes the version that a rejected row would have replaced, since readers would take it for the current one.
func (o *outlet) withdraw(ctx context.Context, row rows.Row) error {
	row.Hidden = true
	rows := []*rows.Row{&row}
	if o.table.appends || o.table.narrowed(rows)[0] != nil { // a rounded key would name another's row
		return nil
	}
	refusal, err := attempt(ctx, o.tx, func(b *pgx.Batch) { // a key that is refused has no row
		o.queueEntryLocks(b, rows)
		b.Queue("SAVEPOINT claim")
		o.queueClaims(b, rows)
		b.Queue("ROLLBACK TO claim") // it only checks that the place is no other key's
		o.queue(b, rows)
	})
	if refusal == nil {
		o.noteVacated(&row)
	} else if violatesForeignKey(refusal) {
		return o.postpone(ctx, &row, refusal)
	}
	return err
}

// Commit implements emit.Outlet.
func (o *outlet) Commit(ctx context.Context, cursor string) error {
	if err := o.commit(ctx, cursor); err != nil {
		return o.failed(ctx, err)
	}
	releaseConn(o.tx)
	o.tx, o.cursor, o.rejected = nil, &cursor, 0
	o.release(false)
	return nil
}

func (o *outlet) commit(ctx context.Context, cursor string) error {
	if err := o.begin(ctx); err != nil {
		return err
	}
	step, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var due bool
	err := pipeline(step, o.tx, func(b *pgx.Batch) {
		o.queueCursor(b, cursor)
		o.queueDue(b, &due)
	}, queueCommit)
	if err != nil {
		return err
	}
	o.opener.rejects.Add(o.spec, o.rejected, o.table.siblingName(rejectedTable), o.reason)
	if due {
		return o.settle(ctx)
	}
	return nil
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
	o.pool.prepared.forget(o.spec.Generation)
	defer o.release(true)
	defer o.pool.dropReadOnly(err)
	ctx, cancel := context.WithTimeout(ctx, briefly)
	defer cancel()
	if lost := pipeline(ctx, o.pool, o.fenceCheck("")); fence.Superseded(lost) {
		return lost
	}
	return explain(err)
}

func (o *outlet) rollback() {
	if o.tx != nil {
		ctx, cancel := context.WithTimeout(context.Background(), briefly)
		defer cancel()
		_ = o.beats.Stop(ctx) // the transaction ends either way
		releaseConn(o.tx)
		o.tx, o.rejected, o.vacated = nil, 0, nil
	}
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
