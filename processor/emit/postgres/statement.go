package postgres

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/rows"
)

// Every statement here takes the epoch as $1 and the generation as $2, then one array of texts for each other column.
const constants = 2

// selectFromArrays returns a query over the arrays for some columns, which gives them their names and types.
func selectFromArrays(columns []column) string {
	var selected, arrays, names []string
	for i, c := range columns {
		selected = append(selected, fmt.Sprintf("c%d::%s AS %s", i, c.cast(), quote(c.name)))
		arrays = append(arrays, fmt.Sprintf("$%d::text[]", constants+1+i))
		names = append(names, fmt.Sprintf("c%d", i))
	}
	return fmt.Sprintf("SELECT %s, $1::bigint AS epoch, $2::text AS generation FROM unnest(%s) AS u(%s)",
		strings.Join(selected, ", "), strings.Join(arrays, ", "), strings.Join(names, ", "))
}

// selectRows is selectFromArrays for whole rows.
func (t *table) selectRows() string { return selectFromArrays(t.columns[:len(t.columns)-constants]) }

// insert returns the statement that adds rows. In a table of current rows they replace those that rank lower, and those of
// another generation, and reset some columns that they have no values for.
func (t *table) insert(reset []string) string {
	rows := t.selectRows()
	if t.flat != nil {
		return t.insertFlat(rows, reset)
	}
	if t.serial && !t.appends {
		return t.updateOrInsert(rows, reset)
	}
	return t.insertVersions(rows, ">", reset)
}

// updateOrInsert is insertVersions for a table whose rows a sequence numbers. An INSERT takes a number even for a row that exists.
func (t *table) updateOrInsert(rows string, reset []string) string {
	var same, changing []string
	for _, c := range t.columns {
		if c.unique {
			same = append(same, fmt.Sprintf("(t.%s = r.%[1]s OR t.%[1]s IS NULL AND r.%[1]s IS NULL)", quote(c.name)))
		} else {
			changing = append(changing, c.name)
		}
	}
	match := strings.Join(same, " AND ")
	return fmt.Sprintf("WITH r AS (%s), updated AS (UPDATE %s AS t SET %s FROM r WHERE %s AND (%s)) %s", rows, t,
		assignmentsFrom("r", changing, changing, reset), match, wins("r", ">"),
		t.insertVersions(fmt.Sprintf("SELECT * FROM r WHERE NOT EXISTS (SELECT FROM %s AS t WHERE %s)", t, match), ">", reset))
}

// insertVersions is insert for the rows of a query, into the table that has their ranks. outranks is the comparison by which one wins.
func (t *table) insertVersions(rows, outranks string, reset []string) string {
	var names, changing []string
	for _, c := range t.versionColumns() {
		if names = append(names, c.name); !c.unique {
			changing = append(changing, c.name)
		}
	}
	sql := fmt.Sprintf("INSERT INTO %s AS t (%s) %s ON CONFLICT (%s) ", t.versions(), list(names), rows, list(t.unique()))
	if t.appends {
		return sql + "DO NOTHING"
	}
	return sql + "DO UPDATE SET " + assignments(changing, reset) + " WHERE " + wins("excluded", outranks)
}

// wins returns the condition that a row replaces the version t.
func wins(row, outranks string) string {
	return fmt.Sprintf("%s.generation <> t.generation OR (%[1]s.epoch, %[1]s.revision, %[1]s.complete) %s (t.epoch, t.revision, t.complete)", row, outranks)
}

// assignments returns what follows DO UPDATE SET.
func assignments(changing, reset []string) string {
	return assignmentsFrom("excluded", changing, changing, reset)
}

// assignmentsFrom sets columns to some of another relation, and others to their defaults.
func assignmentsFrom(relation string, changing, sources, reset []string) string {
	var set []string
	for _, name := range reset {
		set = append(set, quote(name)+" = DEFAULT")
	}
	for i, name := range changing {
		set = append(set, quote(name)+" = "+relation+"."+quote(sources[i]))
	}
	return strings.Join(set, ", ")
}

// qualified is list for the columns of a relation.
func qualified(relation string, names []string) string {
	return strings.Join(lists.Map(names, func(name string) string { return relation + "." + quote(name) }), ", ")
}

// equalities returns the conditions that t and r agree in each column of an identity. nulls has an n for each that is null in all rows
// of r: IS NOT DISTINCT FROM would work for any row, but uses no index.
func equalities(columns []column, nulls string) (equal []string) {
	for i, c := range columns {
		if nulls[i] == 'n' {
			equal = append(equal, fmt.Sprintf("t.%s IS NULL", quote(c.name)))
		} else {
			equal = append(equal, fmt.Sprintf("t.%s = r.%[1]s", quote(c.name)))
		}
	}
	return equal
}

// retracted returns what queueDelete needs to delete retracted rows with the same nulls.
//
// After a takeover the sender does not know which bounds a session had. So a session also removes the lower ones that it
// overlaps, and a retraction the lower ones within its bounds.
func (t *table) retracted(nulls string) (using []string, condition string) {
	columns := append(t.columns[:t.identity:t.identity], column{name: "revision", storedType: storedType{Type: "bigint"}}, column{name: "retracted", storedType: storedType{Type: "boolean"}})
	equal := equalities(t.columns[:t.identity], nulls)
	const ranks = "(r.generation <> t.generation OR (r.epoch, r.revision) %s (t.epoch, t.revision))"
	which := fmt.Sprintf("%s AND %s AND r.retracted AND "+ranks, equal[0], equal[1], ">=")
	if t.sessions {
		which = fmt.Sprintf(`t.window_end > r.window_start AND t.window_start < r.window_end AND CASE WHEN %s AND %s THEN %s
			ELSE (NOT r.retracted OR t.window_start >= r.window_start AND t.window_end <= r.window_end) AND `+ranks+" END", equal[0], equal[1], which, ">")
	}
	return []string{"(" + selectFromArrays(columns) + ") AS r"}, strings.Join(append(equal[2:], which), " AND ")
}

