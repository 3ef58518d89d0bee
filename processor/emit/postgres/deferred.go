package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit/internal/deferred"
	"github.com/watershed-db/watershed/processor/rows"
)

// deferredColumns defines the table that package deferred describes. The last two constraints are there for their indexes.
const deferredColumns = `name text PRIMARY KEY, table_name text NOT NULL, kind text NOT NULL, place text NOT NULL, links text NOT NULL,
	window_start bigint NOT NULL, window_end bigint NOT NULL, row_key text NOT NULL, generation text NOT NULL, shard text NOT NULL,
	epoch bigint NOT NULL, revision bigint NOT NULL, complete boolean NOT NULL, reason text NOT NULL, deferred_at bigint NOT NULL,
	retry_at bigint NOT NULL, reported boolean NOT NULL, content bytea NOT NULL, UNIQUE (place, name), UNIQUE (table_name, retry_at, name)`

func (t *table) deferred() string { return t.siblingName(deferred.Table) }

// postpones reports whether a row of the table can wait for a foreign key. Its version must stand apart, and replace no other.
func (t *table) postpones() bool { return t.flat != nil && !t.sessions }

// openDeferred creates that table if it is missing. Without the rights to do so or to use it, the outlet defers nothing.
func (o *outlet) openDeferred(ctx context.Context, tx session) (err error) {
	o.table.defers, err = o.table.mayUse(ctx, tx, o.table.deferred(), "SELECT", "INSERT", "UPDATE", "DELETE")
	if err != nil || !o.table.defers {
		return err
	}
	return createIfMissing(ctx, tx, o.table.deferred(), deferredColumns)
}

// queueImmediate makes a foreign key refuse a statement, and not the commit.
func queueImmediate(b *pgx.Batch) { b.Queue("SET CONSTRAINTS ALL IMMEDIATE") }

func (o *outlet) entryOf(row *rows.Row) *deferred.Entry {
	return deferred.Of(o.spec, o.table.name, o.table.shard, row)
}

// queueEntryLocks waits for whoever retries one of the rows. The statements that follow then see what that outlet has written.
func (o *outlet) queueEntryLocks(b *pgx.Batch, changed []*rows.Row) {
	if o.table.defers && o.table.postpones() {
		b.Queue("SELECT FROM "+o.table.deferred()+" WHERE name = ANY ($1::text[]) FOR UPDATE",
			lists.Map(changed, func(row *rows.Row) string { return o.entryOf(row).Name }))
	}
}

// upsertEntry stores an entry, unless that of a later version is there.
func (o *outlet) upsertEntry(ctx context.Context, e *deferred.Entry) error {
	e.Since = time.Now().UnixMilli()
	var params arguments
	values := lists.Map(e.Fields(true), params.add)
	_, err := o.tx.Exec(ctx, fmt.Sprintf("INSERT INTO %s AS t (%s, content) VALUES (%s) ON CONFLICT (name) DO UPDATE SET %s "+
		"WHERE t.kind <> '%s' OR t.generation <> excluded.generation OR (t.epoch, t.revision, t.complete) <= (excluded.epoch, excluded.revision, excluded.complete)",
		o.table.deferred(), deferred.Columns, strings.Join(values, ", "), assignments(deferred.Replaced, nil), deferred.Displaced), params...)
	return err
}

// arguments are those of a statement that is being put together.
type arguments []any

// add returns the parameter for a further one.
func (a *arguments) add(value any) string {
	*a = append(*a, value)
	return fmt.Sprint("$", len(*a))
}

// queryEntries returns the entries of a statement that gives deferred.Columns, and perhaps content.
func queryEntries(ctx context.Context, tx session, sql string, args ...any) ([]*deferred.Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	rows, _ := tx.Query(ctx, sql, args...)
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (*deferred.Entry, error) {
		e := new(deferred.Entry)
		return e, row.Scan(e.Fields(true)[:len(row.FieldDescriptions())]...)
	})
}

// pending is the content of an entry that waits for a foreign key.
type pending struct {
	Versions    string          // the name of that table
	Identity    []deferred.Cell // of the version
	Key, Values []deferred.Cell
	Reset       []string // see othersColumns
}

