package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

// The bounds of one statement.
const (
	statementRows  = 500
	statementBytes = 256 << 10
	// packetReserve is what a request may need beside the values of its only row.
	packetReserve = 64 << 10
)

// change is a row or a retraction, in the table's types.
type change struct {
	version
	row              *rows.Row
	keyCells, values []cell // no keyCells: the table can't have a row with this key
	tuple            string // all cells, in SQL
	misfit           error  // why the table can't hold the row
	rival            string // the key that has its row, if that is why
	superseded       bool   // a later version of the row is known
}

func placesOf(changes []*change) []place {
	return lists.Map(changes, func(c *change) place { return c.place })
}

// changesOf converts rows.
func (t *table) changesOf(rows []rows.Row) []*change {
	own := emit.Spec{Generation: t.spec.Generation, Tag: t.spec.Tag}
	v := version{generation: t.spec.GenerationName(), writer: own.GenerationName(), epoch: t.spec.Epoch}
	if t.spec.Staged() {
		v.shard = t.spec.ShardName()
	}
	printer := t.spec.Printer()
	changes := make([]*change, len(rows))
	for i := range rows {
		row := &rows[i]
		v.key = string(printer.AppendKey(nil, row.KeyValues))
		v.revision, v.complete = row.Revision, row.Complete || row.Hidden
		changes[i] = &change{version: v, row: row}
		changes[i].misfit = t.fill(changes[i])
	}
	return changes
}

// fill gives a change its place and its cells, as far as the table can hold them.
func (t *table) fill(c *change) (err error) {
	c.keyCells, err = cellsOf(t.key, c.row)
	if err != nil {
		return err
	}
	c.place = t.placeOf(c.row.Start, c.row.End, c.keyCells)
	if c.row.Hidden {
		return nil
	}
	c.values, err = cellsOf(t.values, c.row)
	if err != nil {
		return err
	}
	c.tuple = t.tupleOf(c)
	if needed := len(c.tuple) + packetReserve; needed > t.maxPacket {
		return fmt.Errorf("the row needs a max_allowed_packet of %d bytes, and the server's is %d", needed, t.maxPacket)
	}
	return nil
}

func (t *table) tupleOf(c *change) string {
	constants := make([]string, len(t.columns))
	for i, v := range slices.Concat(c.keyCells, c.values) {
		constants[i] = t.columns[i].constant(v)
	}
	return "(" + strings.Join(constants, ", ") + ")"
}

func cellsOf(columns []*column, row *rows.Row) (cells []cell, err error) {
	cells = make([]cell, len(columns))
	for i, c := range columns {
		if cells[i], err = c.convert(c.member(row)); err != nil {
			return nil, err
		}
	}
	return cells, nil
}

// batches divides the changes that have a place among statements.
func batches(changes []*change) (all [][]*change) {
	size := 0
	for _, c := range changes {
		if c.keyCells == nil {
			continue
		}
		own := len(c.key) + len(c.tuple)
		if all == nil || len(all[len(all)-1]) == statementRows || size+own > statementBytes {
			all, size = append(all, nil), 0
		}
		all[len(all)-1] = append(all[len(all)-1], c)
		size += own
	}
	return all
}

// appendCell appends a cell so that no two lists of cells are alike. Stored hashes depend on it.
func appendCell(b []byte, v cell) []byte {
	if !v.Valid {
		return append(b, '-')
	}
	return fmt.Appendf(b, "%d:%s", len(v.String), v.String)
}

// hasKey returns the condition for the row of a key. The server compares by its collations, so the row's own key may differ.
func (t *table) hasKey(key []cell) string {
	equal := make([]string, len(key))
	for i, c := range t.key {
		equal[i] = c.quoted() + " = " + c.constant(key[i])
	}
	return strings.Join(equal, " AND ")
}

