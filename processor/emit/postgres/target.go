package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/rows"
)

// beginReading begins a transaction that prints all digits of a float, and that ends if its node falls silent.
var beginReading = pgx.TxOptions{BeginQuery: `BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL extra_float_digits = 3;
	SET LOCAL idle_in_transaction_session_timeout = '10min'`}

// target reads a table back. The server prints both the stored values and the job's, so they are compared in the table's types.
type target struct {
	opener *Opener
	pool   *pool // nil when closed
	spec   emit.Spec
	sink   sinks.PostgresSink
	table  *table   // nil if it does not exist
	claims string   // the quoted name of its claims, if they can be read
	others []string // the columns that only other generations have
}

// Read implements emit.Readable.
func (o *Opener) Read(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	sink := spec.Sinks[0].(sinks.PostgresSink)
	p, err := o.acquire(sink)
	if err != nil {
		return nil, err
	}
	return &target{opener: o, pool: p, spec: spec, sink: sink}, nil
}

// read calls do in a transaction. Its lease is not among those of the table's outlets, which may have only one.
func (t *target) read(ctx context.Context, do func(pgx.Tx) error) error {
	step, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	leased, err := t.pool.leases.Acquire(step, "read "+t.sink.Target())
	if err != nil {
		return fmt.Errorf("wait for a free PostgreSQL connection: %w", err)
	}
	tx, err := t.pool.BeginTx(step, beginReading)
	if err == nil {
		err = do(tx)
		rollback(tx)
	}
	leased.Release(err != nil)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == denied {
		return stored.Unreadable(refusal, "GRANT SELECT on the table")
	}
	return explain(err)
}

// inspect learns the table's columns.
func (t *target) inspect(ctx context.Context, tx pgx.Tx) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	table := newTable(t.spec, t.sink)
	if err := table.locate(ctx, tx); err != nil {
		return err
	}
	for _, name := range []string{table.String(), table.versions()} {
		if there, err := exists(ctx, tx, name); !there {
			return err
		}
	}
	if err := table.inspect(ctx, tx); err != nil {
		return err
	}
	t.table = table
	err := tx.QueryRow(ctx, `SELECT CASE WHEN has_table_privilege(to_regclass($1::text), 'SELECT') THEN $1::text ELSE '' END,
		has_table_privilege(to_regclass($2), 'SELECT') IS TRUE`, table.siblingName(newClaims(table).name), table.deferred()).Scan(&t.claims, &table.defers)
	if err == nil {
		t.others, err = table.othersColumns(ctx, tx, t.spec.Others())
	}
	return err
}

// History implements emit.Target.
func (t *target) History() bool { return t.sink.Append }

// printed returns the expression for the text that a row's Sum is the hash of. value returns the expression for a column.
func (t *table) printed(value func(i int, c column) string) string {
	var values []string
	for i, c := range t.columns[t.identity : t.identity+t.values] {
		if c.inTable == "" {
			continue
		}
		v := value(t.identity+i, c)
		if c.Type == timeShape.takes[0] { // its text depends on the session's zone
			v = "extract(epoch FROM " + v + ")"
		}
		values = append(values, v)
	}
	return "ROW(" + strings.Join(values, ", ") + ")::text"
}

// Expect implements emit.Target. A row that only a constraint rejects counts as missing.
func (t *target) Expect(ctx context.Context, batch []rows.Row) ([]emit.Expected, error) {
	if t.table == nil || len(batch) == 0 {
		return stored.ExpectJSON(t.spec.Stage, batch), nil // there is nothing to compare with
	}
	list := make([]*rows.Row, len(batch))
	for i := range batch {
		list[i] = &batch[i]
	}
	expected := make([]emit.Expected, len(batch))
	err := t.read(ctx, func(tx pgx.Tx) error { return t.cast(ctx, tx, list, expected) })
	for i, reason := range t.table.narrowed(list) {
		if reason != nil || (t.table.flat != nil && slices.ContainsFunc(batch[i].KeyValues, crdt.Value.IsNull)) {
			expected[i] = emit.Expected{}
		}
	}
	return expected, err
}

// cast has the server convert the values of rows. It bisects them to leave out those that their types refuse.
func (t *target) cast(ctx context.Context, tx pgx.Tx, rows []*rows.Row, expected []emit.Expected) error {
	var a arrays
	for _, row := range rows {
		a.addRow(t.table, row)
	}
	var params, names []string
	var args []any
	for i := t.table.identity; i <= t.table.identity+t.table.values; i++ { // with the revision, since a row may have no values
		args = append(args, pgtype.FlatArray[pgtype.Text](a.columns[i]))
		params = append(params, fmt.Sprintf("$%d::text[]", len(args)))
		names = append(names, fmt.Sprint("c", i))
	}
	values := t.table.printed(func(i int, c column) string {
		if c.Type == "character varying" { // a cast would also cut a text that the column refuses
			return fmt.Sprintf("CASE WHEN rtrim(c%d::%s) = rtrim(c%[1]d) THEN c%[1]d::%[2]s::text ELSE c%[1]d END", i, c.Sized)
		}
		return fmt.Sprintf("c%d::%s", i, c.via()+c.Sized)
	})
	sql := fmt.Sprintf("SELECT %s FROM unnest(%s) WITH ORDINALITY AS u(%s, n) ORDER BY n", values, strings.Join(params, ", "), list(names))
	refusal, err := attempt(ctx, tx, func(b *pgx.Batch) {
		displaced := t.queueDisplaced(b, rows)
		b.Queue(sql, args...).Query(func(found pgx.Rows) error {
			for i := 0; i < len(expected) && found.Next(); i++ {
				if !displaced[rows[i]] {
					expected[i] = emit.Expected{Sum: stored.Sum(found.RawValues()[0]), Kept: true}
				}
			}
			return found.Err()
		})
	})
	if refusal == nil || len(rows) == 1 {
		return err
	}
	half := len(rows) / 2
	if err := t.cast(ctx, tx, rows[:half], expected[:half]); err != nil {
		return err
	}
	return t.cast(ctx, tx, rows[half:], expected[half:])
}

// Close implements emit.Target.
func (t *target) Close() {
	if t.pool != nil {
		t.opener.release(t.pool)
		t.pool = nil
	}
}
