package postgres

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/processor/emit"
)

// cursorsTable has, for each shard's outlet to a table, a row for each region: its cursor, and the token of the only outlet
// that may write there. The row without a region has the highest epoch that has opened. Each transaction locks its rows first.
const cursorsTable = "watershed_cursors"

const cursorsColumns = `outlet text, sink text, region text, epoch bigint NOT NULL DEFAULT 0, token text NOT NULL DEFAULT '', cursor text,
	written_at timestamptz, PRIMARY KEY (outlet, sink, region)`

// shared reports whether the outlet heeds the epochs of other regions.
func (o *outlet) shared() bool { return o.spec.Epoch != 0 && !o.spec.Stage.Plan.Emit.EveryRegion }

// key returns the arguments $1 to $3 of the statements here, and more.
func (o *outlet) key(more ...any) []any {
	return append([]any{o.spec.ID(), o.table.cursorName(), o.spec.Region}, more...)
}

// fence fences all earlier outlets, and reads the cursor.
func (o *outlet) fence(ctx context.Context, tx pgx.Tx) error {
	cursors := o.table.siblingName(cursorsTable)
	if err := o.checkFence(ctx, tx, ""); err != nil && !errors.Is(err, errToken) && !errors.Is(err, emit.ErrLost) {
		return err // an old owner must not disturb the new one
	}
	// The transaction of a node that was stopped or cut off stays open, with its locks.
	_, err := tx.Exec(ctx, `SELECT pg_terminate_backend(a.pid) FROM `+cursors+` c JOIN pg_stat_activity a ON a.backend_xid = c.xmax
		WHERE c.outlet = $1 AND c.sink = $2 AND (c.region = $3 OR c.region = '' AND $4) AND a.usename = current_user`, o.key(o.shared())...)
	if err != nil {
		return err
	}
	if o.shared() {
		var highest uint64
		err := tx.QueryRow(ctx, `INSERT INTO `+cursors+` AS c (outlet, sink, region, epoch) VALUES ($1, $2, '', $3)
			ON CONFLICT (outlet, sink, region) DO UPDATE SET epoch = greatest(c.epoch, excluded.epoch) RETURNING epoch`,
			o.spec.ID(), o.table.cursorName(), o.spec.Epoch).Scan(&highest)
		if err != nil {
			return err
		}
		if highest > o.spec.Epoch {
			return &emit.EpochError{Epoch: highest}
		}
	}
	o.token = rand.Text()
	return tx.QueryRow(ctx, `INSERT INTO `+cursors+` (outlet, sink, region, token) VALUES ($1, $2, $3, $4)
		ON CONFLICT (outlet, sink, region) DO UPDATE SET token = excluded.token RETURNING cursor`, o.key(o.token)...).Scan(&o.cursor)
}

var errToken = fmt.Errorf("%w: another sink writer has taken over, so this one can't commit: table %s has that writer's fencing token. No action is needed unless this repeats", emit.ErrFenced, cursorsTable)

// querier is a transaction, or a pool.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// checkFence fails unless this outlet has the right to write, and the database has its last commit. With a locking clause it keeps that
// right until the transaction ends.
func (o *outlet) checkFence(ctx context.Context, q querier, locking string) error {
	rows, _ := q.Query(ctx, `SELECT region, epoch, token, cursor IS NOT DISTINCT FROM $5::text FROM `+o.table.siblingName(cursorsTable)+`
		WHERE outlet = $1 AND sink = $2 AND (region = $3 OR region = '' AND $4) ORDER BY region `+locking, o.key(o.shared(), o.cursor)...)
	var region, token string
	var epoch uint64
	var expected bool
	_, err := pgx.ForEachRow(rows, []any{&region, &epoch, &token, &expected}, func() error {
		if region == "" && epoch > o.spec.Epoch {
			return &emit.EpochError{Epoch: epoch}
		}
		return nil
	})
	switch { // the region's own row is the last
	case err != nil:
		return err
	case region != "" && token != o.token:
		return errToken
	case region == "" || !expected:
		return fmt.Errorf("%w: the sink's last committed position in table %s has moved backwards: check whether the database has failed over or was restored from a backup. Missing rows are written again automatically, if they are within the job's `retention`", emit.ErrLost, cursorsTable)
	}
	return nil
}

// OtherCursors implements emit.Neighbors.
func (o *outlet) OtherCursors(ctx context.Context) (cursors []string, err error) {
	if o.token == "" { // there is no table of cursors
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err = o.pool.use(ctx, o.sink, func() error {
		rows, _ := o.pool.Query(ctx, `SELECT cursor FROM `+o.table.siblingName(cursorsTable)+`
			WHERE outlet = $1 AND sink = $2 AND region <> $3 AND cursor <> ''`, o.key()...)
		cursors, err = pgx.CollectRows(rows, pgx.RowTo[string])
		return err
	})
	return cursors, explain(err)
}

// store writes the cursor in the open transaction.
func (o *outlet) store(ctx context.Context, cursor string) error {
	_, err := o.tx.Exec(ctx, `UPDATE `+o.table.siblingName(cursorsTable)+` SET cursor = $4, epoch = $5, written_at = now()
		WHERE outlet = $1 AND sink = $2 AND region = $3`, o.key(cursor, o.spec.Epoch)...)
	return err
}