// postpone writes or deletes a row's version, and defers the statement on the user's table.
func (o *outlet) postpone(ctx context.Context, row *rows.Row, refusal *pgconn.PgError) error {
	t := o.table
	if !t.postpones() {
		return refusal
	}
	if !t.defers {
		return fmt.Errorf("%w: to let other rows pass while this one waits, GRANT CREATE on the schema, or SELECT, INSERT, UPDATE and DELETE on %s if it exists",
			refusal, t.deferred())
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	rows := []*rows.Row{row}
	var keys []deferred.ForeignKey
	var after, before []deferred.Cell
	var b pgx.Batch
	o.queueEntryLocks(&b, rows)
	o.queueClaims(&b, rows)
	var wins bool
	o.queueVersion(&b, row).Exec(func(tag pgconn.CommandTag) error {
		wins = tag.RowsAffected() > 0
		return nil
	})
	t.queueForeignKeys(&b, &keys)
	o.queueCells(&b, row, &after, &before)
	if err := o.tx.SendBatch(ctx, &b).Close(); err != nil || !wins {
		return err
	}
	p := t.pendingOf(after, o.reset)
	e := o.entryOf(row)
	after = append(p.Values, p.Key...)
	switch {
	case row.Hidden:
		e.Kind, p.Values, after = deferred.Delete, nil, nil
	case before == nil:
		e.Kind = deferred.Insert
	default:
		e.Kind = deferred.Update
	}
	e.Schema = t.schema
	e.SetReason(refusal)
	e.Link(keys, p.Key, after, before)
	e.Content, _ = json.Marshal(p) // it has only strings
	if row.Hidden {
		o.noteVacated(row)
	}
	return o.upsertEntry(ctx, e)
}

// pendingOf takes the cells of a row's members.
func (t *table) pendingOf(members []deferred.Cell, reset []string) pending {
	p := pending{Versions: t.versionsName(), Identity: members[:t.identity], Reset: reset}
	for _, c := range t.flat.Columns {
		member, _ := lists.Find(members, func(m deferred.Cell) bool { return m.Column == c.From })
		member.Column = c.Name
		if t.flat.InKey(c) {
			p.Key = append(p.Key, member)
		} else {
			p.Values = append(p.Values, member)
		}
	}
	return p
}

// queueVersion writes or deletes the version of a flat table's row alone.
func (o *outlet) queueVersion(b *pgx.Batch, row *rows.Row) *pgx.QueuedQuery {
	t, rows := o.table, []*rows.Row{row}
	if row.Hidden {
		using, condition := t.retracted(nullsOf(row))
		return b.Queue(fmt.Sprintf("DELETE FROM %s AS t USING %s WHERE %s", t.versions(), using[0], condition), o.retractionArguments(rows)...)
	}
	names := lists.Map(t.versionColumns(), func(c column) string { return c.name })
	return b.Queue(t.insertVersions(fmt.Sprintf("SELECT %s FROM (%s) AS r", list(names), t.selectRows()), ">=", nil), o.argumentsOf(rows)...)
}

// queueCells has the server print a row's members, and the columns of the table's row with its key, if there is one.
func (o *outlet) queueCells(b *pgx.Batch, row *rows.Row, after, before *[]deferred.Cell) {
	t := o.table
	read := func(into *[]deferred.Cell, alias string, names []string, join string) {
		printed := lists.Map(names, func(name string) string { return alias + "." + quote(name) + "::text" })
		sql := fmt.Sprintf("SELECT %s FROM (%s) AS v %s", strings.Join(printed, ", "), t.selectRows(), join)
		b.Queue(sql, o.argumentsOf([]*rows.Row{row})...).Query(func(found pgx.Rows) error {
			if !found.Next() {
				return found.Err()
			}
			*into = make([]deferred.Cell, len(names))
			var texts []any
			for i, name := range names {
				(*into)[i].Column = name
				texts = append(texts, &(*into)[i].Text)
			}
			return found.Scan(texts...)
		})
	}
	read(after, "v", lists.Map(t.columns, func(c column) string { return c.name }), "")
	read(before, "f", namesOf(t.flat.Columns), fmt.Sprintf("JOIN %s AS f ON %s", t, t.sameKey()))
}

// queueForeignKeys reads those of the table.
func (t *table) queueForeignKeys(b *pgx.Batch, keys *[]deferred.ForeignKey) {
	const names = `ARRAY (SELECT attname::text FROM unnest(%s) WITH ORDINALITY AS k(number, place)
		JOIN pg_attribute ON attrelid = %s AND attnum = number ORDER BY place)`
	query := b.Queue(fmt.Sprintf("SELECT nspname::text, relname::text, "+names+", "+names+` FROM pg_constraint JOIN pg_class c ON c.oid = confrelid
		JOIN pg_namespace n ON n.oid = relnamespace WHERE conrelid = to_regclass($1) AND contype = 'f'`, "conkey", "conrelid", "confkey", "confrelid"), t.String())
	query.Query(func(rows pgx.Rows) (err error) {
		*keys, err = pgx.CollectRows(rows, pgx.RowToStructByPos[deferred.ForeignKey])
		return err
	})
}
