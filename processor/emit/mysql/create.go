package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
)

// prepare creates the tables and columns that are missing. DDL commits implicitly, so it comes before any transaction, and each step may
// be repeated or raced by another shard.
func (t *table) prepare(ctx context.Context, c *conn, s *schema) error {
	if creations := t.creations(s); creations != nil {
		if err := create(ctx, c, creations...); err != nil {
			return err
		}
		if err := c.run(ctx, t.describe(s)...); err != nil {
			return err
		}
	}
	added := t.toAdd(s)
	if err := t.adopt(s, added); err != nil || added == nil {
		return err
	}
	// The table's readers queue behind ALTER TABLE, so it does not wait long.
	err := c.run(ctx, command("SET lock_wait_timeout = 2"),
		command("ALTER TABLE %s %s", t, join(added, ", ", func(c *column) string { return "ADD COLUMN " + t.define(c, s) })))
	if err != nil && !hasNumber(err, duplicateColumn) {
		return fmt.Errorf("add columns to table %s: %w", t, err)
	}
	return c.run(ctx, command("SET lock_wait_timeout = %s", sessionSettings["lock_wait_timeout"]))
}

// create runs CREATE TABLE statements, one session at a time. Those that race for a table all ask for its exclusive metadata lock, and
// MySQL may then find a deadlock with the first transactions. A session that hangs delays the others by seconds, but does not stop them.
func create(ctx context.Context, c *conn, creations ...statement) error {
	err := c.run(ctx, slices.Insert(creations, 0, command("DO GET_LOCK('watershed creates tables', 5)"))...)
	released := c.run(ctx, command("DO RELEASE_LOCK('watershed creates tables')")) // the session may go on after a refusal
	return cmp.Or(err, released)
}

// creations returns the statements that create the missing tables.
func (t *table) creations(s *schema) (statements []statement) {
	own := join(t.sink.Flat.Columns, ", ", func(d sinks.FlatColumn) string { return t.define(named(t.columns, d.Name), s) })
	definitions := map[string]string{sinks.MySQLCursors: cursorsColumns, sinks.MySQLVersions: versionsColumns, t.sink.Table: own + ", " + t.primaryKey()}
	for _, name := range t.tableNames() {
		if !s.has(name) {
			statements = append(statements, t.creation(name, definitions[name]))
		}
	}
	return statements
}

func (t *table) creation(name, columns string) statement {
	return command("CREATE TABLE IF NOT EXISTS %s (%s) ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4", t.sibling(name), columns)
}

// toAdd returns the columns that a changed job adds to its table.
func (t *table) toAdd(s *schema) []*column {
	return lists.Filter(t.values, func(c *column) bool {
		_, found := s.field(c.declared.Name)
		return !found && t.spec.Shared()
	})
}

func (t *table) primaryKey() string {
	return "PRIMARY KEY (" + join(t.key, ", ", (*column).quoted) + ")"
}

func (t *table) define(c *column, s *schema) string { return c.quoted() + " " + t.typeFor(c, s) }

// The server's limits.
const (
	decimalDigits, decimalPlaces = 65, 30
	timePlaces                   = 6
	indexBytes                   = 3072
	fixedBytes                   = 32 // more than any type of a fixed size takes
)

// typeFor returns the type that a new column gets. Strings in the key share the bytes of an index, and are equal only if their bytes are.
func (t *table) typeFor(c *column, s *schema) string {
	switch fixed := fixedType(c.declared); {
	case fixed != "":
		return fixed
	case !c.inKey && c.declared.Kind == sqltype.Bytes:
		return "LONGBLOB"
	case !c.inKey && c.declared.Kind == sqltype.Text:
		return "LONGTEXT CHARACTER SET utf8mb4"
	case !c.inKey:
		return "JSON"
	}
	texts := lists.Count(t.key, func(c *column) bool { return fixedType(c.declared) == "" })
	if c.declared.Kind == sqltype.Bytes {
		return fmt.Sprintf("VARBINARY(%d)", (indexBytes-fixedBytes*len(t.key))/texts)
	}
	collation := "utf8mb4_0900_bin"
	if s.mariaDB {
		collation = "utf8mb4_nopad_bin"
	}
	return fmt.Sprintf("VARCHAR(%d) COLLATE %s", (indexBytes-fixedBytes*len(t.key))/texts/utf8.UTFMax, collation)
}

// fixedType returns the type for values of a fixed size, or "".
func fixedType(d sinks.FlatColumn) string {
	switch d.Kind {
	case sqltype.Bool, sqltype.Int, sqltype.Date:
		return strings.ToUpper(d.TypeName())
	case sqltype.Float:
		return "DOUBLE"
	case sqltype.Timestamp, sqltype.Timestamptz:
		return fmt.Sprintf("DATETIME(%d)", min(d.Places, timePlaces))
	case sqltype.Decimal:
		if d.Digits == 0 {
			d.Digits, d.Places = decimalDigits, decimalPlaces
		}
		return fmt.Sprintf("DECIMAL(%d,%d)", min(d.Digits, decimalDigits), min(d.Places, decimalPlaces))
	}
	return ""
}