// arrays gathers the arguments of one statement, column by column.
type arrays struct {
	columns [][]pgtype.Text
	next    int // the column that the next cell is for

	// The rows of one window arrive together, and share these texts.
	start, end int64
	bounds     [2]pgtype.Text
}

func (a *arrays) add(cell pgtype.Text) {
	if a.next == len(a.columns) {
		a.columns = append(a.columns, nil)
	}
	a.columns[a.next] = append(a.columns[a.next], cell)
	a.next++
}

func text(s string) pgtype.Text { return pgtype.Text{String: s, Valid: true} }

// addIdentity begins a row with its window and key.
func (a *arrays) addIdentity(t *table, row *rows.Row) {
	if a.columns == nil || row.Start != a.start || row.End != a.end {
		a.start, a.end, a.bounds = row.Start, row.End, [2]pgtype.Text{}
		if start, end := row.Bounds(); !row.Global() {
			a.bounds = [2]pgtype.Text{text(start.Format(time.RFC3339Nano)), text(end.Format(time.RFC3339Nano))}
		}
	}
	a.next = 0
	a.add(a.bounds[0])
	a.add(a.bounds[1])
	for _, v := range row.KeyValues {
		a.add(t.columns[a.next].cell(v))
	}
}

// addRow adds a row with all its columns. A retraction has no values.
func (a *arrays) addRow(t *table, row *rows.Row) {
	a.addIdentity(t, row)
	for i := range t.values {
		if row.Hidden {
			a.add(pgtype.Text{})
		} else {
			a.add(t.columns[a.next].cell(row.Values[i]))
		}
	}
	a.add(text(strconv.FormatUint(row.Revision, 10)))
	a.add(text(strconv.FormatBool(row.Complete || row.Hidden)))
	if t.appends {
		a.add(text(strconv.FormatBool(row.Hidden)))
	}
	if t.shard != "" {
		a.add(text(t.shard))
	}
	if t.shard != "" && t.appends {
		a.add(sweepCell(row))
	}
}

// nullsOf says which columns of a row's identity are null.
func nullsOf(row *rows.Row) string {
	nulls := []byte("--")
	if row.Global() {
		nulls = []byte("nn")
	}
	for _, v := range row.KeyValues {
		if nulls = append(nulls, '-'); v.IsNull() {
			nulls[len(nulls)-1] = 'n'
		}
	}
	return string(nulls)
}

// byNulls groups rows by their nullsOf.
func byNulls(batch []*rows.Row) map[string][]*rows.Row {
	groups := map[string][]*rows.Row{}
	for _, row := range batch {
		nulls := nullsOf(row)
		groups[nulls] = append(groups[nulls], row)
	}
	return groups
}

// queue adds the statements for rows to a batch.
func (o *outlet) queue(b *pgx.Batch, changed []*rows.Row) {
	t := o.table
	adds := func(row *rows.Row) bool { return !row.Hidden || t.appends }
	removes := func(row *rows.Row) bool { return !adds(row) || t.sessions }
	o.queueInsert(b, lists.Filter(changed, adds))
	for nulls, alike := range byNulls(lists.Filter(changed, removes)) {
		using, condition := t.retracted(nulls)
		t.queueDelete(b, using, condition, o.retractionArguments(alike)...)
	}
}

// retractionArguments returns the arguments of retracted.
func (o *outlet) retractionArguments(rows []*rows.Row) []any {
	var a arrays
	for _, row := range rows {
		a.addIdentity(o.table, row)
		a.add(text(strconv.FormatUint(row.Revision, 10)))
		a.add(text(strconv.FormatBool(row.Hidden)))
	}
	return a.arguments(o.spec.Epoch, o.spec.GenerationName())
}

// argumentsOf returns the arguments of selectRows.
func (o *outlet) argumentsOf(rows []*rows.Row) []any {
	var a arrays
	for _, row := range rows {
		a.addRow(o.table, row)
	}
	return a.arguments(o.spec.Epoch, o.spec.GenerationName())
}

// arguments returns those of selectFromArrays.
func (a *arrays) arguments(epoch uint64, generation string) []any {
	args := []any{epoch, generation}
	for _, c := range a.columns {
		args = append(args, pgtype.FlatArray[pgtype.Text](c))
	}
	return args
}

// identity is a row's window and key.
type identity struct {
	start, end int64
	key        string
}

func identityOf(row *rows.Row) identity { return identity{row.Start, row.End, string(row.Key)} }

// latest returns rows in their order. For a table of current rows it leaves out those whose identity occurs again later,
// since one statement can't change a row twice.
func (t *table) latest(batch []rows.Row) []*rows.Row {
	out := make([]*rows.Row, 0, len(batch))
	places := make(map[identity]int, len(batch))
	for i := range batch {
		row := &batch[i]
		if !t.appends {
			id := identityOf(row)
			if at, again := places[id]; again {
				out[at] = row
				continue
			}
			places[id] = len(out)
		}
		out = append(out, row)
	}
	return out
}
