package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/processor/emit"
)

// A crash or a failover empties an unlogged table, and leaves its cursors. So each of those has a row in markersTable, which is
// unlogged too, and counts only while that row is there.
const (
	markersTable   = "watershed_unlogged"
	markersColumns = `outlet text, sink text, region text, PRIMARY KEY (outlet, sink, region)`
)

// prepareMarkers creates markersTable if that is needed. Without the rights to do so or to use it, rows are written without a marker.
func (o *outlet) prepareMarkers(ctx context.Context, tx session) (err error) {
	if !o.table.unlogged {
		return nil
	}
	name := o.table.siblingName(markersTable)
	o.marked, err = o.table.mayUse(ctx, tx, name, "SELECT", "INSERT")
	if err != nil {
		return err
	}
	if !o.marked {
		o.opener.rejects.Warn(o.spec, fmt.Sprintf("the unlogged table %s is not repaired after a crash, since the role can't use %s: "+
			"GRANT CREATE on the schema, or SELECT and INSERT on that table if it exists", o.table, name))
		return nil
	}
	return createOfKind(ctx, tx, "UNLOGGED TABLE", name, markersColumns)
}

// queueMarker makes sure that the outlet has its marker. If that was missing it drops the cursor, so the table is repaired.
func (o *outlet) queueMarker(b *pgx.Batch) {
	if !o.marked {
		return
	}
	drop := b.Queue(`WITH placed AS (INSERT INTO `+o.table.siblingName(markersTable)+` VALUES ($1, $2, $3) ON CONFLICT DO NOTHING RETURNING 1)
		UPDATE `+o.table.siblingName(cursorsTable)+` SET cursor = NULL WHERE outlet = $1 AND sink = $2 AND region = $3 AND EXISTS (TABLE placed)`, o.key()...)
	drop.Exec(func(dropped pgconn.CommandTag) error {
		if dropped.RowsAffected() > 0 {
			o.cursor = nil
		}
		return nil
	})
}

// queueMarkerCheck fails with emit.ErrLost if the table was emptied since the outlet was opened.
func (o *outlet) queueMarkerCheck(b *pgx.Batch) {
	if !o.marked {
		return
	}
	find := b.Queue(`SELECT 1 FROM `+o.table.siblingName(markersTable)+` WHERE outlet = $1 AND sink = $2 AND region = $3`, o.key()...)
	find.Exec(func(found pgconn.CommandTag) error {
		if found.RowsAffected() > 0 {
			return nil
		}
		return fmt.Errorf("%w: table %s is unlogged, and a crash or a failover of the database has emptied it. Missing rows are written again automatically, if they are within the job's `retention`", emit.ErrLost, o.table)
	})
}
