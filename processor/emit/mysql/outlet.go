package mysql

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/deferred"
	"github.com/watershed-db/watershed/processor/emit/internal/fence"
	"github.com/watershed-db/watershed/processor/rows"
)

// briefly bounds the cleanup after a failure.
const briefly = 2 * time.Second

// outlet writes the rows of one generation and shard. It holds a connection only while a transaction is open.
type outlet struct {
	*table
	opener         *Opener
	pool           *pool // nil when closed
	token          string
	cursor         *string // nil: none was written
	created        string  // see selectCreation
	defers         bool    // the user may use the table of deferred rows
	nextSettlement time.Time

	tx      *conn // nil between transactions
	beats   fence.Heartbeat
	letters emit.Letters
	heirs   []*deferred.Entry     // displaced rows whose rivals the transaction has deleted
	links   []deferred.ForeignKey // nil until the transaction has read them
}

func (o *outlet) open(ctx context.Context, c *conn) error {
	var s schema
	if err := c.run(ctx, append(o.describe(&s), checkPrimary)...); err != nil {
		return err
	}
	if o.spec.Epoch == 0 { // it only fences the previous outlet
		if !s.has(sinks.MySQLCursors) {
			return o.checkMissing(ctx, c, sinks.MySQLCursors)
		}
	} else if err := o.prepareTables(ctx, c, &s); err != nil {
		return err
	}
	if !s.syncsCommits {
		o.opener.rejects.Warn(o.spec, "a crash of MySQL loses its last commits, and only rows within the job's retention are written again: set innodb_flush_log_at_trx_commit to 1")
	}
	return o.takeOver(ctx, c)
}

func (o *outlet) prepareTables(ctx context.Context, c *conn, s *schema) error {
	if err := o.noteDropped(ctx, c, s); err != nil {
		return err
	}
	if err := o.prepare(ctx, c, s); err != nil {
		return err
	}
	if err := o.recognize(ctx, c); err != nil {
		return err
	}
	if err := c.run(ctx, o.warnOfCascades()); err != nil {
		return err
	}
	return o.openDeferred(ctx, c, s)
}

// begin makes sure that a transaction is open, and that this outlet has the right to write until it ends.
//
// The server rounds some values without an error, so a transaction for rows reads the table's definition again. Its metadata lock keeps
// that from changing.
func (o *outlet) begin(ctx context.Context, forRows bool) (err error) {
	if o.tx != nil {
		return o.beats.Stop(ctx)
	}
	o.tx, err = o.pool.take(ctx, o.String())
	if err != nil {
		return err
	}
	var s schema
	var created string
	first := o.lockCursor()
	if forRows {
		first = append(first, query(ignore, "SELECT 1 FROM %s WHERE FALSE FOR UPDATE", o.table))
		first = append(first, o.describe(&s)...)
	}
	if err := o.checkFence(ctx, o.tx, append(first, o.selectCreation(&created))...); err != nil {
		return err
	}
	if err := o.checkSameTable(ctx, created); err != nil || !forRows {
		return err
	}
	return o.adopt(&s, nil)
}

// Write implements emit.Outlet.
func (o *outlet) Write(ctx context.Context, rows []rows.Row) error {
	err := o.begin(ctx, true)
	switch {
	case err != nil:
	case len(rows) == 1 && emit.IsSweep(&rows[0]):
		err = o.sweep(ctx, &rows[0])
	default:
		err = o.write(ctx, rows)
	}
	if err != nil {
		return o.failed(ctx, err)
	}
	o.beats.Start(o.tx.ping)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return o.letters.Send(ctx, o.opener.letters)
}

// Commit implements emit.Outlet.
func (o *outlet) Commit(ctx context.Context, cursor string) error {
	err := o.begin(ctx, false)
	if err == nil {
		err = o.commitCursor(ctx, cursor)
	}
	if err != nil {
		return o.failed(ctx, err)
	}
	o.tx.release(false)
	o.tx, o.cursor, o.letters, o.links = nil, &cursor, emit.Letters{}, nil
	return nil
}

// failed ends the transaction after an error, and returns the error to report. If a later outlet has ended this one's
// connection, it reports that instead of the broken connection.
func (o *outlet) failed(ctx context.Context, err error) error {
	if o.tx == nil { // it has got no connection
		return explain(err)
	}
	o.rollback()
	defer o.pool.dropReadOnly(err)
	ctx, cancel := context.WithTimeout(ctx, briefly)
	defer cancel()
	if lost := o.pool.use(ctx, o.reading(), func(c *conn) error { return o.checkFence(ctx, c) }); fence.Superseded(lost) {
		return lost
	}
	return explain(err)
}

func (o *outlet) rollback() {
	if o.tx != nil {
		ctx, cancel := context.WithTimeout(context.Background(), briefly)
		defer cancel()
		_ = o.beats.Stop(ctx) // the transaction ends either way
		o.tx.release(true)
		o.tx, o.letters, o.heirs, o.links = nil, emit.Letters{}, nil, nil
	}
}

// Close implements emit.Outlet.
func (o *outlet) Close() {
	if o.pool != nil {
		o.rollback()
		o.opener.pools.release(o.pool)
		o.pool = nil
	}
}
