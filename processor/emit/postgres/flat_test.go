package postgres

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestAFlatTableHasOnlyTheUsersColumnsAndKey(t *testing.T) {
	s := server.Serve(t)
	flat := func(values string) emit.Spec {
		return emittest.Spec(t, "key: {k: string(k)}, aggregates: {n: count()}",
			"{postgres: {target: db, table: out, form: upsert, columns: {Shop: {from: k}, minute: {from: window_start, type: timestamp}"+values+"}}}")
	}
	spec := flat(", revision: {from: n, type: int}")
	version := func(k string, n int64) rows.Row { return emittest.Typed(0, uint64(n), crdt.Text(k), crdt.Int(n)) }
	gone := func(k string, n int64) rows.Row {
		row := version(k, n)
		row.Hidden = true
		return row
	}
	const made = `SELECT string_agg(concat_ws(':', "Shop", revision), ' ' ORDER BY "Shop") FROM out`

	t.Run("ranks and repairs", func(t *testing.T) {
		d := empty(t, s)
		all := []rows.Row{version("a", 5), version("b", 5), version("c", 5)}
		d.must(d.send(spec, append(all, version("d", 1))...))
		d.must(d.send(spec, version("a", 4), gone("b", 4), gone("d", 2)))
		d.want(made, "a:5 b:5 c:5")
		d.want(`SELECT to_json(out)::text FROM out WHERE "Shop" = 'a'`, `{"Shop":"a","minute":"2024-01-01T23:50:00","revision":5}`)
		d.query(`DELETE FROM out WHERE "Shop" = 'a'; UPDATE out SET revision = 9 WHERE "Shop" = 'b'`)
		emittest.Compare(t, d.opener(), spec, emittest.Verdicts{Equal: 1, Different: 2}, all...)
		d.must(d.send(spec, all...))
		emittest.Compare(t, d.opener(), spec, emittest.Verdicts{Equal: 2, Stale: 1}, all[:2]...)
	})
	t.Run("a table with others' rows", func(t *testing.T) {
		d := empty(t, s)
		d.query(`CREATE TABLE out (minute timestamptz, "Shop" varchar(3), revision smallint CHECK (revision <> 7), note text DEFAULT 'mine');
			INSERT INTO out VALUES ('2024-01-01 23:50Z', 'a', 90), ('2024-01-01 23:50Z', 'z', 90)`)
		d.refused(d.send(spec), `it lacks PRIMARY KEY ("Shop", "minute")`)
		d.query(`ALTER TABLE out ADD PRIMARY KEY (minute, "Shop")`)
		d.must(d.opener().(emit.Trier).Try(t.Context(), spec))
		d.must(d.send(spec, version("a", 1), version("b", 1), gone("z", 1), version("long", 1), emittest.Typed(0, 1, crdt.Null(), crdt.Int(1))))
		d.must(d.send(spec, version("b", 7), version("c", 1<<20)))
		d.want(made, "a:1 z:90")
		d.want("SELECT count(*) FROM watershed_rejected", "4")
		emittest.Compare(t, d.opener(), spec, emittest.Verdicts{Equal: 1}, version("a", 1))
	})
	t.Run("a changed job", func(t *testing.T) {
		d := empty(t, s)
		first := flat("")
		d.must(d.send(first, version("a", 1)))
		second := emittest.Successor(first, spec.Stage)
		second.Sinks = spec.Sinks
		d.must(d.opener().(emit.Fitter).Fit(t.Context(), second))
		d.must(d.send(second, version("a", 2), version("b", 2)))
		first.Siblings = emittest.Successor(spec, first.Stage).Siblings
		d.must(d.send(first, version("a", 3)))
		d.want(made, "a b:2")
		emittest.Compare(t, d.opener(), first, emittest.Verdicts{Equal: 1, Different: 1}, version("a", 3), version("b", 2))
	})
}
