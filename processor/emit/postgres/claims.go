package postgres

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// claims is a table that says which of the job's keys has each row of the sink's table. A column's type can make two keys equal, such as
// "007" and "7" in an integer, and the row itself does not tell whose it is. The keys may be in different shards, so only the database
// can compare them. It does so by a unique index over columns of the same types.
//
// A session replaces those that it overlaps, so a key claims all its sessions at once. A claim names the generation that sends, and yields to
// any other: that one may spell the key differently.
type claims struct {
	name   string // without the schema
	create string // the columns
	claim  string // the statement
	usable bool   // the role has the rights
}

// claimColumns returns the columns of a claim that identify a row.
func (t *table) claimColumns() []column {
	columns := []column{{name: "window_start", storedType: t.columns[0].storedType}, {name: "window_end", storedType: t.columns[1].storedType}}
	for i, c := range t.columns[2:t.identity] {
		columns = append(columns, column{name: fmt.Sprint("key", i+1), storedType: c.storedType})
	}
	return columns
}

var holderColumn = column{name: "holder", storedType: storedType{Type: "text"}}

func newClaims(t *table) *claims {
	columns := t.claimColumns()
	var names, defined []string
	for _, c := range columns {
		names, defined = append(names, c.name), append(defined, c.name+" "+c.Sized+c.Collate)
	}
	unique := list(names)
	if t.sessions {
		unique = list(names[2:])
	}
	c := &claims{create: strings.Join(defined, ", ") + `, holder text NOT NULL, generation text NOT NULL, claimed_at timestamptz,
		id bigint GENERATED ALWAYS AS IDENTITY, PRIMARY KEY (claimed_at, id), UNIQUE NULLS NOT DISTINCT (` + unique + ")"}
	// A table whose key gets other types gets other claims.
	c.name = fmt.Sprintf("%s%.8x", sinks.ClaimsPrefix, sha256.Sum256(fmt.Append(nil, t.name, defined, unique)))
	// Another key's claim sets holder to null, which the server refuses.
	c.claim = fmt.Sprintf(`INSERT INTO %s AS c (%s, holder, generation, claimed_at)
		SELECT %[2]s, holder, generation, CASE WHEN window_end IS NULL THEN 'infinity' ELSE now() END FROM (%s) AS s ON CONFLICT (%s) DO UPDATE
		SET holder = CASE WHEN c.holder = excluded.holder OR c.generation <> excluded.generation THEN excluded.holder END,
			generation = excluded.generation, window_end = greatest(c.window_end, excluded.window_end), claimed_at = excluded.claimed_at
		WHERE c.holder <> excluded.holder OR c.generation <> excluded.generation OR c.window_end < excluded.window_end`,
		t.siblingName(c.name), list(names), selectFromArrays(append(columns, holderColumn)), unique)
	return c
}

// ambiguous reports whether another value that the job can give may be equal to this one in a column.
func (c column) ambiguous(v crdt.Value) bool {
	switch {
	case v.IsNull() || (c.Type == "jsonb" && !c.given.JSON), c.Type == "bytea" && c.given.Kind == sqltype.Bytes:
		return false
	case c.Collate != "":
		return true
	case c.Enum || slices.Contains(texts, c.Type): // 7 and "7", true and "true"
		return c.gives == plan.RowAny && (v.Kind() != crdt.KindText || spellsScalar(v.Text()))
	}
	return c.gives == plan.RowAny || c.gives == plan.RowText || c.narrows != nil
}

func spellsScalar(s string) bool {
	return s == "true" || s == "false" || s != "" && strings.IndexByte("-0123456789", s[0]) >= 0 && json.Valid([]byte(s))
}

// ambiguous reports whether a row needs a claim.
func (t *table) ambiguous(row *rows.Row) bool {
	for i, v := range row.KeyValues {
		if t.columns[2+i].ambiguous(v) {
			return true
		}
	}
	return false
}

// openClaims creates the table of claims if it is missing. Without the rights to do so or to use it, rows are written without claims.
func (o *outlet) openClaims(ctx context.Context) error {
	c := newClaims(o.table)
	name := o.table.siblingName(c.name)
	usable, err := o.table.mayUse(ctx, o.tx, name, "SELECT", "INSERT", "UPDATE", "DELETE")
	c.usable = usable
	o.claims = c
	if err != nil {
		return err
	}
	if !c.usable {
		o.opener.rejects.Warn(o.spec, fmt.Sprintf("keys that table %s takes for equal overwrite each other, since the role can't use %s: "+
			"GRANT CREATE on the schema, or SELECT, INSERT, UPDATE and DELETE on that table if it exists", o.table, name))
		return nil
	}
	if err := createIfMissing(ctx, o.tx, name, c.create); err != nil || o.table.defers || !o.table.releases() {
		return err
	}
	return o.openDeferred(ctx, o.tx)
}