// hasExactKey is hasKey without collations.
func (t *table) hasExactKey(key []cell) string {
	condition := t.hasKey(key)
	for i, c := range t.key {
		if c.family() == texts {
			condition += fmt.Sprintf(" AND HEX(CONVERT(%s USING utf8mb4)) = '%X'", c.quoted(), key[i].String)
		}
	}
	return condition
}

func (t *table) insertRows(changes []*change) statement {
	return command("INSERT INTO %s (%s) VALUES %s", t, join(t.columns, ", ", (*column).quoted), join(changes, ", ", func(c *change) string { return c.tuple }))
}

// upsertRows leaves the key of an existing row as it is, which then shows whose row that is.
func (t *table) upsertRows(changes []*change) statement {
	set := lists.Map(t.values, func(c *column) string { return assignNew(c.declared.Name) })
	nothing := t.key[0].quoted() + " = " + t.key[0].quoted()
	return command("%s ON DUPLICATE KEY UPDATE %s", t.insertRows(changes).text, cmp.Or(t.withDefaults(set), nothing))
}

// withDefaults joins assignments, and those that reset the columns of other generations.
func (t *table) withDefaults(set []string) string {
	for _, name := range t.others {
		set = append(set, quote(name)+" = DEFAULT")
	}
	return strings.Join(set, ", ")
}

func assignments(columns []*column, cells []cell) []string {
	set := make([]string, len(columns))
	for i, c := range columns {
		set[i] = c.quoted() + " = " + c.constant(cells[i])
	}
	return set
}

// updateOrInsert returns statements in place of upsertRows, which takes a value of AUTO_INCREMENT even for a row that exists. Once there
// is none left, it would overwrite the row that has the last one.
func (t *table) updateOrInsert(ctx context.Context, c *conn, changes []*change) (statements []statement, err error) {
	found := map[string]bool{}
	if err := c.run(ctx, t.findKeys(found, changes)...); err != nil {
		return nil, err
	}
	var added []*change
	for _, row := range changes {
		if key := t.hasKey(row.keyCells); !found[key] {
			added = append(added, row)
		} else if set := t.withDefaults(assignments(t.values, row.values)); set != "" {
			statements = append(statements, command("UPDATE %s SET %s WHERE %s", t, set, key))
		}
	}
	if added != nil {
		statements = append(statements, t.insertRows(added))
	}
	return statements, nil
}

// findKeys adds the hasKey of each row that the table takes for one of the changes'.
func (t *table) findKeys(found map[string]bool, changes []*change) []statement {
	return whereAny(lists.Map(changes, func(c *change) string { return t.hasKey(c.keyCells) }), func(condition string) statement {
		return t.selectRows(nil, condition, func(key, _ []cell) { found[t.hasKey(key)] = true })
	})
}

// deleteRow deletes the row that has exactly this key. For a list of keys the server may scan the table, and wait for the rows of other shards.
func (t *table) deleteRow(key []cell) statement {
	return command("DELETE FROM %s WHERE %s", t, t.hasExactKey(key))
}

// respell gives a key to the row that the table takes for its own. Foreign keys may refer to that row, so it is not deleted.
func (t *table) respell(key []cell) statement {
	return command("UPDATE %s SET %s WHERE %s", t, strings.Join(assignments(t.key, key), ", "), t.hasKey(key))
}

// selectRows calls see with the key and some values of each row that meets a condition.
func (t *table) selectRows(values []*column, condition string, see func(key, values []cell)) statement {
	columns := slices.Concat(t.key, values)
	return query(func(rows *sql.Rows) error {
		cells, into := make([]cell, len(columns)), make([]any, len(columns))
		for i := range cells {
			into[i] = &cells[i]
		}
		if err := rows.Scan(into...); err != nil {
			return err
		}
		for i, c := range t.key {
			cells[i].String = c.normal(cells[i].String)
		}
		see(cells[:len(t.key)], cells[len(t.key):])
		return nil
	}, "SELECT %s FROM %s WHERE %s", join(columns, ", ", (*column).selected), t, condition)
}
