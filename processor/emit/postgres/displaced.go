package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/deferred"
	"github.com/watershed-db/watershed/processor/rows"
)

// A claim outlives its row, until another key finds that out. A row is displaced while its transaction has a lock on the rival's version.
// So whoever deletes that version then finds the entry.

// releases reports whether a claim is for one row, and yields once that is deleted.
func (t *table) releases() bool { return !t.appends && !t.sessions }

// versionOfClaim returns the query for the version that the claim t is for.
func (t *table) versionOfClaim(nulls string) string {
	var same []string
	for i, c := range t.claimColumns() {
		if name := "v." + quote(t.columns[i].name); nulls[i] == 'n' {
			same = append(same, name+" IS NULL")
		} else {
			same = append(same, name+" = t."+c.name)
		}
	}
	return fmt.Sprintf("SELECT FROM %s AS v WHERE %s", t.versions(), strings.Join(same, " AND "))
}

// contest takes a place from a key whose row is gone, or else displaces the row.
func (o *outlet) contest(ctx context.Context, row *rows.Row, reason *pgconn.PgError) error {
	if row.Hidden || !o.table.releases() {
		return o.record(ctx, row, reason)
	}
	rival, err := o.rivalOf(ctx, row)
	if err != nil {
		return err
	}
	if rival == "" {
		return o.write(ctx, []*rows.Row{row})
	}
	if !o.inherits { // else it was recorded before
		if err := o.record(ctx, row, reason); err != nil {
			return err
		}
	}
	if !o.table.defers {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	e := o.entryOf(row)
	e.Displace(o.spec, row, rival)
	e.SetReason(reason)
	return o.upsertEntry(ctx, e)
}

// rivalOf returns the key that has a row's place. If that key has no row, it removes its claim, and returns "".
func (o *outlet) rivalOf(ctx context.Context, row *rows.Row) (rival string, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var a arrays
	a.addIdentity(o.table, row)
	args, columns, nulls := a.arguments(0, ""), o.table.claimColumns(), nullsOf(row)
	claims := o.table.siblingName(o.claims.name)
	matching := fmt.Sprintf("(%s) AS r WHERE %s", selectFromArrays(columns), strings.Join(equalities(columns, nulls), " AND "))
	var released bool
	var b pgx.Batch
	b.Queue(fmt.Sprintf("SELECT holder FROM %s AS t, %s FOR UPDATE OF t", claims, matching), args...).Query(func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, []any{&rival}, func() error { return nil })
		return err
	})
	b.Queue(fmt.Sprintf("DELETE FROM %s AS t USING %s AND NOT EXISTS (%s FOR SHARE)", claims, matching, o.table.versionOfClaim(nulls)), args...).
		Exec(func(tag pgconn.CommandTag) error {
			released = tag.RowsAffected() > 0
			return nil
		})
	if err := o.tx.SendBatch(ctx, &b).Close(); err != nil || !released {
		return rival, err
	}
	if o.table.defers { // a retry of that key's delete would take this row along
		_, err = o.tx.Exec(ctx, "DELETE FROM "+o.table.deferred()+" WHERE name = $1 AND kind = $2",
			deferred.NameOf(o.table.name, row.Start, row.End, rival), string(deferred.Delete))
	}
	return "", err
}

// displaces reports whether a row may be displaced, or displace another.
func (o *outlet) displaces(row *rows.Row) bool {
	return o.table.defers && o.table.releases() && o.table.ambiguous(row)
}

// forget removes the entries of the displaced rows that some rows replace.
func (o *outlet) forget(ctx context.Context, rows []*rows.Row) error {
	var a arrays
	for _, row := range lists.Filter(rows, o.displaces) {
		e := o.entryOf(row)
		a.next = 0
		a.add(text(e.Name))
		a.add(text(strconv.FormatUint(e.Revision, 10)))
		a.add(text(strconv.FormatBool(e.Complete)))
	}
	if a.columns == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	_, err := o.tx.Exec(ctx, fmt.Sprintf(`DELETE FROM %s AS t USING unnest($3::text[], $4::text[]::bigint[], $5::text[]::boolean[]) AS r(name, revision, complete)
		WHERE t.name = r.name AND kind = '%s' AND (generation <> $2 OR (epoch, t.revision, t.complete) <= ($1::bigint, r.revision, r.complete))`,
		o.table.deferred(), deferred.Displaced), a.arguments(o.spec.Epoch, o.spec.GenerationName())...)
	return err
}

