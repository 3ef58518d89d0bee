package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
)

// locate finds the table and the names of its columns, and refuses a server that can't hold the rows. A table that is missing keeps
// the name that the job gives it, in the first schema of the search path.
func (t *table) locate(ctx context.Context, tx session) error {
	var version int
	var encoding, schema string
	err := tx.QueryRow(ctx, `WITH path AS (SELECT n.oid, nspname, place
			FROM unnest(coalesce($1::text[], current_schemas(false)::text[])) WITH ORDINALITY AS p(name, place)
			JOIN pg_namespace n ON nspname = CASE name WHEN '$user' THEN current_user::text ELSE name END),
		found AS (SELECT nspname, relname FROM path JOIN pg_class ON relnamespace = path.oid AND relname = ANY ($2::text[]::name[])
			ORDER BY array_position($2::text[], relname::text), place LIMIT 1)
		SELECT current_setting('server_version_num')::int, current_setting('server_encoding'),
			coalesce((SELECT nspname FROM found), (SELECT nspname FROM path ORDER BY place LIMIT 1), ($1::text[])[1], ''),
			coalesce((SELECT relname FROM found), $3::text)`,
		t.sink.Schemas(), t.sink.Names(), t.sink.Table).Scan(&version, &encoding, &schema, &t.name)
	switch {
	case err != nil:
		return err
	case version < 150000:
		return fmt.Errorf("the server is PostgreSQL %d; 15 or later is needed", version/10000)
	case encoding != "UTF8" && encoding != "SQL_ASCII":
		return fmt.Errorf("the database has the encoding %s; UTF8 is needed", encoding)
	case schema == "":
		return errors.New("the role's search_path has no schema: name one in the sink's settings, as `table: SCHEMA.TABLE`")
	}
	t.schema = schema
	has, err := t.describe(ctx, tx)
	t.adoptNames(has)
	t.missing = len(has) == 0
	return err
}

// adoptNames gives the table its columns, under the names that the database has for them.
func (t *table) adoptNames(has []databaseColumn) {
	if t.sink.Flat != nil {
		t.flatten(spelledAsIn(has, t.sink.Flat))
		return
	}
	for i := t.identity; i < t.identity+t.values; i++ {
		c := &t.columns[i]
		c.name = columnOfValue(has, c.name, c.written)
		c.inTable = c.name
	}
}

// columnOfValue returns the column of a value in a table that is not flat. Rows have a value that is written as key under another
// name, since their JSON needs that one. A table does not, but it may have the other name from an earlier release.
func columnOfValue(has []databaseColumn, member, written string) string {
	if written == "key" && !slices.ContainsFunc(has, func(c databaseColumn) bool { return c.Name == member }) {
		return written
	}
	return member
}

// spelledAsIn returns flat columns under the names that a table has for them. One that it lacks may be there in lower case, as
// it is if the table was created without quotes.
func spelledAsIn(has []databaseColumn, f *sinks.Flat) *sinks.Flat {
	names := lists.Map(has, func(c databaseColumn) string { return c.Name })
	spell := func(c sinks.FlatColumn) sinks.FlatColumn {
		folded := sinks.FoldIdentifier(c.Name)
		rivals := lists.Filter(f.Columns, func(other sinks.FlatColumn) bool { return sinks.FoldIdentifier(other.Name) == folded })
		if !slices.Contains(names, c.Name) && slices.Contains(names, folded) && len(rivals) == 1 {
			c.Name = folded
		}
		return c
	}
	spelled := *f
	spelled.Columns = lists.Map(f.Columns, spell)
	spelled.Key = lists.Map(f.Key, spell)
	return &spelled
}

// cursorName returns what the table of cursors calls the sink. A sink that comes to find another table has no cursor there, so that
// table is filled.
func (t *table) cursorName() string {
	found := t.sink
	found.Table = t.name
	return found.Target()
}
