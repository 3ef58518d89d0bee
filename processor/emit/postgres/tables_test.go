package postgres

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestRealTablesDoNotDefeatASink(t *testing.T) {
	s := server.Serve(t)
	emittest.RunTables(t, func(t *testing.T) emittest.Database {
		d := empty(t, s)
		d.query("CREATE EXTENSION citext")
		return emittest.Database{Kind: "postgres", Opener: d.opener, Query: d.query, Rejects: d.rejects, Schema: "public", Beside: d.beside,
			Caseless: "citext", Serial: "smallint GENERATED ALWAYS AS IDENTITY"}
	})
	for name, test := range map[string]func(*database){
		"a cycle of deferrable keys": deferrableCycle, "versioned rows with numbers": numberedVersions,
		"a sweep voids displaced rows": sweptRivals, "foreign keys with few rights": foreignKeysWithoutCreate,
	} {
		t.Run(name, func(t *testing.T) { test(empty(t, s)) })
	}
}

func (d *database) beside() (emittest.Database, string) {
	d.query("DROP SCHEMA IF EXISTS other CASCADE; CREATE SCHEMA other")
	other := *d
	other.secret += ".other"
	other.connectAs(d.server.DSN() + "?search_path=other")
	query := func(sql string) string { return d.query(strings.Replace(sql, " FROM ", " FROM other.", 1)) }
	return emittest.Database{Kind: "postgres", Opener: other.opener, Query: query}, "other"
}

// deferrableCycle has rows that a source can only insert in one transaction.
func deferrableCycle(d *database) {
	d.query(`CREATE TABLE one (at timestamptz, k int UNIQUE, n int NOT NULL, PRIMARY KEY (k, at)); CREATE TABLE two (LIKE one INCLUDING ALL);
		ALTER TABLE one ADD FOREIGN KEY (at, n) REFERENCES two (at, k) DEFERRABLE INITIALLY DEFERRED;
		ALTER TABLE two ADD FOREIGN KEY (n, at) REFERENCES one (k, at) DEFERRABLE INITIALLY DEFERRED`)
	spec := func(table string) emit.Spec {
		return emittest.Spec(d, textCounts, "{postgres: {target: db, table: "+table+", form: upsert, columns: {at: {from: window_end}, k: text, n: int}}}")
	}
	const both = "SELECT (SELECT n FROM one), (SELECT n FROM two), (SELECT count(*) FROM watershed_deferred)"
	d.must(d.send(spec("one"), versionOf("1", 2)))
	d.must(d.send(spec("two"), versionOf("2", 1)))
	d.want(both, "2|1|0")
	d.must(d.send(spec("one"), retractionOf("1", 3)))
	d.want(both, "2|1|1")
	d.must(d.send(spec("two"), retractionOf("2", 3)))
	d.want(both, "||0")
}

func numberedVersions(d *database) {
	d.create("id serial, k text, n bigint")
	spec := emittest.Spec(d, counts, out)
	for _, n := range []int64{1, 3, 2} {
		d.must(d.send(spec, versionOf("a", n), keyed(crdt.Null(), n)))
	}
	d.want("SELECT count(*), min(n), nextval('out_id_seq') FROM out", "2|3|3")
}

func sweptRivals(d *database) {
	spec := emittest.Staged(d.T, "window: {tumbling: 1m}", "sinks: ["+out+"]")
	row := func(k string, revision uint64) rows.Row {
		return emittest.Typed(0, revision, crdt.Text(k), crdt.Int(1), crdt.Null())
	}
	d.create("k citext, n bigint, note text, shard text")
	d.must(d.send(spec, row("a", 6), row("b", 6), row("A", 6), row("B", 7)))
	d.must(d.send(spec, emit.NewSweep(spec.Stage, 0, row("a", 0).End, 7)))
	d.want(keysAndNs, "B1")
}

// foreignKeysWithoutCreate has a role with the rights that earlier releases have needed.
func foreignKeysWithoutCreate(d *database) {
	spec := emittest.Spec(d, textCounts, flatOut)
	d.must(d.send(spec))
	d.query(`CREATE TABLE parent (n bigint PRIMARY KEY); INSERT INTO parent VALUES (1); ALTER TABLE out ADD FOREIGN KEY (n) REFERENCES parent;
		CREATE ROLE modest LOGIN PASSWORD 'secret-1'; GRANT USAGE ON SCHEMA public TO modest;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO modest`)
	d.connectAs(d.server.As("modest", "secret-1"))
	d.must(d.send(spec, versionOf("a", 1)))
	d.refused(d.send(spec, versionOf("b", 2)), "violates foreign key", "watershed_deferred")
}