// maxClaimed bounds how long claims are kept, so that the server can compute with it.
const maxClaimed = 100 * 365 * 24 * time.Hour

// prepareClaims makes sure that rows can claim their places. It removes up to twice as many claims as they add, of windows that the job
// holds no longer. Another shard may lag behind this one, so these must also be older than the retention and a day by the clock.
func (o *outlet) prepareClaims(ctx context.Context, rows []*rows.Row) error {
	i := slices.IndexFunc(rows, o.table.ambiguous)
	if i < 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if o.claims == nil {
		if err := o.openClaims(ctx); err != nil {
			return err
		}
	}
	if !o.claims.usable || rows[i].Global() {
		return nil
	}
	_, end := rows[i].Bounds()
	_, err := o.tx.Exec(ctx, fmt.Sprintf(`DELETE FROM %s WHERE ctid = ANY (ARRAY (SELECT ctid FROM %[1]s
		WHERE claimed_at < now() - $1::interval - interval '1 day' AND window_end + $1::interval < $2::%s
		ORDER BY claimed_at LIMIT $3 FOR UPDATE SKIP LOCKED))`, o.table.siblingName(o.claims.name), o.table.columns[1].Type),
		fmt.Sprint(min(o.spec.Stage.Plan.Retention, maxClaimed.Milliseconds()), " ms"), end.Format(time.RFC3339Nano), 2*len(rows))
	return err
}

// queueClaims adds the statement that claims the rows' places to a batch.
func (o *outlet) queueClaims(b *pgx.Batch, rows []*rows.Row) {
	if o.claims == nil || !o.claims.usable {
		return
	}
	var a arrays
	seen := map[identity]bool{}
	for _, row := range slices.Backward(rows) { // one statement can't claim a place twice
		id := identityOf(row)
		if o.table.sessions {
			id = identity{key: id.key}
		}
		if !seen[id] && o.table.ambiguous(row) && !retractsAnothers(row) {
			seen[id] = true
			a.addIdentity(o.table, row)
			a.add(text(string(o.spec.AppendKey(nil, row.KeyValues))))
		}
	}
	if a.columns != nil {
		b.Queue(o.claims.claim, a.arguments(o.spec.Epoch, claimant(o.spec))...)
	}
}

// claimant returns the generation that a spec's claims name.
func claimant(spec emit.Spec) string {
	return emit.Spec{Generation: spec.Generation, Tag: spec.Tag}.GenerationName()
}

// queueDisplaced adds the queries for the rows whose places other keys have claimed to a batch. Running it fills the set.
func (t *target) queueDisplaced(b *pgx.Batch, changed []*rows.Row) map[*rows.Row]bool {
	if t.claims == "" {
		return nil
	}
	displaced := map[*rows.Row]bool{}
	columns := t.table.claimColumns()
	numbered := selectFromArrays(append(columns, holderColumn, column{name: "number", storedType: storedType{Type: "integer"}}))
	for nulls, alike := range byNulls(lists.Filter(changed, t.table.ambiguous)) {
		var a arrays
		for i, row := range alike {
			a.addIdentity(t.table, row)
			a.add(text(string(t.spec.AppendKey(nil, row.KeyValues))))
			a.add(text(strconv.Itoa(i)))
		}
		same := equalities(columns, nulls)
		if t.table.sessions {
			same = same[2:]
		}
		if t.table.releases() {
			same = append(same, "EXISTS ("+t.table.versionOfClaim(nulls)+")")
		}
		sql := fmt.Sprintf("SELECT number FROM (%s) AS r JOIN %s AS t ON %s WHERE t.generation = r.generation AND t.holder <> r.holder",
			numbered, t.claims, strings.Join(same, " AND "))
		b.Queue(sql, a.arguments(0, claimant(t.spec))...).Query(func(found pgx.Rows) error {
			numbers, err := pgx.CollectRows(found, pgx.RowTo[int])
			for _, i := range numbers {
				displaced[alike[i]] = true
			}
			return err
		})
	}
	return displaced
}

// retractsAnothers reports whether a row takes back one that only another generation has. It needs no claim, since it ranks below every
// row of its correction, and it must not keep one of those out.
func retractsAnothers(row *rows.Row) bool {
	return row.Hidden && row.Revision >= emit.Correction && row.Revision%emit.Correction == 0
}

// claimConflict returns a reason for people if the server says that another key has claimed a row's place; otherwise nil.
func (o *outlet) claimConflict(e *pgconn.PgError) *pgconn.PgError {
	if o.claims == nil || e.TableName != o.claims.name || e.ColumnName != "holder" {
		return nil
	}
	return &pgconn.PgError{Code: "23505", Message: "the table takes this key for another one, which has the row (see holder in " + o.claims.name +
		"): if both are to stay, spell such keys alike in the job, or make the key's columns jsonb"}
}
