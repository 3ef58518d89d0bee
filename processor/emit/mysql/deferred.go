package mysql

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit/internal/deferred"
)

// deferredColumns defines the table that package deferred describes.
const deferredColumns = `name BINARY(32) PRIMARY KEY, table_name VARBINARY(192) NOT NULL, kind VARCHAR(16) NOT NULL, place BINARY(32) NOT NULL,
	links TEXT NOT NULL, window_start BIGINT NOT NULL, window_end BIGINT NOT NULL, row_key MEDIUMBLOB NOT NULL,
	generation VARCHAR(64) NOT NULL, shard VARCHAR(16) NOT NULL, epoch BIGINT UNSIGNED NOT NULL, revision BIGINT UNSIGNED NOT NULL,
	complete BOOLEAN NOT NULL, reason BLOB NOT NULL, deferred_at BIGINT NOT NULL, retry_at BIGINT NOT NULL, reported BOOLEAN NOT NULL,
	content LONGBLOB NOT NULL, KEY places (place), KEY due (table_name, retry_at)`

func (t *table) deferred() string { return t.sibling(deferred.Table) }

// openDeferred creates that table if it is missing. Without the privileges to do so or to use it, the outlet defers nothing.
func (o *outlet) openDeferred(ctx context.Context, c *conn, s *schema) error {
	var err error
	if !s.has(deferred.Table) {
		err = create(ctx, c, o.creation(deferred.Table, deferredColumns))
	}
	if err == nil {
		err = c.run(ctx, trials(o.uses(deferred.Table, "epoch"))...)
	}
	o.defers = err == nil
	if hasNumber(err, databaseDenied, tableDenied, columnDenied) {
		return nil
	}
	return err
}

// selectEntries reads entries without their content.
func (t *table) selectEntries(into *[]*deferred.Entry, condition string) statement {
	return query(scanEntry(into, false), "SELECT %s FROM %s WHERE %s", deferred.Columns, t.deferred(), condition)
}

// lockEntry reads an entry with its content. Entries are locked one by one, since the server scans a small table for a list of names.
func (t *table) lockEntry(into *[]*deferred.Entry, name, locking string) statement {
	return query(scanEntry(into, true), "SELECT %s, content FROM %s WHERE name = %s %s", deferred.Columns, t.deferred(), literal(name), locking)
}

func scanEntry(into *[]*deferred.Entry, content bool) func(*sql.Rows) error {
	return func(rows *sql.Rows) error {
		e := new(deferred.Entry)
		*into = append(*into, e)
		return rows.Scan(e.Fields(content)...)
	}
}

func (t *table) deleteEntry(e *deferred.Entry) statement {
	return command("DELETE FROM %s WHERE name = %s", t.deferred(), literal(e.Name))
}

func (t *table) upsertEntry(e *deferred.Entry) statement {
	content := literal(string(e.Content))
	if !utf8.Valid(e.Content) {
		content = fmt.Sprintf("X'%x'", e.Content)
	}
	return command(`INSERT INTO %s (%s, content) VALUES ('%s', %s, '%s', '%s', '%s', %d, %d, X'%x', %s, %s, %d, %d, %t, X'%x', %d, %d, FALSE, %s)
		ON DUPLICATE KEY UPDATE %s`, t.deferred(), deferred.Columns, e.Name, literal(e.Table), e.Kind, e.Place, e.Links, e.Start, e.End, e.Key,
		literal(e.Generation), literal(e.Shard), e.Epoch, e.Revision, e.Complete, e.Reason, e.Since, e.RetryAt, content,
		join(deferred.Replaced, ", ", assignNew))
}

// entryOf returns an entry with the name and the rank of a version.
func (t *table) entryOf(v version) *deferred.Entry {
	return &deferred.Entry{Name: t.nameOf(v), Table: t.sink.Table, Start: v.start, End: v.end, Key: v.key, Generation: v.generation,
		Shard: v.shard, Epoch: v.epoch, Revision: v.revision, Complete: v.complete, Since: time.Now().UnixMilli()}
}

func (t *table) nameOf(v version) string { return deferred.NameOf(t.sink.Table, v.start, v.end, v.key) }

// pending is the content of an entry that waits for a foreign key.
type pending struct {
	Hash        []byte // of its place
	Key, Values []deferred.Cell
	Reset       []string // see table.others
	Nullable    []string // the columns of foreign keys that may be null
}

