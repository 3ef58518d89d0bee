package query

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

var (
	randomReads = flag.Int("reads", 400, "the number of random reads of several relations")
	randomSeed  = flag.Uint64("seed", 3, "their seed")
)

// twins has the same rows here and in a PostgreSQL.
type twins struct {
	conn   *pgx.Conn
	source relations
	zone   *time.Location
}

func (d *twins) add(t *testing.T, name string, rows [][]crdt.Value) {
	values := lists.Map(rows, func(row []crdt.Value) string {
		return "(" + strings.Join(lists.Map(row, func(v crdt.Value) string { return strings.ReplaceAll(string(v.AppendJSON(nil)), `"`, "'") }), ",") + ")"
	})
	d.exec(t, `CREATE TABLE `+name+` (window_start timestamptz, country text COLLATE "C", "shopId" bigint, total numeric(12,2),
		share float8, complete boolean); INSERT INTO `+name+` VALUES `+strings.Join(values, ",")+"; ANALYZE "+name)
	d.source = append(d.source, holding(name, salesColumns, rows, nil))
}

func (d *twins) exec(t *testing.T, text string) {
	if _, err := d.conn.Exec(t.Context(), text); err != nil {
		t.Fatal(err)
	}
}

func TestRandomQueriesAnswerAsPostgreSQLDoes(t *testing.T) {
	conn, err := pgx.Connect(t.Context(), postgres.Serve(t).DSN()+"?timezone=UTC&jit=off")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	d := &twins{conn: conn, zone: time.UTC}
	w := newWriter(2)
	d.add(t, "sales", w.rows(80))
	d.add(t, "plans", w.rows(12))
	d.add(t, "refunds", w.rows(7))
	t.Run("one relation", func(t *testing.T) { d.random(t, 3000, w.query) })
	t.Run("several", func(t *testing.T) { d.random(t, *randomReads, newWriter(*randomSeed).read) })
	t.Run("written", func(t *testing.T) { d.file(t, "testdata/reads.sql") })
	for _, name := range []string{"UTC", "America/New_York", "Asia/Kolkata", "Pacific/Kiritimati"} {
		d.exec(t, "SET TIME ZONE '"+name+"'")
		d.zone, _ = zone.Load(name)
		t.Run("zone "+name, func(t *testing.T) { d.file(t, "testdata/zones.sql") })
	}
}

func (d *twins) random(t *testing.T, n int, write func() string) {
	filled, wrong := 0, 0
	for i := 0; i < n && wrong < 8; i++ {
		text := write()
		want, diff := d.compare(t.Context(), text)
		if len(want.Rows) > 0 {
			filled++
		}
		if diff != "" {
			t.Errorf("%s\n%s", text, diff)
			wrong++
		}
	}
	if wrong == 0 && filled < n/2 {
		t.Errorf("only %d of %d queries have rows", filled, n)
	}
}

// file compares the query of each line. PostgreSQL must refuse exactly those after "wrong".
func (d *twins) file(t *testing.T, name string) {
	for _, line := range queriesIn(t, name) {
		text, wrong := strings.CutPrefix(line, "/* wrong */ ")
		if want, diff := d.compare(t.Context(), text); diff != "" || wrong != (want.Err != nil) {
			t.Errorf("%s\n%s (%v)", text, diff, want.Err)
		}
	}
}

func queriesIn(t testing.TB, name string) []string {
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return lists.Filter(strings.Split(string(b), "\n"), func(line string) bool { return line != "" && !strings.HasPrefix(line, "--") })
}

func (d *twins) rows(ctx context.Context, text string) (_ *Query, rows [][]crdt.Value, _ error) {
	q, err := prepare(d.source, text)
	if err != nil {
		return nil, nil, err
	}
	err = q.run(ctx, Session{Now: time.Now(), Zone: d.zone}, nil, func(row []crdt.Value) error {
		rows = append(rows, clone(row))
		return nil
	})
	return q, rows, err
}

