package mysql

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/fence"
)

// examine calls do with a spec's table and its schema. It waits for no writer.
func (o *Opener) examine(ctx context.Context, spec emit.Spec, do func(*conn, *table, *schema) error) error {
	t, p, err := o.connect(spec)
	if err != nil {
		return err
	}
	defer o.pools.release(p)
	return p.use(ctx, "examine", func(c *conn) error {
		var s schema
		if err := c.run(ctx, t.describe(&s)...); err != nil {
			return err
		}
		return do(c, t, &s)
	})
}

// Try implements emit.Trier.
func (o *Opener) Try(ctx context.Context, spec emit.Spec) error {
	return o.examine(ctx, spec, func(c *conn, t *table, s *schema) error {
		if s.readOnly {
			return errReadOnly
		}
		t.warnOfColumns(s)
		if s.has(t.sink.Table) {
			if err := t.adopt(s, t.toAdd(s)); err != nil {
				return err
			}
		}
		var cursors []fence.Row
		statements := t.tryPrivileges(s)
		if spec.Exclusive() && s.has(sinks.MySQLCursors) {
			statements = append(statements, t.selectCursors(&cursors))
		}
		if err := c.run(ctx, statements...); err != nil {
			return err
		}
		return t.checkAlone(cursors)
	})
}

// tryPrivileges returns the trials of statements like an outlet's.
func (t *table) tryPrivileges(s *schema) []statement {
	needed := t.creations(s)
	anyColumn := map[string]string{sinks.MySQLCursors: "epoch", sinks.MySQLVersions: "epoch", t.sink.Table: t.key[0].quoted()}
	for _, name := range lists.Filter(t.tableNames(), s.has) {
		needed = append(needed, t.uses(name, anyColumn[name])...)
	}
	return trials(needed)
}

// uses returns a statement for each privilege that an outlet needs on a table with a column.
func (t *table) uses(name, column string) []statement {
	return []statement{
		command("SELECT %s FROM %s", column, t.sibling(name)),
		command("INSERT INTO %s (%s) VALUES (?)", t.sibling(name), column),
		command("UPDATE %s SET %s = ?", t.sibling(name), column),
		command("DELETE FROM %s", t.sibling(name)),
	}
}

// trials prepares statements. The server then checks privileges, also those of roles, and runs nothing.
func trials(needed []statement) []statement {
	return lists.Map(needed, func(s statement) statement {
		return command("SET @trial = %s; PREPARE trial FROM @trial; DEALLOCATE PREPARE trial", literal(s.text))
	})
}

// Fit implements emit.Fitter.
func (o *Opener) Fit(ctx context.Context, spec emit.Spec) error {
	return o.examine(ctx, spec, func(_ *conn, t *table, s *schema) error {
		if !s.has(t.sink.Table) { // the first outlet creates it
			return nil
		}
		if err := t.adopt(s, t.toAdd(s)); err != nil {
			return err
		}
		for _, was := range t.ofSiblings() {
			if c := named(t.columns, was.Name); c != nil && c.outgrows(was) {
				return fmt.Errorf("%w: table %s: its column %s is %s, and its values change from %s to %s: make it %s",
					emit.ErrShape, t, c.quoted(), c.fullType, was, c.declared, t.typeFor(c, s))
			}
		}
		return nil
	})
}

// outgrows reports whether a changed job gives a column values of which it would reject most.
func (c *column) outgrows(was sinks.FlatColumn) bool {
	switch now := c.declared; {
	case was.Kind == sqltype.Any, !c.isNumber() && c.family() != instants:
		return false
	case isUntyped(now):
		return !isUntyped(was)
	case now.Kind == sqltype.Float:
		return now.TypeName() != was.TypeName() && c.scale == 0
	default:
		return now.Places > was.Places && c.family() != floats && now.Places > c.scale
	}
}
