package postgres

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
)

func TestDecimalsListsAndTimesHaveTypedColumns(t *testing.T) {
	s := server.Serve(t)
	for name, test := range map[string]func(*database){
		"values": typedValues, "keys": typedKeys, "no key": noKey, "narrow columns": narrowForDecimals, "wrong columns": wrongColumns,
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
	row := func(window int, n int64) job.Row {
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
	for _, c := range []struct{ aggregate, typ, fits, not, want string }{
		{"sum(decimal(x, 3))", "numeric(30,2)", "12345678901234567.890", "12345678901234567.891", "12345678901234567.89|22003"},
		{"sum(x)", "price", "0.3", "0.30000000000000004", "0.30|22003"},
		{"sum(x)", "double precision", "0.3", "0.123456789012345678", "0.3|22003"},
		{"avg(decimal(x, 2))", "numeric(10,2)", "3.33333333", "100000000.00000000", "3.33|22003"},
	} {
		d.create("k text, n " + c.typ)
		d.must(d.send(emittest.Spec(d, `key: [k], aggregates: {n: "`+c.aggregate+`"}`, out),
			emittest.Typed(0, 1, crdt.Text("a"), decimal(c.fits)), emittest.Typed(0, 1, crdt.Text("b"), decimal(c.not))))
		d.want(outcome+" -- "+c.aggregate+" in "+c.typ, c.want)
	}
}

func wrongColumns(d *database) {
	d.create(`k text, total bigint, pair text[], seen date, sum numeric, "any" jsonb`)
	d.refused(d.send(emittest.Spec(d, typed, out)), `"total" is bigint, not numeric`, `"pair" is text[], not jsonb`, `"seen" is date, not timestamp`)
}
