package postgres

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestDecimalsListsAndTimesHaveTypedColumns(t *testing.T) {
	s := server.Serve(t)
	for name, test := range map[string]func(*database){
		"values": typedValues, "keys": typedKeys, "no key": noKey, "narrow columns": narrowForDecimals, "wrong columns": wrongColumns,
		"whole numbers and days": wholeNumbersAndDays, "arrays and bytes": arraysAndBytes, "quoted JSON": quotedJSON, "JSON in the key": keyOfJSON, "local times": localTimes, "warnings": warningsOfColumns,
	} {
		t.Run(name, func(t *testing.T) { test(empty(t, s)) })
	}
}

const (
	typed = `key: [k], aggregates: {total: "sum(decimal(x, 2))", pair: "last(row(a, b))", seen: "max(timestamp(at))", sum: sum(x), any: last(x)}`
	wide  = "-123456789012345678901234567890123456789012345.10"
)

var decimal = emittest.Decimal

func typedValues(d *database) {
	const long = "0.123456789012345678901234567891"
	d.must(d.send(emittest.Spec(d, typed, out), emittest.Typed(0, 1, decimal(long),
		decimal(wide), crdt.ListOf(crdt.Text("é"), decimal("0.30"), crdt.Null()), crdt.Text("0001-01-01T00:00:00.001Z"), decimal(long), decimal(long))))
	d.want(`SELECT pg_typeof(total), pg_typeof(pair), pg_typeof(seen) FROM out`, "numeric|jsonb|timestamp with time zone")
	d.want(`SELECT k, total, pair, seen AT TIME ZONE 'UTC', sum, "any" FROM out`,
		long+"|"+wide+`|["é", 0.30, null]|0001-01-01 00:00:00.001|`+long+"|"+long)
}

