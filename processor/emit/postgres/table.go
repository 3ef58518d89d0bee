package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
)

// columnTypes is the type that a column gets in a new table, and the types that an existing one may have.
type columnTypes struct {
	create string
	takes  []string // nil: any
}

const (
	bit     = `"bit"` // as the server names it without a length
	anArray = "an array"
)

// accepts reports whether an existing column may have a type.
func (c columnTypes) accepts(typ string) bool {
	return c.takes == nil || slices.Contains(c.takes, typ) || (strings.HasSuffix(typ, "[]") && slices.Contains(c.takes, anArray))
}

var (
	numbers = []string{"smallint", "integer", "bigint", "numeric", "real", "double precision"}
	texts   = []string{"text", "character varying"}
	jsons   = []string{"jsonb", "json"}

	timeShape  = columnTypes{"timestamptz", []string{"timestamp with time zone", "timestamp without time zone"}}
	countShape = columnTypes{"bigint NOT NULL", []string{"bigint", "numeric"}}
	flagShape  = columnTypes{"boolean NOT NULL", []string{"boolean"}}
	nameShape  = columnTypes{"text NOT NULL", texts}
)

// typesOf returns the shape of one of the job's columns. Keys are looked up, so a key of unknown type is text. A value of
// unknown type is JSON, which distinguishes numbers from strings.
func typesOf(c plan.RowColumn, key bool) columnTypes {
	switch t := c.Type; {
	case t == plan.RowBool:
		return columnTypes{"boolean", slices.Concat([]string{"boolean", bit}, texts, jsons)}
	case t == plan.RowInt:
		return columnTypes{"bigint", slices.Concat(numbers, []string{"money", "oid", bit}, texts, jsons)}
	case t == plan.RowFloat:
		return columnTypes{"double precision", slices.Concat(numbers[3:], texts, jsons)}
	case t == plan.RowDecimal && c.Scale > 0:
		return columnTypes{"numeric", slices.Concat(numbers[3:], []string{"money"}, texts, jsons)}
	case t == plan.RowNumber || t == plan.RowDecimal:
		return columnTypes{"numeric", slices.Concat(numbers, []string{"money", bit}, texts, jsons)}
	case t == plan.RowTime:
		return columnTypes{timeShape.create, slices.Concat(timeShape.takes, texts, jsons)}
	case t == plan.RowList:
		return columnTypes{"jsonb", slices.Concat(jsons, texts, []string{anArray})}
	case t == plan.RowText || key:
		return columnTypes{create: "text"}
	}
	return columnTypes{create: "jsonb"}
}

// column is a column that the outlet writes.
type column struct {
	name    string
	written string // of a value: the name that the job's author gave it
	inTable string // the same, unless the table is flat: then its name there, or ""
	columnTypes
	unique bool             // is part of the unique index
	gives  plan.RowType     // of a key or value
	given  sinks.FlatColumn // what else is known of such a column's values
	// mayBeText says that a text which is no JSON is quoted, although given has it as a document.
	mayBeText bool
	zone      *time.Location // of its local times; nil for UTC
	storedType
	narrows narrowing // nil: the column keeps or refuses every value
}

// storedType is the type that the table has for a column.
type storedType struct {
	Declared string // as the table names it, maybe a domain
	Sized    string // without the domain, such as numeric(10,2)
	Type     string // without a length or scale either
	Collate  string // the clause of a collation in which different texts can be equal, or ""
	Enum     bool
}

// cast returns the type that values are cast to. A cast to varchar(n) would cut texts silently.
func (c column) cast() string {
	if c.Type == "numeric" {
		return c.Sized // so that a retraction finds the key as it was stored
	}
	return c.via() + c.Type
}

// via returns the cast that comes first, or "". A text is no integer if it has a fraction, and the locale says how it is read as money.
func (c column) via() string {
	switch {
	case c.Type == "money[]":
		return "numeric[]::"
	case c.Type == "money", c.isValue() && c.gives != plan.RowInt && c.gives != plan.RowText && slices.Contains(numbers[:3], c.Type):
		return "numeric::"
	}
	return ""
}

