package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
)

// The generations of a job that share a table have one key, and may have different values. The table has the columns of all of them.

// Fit implements emit.Fitter.
func (o *Opener) Fit(ctx context.Context, spec emit.Spec) error {
	sink := spec.Sinks[0].(sinks.PostgresSink)
	p, err := o.acquire(sink)
	if err != nil {
		return err
	}
	defer o.release(p)
	return explain(p.use(ctx, sink, func() error {
		return pgx.BeginTxFunc(ctx, p, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
			t := newTable(spec, sink)
			if err := t.locate(ctx, tx); err != nil {
				return err
			}
			return t.fit(ctx, tx, spec.Others())
		})
	}))
}

// fit fails with emit.ErrShape unless the table, once it is extended, takes the job's rows in place of those of others.
func (t *table) fit(ctx context.Context, tx session, others []*plan.Stage) error {
	has, err := t.describe(ctx, tx)
	if len(has) == 0 { // the first outlet creates it
		return err
	}
	added, err := t.toAdd(ctx, tx, has)
	if err != nil {
		return err
	}
	var wrong []string
	for _, f := range has {
		if why := t.unfitForSharing(f, others); why != "" {
			wrong = append(wrong, fmt.Sprintf("its column %s is %s", quote(f.Name), why))
		}
	}
	t.columns = slices.DeleteFunc(t.columns, func(c column) bool { return slices.ContainsFunc(added, c.sameName) })
	return t.inspect(ctx, tx, wrong...)
}

func (c column) sameName(other column) bool { return c.name == other.name }

// unfitForSharing says what is wrong with a column that would do for the job alone, or returns "". The table would reject a row, and keep
// the one that it corrects.
func (t *table) unfitForSharing(f databaseColumn, others []*plan.Stage) string {
	at := slices.IndexFunc(t.columns, func(c column) bool { return c.inTable == f.Name })
	if at < 0 {
		return ""
	}
	c := t.columns[at]
	size, scale := sizeOf(f.Sized)
	switch {
	case c.name == "revision" && f.Type == "numeric" && size >= 0 && size-scale < revisionDigits:
		return f.Sized + ", and a correction's revisions need bigint"
	case t.appends && f.NotNull && at >= t.identity && at < t.identity+t.values:
		return "NOT NULL, and a correction's retractions have no values"
	}
	for _, other := range others {
		for _, was := range slices.Concat(other.KeyColumns(), other.ValueColumns()) {
			newlyRounded := was.Type != c.gives && c.isRoundedTo(f.Type)
			if (was.Name == c.name || other.NameOf(was) == c.name) && (newlyRounded || outgrows(c.gives, was.Type, f.Type)) {
				return fmt.Sprintf("%s, and its values change from %s to %s: make it %s", f.Type, was.Type, c.gives, c.create)
			}
		}
	}
	return ""
}

// revisionDigits is how many digits a revision of 64 bits can have.
const revisionDigits = 19

// outgrows reports whether values get a type that a column may have for some of them only.
func outgrows(now, was plan.RowType, stored string) bool {
	untyped := func(t plan.RowType) bool { return t == plan.RowAny || t == plan.RowText }
	if untyped(now) {
		return !untyped(was) && !slices.Contains(texts, stored) && !slices.Contains(jsons, stored)
	}
	return now == plan.RowNumber && was != now && slices.Contains(numbers[:3], stored)
}

// toAdd returns the job's values that the table has no column for, if the role may add them.
func (t *table) toAdd(ctx context.Context, tx session, has []databaseColumn) (missing []column, err error) {
	for _, c := range t.columns[t.identity : t.identity+t.values] {
		if c.inTable != "" && !slices.ContainsFunc(has, func(f databaseColumn) bool { return f.Name == c.inTable }) {
			missing = append(missing, c)
		}
	}
	if missing == nil {
		return nil, nil
	}
	var owns bool
	if err := tx.QueryRow(ctx, `SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = to_regclass($1)`, t.String()).Scan(&owns); !owns {
		return nil, err
	}
	return missing, nil
}

// extend adds the columns that a new generation needs. It does not wait long for its lock, since the table's readers queue behind it.
func (t *table) extend(ctx context.Context, tx session) error {
	has, err := t.describe(ctx, tx)
	if err != nil {
		return err
	}
	missing, err := t.toAdd(ctx, tx, has)
	if len(missing) == 0 {
		return err
	}
	var clauses []string
	for _, c := range missing {
		clauses = append(clauses, "ADD COLUMN IF NOT EXISTS "+quote(c.inTable)+" "+c.create)
	}
	_, err = tx.Exec(ctx, fmt.Sprintf("SET LOCAL lock_timeout = '2s'; ALTER TABLE %s %s; SET LOCAL lock_timeout TO DEFAULT", t, strings.Join(clauses, ", ")))
	if err != nil {
		return fmt.Errorf("add columns to table %s: %w", t, err)
	}
	return nil
}

// othersColumns returns the table's columns for values that only the job's other generations have. A row that replaces one of theirs
// resets them. Columns that a user has added stay as they are.
func (t *table) othersColumns(ctx context.Context, tx session, others []*plan.Stage) (names []string, err error) {
	if len(others) == 0 {
		return nil, nil
	}
	has, err := t.describe(ctx, tx)
	if err != nil {
		return nil, err
	}
	var theirs []string
	for _, other := range others {
		for _, name := range t.filledBy(other, has) {
			if !slices.ContainsFunc(t.columns, func(c column) bool { return c.inTable == name }) {
				theirs = append(theirs, name)
			}
		}
	}
	if theirs == nil || t.appends {
		return nil, nil
	}
	for _, f := range has {
		if slices.Contains(theirs, f.Name) && !f.Computed {
			names = append(names, f.Name)
		}
	}
	return names, nil
}

// filledBy returns the table's columns that get the values of another generation.
func (t *table) filledBy(other *plan.Stage, has []databaseColumn) []string {
	for _, sink := range other.Plan.Emit.SinksOf(sinks.OutletOf(t.sink)) {
		if flat := sinks.TraitsOf(sink).Flat; flat != nil {
			return namesOf(spelledAsIn(has, flat).Columns)
		}
	}
	return lists.Map(other.ValueColumns(), func(c plan.RowColumn) string { return columnOfValue(has, c.Name, other.NameOf(c)) })
}
