package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
)

// leaseWithin is how long a trial waits for one of the pool's connections before it makes its own.
const leaseWithin = 250 * time.Millisecond

// Try implements emit.Trier. It only reads, so it waits for no writer.
func (o *Opener) Try(ctx context.Context, spec emit.Spec) error {
	sink := spec.Sinks[0].(sinks.PostgresSink)
	p, err := o.acquire(sink)
	if err != nil {
		return err
	}
	defer o.release(p)
	try := func(tx pgx.Tx) error {
		t := newTable(spec, sink)
		if err := t.try(ctx, tx, spec.Shared()); err != nil {
			return err
		}
		t.warnOfColumns(spec)
		return t.tryAlone(ctx, tx, spec)
	}
	waiting, cancel := context.WithTimeout(ctx, leaseWithin)
	defer cancel()
	if l, err := p.lease(waiting, sink); err == nil {
		err := pgx.BeginFunc(ctx, p, try)
		l.Release(err != nil)
		return explain(err)
	}
	// Writers that wait for a lock hold all connections of the table. That says nothing about this node.
	conn, err := pgx.ConnectConfig(ctx, p.Config().ConnConfig)
	if err != nil {
		return explain(err)
	}
	defer conn.Close(ctx)
	return explain(pgx.BeginFunc(ctx, conn, try))
}

// try fails where prepare or the first write would.
func (t *table) try(ctx context.Context, tx session, shared bool) error {
	if err := t.locate(ctx, tx); err != nil {
		return err
	}
	var writes bool
	if err := tx.QueryRow(ctx, `SELECT current_setting('transaction_read_only') = 'off'`).Scan(&writes); err != nil {
		return err
	}
	if !writes {
		return errors.New("the PostgreSQL server is read-only: " + advice[readOnly])
	}
	upsert := []string{"SELECT", "INSERT", "UPDATE"}
	rights := append(upsert, "DELETE") // a takeover may retract rows of any job
	if t.appends {
		rights = []string{"INSERT"}
	}
	if _, err := t.tryRights(ctx, tx, t.siblingName(cursorsTable), upsert); err != nil {
		return err
	}
	if _, err := t.tryRights(ctx, tx, t.siblingName(rejectedTable), nil); err != nil {
		return err
	}
	if t.flat != nil {
		if _, err := t.tryRights(ctx, tx, t.versions(), rights); err != nil {
			return err
		}
	}
	if there, err := t.tryRights(ctx, tx, t.String(), rights); err != nil || !there {
		return err
	}
	if _, err := t.checkHazards(ctx, tx); err != nil {
		return err
	}
	if shared {
		return t.fit(ctx, tx, nil)
	}
	return t.inspect(ctx, tx)
}

// tryRights fails unless the role has some rights on a table of the schema, or may create the table.
func (t *table) tryRights(ctx context.Context, tx session, name string, rights []string) (there bool, err error) {
	var creates bool
	var lacking []string
	err = tx.QueryRow(ctx, `SELECT to_regclass($1) IS NOT NULL, has_schema_privilege($2::text, 'CREATE'),
		array(SELECT r FROM unnest(string_to_array($3, ',')) r WHERE NOT CASE r WHEN 'DELETE' THEN has_table_privilege(to_regclass($1), r)
			ELSE has_any_column_privilege(to_regclass($1), r) END)`,
		name, t.schema, strings.Join(rights, ",")).Scan(&there, &creates, &lacking)
	switch {
	case err != nil:
		return false, err
	case !there && !creates:
		return false, fmt.Errorf("table %s is missing, and the role lacks CREATE on its schema", name)
	case len(lacking) > 0:
		return true, fmt.Errorf("the role lacks %s on table %s", strings.Join(lacking, ", "), name)
	}
	return there, nil
}

// Ping implements emit.Pinger.
func (o *Opener) Ping(ctx context.Context, target string) error {
	p, err := o.acquire(sinks.PostgresSink{Database: target})
	if err != nil {
		return err
	}
	defer o.release(p)
	return explain(p.Ping(ctx))
}