// postpone makes a slot's version what it is to be, and defers the statement on the user's table.
func (o *outlet) postpone(ctx context.Context, s *slot, key []cell, refusal error) error {
	if !o.defers {
		return fmt.Errorf("%w: to let other rows pass while this one waits, grant CREATE, SELECT, INSERT, UPDATE and DELETE on %s", refusal, o.deferred())
	}
	keys, err := o.foreignKeys(ctx)
	if err != nil {
		return err
	}
	linked := lists.Filter(o.values, func(c *column) bool { return slices.ContainsFunc(keys, c.isIn) })
	p := pending{Hash: []byte(s.hash), Key: deferredCells(o.key, key), Reset: o.others}
	for _, c := range lists.Filter(linked, func(c *column) bool { return c.nullable }) {
		p.Nullable = append(p.Nullable, c.declared.Name)
	}
	var before, after []deferred.Cell
	read := o.selectRows(linked, o.hasKey(key), func(_, values []cell) {
		for i, c := range linked {
			values[i].String = c.normal(values[i].String)
		}
		before = slices.Concat(p.Key, deferredCells(linked, values))
	})
	if err := o.tx.run(ctx, read); err != nil {
		return err
	}
	e, versioning := o.entryOf(s.by.version), o.deleteVersion(s.place)
	e.Start, e.End, e.Kind = s.start, s.end, deferred.Delete
	if s.after != nil {
		p.Values = deferredCells(o.values, s.by.values)
		after = slices.Concat(p.Key, p.Values)
		e.Kind, versioning = deferred.Update, o.upsertVersions([]version{*s.after})
		if before == nil {
			e.Kind = deferred.Insert
		}
	}
	e.Name, e.RetryAt = deferred.NameOf(e.Table, e.Start, e.End, s.hash), e.Since
	e.Schema = o.database
	e.SetReason(refusal)
	e.Link(keys, p.Key, after, before)
	e.Content, _ = json.Marshal(p) // it has only strings
	upsert := o.upsertEntry(e)
	if len(upsert.text)+packetReserve > o.maxPacket {
		return fmt.Errorf("%w: the row is too large to wait in %s, so raise max_allowed_packet", refusal, o.deferred())
	}
	return o.tx.run(ctx, versioning, upsert)
}

func (c *column) isIn(k deferred.ForeignKey) bool {
	return slices.ContainsFunc(k.Columns, func(name string) bool { return strings.EqualFold(name, c.declared.Name) })
}

func deferredCells(columns []*column, cells []cell) []deferred.Cell {
	named := make([]deferred.Cell, len(columns))
	for i, c := range columns {
		named[i].Column = c.declared.Name
		if cells[i].Valid {
			named[i].Text = []byte(cells[i].String)
		}
	}
	return named
}

// foreignKeys returns those of the table. It reads them once in a transaction.
func (o *outlet) foreignKeys(ctx context.Context) ([]deferred.ForeignKey, error) {
	if o.links != nil {
		return o.links, nil
	}
	o.links = []deferred.ForeignKey{}
	scan := func(rows *sql.Rows) error {
		var first bool
		var schema, parent, column, reference string
		err := rows.Scan(&first, &schema, &parent, &column, &reference)
		if first || len(o.links) == 0 {
			o.links = append(o.links, deferred.ForeignKey{Schema: schema, Parent: parent})
		}
		k := &o.links[len(o.links)-1]
		k.Columns, k.References = append(k.Columns, column), append(k.References, reference)
		return err
	}
	err := o.tx.run(ctx, query(scan, `SELECT ORDINAL_POSITION = 1, REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, COLUMN_NAME, REFERENCED_COLUMN_NAME
		FROM information_schema.KEY_COLUMN_USAGE WHERE %s AND REFERENCED_TABLE_NAME IS NOT NULL ORDER BY CONSTRAINT_NAME, ORDINAL_POSITION`,
		o.describes(o.sink.Table)))
	return o.links, err
}

// warnOfCascades logs a foreign key by which a parent's delete removes or changes the job's rows. Sinks write in any order, so that delete
// may overtake the update that moves a row to another parent.
func (o *outlet) warnOfCascades() statement {
	warn := func(rows *sql.Rows) error {
		var name, parent string
		err := rows.Scan(&name, &parent)
		o.opener.rejects.Warn(o.spec, fmt.Sprintf("table %s: its foreign key %s deletes or changes rows with those of %s (make it ON DELETE RESTRICT)",
			o.table, quote(name), quote(parent)))
		return err
	}
	return query(warn, `SELECT CONSTRAINT_NAME, REFERENCED_TABLE_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS
		WHERE CONSTRAINT_SCHEMA = %s AND TABLE_NAME = %s AND DELETE_RULE IN ('CASCADE', 'SET NULL')`, literal(o.database), literal(o.sink.Table))
}
