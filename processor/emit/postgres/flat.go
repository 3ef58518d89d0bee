package postgres

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
)

// A flat table has only the user's columns, and the user's primary key. The names and ranks of its rows are in a second table, of versions,
// which is a table of current rows without their values. Each statement decides there as ever, and the flat table follows in the same
// statement. So rows that others have written are replaced by their key, and never deleted.

// flatten gives each column its name and type in a flat table. Those that it lacks get the type that they are sent as.
func (t *table) flatten(f *sinks.Flat) {
	t.flat = f
	for i := range t.columns {
		c := &t.columns[i]
		declared, ok := lists.Find(f.Columns, func(d sinks.FlatColumn) bool { return d.From == c.name })
		c.inTable = declared.Name
		if ok {
			c.declare(declared, f)
		}
		switch {
		case !ok:
			own := strings.TrimSuffix(c.create, " NOT NULL")
			c.storedType = storedType{Declared: own, Sized: own, Type: own}
		case declared.Kind == sqltype.Decimal && declared.Digits > 0:
			c.create = fmt.Sprintf("numeric(%d,%d)", declared.Digits, declared.Places)
		case declared.Kind == sqltype.Date && c.gives == plan.RowTime:
			c.columnTypes = columnTypes{"date", append([]string{"date"}, c.takes...)}
		case declared.Kind == sqltype.Int && declared.Narrow:
			c.create = "integer"
		default:
			c.create = cmp.Or(flatTypes[declared.Kind], c.create)
		}
	}
}

var flatTypes = map[sqltype.Kind]string{
	sqltype.Bool: "boolean", sqltype.Int: "bigint", sqltype.Float: "double precision", sqltype.Decimal: "numeric",
	sqltype.Text: "text", sqltype.Bytes: "bytea", sqltype.Timestamp: "timestamp", sqltype.Timestamptz: "timestamptz",
}

// versions returns the quoted name of the table that has the ranks of rows.
func (t *table) versions() string {
	if t.flat == nil {
		return t.String()
	}
	return t.siblingName(t.versionsName())
}

// versionsName returns the name of a flat table's versions. A job with other members or types gets another table.
func (t *table) versionsName() string {
	kept := lists.Map(t.versionColumns(), func(c column) string { return c.name + " " + c.gives.String() })
	slices.Sort(kept)
	return fmt.Sprintf("watershed_versions_%.8x", sha256.Sum256(fmt.Append(nil, t.name, kept)))
}

// versionColumns returns the columns of that table.
func (t *table) versionColumns() []column {
	if t.flat == nil {
		return t.columns
	}
	return slices.Concat(t.columns[:t.identity], t.columns[t.identity+t.values:])
}

// defineFlat returns the definition of a new flat table.
func (t *table) defineFlat() string {
	var defined strings.Builder
	for _, d := range t.flat.Columns {
		c, _ := lists.Find(t.columns, func(c column) bool { return c.name == d.From })
		fmt.Fprintf(&defined, "%s %s, ", quote(d.Name), c.create)
	}
	return defined.String() + "PRIMARY KEY (" + list(namesOf(t.flat.Key)) + ")"
}

// defineVersions returns the definition of the table of versions, once the flat one is inspected. Its keys are equal where those of the flat
// table are, and stay so if that gets a wider type.
func (t *table) defineVersions() string {
	var defined strings.Builder
	for i, c := range t.versionColumns() {
		typ := c.Type + c.Collate
		if slices.Contains(numbers[:2], c.Type) {
			typ = "bigint"
		}
		if i >= 2 { // only a global window's bounds are null
			typ += " NOT NULL"
		}
		fmt.Fprintf(&defined, "%s %s, ", quote(c.name), typ)
	}
	return defined.String() + "UNIQUE NULLS NOT DISTINCT (" + list(t.unique()) + ")"
}

func namesOf(columns []sinks.FlatColumn) []string {
	return lists.Map(columns, func(c sinks.FlatColumn) string { return c.Name })
}

func membersOf(columns []sinks.FlatColumn) []string {
	return lists.Map(columns, func(c sinks.FlatColumn) string { return c.From })
}

// sameKey returns the condition that the row f of the flat table has the version v.
func (t *table) sameKey() string {
	return strings.Join(lists.Map(t.flat.Key, func(c sinks.FlatColumn) string { return "f." + quote(c.Name) + " = v." + quote(c.From) }), " AND ")
}

// insertFlat is insert for a flat table. An equal rank wins too, since somebody may have deleted the row and left its version.
func (t *table) insertFlat(rows string, reset []string) string {
	values := lists.Filter(t.flat.Columns, func(c sinks.FlatColumn) bool { return !t.flat.InKey(c) })
	update := "NOTHING"
	if set := assignments(namesOf(values), reset); set != "" {
		update = "UPDATE SET " + set
	}
	names := lists.Map(t.versionColumns(), func(c column) string { return c.name })
	// With IS TRUE the server hashes the keys, however few it expects.
	with := fmt.Sprintf("WITH r AS (%s), v AS (%s RETURNING *), winners AS (SELECT * FROM r WHERE ((%s) IN (SELECT %[3]s FROM v)) IS TRUE)",
		rows, t.insertVersions("SELECT "+list(names)+" FROM r", ">=", nil), list(membersOf(t.flat.Key)))
	key := list(namesOf(t.flat.Key))
	absent, written := "winners", "TABLE upserted"
	if t.serial && len(values)+len(reset) > 0 { // an INSERT takes a number even for a row that exists
		with += fmt.Sprintf(", updated AS (UPDATE %s AS f SET %s FROM winners AS v WHERE %s RETURNING %s)", t,
			assignmentsFrom("v", namesOf(values), membersOf(values), reset), t.sameKey(), qualified("f", namesOf(t.flat.Key)))
		absent += fmt.Sprintf(" WHERE ((%s) IN (TABLE updated)) IS NOT TRUE", list(membersOf(t.flat.Key)))
		written += " UNION ALL TABLE updated"
	} else if t.serial {
		absent += fmt.Sprintf(" AS v WHERE NOT EXISTS (SELECT FROM %s AS f WHERE %s)", t, t.sameKey())
	}
	upsert := fmt.Sprintf("INSERT INTO %s (%s) SELECT %s FROM %s ON CONFLICT (%s) DO %s",
		t, list(namesOf(t.flat.Columns)), list(membersOf(t.flat.Columns)), absent, key, update)
	if t.diverts {
		return fmt.Sprintf("%s, upserted AS (%s RETURNING %s), written AS (%s) %s", with, upsert, key, written, t.countSkipped())
	}
	return with + " " + upsert
}

// whole returns a relation with the versions and values of rows, and those of its columns that are null in a row as the job writes it.
// others are the table's columns that only other generations have.
func (t *table) whole(others []string) (relation string, null []string) {
	if t.flat == nil {
		return t.String(), others
	}
	selected := "v.*"
	for _, c := range t.columns[t.identity : t.identity+t.values] {
		if c.inTable != "" {
			selected += ", f." + quote(c.inTable) + " AS " + quote(c.name)
		}
	}
	differs := "f." + quote(t.flat.Key[0].Name) + " IS NULL"
	for _, name := range others {
		differs += " OR f." + quote(name) + " IS NOT NULL"
	}
	const name = "$differs" // which no member can have
	return fmt.Sprintf("(SELECT %s, nullif(%s, false) AS %s FROM %s AS v LEFT JOIN %s AS f ON %s)", selected, differs, quote(name), t.versions(), t, t.sameKey()),
		[]string{name}
}
