package postgres

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/processor/rows"
)

// A trigger, a rule or row security can skip a row without an error. So in a table that has one, each write is checked by a query
// that counts the rows which it has missed. If there are any, the transaction fails, and the cursor stays behind them.

// expectNone makes a batch fail unless one of its queries counts no rows.
func (t *table) expectNone(q *pgx.QueuedQuery, command string) {
	q.QueryRow(func(result pgx.Row) error {
		var missed int64
		if err := result.Scan(&missed); err != nil {
			return err
		}
		return t.checkMissed(command, missed)
	})
}

func (t *table) checkMissed(command string, missed int64) error {
	if missed <= 0 {
		return nil
	}
	return fmt.Errorf("%s of table %s has missed %d of the sink's rows: a check after the statement did not find those changes in the table. The transaction is rolled back and retried. Look for a trigger, rule, row security policy or child table "+
		"that skips, moves or repeats rows, and change it", command, t, missed)
}

// queueInsert adds the statements that write rows to a batch.
func (o *outlet) queueInsert(b *pgx.Batch, rows []*rows.Row) {
	if len(rows) == 0 {
		return
	}
	t := o.table
	insert := b.Queue(o.insert, o.argumentsOf(rows)...)
	if !t.diverts {
		return
	}
	var skipped int64
	if t.flat != nil {
		insert.QueryRow(func(result pgx.Row) error { return result.Scan(&skipped) })
	}
	for nulls, alike := range byNulls(rows) {
		const command = "an INSERT or UPDATE"
		args := o.argumentsOf(alike)
		t.expectNone(b.Queue(t.countAbsent(nulls), args...), command)
		if t.flat == nil {
			continue
		}
		// Neither count alone shows a loss: a trigger may write a skipped row itself, or change the values of a written one.
		b.Queue(t.countDifferent(nulls), args...).QueryRow(func(result pgx.Row) error {
			var different int64
			if err := result.Scan(&different); err != nil {
				return err
			}
			return t.checkMissed(command, min(skipped, different))
		})
	}
}

// countDifferent returns the query for how many rows have their rank in the table of versions, and not their values in the flat one.
func (t *table) countDifferent(nulls string) string {
	return fmt.Sprintf(`SELECT count(*) FROM (SELECT r.* FROM (%s) AS r JOIN %s AS t ON %s
		WHERE (t.epoch, t.revision, t.complete) = (r.epoch, r.revision, r.complete)) AS v WHERE %s`,
		t.selectRows(), t.versions(), strings.Join(equalities(t.columns[:t.identity], nulls), " AND "), t.lacksValues())
}

// countAbsent returns the query for how many rows the table does not have exactly once, at their rank or a higher one.
func (t *table) countAbsent(nulls string) string {
	same := equalities(t.columns[:t.identity], nulls)
	for _, c := range t.columns[t.identity:] {
		if c.unique {
			same = append(same, fmt.Sprintf("t.%s = r.%[1]s", quote(c.name)))
		}
	}
	const ranks = "(t.epoch, t.revision, t.complete) %s (r.epoch, r.revision, r.complete)"
	current := fmt.Sprintf("t.generation = r.generation AND "+ranks, ">=")
	relation, null := t.whole(nil)
	for _, name := range null { // a version that loses does not bring back a row that was deleted by hand
		current += fmt.Sprintf(" AND (t.%s IS NULL OR "+ranks+")", quote(name), ">")
	}
	return fmt.Sprintf("SELECT count(*) FROM (%s) AS r WHERE (SELECT count(*) = 1 AND bool_and(%s) FROM %s AS t WHERE %s) IS NOT TRUE",
		t.selectRows(), current, relation, strings.Join(same, " AND "))
}

// countSkipped returns the query for how many rows of winners are not among those written, although the flat table had other values.
// Ranks can't tell that, since they are in another table.
func (t *table) countSkipped() string {
	return fmt.Sprintf("SELECT count(*) FROM winners AS v WHERE ((%s) IN (TABLE written)) IS NOT TRUE AND %s", list(membersOf(t.flat.Key)), t.lacksValues())
}

// lacksValues returns the condition that the flat table has no row with the key and the values of v.
func (t *table) lacksValues() string {
	had := t.printed(func(_ int, c column) string { return "f." + quote(c.inTable) })
	sent := t.printed(func(_ int, c column) string { return "v." + quote(c.name) + "::" + c.Sized })
	return fmt.Sprintf("NOT EXISTS (SELECT FROM %s AS f WHERE %s AND %s = %s)", t, t.sameKey(), had, sent)
}

// queueDelete adds the statements that delete the rows whose versions t meet a condition to a batch. using lists the condition's
// other relations.
func (t *table) queueDelete(b *pgx.Batch, using []string, condition string, args ...any) {
	versions := t.versions() + " AS t"
	remove := "DELETE FROM " + versions
	if using != nil {
		remove += " USING " + strings.Join(using, ", ")
	}
	remove += " WHERE " + condition
	if t.flat == nil {
		b.Queue(remove, args...)
		if t.diverts {
			left := "SELECT count(*) FROM " + strings.Join(append(using, versions), ", ") + " WHERE " + condition
			t.expectNone(b.Queue(left, args...), "a DELETE")
		}
		return
	}
	with := "WITH v AS (" + remove + " RETURNING t.*)"
	remove = fmt.Sprintf("DELETE FROM %s AS f USING v WHERE %s", t, t.sameKey())
	if !t.diverts {
		b.Queue(with+" "+remove, args...)
		return
	}
	left := fmt.Sprintf("%s, gone AS (%s RETURNING 1) SELECT count(*) - (SELECT count(*) FROM gone) FROM %s AS f JOIN v ON %s", with, remove, t, t.sameKey())
	t.expectNone(b.Queue(left, args...), "a DELETE")
}