// noteVacated remembers a row that may have been deleted.
func (o *outlet) noteVacated(row *rows.Row) {
	if o.displaces(row) {
		o.vacated = append(o.vacated, o.entryOf(row).Name)
	}
}

// inherit writes the rows whose rivals are gone.
func (o *outlet) inherit(ctx context.Context) error {
	for o.vacated != nil {
		rivals := o.vacated
		o.vacated = nil
		if err := o.inheritWhere(ctx, "place = ANY ($1::text[])", rivals); err != nil {
			return err
		}
	}
	return nil
}

// inheritWhere writes the displaced rows that meet a condition, each at its own rank. Those whose rivals stay are displaced again.
func (o *outlet) inheritWhere(ctx context.Context, condition string, arg any) error {
	return o.table.eachDisplaced(ctx, o.tx, condition, arg, func(page []*deferred.Entry) error {
		for _, e := range page {
			taken, err := queryEntries(ctx, o.tx, "DELETE FROM "+o.table.deferred()+" WHERE name = $1 AND kind = $2 RETURNING "+deferred.Columns+", content",
				e.Name, string(deferred.Displaced))
			if err == nil && len(taken) > 0 {
				err = o.writeHeir(ctx, taken[0])
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (o *outlet) writeHeir(ctx context.Context, e *deferred.Entry) error {
	row, ok := e.Row(o.spec)
	if !ok || (e.Shard == "") != (o.table.shard == "") {
		return nil
	}
	epoch, shard := o.spec.Epoch, o.table.shard
	defer func() { o.spec.Epoch, o.table.shard, o.inherits = epoch, shard, false }()
	o.spec.Epoch, o.table.shard, o.inherits = e.Epoch, e.Shard, true
	return o.writeExact(ctx, []*rows.Row{row})
}

// eachDisplaced calls see with the pages of the table's displaced rows that meet a condition, whose argument is $1.
func (t *table) eachDisplaced(ctx context.Context, tx session, condition string, arg any, see func([]*deferred.Entry) error) error {
	sql := fmt.Sprintf("SELECT %s FROM %s WHERE %s AND table_name = $2 AND retry_at = %d AND name > $3 ORDER BY name LIMIT %d",
		deferred.Columns, t.deferred(), condition, int64(deferred.Never), deferred.PageRows)
	for after := ""; ; {
		page, err := queryEntries(ctx, tx, sql, arg, t.name, after)
		if err == nil {
			err = see(page)
		}
		if err != nil || len(page) < deferred.PageRows {
			return err
		}
		after = page[len(page)-1].Name
	}
}

// queueEntrySweep removes the entries that a sweep voids, except for deletes.
func (o *outlet) queueEntrySweep(b *pgx.Batch, sweep *rows.Row, global bool) {
	b.Queue("DELETE FROM "+o.table.deferred()+` WHERE table_name = $1 AND kind <> $2 AND generation = $3 AND shard = $4
		AND (epoch, revision) < ($5::bigint, $6::bigint) AND ($7 OR window_end > $8 AND window_end <= $9)`,
		o.table.name, string(deferred.Delete), o.spec.GenerationName(), o.table.shard, o.spec.Epoch, sweep.Revision, global, sweep.Sweep, sweep.End)
}

// scanDisplaced is Scan for the displaced rows.
func (t *target) scanDisplaced(ctx context.Context, tx pgx.Tx, after int64, see func(*emit.Held) error) error {
	if !t.table.defers {
		return nil
	}
	return t.table.eachDisplaced(ctx, tx, "window_end > $1", after, func(page []*deferred.Entry) error { return deferred.Scan(t.spec, page, see) })
}