func (c column) isValue() bool { return c.given.Kind != sqltype.Unknown && !c.unique }

// isRoundedTo reports whether a column outside the key may have a type that keeps only whole numbers, or only days.
func (c column) isRoundedTo(typ string) bool {
	if c.gives == plan.RowTime {
		return c.isValue() && typ == "date"
	}
	return c.isValue() && (c.gives == plan.RowFloat || c.gives == plan.RowDecimal) && slices.Contains(numbers[:3], typ)
}

func (c column) json() bool { return slices.Contains(jsons, c.Type) }

// table is a sink's table. Its columns are the window's bounds, the key, the values, revision, complete, retracted (only
// where versions are appended), shard and sweep (only of a later stage, and sweep where versions are appended), epoch and generation.
type table struct {
	schema, name string
	columns      []column
	identity     int // how many of the first columns identify a row
	values       int // how many follow them before revision
	appends      bool
	sessions     bool   // a row replaces those that it overlaps
	shard        string // what the rows of a later stage call theirs; else ""
	sink         sinks.PostgresSink
	flat         *sinks.Flat // nil, unless the table has only some of the columns
	properties
	missing bool // locate has not found it
	defers  bool // the role may use the table of deferred rows
}

// newTable returns a table that has yet to be located.
func newTable(spec emit.Spec, sink sinks.PostgresSink) *table {
	stage := spec.Stage
	t := &table{sink: sink, appends: sink.Append, sessions: stage.Window.Kind == keyspace.Session && !sink.Append}
	add := func(name string, s columnTypes, unique bool) {
		t.columns = append(t.columns, column{name: name, columnTypes: s, unique: unique})
	}
	add("window_start", timeShape, true)
	add("window_end", timeShape, true)
	for _, c := range stage.KeyColumns() {
		t.columns = append(t.columns, column{name: c.Name, columnTypes: typesOf(c, true), unique: true, gives: c.Type, given: givenBy(spec, c), mayBeText: mayBeText(spec, c)})
	}
	t.identity = len(t.columns)
	for _, c := range stage.ValueColumns() {
		value := column{name: c.Name, columnTypes: typesOf(c, false), gives: c.Type, given: givenBy(spec, c), mayBeText: mayBeText(spec, c)}
		if slices.ContainsFunc(stage.Documents(), func(d sinks.FlatColumn) bool { return d.From == c.Name && d.JSON }) {
			value.create = "jsonb"
		}
		value.written = stage.NameOf(c)
		t.columns = append(t.columns, value)
	}
	t.values = len(t.columns) - t.identity
	add("revision", countShape, t.appends)
	add("complete", flagShape, t.appends)
	if t.appends {
		add("retracted", flagShape, true)
	}
	if spec.Staged() {
		t.shard = spec.ShardName()
		if add("shard", nameShape, t.appends); t.appends {
			add("sweep", timeShape, false)
		}
	}
	add("epoch", countShape, t.appends)
	add("generation", nameShape, t.appends)
	for i, c := range t.columns {
		t.columns[i].inTable = c.name
	}
	return t
}

func quote(names ...string) string { return pgx.Identifier(names).Sanitize() }

// siblingName returns the quoted name of a table in the same schema.
func (t *table) siblingName(name string) string { return quote(t.schema, name) }

func (t *table) String() string { return t.siblingName(t.name) }

// unique lists the columns of the unique index.
func (t *table) unique() (names []string) {
	for _, c := range t.columns {
		if c.unique {
			names = append(names, c.name)
		}
	}
	if t.sessions { // so that it finds a key's latest sessions
		return append(names[2:], "window_end", "window_start")
	}
	return names
}

func list(names []string) string {
	return strings.Join(lists.Map(names, func(name string) string { return quote(name) }), ", ")
}

func exists(ctx context.Context, tx session, name string) (there bool, err error) {
	err = tx.QueryRow(ctx, `SELECT to_regclass($1) IS NOT NULL`, name).Scan(&there)
	return there, err
}