// typedKeys has two keys that are as near as their type allows. The first is then retracted.
func typedKeys(d *database) {
	for _, c := range []struct {
		key        string
		gone, kept crdt.Value
		want       string
	}{
		{"decimal(id, 0)", decimal("123456789012345678901234567890"), decimal("123456789012345678901234567891"), "numeric|123456789012345678901234567891"},
		{"timestamp(at)", crdt.Text("2026-03-05T09:00:00.000Z"), crdt.Text("2026-03-05T09:00:00.001Z"), "timestamp with time zone|2026-03-05 09:00:00.001+00"},
		{"id", decimal("123456789012345678901234567890"), decimal("123456789012345678901234567891"), "text|123456789012345678901234567891"},
	} {
		d.query("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
		spec := emittest.Spec(d, `key: {k: "`+c.key+`"}, aggregates: {n: count()}`, out)
		retraction := keyed(c.gone, 3)
		retraction.Hidden = true
		d.must(d.send(spec, keyed(c.gone, 1), keyed(c.kept, 2)))
		d.want(outcome, "1 2|")
		d.must(d.send(spec, retraction))
		d.want("SELECT pg_typeof(k), CASE WHEN set_config('TimeZone', 'UTC', true) <> '' THEN k::text END FROM out", c.want)
	}
}

func noKey(d *database) {
	spec := emittest.Spec(d, "aggregates: {n: count()}", out)
	row := func(window int, n int64) rows.Row {
		r := emittest.Typed(window, uint64(n), crdt.Null(), crdt.Int(n))
		r.Key, r.KeyValues = nil, nil
		return r
	}
	retraction := row(1, 4)
	retraction.Hidden = true
	d.must(d.send(spec, row(0, 1), row(1, 2)))
	d.must(d.send(spec, row(0, 3), retraction))
	d.want(outcome, "3|")
}

// narrowForDecimals has decimals whose last digits would pass for the rounding error of a float.
func narrowForDecimals(d *database) {
	for _, c := range []struct{ typ, fits, not, want string }{
		{"numeric(30,2)", "12345678901234567.880", "12345678901234567.891", "12345678901234567.88 12345678901234567.89"},
		{"price", "0.2", "0.30000000000000004", "0.20 0.30"},
		{"double precision", "0.3", "0.123456789012345678", "0.12345678901234568 0.3"},
	} {
		d.roundsOnlyValues(c.typ, decimal(c.fits), decimal(c.not), c.want, "22003")
	}
}

func wrongColumns(d *database) {
	d.create(`k text, total boolean, pair integer, seen integer, sum numeric, "any" jsonb`)
	d.refused(d.send(emittest.Spec(d, typed, out)), `"total" is boolean, not numeric`, `"pair" is integer, not jsonb`, `"seen" is integer, not timestamp`)
}

func wholeNumbersAndDays(d *database) {
	d.create("k text, total bigint, seen date")
	spec := emittest.Spec(d, `key: [k], aggregates: {total: "sum(decimal(x, 2))", seen: "max(timestamp(at))"}`, out)
	row := emittest.Typed(0, 1, crdt.Text("a"), decimal("-2.50"), crdt.Text("2026-03-05T23:00:00.000Z"))
	d.must(d.send(spec, row))
	d.want("SELECT total, seen FROM out", "-3|2026-03-05")
	emittest.Compare(d.T, d.opener(), spec, emittest.Verdicts{Equal: 1}, row)
}

// flatOut returns a flat table's spec, whose key is k and whose value is n. Both are declared by columns.
func (d *database) flatOut(columns, options string) emit.Spec {
	return emittest.Spec(d, "key: [k], aggregates: {n: last(x)}",
		"{postgres: {target: db, table: out, form: upsert, columns: {window_start: timestamptz, "+columns+"}"+options+"}}")
}

func arraysAndBytes(d *database) {
	text, list := crdt.Text, crdt.ListOf
	for _, c := range []struct {
		declared, options, typ string
		given                  crdt.Value
		want                   string
	}{
		{"{type: array, of: text}", "", "text[]", list(text(`"}, \`), text("NULL"), crdt.Null()), `{"\"}, \\","NULL",NULL}`},
		{"{type: array, of: {type: array, of: int}}", "", "int[]", list(list(crdt.Int(1)), list(crdt.Int(2))), "{{1},{2}}"},
		{"{type: array, of: json}", "", "jsonb[]", list(text("[1]"), text(`"a"`)), `{[1],"\"a\""}`},
		{"{type: array, of: json}", "", "jsonb", list(text("[1]"), text(`"a"`)), `[[1], "a"]`},
		{"{type: array, of: text}", "", "jsonb", list(text("[1]")), `["[1]"]`},
		{"bytes", "", "bytea", text(`\x01ff`), `\x01ff`},
		{"text", ", base64: n", "bytea", text("Af8="), `\x01ff`},
		{"text", ", base64: n", "text", text("Af8="), "Af8="},
	} {
		d.query("DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE out (window_start timestamptz, k bytea, n " + c.typ + ", PRIMARY KEY (window_start, k))")
		spec, row := d.flatOut("k: bytes, n: "+c.declared, c.options), emittest.Typed(0, 1, text(`\x00`), c.given)
		d.must(d.send(spec, row))
		d.want("SELECT k, n FROM out", `\x00|`+c.want)
		emittest.Compare(d.T, d.opener(), spec, emittest.Verdicts{Equal: 1}, row)
	}
}

// quotedJSON has a row that was written by a build which knew no documents.
func quotedJSON(d *database) {
	d.query("CREATE TABLE out (window_start timestamptz, k text, n jsonb, PRIMARY KEY (window_start, k))")
	spec, row := d.flatOut("k: text, n: text", ""), emittest.Typed(0, 1, crdt.Text("a"), crdt.Text(`{"city":"Rome"}`))
	d.must(d.send(spec, row))
	d.want("SELECT jsonb_typeof(n) FROM out", "string")
	spec.Documents = []sinks.FlatColumn{{From: "n", JSON: true}}
	emittest.Compare(d.T, d.opener(), spec, emittest.Verdicts{Different: 1}, row)
	d.must(d.send(spec, row))
	d.want("SELECT n ->> 'city' FROM out", "Rome")
	emittest.Compare(d.T, d.opener(), spec, emittest.Verdicts{Equal: 1}, row)

	spec.Documents[0].Kind = sqltype.Text // of a script
	d.must(d.send(spec, row, emittest.Typed(0, 1, crdt.Text("b"), crdt.Text("plain words"))))
	d.want("SELECT jsonb_typeof(n) FROM out ORDER BY k", "object\nstring")
}

func keyOfJSON(d *database) {
	d.query("CREATE TABLE out (window_start timestamptz, k jsonb, n int, PRIMARY KEY (window_start, k))")
	spec, row := d.flatOut("k: json, n: int", ""), keyed(crdt.Text(`{"aa":1,"b":2}`), 1)
	d.must(d.send(spec, row))
	d.want("SELECT k FROM out", `{"b": 2, "aa": 1}`)
	emittest.Compare(d.T, d.opener(), spec, emittest.Verdicts{Equal: 1}, row)
	row.Hidden, row.Revision = true, 2
	d.must(d.send(spec, row))
	d.want("SELECT count(*) FROM out", "0")
}

func localTimes(d *database) {
	spec, row := d.flatOut("k: text, n: timestamp", ", time_zone: Asia/Shanghai"), emittest.Typed(0, 1, crdt.Text("a"), crdt.Text("2026-06-25T17:15:00.000001Z"))
	for typ, want := range map[string]string{"timestamptz": "2026-06-25 09:15:00.000001+00", "timestamp": "2026-06-25 17:15:00.000001"} {
		d.query("DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE out (window_start timestamptz, k text, n " + typ + ", PRIMARY KEY (window_start, k))")
		d.must(d.send(spec, row))
		d.want("SELECT n FROM out", want)
	}
	d.query("DROP TABLE out; CREATE TABLE out (window_start timestamptz, k timestamptz, n int, PRIMARY KEY (window_start, k))")
	d.refused(d.send(d.flatOut("k: timestamp, n: int", ", time_zone: Asia/Shanghai")), `"k" is timestamp with time zone, not timestamp without`)
}

func warningsOfColumns(d *database) {
	for _, c := range []struct{ declared, typ, want string }{
		{"'decimal(12,4)'", "numeric(10,2)", "may round"}, {"'decimal(12,2)'", "numeric(10,2)", ""}, {"double", "numeric", ""},
		{"timestamp(6)", "timestamp(0)", "may round"}, {"timestamp(3)", "timestamp(3)", ""}, {"text", "bytea", "BYTEA"}, {"bytes", "bytea", ""},
	} {
		d.query("DROP TABLE IF EXISTS out; CREATE TABLE out (window_start timestamptz, k text, n " + c.typ + ", PRIMARY KEY (window_start, k))")
		spec, said := d.flatOut("k: text, n: "+c.declared, ""), ""
		spec.Alters = func(warning string) { said += warning }
		d.must(d.opener().(emit.Trier).Try(d.Context(), spec))
		if strings.Contains(said, `"n"`) != (c.want != "") || !strings.Contains(said, c.want) {
			d.Errorf("%s in %s gets the warning %q", c.declared, c.typ, said)
		}
	}
}
