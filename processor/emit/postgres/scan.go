package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	// pageRows is how many rows one statement of a scan reads.
	pageRows = 10_000
	// pageTimeout bounds that statement. It may step over all of a table's old rows.
	pageTimeout = 10 * time.Minute
)

// Scan implements emit.Target. It reads one snapshot through a cursor.
func (t *target) Scan(ctx context.Context, after int64, see func(*emit.Held) error) error {
	return t.read(ctx, func(tx pgx.Tx) error {
		if err := t.inspect(ctx, tx); err != nil || t.table == nil {
			return err
		}
		if err := t.scanDisplaced(ctx, tx, after, see); err != nil {
			return err
		}
		if err := t.declare(ctx, tx, after); err != nil {
			return err
		}
		for {
			if n, err := t.page(ctx, tx, stored.After(after, see)); err != nil || n < pageRows {
				return err
			}
		}
	})
}

// microsOrText prints a time as its microseconds, unless a bigint can't hold those.
const microsOrText = `CASE WHEN %[1]s > '-infinity' AND %[1]s < '294000-01-01' THEN (extract(epoch FROM %[1]s) * 1000000)::bigint::text ELSE %[1]s::text END`

// declare opens the cursor, with the columns that page reads.
func (t *target) declare(ctx context.Context, tx pgx.Tx, after int64) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	ifThere := func(there bool, value, otherwise string) string {
		if there {
			return value
		}
		return otherwise
	}
	millis := func(name string, null int64) string {
		return fmt.Sprintf("coalesce((extract(epoch FROM t.%s) * 1000)::bigint, '%d')", name, null)
	}
	values := t.table.printed(func(_ int, c column) string { return "t." + quote(c.name) })
	relation, null := t.table.whole(t.others)
	for _, name := range null {
		values = fmt.Sprintf("CASE WHEN t.%s IS NULL THEN %s END", quote(name), values)
	}
	staged := t.spec.Staged()
	selected := []string{
		millis("window_start", crdt.MinTime), millis("window_end", crdt.MaxTime), ifThere(staged && t.sink.Append, millis("sweep", 0), "0"),
		"t.epoch::bigint", "t.revision::bigint", "t.complete IS TRUE", ifThere(t.sink.Append, "t.retracted IS TRUE", "false"),
		ifThere(staged, "t.shard::text", "''"), values, ifThere(t.claims != "", "c.holder", "NULL"),
	}
	for _, c := range t.table.columns[2:t.table.identity] {
		name := "t." + quote(c.name)
		selected = append(selected, ifThere(c.instant(), fmt.Sprintf(microsOrText, name), name+"::text"))
	}
	_, end := (&rows.Row{End: after}).Bounds()
	var b pgx.Batch
	b.Queue("SET LOCAL enable_nestloop = off") // without statistics, the planner would compare each row with all claims
	b.Queue(fmt.Sprintf(`DECLARE held NO SCROLL CURSOR FOR SELECT %s FROM %s AS t %s
		WHERE t.generation = $1 AND (t.window_end > $2::text::%s OR t.window_end IS NULL)`,
		strings.Join(selected, ", "), relation, t.joinClaims(), t.table.columns[1].Type), t.spec.GenerationName(), end.Format(time.RFC3339Nano))
	return tx.SendBatch(ctx, &b).Close()
}

// joinClaims returns the clause that finds each row's claim. Texts of rows are equal also where they have nulls, and can be hashed.
func (t *target) joinClaims() string {
	if t.claims == "" {
		return ""
	}
	var row, claim []string
	if !t.table.sessions {
		row = []string{"t.window_start", "t.window_end"}
		claim = []string{"c.window_start", "c.window_end"}
	}
	for i, c := range t.table.columns[2:t.table.identity] {
		row = append(row, "t."+quote(c.name))
		claim = append(claim, fmt.Sprint("c.key", i+1))
	}
	return fmt.Sprintf("LEFT JOIN %s AS c ON ROW(%s)::text = ROW(%s)::text", t.claims, strings.Join(row, ", "), strings.Join(claim, ", "))
}

// page calls see with the cursor's next rows, and returns their number.
func (t *target) page(ctx context.Context, tx pgx.Tx, see func(*emit.Held) error) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	var h emit.Held
	var values, holder []byte
	into := []any{&h.Start, &h.End, &h.Sweep, &h.Epoch, &h.Revision, &h.Complete, &h.Hidden, &h.Shard, &values, &holder}
	key := make([]pgtype.Text, t.table.identity-2)
	for i := range key {
		into = append(into, &key[i])
	}
	spellings := make([][]crdt.Value, len(key))
	rows, _ := tx.Query(ctx, fmt.Sprintf("FETCH %d FROM held", pageRows), pgx.QueryExecModeExec) // its columns differ by table
	tag, err := pgx.ForEachRow(rows, into, func() error {
		defer stored.Reset(&h)
		h.Complete = h.Complete && !h.Hidden
		if values != nil {
			h.Sum = stored.Sum(values)
		}
		if holder != nil && stored.ReadKey(&h, holder, t.spec.Stage.Key) {
			return see(&h)
		}
		for i, cell := range key {
			c := &t.table.columns[2+i]
			spellings[i] = c.spellings(cell)
			h.Guessed = h.Guessed || slices.ContainsFunc(spellings[i], c.ambiguous)
		}
		return stored.EachKey(&h, spellings, see)
	})
	return tag.RowsAffected(), err
}

// instant reports whether the job's times are timestamps in a column.
func (c column) instant() bool {
	return c.gives == plan.RowTime && (slices.Contains(timeShape.takes, c.Type) || c.Type == "date")
}

// spellings returns the members of a key that a cell may stand for.
func (c column) spellings(cell pgtype.Text) []crdt.Value {
	switch {
	case !cell.Valid:
		return []crdt.Value{crdt.Null()}
	case c.instant():
		micros, err := strconv.ParseInt(cell.String, 10, 64)
		if err != nil {
			t, _ := special.ParseTime(cell.String)
			return []crdt.Value{crdt.Text(t.String())}
		}
		return []crdt.Value{stored.Time(micros)}
	case c.json() && c.given.JSON:
		return []crdt.Value{crdt.Text(cell.String)}
	case !c.json():
		return stored.Spellings(cell.String, c.gives)
	}
	if v, ok := stored.Value([]byte(cell.String)); ok {
		return []crdt.Value{v}
	}
	return nil
}