// mayUse reports whether the role has some rights on a table of the schema, or may create it if it is missing.
func (t *table) mayUse(ctx context.Context, tx session, name string, rights ...string) (may bool, err error) {
	err = tx.QueryRow(ctx, `SELECT coalesce(bool_and(has_table_privilege(to_regclass($1), p)), has_schema_privilege($2, 'CREATE'))
		FROM unnest($3::text[]) AS p`, name, t.schema, rights).Scan(&may)
	return may, err
}

// createIfMissing creates a table that is missing. It checks first, since CREATE needs a privilege even for a table that exists.
func createIfMissing(ctx context.Context, tx session, name, columns string) error {
	return createOfKind(ctx, tx, "TABLE", name, columns)
}

// createOfKind is createIfMissing for a TABLE or an UNLOGGED TABLE.
func createOfKind(ctx context.Context, tx session, kind, name, columns string) error {
	if there, err := exists(ctx, tx, name); there || err != nil {
		return err
	}
	// All nodes do this at once, and IF NOT EXISTS does not see a table that is being created.
	_, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtext('watershed')); CREATE `+kind+` IF NOT EXISTS `+name+` (`+columns+`)`)
	if err != nil {
		return err
	}
	var identified bool
	err = tx.QueryRow(ctx, `SELECT relreplident = 'f' OR EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)
		FROM pg_class c WHERE oid = to_regclass($1)`, name).Scan(&identified)
	if err == nil && !identified {
		_, err = tx.Exec(ctx, identifyByAllColumns(name))
	}
	return err
}

// define returns the definition of a new table.
func (t *table) define() string {
	if t.flat != nil {
		return t.defineFlat()
	}
	var columns strings.Builder
	for _, c := range t.columns {
		fmt.Fprintf(&columns, "%s %s, ", quote(c.name), c.create)
	}
	return columns.String() + "UNIQUE NULLS NOT DISTINCT (" + list(t.unique()) + ")"
}

// prepare creates what is missing, and checks the table. Only one that the job's generations share gains columns.
func (t *table) prepare(ctx context.Context, tx session, shared bool) error {
	if err := createIfMissing(ctx, tx, t.String(), t.define()); err != nil {
		return err
	}
	if shared {
		if err := t.extend(ctx, tx); err != nil {
			return err
		}
	}
	if err := t.inspect(ctx, tx); err != nil {
		return err
	}
	if t.flat != nil {
		if err := createIfMissing(ctx, tx, t.versions(), t.defineVersions()); err != nil {
			return err
		}
		if err := t.identifyVersions(ctx, tx); err != nil {
			return err
		}
	}
	if err := createIfMissing(ctx, tx, t.siblingName(cursorsTable), cursorsColumns); err != nil {
		return err
	}
	return createIfMissing(ctx, tx, t.siblingName(rejectedTable), rejectedColumns)
}

// databaseColumn is a column as the database has it.
type databaseColumn struct {
	Name string
	storedType
	NotNull  bool
	Required bool // has to be given
	Computed bool // can't be given
}

// describe returns the table's columns.
func (t *table) describe(ctx context.Context, tx session) (has []databaseColumn, err error) {
	err = pipeline(ctx, tx, func(b *pgx.Batch) { t.queueDescribe(b, &has) })
	return has, err
}

func (t *table) queueDescribe(b *pgx.Batch, has *[]databaseColumn) {
	query := b.Queue(`SELECT attname, format_type(atttypid, atttypmod), format_type(base, CASE typtype WHEN 'd' THEN typtypmod ELSE atttypmod END),
		format_type(base, -1), coalesce((SELECT ' COLLATE ' || oid::regcollation FROM pg_collation WHERE oid = attcollation AND NOT collisdeterministic), ''),
		typtype = 'e', attnotnull, attnotnull AND NOT atthasdef AND attidentity = '', attgenerated <> '' OR attidentity = 'a'
		FROM pg_attribute JOIN pg_type t ON t.oid = atttypid, coalesce(nullif(typbasetype, 0), atttypid) AS base
		WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped ORDER BY attnum`, t.String())
	query.Query(func(rows pgx.Rows) (err error) {
		*has, err = pgx.CollectRows(rows, pgx.RowToStructByPos[databaseColumn])
		return err
	})
}

// checkUnaltered fails if the table has other properties now, or a column another type. That may round, or may have been widened for
// rows that were just rejected.
func (t *table) checkUnaltered(ctx context.Context, tx session) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return pipeline(ctx, tx, t.queueUnaltered)
}

// queueUnaltered adds checkUnaltered to a batch. It belongs after the rows, since nobody can alter a table that the transaction has written to.
func (t *table) queueUnaltered(b *pgx.Batch) {
	var has []databaseColumn
	t.queueDescribe(b, &has)
	unaltered := func(c column) bool {
		return c.inTable == "" || slices.ContainsFunc(has, func(f databaseColumn) bool { return f.Name == c.inTable && f.storedType == c.storedType })
	}
	t.queueProperties(b, func(now properties) error {
		if now == t.properties && lists.All(t.columns, unaltered) {
			return nil
		}
		return fmt.Errorf("PostgreSQL table %s was altered while the sink was writing to it, so the current batch of rows is rolled back and retried", t)
	})
}

// inspect learns the type of each of the outlet's columns. It returns everything wrong with the table, after what the caller has
// found, as emit.ErrShape.
func (t *table) inspect(ctx context.Context, tx session, wrong ...string) error {
	var has []databaseColumn
	err := pipeline(ctx, tx, func(b *pgx.Batch) {
		t.queueDescribe(b, &has)
		t.queueProperties(b, func(p properties) error {
			t.properties = p
			return nil
		})
	})
	if err != nil {
		return err
	}
	for at, c := range t.columns {
		if c.inTable == "" {
			continue
		}
		i := slices.IndexFunc(has, func(f databaseColumn) bool { return f.Name == c.inTable })
		if i < 0 {
			wrong = append(wrong, fmt.Sprintf("it lacks the column %s %s", quote(c.inTable), c.create))
			continue
		}
		switch f := has[i]; {
		case f.Computed:
			wrong = append(wrong, fmt.Sprintf("its column %s is generated", quote(c.inTable)))
		case !c.accepts(f.Type) && !c.isRoundedTo(f.Type):
			wrong = append(wrong, fmt.Sprintf("its column %s is %s, not %s", quote(c.inTable), f.Type, strings.Join(c.takes, " or ")))
		}
		t.columns[at].storedType = has[i].storedType
		t.columns[at].narrows = narrowingOf(t.columns[at])
		has = slices.Delete(has, i, i+1)
	}
	for _, f := range has {
		if f.Required {
			wrong = append(wrong, fmt.Sprintf("its column %s needs a value, and the job has none", quote(f.Name)))
		}
	}
	index, key := "UNIQUE NULLS NOT DISTINCT", t.unique()
	if t.flat != nil {
		index, key = "PRIMARY KEY", namesOf(t.flat.Key)
	}
	indexed, err := t.indexed(ctx, tx, key)
	if err != nil {
		return err
	}
	if !indexed {
		wrong = append(wrong, "it lacks "+index+" ("+list(key)+")")
	}
	if len(wrong) > 0 {
		return fmt.Errorf("%w: table %s: %s; alter the table, or name another one", emit.ErrShape, t, strings.Join(wrong, "; "))
	}
	return nil
}

// indexed reports whether the table has the unique index, and whether it also rejects two rows with nulls in the same
// columns. A flat table needs only the index, since its table of versions takes no null in a key.
func (t *table) indexed(ctx context.Context, tx session, key []string) (ok bool, err error) {
	err = tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_index i, LATERAL (
			SELECT array_agg(attname::text) AS names, bool_and(attnotnull) AS never_null FROM pg_attribute
			WHERE attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts-1])) c
		WHERE indrelid = to_regclass($1) AND indisunique AND indisvalid AND indimmediate AND indpred IS NULL AND indexprs IS NULL
		AND names @> $2 AND names <@ $2 AND (indnullsnotdistinct OR never_null OR $3))`, t.String(), key, t.flat != nil).Scan(&ok)
	return ok, err
}
