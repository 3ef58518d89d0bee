package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/rows"
)

// SQLSTATEs that a row's values can cause, beside the class of data exceptions.
const (
	twice         = "21000" // two rows of one statement have the same place
	notNull       = "23502"
	checkViolated = "23514"
	overLimit     = "54000" // as when a key is too long for the index
)

// mayBeRowError reports whether an error may be about a row's values. Other errors hold all rows back until they are fixed: a full disk,
// a missing right.
func mayBeRowError(e *pgconn.PgError) bool {
	return strings.HasPrefix(e.Code, "22") || slices.Contains([]string{twice, notNull, checkViolated, overLimit}, e.Code) || violatesForeignKey(e)
}

// violatesForeignKey reports whether a row may succeed once others are written.
func violatesForeignKey(e *pgconn.PgError) bool { return e.Code == "23503" || e.Code == "23001" }

// longRow is less than the size of any row, as JSON, that is too long for an index or a page.
const longRow = 1000

// blame returns nil if a row's own values have caused a suspicious error. The same errors come from a sequence that is used up, a default or
// a trigger, and would then put every row aside. So a row is blamed only on evidence.
func (o *outlet) blame(ctx context.Context, row *rows.Row, e *pgconn.PgError) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var guilty bool
	var err error
	named := func(c column) bool { return c.name == e.ColumnName || (c.inTable != "" && c.inTable == e.ColumnName) }
	switch column := slices.IndexFunc(o.table.columns, named); {
	case e.Code == notNull && (column == 0 || column == 1) && row.Global():
		return fmt.Errorf("%w: the job has a global window, which has no start or end, so the job's rows have null window bounds. Drop NOT NULL from the table's window columns, and replace the table's primary key with UNIQUE NULLS NOT DISTINCT", e)
	case e.Code == notNull && column >= o.table.identity && row.Hidden:
		return fmt.Errorf("%w: a retraction (a row that withdraws an earlier result) is written with null values; drop NOT NULL from the column", e)
	case e.Code == notNull && e.DataTypeName == "":
		guilty = column >= 2 && column < o.table.identity+o.table.values && e.Where == ""
	case e.Code == checkViolated && e.DataTypeName == "":
		guilty, err = o.checksValues(ctx, e)
	case e.Code == overLimit:
		guilty = len(o.spec.AppendRanked(nil, row)) > longRow
	default:
		if guilty, err = o.misfits(ctx, row); !guilty && err == nil && e.Where == "" { // else it is from a trigger
			guilty, err = o.computesWithValues(ctx, e)
		}
	}
	if guilty || err != nil {
		return err
	}
	return fmt.Errorf("%w: the cause is the definition of table %s, not a row's values; check its other columns, defaults, constraints, partitions and triggers", e, o.table)
}

// varying lists the columns that differ from row to row.
func (t *table) varying() []string {
	return lists.Map(t.columns[:len(t.columns)-constants], func(c column) string { return c.inTable })
}

// checksValues reports whether the CHECK constraint of an error reads a column that differs from row to row. The error has no name of one
// if a partition is missing.
func (o *outlet) checksValues(ctx context.Context, e *pgconn.PgError) (reads bool, err error) {
	err = o.tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND (attnum = ANY (conkey) OR 0 = ANY (conkey))
		WHERE conrelid = to_regclass($1) AND conname = $2 AND (attname = ANY ($3::text[]) OR attgenerated <> ''))`,
		quote(e.SchemaName, e.TableName), e.ConstraintName, o.table.varying()).Scan(&reads)
	return reads && e.Where == "", err
}

// misfits reports whether one of a row's values is no value of its column's type.
func (o *outlet) misfits(ctx context.Context, row *rows.Row) (bool, error) {
	var a arrays
	a.addRow(o.table, row)
	for i, c := range o.table.columns[:o.table.identity+o.table.values] {
		if cell := a.columns[i][0]; cell.Valid || c.Declared != c.Sized {
			if fails, err := o.fails(ctx, c.Declared, "$1::text::"+c.via()+c.Type+"::text", cell); fails || err != nil {
				return fails, err
			}
		}
	}
	return false, nil
}

// computesWithValues reports whether the table computes something from each row, and has taken what does not depend on the row.
func (o *outlet) computesWithValues(ctx context.Context, e *pgconn.PgError) (bool, error) {
	var computes bool
	err := o.tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_attribute WHERE attrelid = r AND attgenerated <> '')
		OR EXISTS (SELECT FROM pg_constraint WHERE conrelid = r AND contype = 'c')
		OR EXISTS (SELECT FROM pg_index WHERE indrelid = r AND (indexprs IS NOT NULL OR indpred IS NOT NULL)) FROM to_regclass($1) AS r`,
		o.table.String()).Scan(&computes)
	if err != nil || !computes || e.Code == "2200H" { // a sequence is used up
		return false, err
	}
	type constant struct{ Type, Value string }
	rows, _ := o.tx.Query(ctx, `SELECT format_type(atttypid, atttypmod), CASE attname WHEN 'epoch' THEN quote_literal($2::text)
		WHEN 'generation' THEN quote_literal($3::text) ELSE coalesce(pg_get_expr(adbin, adrelid), 'NULL') END
		FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
		WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped AND attgenerated = '' AND attname <> ALL ($4::text[])`,
		o.table.String(), fmt.Sprint(o.spec.Epoch), o.spec.GenerationName(), o.table.varying())
	others, err := pgx.CollectRows(rows, pgx.RowToStructByPos[constant])
	for _, c := range others {
		if fails, err := o.fails(ctx, c.Type, "("+c.Value+")::text"); fails || err != nil {
			return false, err
		}
	}
	return err == nil, err
}

// fails reports whether the server refuses to compute a text, or to store it as a type. A cast would cut one that is too long.
func (o *outlet) fails(ctx context.Context, typ, text string, args ...any) (bool, error) {
	refusal, err := attempt(ctx, o.tx, func(b *pgx.Batch) {
		b.Queue("SELECT v IS NULL FROM json_to_record(json_build_object('v', "+text+")) AS r(v "+typ+")", args...)
	})
	return refusal != nil, err
}

// attempt runs statements in the transaction, all or none. After a suspicious error the transaction continues.
func attempt(ctx context.Context, tx session, queue func(*pgx.Batch)) (refusal *pgconn.PgError, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var b pgx.Batch
	b.Queue("SAVEPOINT rows")
	queue(&b)
	b.Queue("RELEASE rows")
	if err = tx.SendBatch(ctx, &b).Close(); !errors.As(err, &refusal) || !mayBeRowError(refusal) {
		return nil, err
	}
	if _, err := tx.Exec(ctx, "ROLLBACK TO rows; RELEASE rows"); err != nil {
		return nil, fmt.Errorf("%w (after %w)", err, refusal)
	}
	return refusal, nil
}
