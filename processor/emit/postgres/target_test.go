package postgres

import (
	"errors"
	"net/url"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func (d *database) backup() (restore func()) {
	d.query("CREATE TABLE backup AS TABLE watershed_cursors")
	return func() { d.query("DELETE FROM watershed_cursors; INSERT INTO watershed_cursors TABLE backup") }
}

func comparedInTheTablesTypes(d *database) {
	spec := emittest.Spec(d, "key: [k], aggregates: {mean: avg(x), id: last(x), code: last(y)}", out)
	d.query("CREATE TABLE out (" + own + ", k integer, mean numeric(10,2), id uuid, code varchar(2), PRIMARY KEY (window_start, window_end, k))")
	d.query("INSERT INTO out (window_start, window_end, k) VALUES (now(), now(), 1)") // somebody else's
	const id = "A0EEBC999C0B4EF8BB6D6BB9BD380A11"
	row := func(k string, mean float64, id, code string) rows.Row {
		return emittest.Typed(0, 1, crdt.Text(k), crdt.Float(mean), crdt.Text(id), crdt.Text(code))
	}
	rows := []rows.Row{row("007", 10.0/3, id, "de"), row("8", 1, "no id", "de"), row("9", 1, id, "de")}
	d.must(d.send(spec, rows...))
	emittest.Compare(d, d.opener(), spec, emittest.Verdicts{Equal: 2, Excused: 1}, rows...)
	emittest.Compare(d, d.opener(), spec, emittest.Verdicts{Equal: 1, Different: 1}, row("007", 3.331, id, "de"), row("9", 1, id, "deu"))
	d.query("DROP TABLE " + d.query("SELECT tablename FROM pg_tables WHERE schemaname = 'public' AND tablename LIKE 'watershed_keys%'"))
	emittest.Compare(d, d.opener(), spec, emittest.Verdicts{Equal: 1, Excused: 1, Missing: 1, Guessed: 3}, rows...)
}

func rejectedVersions(d *database) {
	spec := emittest.Spec(d, counts, out)
	d.query("CREATE TABLE out (" + own + ", k integer, n smallint, PRIMARY KEY (window_start, window_end, k))")
	d.must(d.send(spec, count("1", 1), count("2", 1)))
	d.must(d.send(spec, emittest.Typed(0, 2, crdt.Text("1"), crdt.Int(1<<20)), emittest.Typed(0, 2, crdt.Text("002"), crdt.Int(1<<20))))
	d.want("SELECT k, (SELECT count(*) FROM watershed_rejected) FROM out", "2|2")
}

func withoutSelect(d *database) {
	spec := emittest.Spec(d, counts, out)
	d.must(d.send(spec, count("x", 1)))
	d.query("CREATE ROLE blind LOGIN PASSWORD 'blind'; GRANT USAGE ON SCHEMA public TO blind; GRANT INSERT ON out TO blind")
	dsn, err := url.Parse(d.server.DSN())
	d.must(err)
	dsn.User = url.UserPassword("blind", "blind")
	d.connectAs(dsn.String())
	if _, _, err := emittest.ReadBack(d, d.opener(), spec, 0); !errors.Is(err, emit.ErrUnreadable) {
		d.Errorf("the scan returns %v, want ErrUnreadable", err)
	}
}
