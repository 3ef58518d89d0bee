package postgres

import (
	"errors"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestGenerationsWithOtherColumnsShareATable(t *testing.T) {
	s := server.Serve(t)
	for name, test := range map[string]func(*database){
		"more and fewer": otherColumns, "only the owner adds": notTheOwner, "retyped": retyped, "too narrow": tooNarrow, "a key spelled anew": respelled,
	} {
		t.Run(name, func(t *testing.T) { test(empty(t, s)) })
	}
}

func (d *database) successor(of emit.Spec, members, sink string) emit.Spec {
	return emittest.Successor(of, emittest.Spec(d, members, sink).Stage)
}

func (d *database) fit(spec emit.Spec) error { return d.opener().(emit.Fitter).Fit(d.Context(), spec) }

func (d *database) misfit(spec emit.Spec, words ...string) {
	d.Helper()
	err := d.fit(spec)
	if d.refused(err, words...); !errors.Is(err, emit.ErrShape) {
		d.Errorf("the error is %v, want ErrShape", err)
	}
}

func gone(k string, revision uint64) rows.Row {
	row := emittest.Typed(0, revision, crdt.Text(k))
	row.Hidden = true
	return row
}

func otherColumns(d *database) {
	const all = "SELECT k, n, dropped, added, remark FROM out ORDER BY k"
	var siblings []*plan.Stage
	first := emittest.Spec(d, "key: [k], aggregates: {n: count(), dropped: count()}", out)
	first.Siblings = func() []*plan.Stage { return siblings }
	old, err := d.opener().Open(d.Context(), first) // before there is another generation
	d.must(err)
	defer old.Close()
	send := func(revision uint64) {
		rows := []rows.Row{emittest.Typed(0, revision, crdt.Text("x"), crdt.Int(5), crdt.Int(6)), emittest.Typed(0, revision, crdt.Text("y"), crdt.Int(7), crdt.Int(8))}
		d.must(errors.Join(old.Write(d.Context(), rows), old.Commit(d.Context(), "cursor")))
	}
	send(5)
	d.query("ALTER TABLE out ADD remark text; UPDATE out SET remark = 'seen'")

	second := d.successor(first, "key: [k], aggregates: {added: count(), n: count()}", out)
	siblings = append(siblings, second.Stage)
	d.must(d.fit(second))
	d.want("SELECT count(*) FROM pg_attribute WHERE attrelid = 'out'::regclass AND attname = 'added'", "0")
	d.must(d.send(second, emittest.Typed(0, emit.Correction+1, crdt.Text("x"), crdt.Int(2), crdt.Int(1)), gone("y", emit.Correction)))
	d.want(all, "x|1||2|seen")

	send(2*emit.Correction + 5)
	d.want(all, "x|5|6||seen\ny|7|8||")
}

func notTheOwner(d *database) {
	first := emittest.Spec(d, counts, out)
	d.must(d.send(first))
	d.query(`CREATE ROLE writer LOGIN PASSWORD 'secret-writer'; GRANT USAGE ON SCHEMA public TO writer;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO writer`)
	d.connectAs(d.server.As("writer", "secret-writer"))
	second := d.successor(first, "key: [k], aggregates: {n: count(), added: count()}", out)
	d.misfit(second, `lacks the column "added" bigint`)
	d.refused(d.send(second), `lacks the column "added" bigint`)
	d.query("ALTER TABLE out ADD added bigint")
	d.must(errors.Join(d.fit(second), d.send(second)))
}

func retyped(d *database) {
	first := emittest.Spec(d, counts, out)
	d.must(d.send(first, count("x", 3)))
	mean, sum := d.successor(first, "key: [k], aggregates: {n: avg(x)}", out), d.successor(first, "key: [k], aggregates: {n: sum(x)}", out)
	d.misfit(mean, `"n" is bigint, and its values change from int to float: make it double precision`)
	d.misfit(sum, `"n" is bigint, and its values change from int to number: make it numeric`)
	d.misfit(d.successor(first, "key: [k], aggregates: {n: last(x)}", out), "make it jsonb")
	d.query("ALTER TABLE out ALTER n TYPE numeric")
	d.must(errors.Join(d.fit(mean), d.fit(sum), d.send(mean, emittest.Typed(0, emit.Correction+1, crdt.Text("x"), crdt.Float(0.5)))))
	d.want("SELECT k, n FROM out", "x|0.5")
}

func tooNarrow(d *database) {
	const appends = "{postgres: {target: db, table: out, mode: append}}"
	first := emittest.Spec(d, counts, appends)
	second := d.successor(first, counts, appends)
	d.must(errors.Join(d.fit(second), d.send(first)))
	d.query("ALTER TABLE out ALTER revision TYPE numeric(9), ALTER n SET NOT NULL")
	d.misfit(second, `"revision" is numeric(9,0), and a correction's revisions need bigint`, `"n" is NOT NULL`)
	d.query("ALTER TABLE out ALTER revision TYPE numeric(20), ALTER n DROP NOT NULL")
	d.must(d.fit(second))
}

// The keys "007" and "7" have one row here. They are in different shards, so either's batch may come first.
func respelled(d *database) {
	first := emittest.Spec(d, counts, out)
	second := d.successor(first, counts, out)
	d.query("CREATE TABLE out (" + own + ", k integer, n bigint, PRIMARY KEY (window_start, window_end, k))")
	d.must(d.send(first, count("007", 1), count("008", 1)))
	corrected := func(k string) rows.Row { return emittest.Typed(0, emit.Correction+2, crdt.Text(k), crdt.Int(2)) }
	d.must(d.send(second, gone("007", emit.Correction), corrected("8")))
	d.must(d.send(second, corrected("7"), gone("008", emit.Correction)))
	d.want("SELECT k, n FROM out ORDER BY k", "7|2\n8|2")
	d.want("SELECT count(*) FROM watershed_rejected", "0")
}