// compare returns PostgreSQL's answer to a query, and how ours differs, or "".
func (d *twins) compare(ctx context.Context, text string) (*pgconn.Result, string) {
	reader := d.conn.PgConn().ExecParams(ctx, text, nil, nil, nil, nil)
	fields := slices.Clone(reader.FieldDescriptions())
	want := reader.Read()
	q, rows, err := d.rows(ctx, text)
	if err != nil || want.Err != nil {
		refused, ok := want.Err.(*pgconn.PgError)
		if ok && (string(codeOf(err)) == refused.Code || (err == nil && strings.HasPrefix(refused.Message, "FULL JOIN is only"))) {
			return want, ""
		}
		return want, fmt.Sprintf("the error is %s %v, want %v", codeOf(err), err, want.Err)
	}
	names := lists.Map(q.Columns, func(c Column) string { return c.Name })
	if wanted := lists.Map(fields, func(f pgconn.FieldDescription) string { return f.Name }); !slices.Equal(names, wanted) {
		return want, fmt.Sprintf("the columns are %q, want %q", names, wanted)
	}
	if len(rows) != len(want.Rows) {
		return want, fmt.Sprintf("%d rows, want %d", len(rows), len(want.Rows))
	}
	for i, row := range rows {
		for j, v := range row {
			if t := q.Columns[j].Type; !d.agrees(v, t, want.Rows[i][j], fields[j].DataTypeOID) {
				return want, fmt.Sprintf("row %d has the %s %s in column %d, want %q", i+1, pgcatalog.TypeOf(t).Name, plain(v), j+1, want.Rows[i][j])
			}
		}
	}
	return want, ""
}

var layouts = map[uint32]string{
	pgtype.DateOID: time.DateOnly, pgtype.TimestampOID: time.DateTime + ".999999", pgtype.TimestamptzOID: time.DateTime + ".999999-07:00",
}

// agrees compares a value with PostgreSQL's text. A mean has fewer places here, and a float is summed without rounding.
func (d *twins) agrees(v crdt.Value, t sqltype.Type, want []byte, oid uint32) bool {
	switch sameType := pgcatalog.TypeOf(t).OID == oid; {
	case v.IsNull() || want == nil:
		return v.IsNull() && want == nil
	case t.Kind == sqltype.Bool:
		return plain(v)[:1] == string(want)
	case t.IsTime():
		at, _ := time.Parse(time.RFC3339, v.Text())
		if !t.IsLocal() {
			at = at.In(d.zone)
		}
		return sameType && slices.Contains([]string{string(want), string(want) + ":00"}, at.Format(layouts[oid]))
	case t.Base() == sqltype.Text:
		return v.Text() == string(want) && (sameType || oid == pgtype.VarcharOID || oid == pgtype.NameOID)
	case t.Kind == sqltype.List:
		items, ok := scalar.ArrayItems(string(want))
		element, _ := pgcatalog.ElementOf(oid)
		return ok && slices.EqualFunc(slices.Collect(elements(v, t)), items, func(got, want crdt.Value) bool {
			return got.IsNull() == want.IsNull() && (got.IsNull() || d.agrees(got, t.Element(), []byte(want.Text()), element.OID))
		})
	}
	x, _ := strconv.ParseFloat(plain(v), 64)
	y, err := strconv.ParseFloat(string(want), 64)
	return err == nil && math.Abs(x-y) < 1e-8
}

// FuzzRead looks for a query that panics, or leaves memory counted.
func FuzzRead(f *testing.F) {
	for _, text := range slices.Concat(queriesIn(f, "testdata/reads.sql"), queriesIn(f, "testdata/zones.sql")) {
		f.Add(text)
	}
	w := newWriter(1)
	d := &twins{source: lists.Map([]string{"sales", "plans", "refunds"}, func(name string) Relation { return holding(name, salesColumns, w.rows(4), nil) })}
	d.zone, _ = zone.Load("Europe/Zurich")
	f.Fuzz(func(t *testing.T, text string) {
		if all, _ := sql.Parse(text); len(all) == 0 || !is[*sql.Select](all[0]) {
			return
		}
		_, _, err := d.rows(&impatient{t.Context(), 20_000}, text)
		if (err != nil && codeOf(err) == "" && !errors.Is(err, context.Canceled)) || processBytes.Load() != 0 {
			t.Fatalf("%s: %v, and %d bytes are counted", text, err, processBytes.Load())
		}
	})
}
