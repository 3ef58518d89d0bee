package postgres

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// layout is a kind of table of current rows, which a role writes that does not own it.
type layout struct {
	*database
	spec         emit.Spec
	columns, key string
}

const (
	textCounts = "key: {k: string(k)}, aggregates: {n: count()}"
	flatOut    = "{postgres: {target: db, table: out, form: upsert}}"
	keysAndNs  = "SELECT string_agg(k || n, ' ' ORDER BY k) FROM out"
	caseless   = "CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);"
)

// reset makes the table out anew, and then changes it.
func (l layout) reset(change string) {
	l.query(`DROP PUBLICATION IF EXISTS everything; DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT ALL ON SCHEMA public TO tenant;
		CREATE TABLE out (` + l.columns + ", k text, n bigint, " + l.key + " (window_start, window_end, k));" + change +
		"; GRANT ALL ON ALL TABLES IN SCHEMA public TO tenant")
}

func versionOf(k string, n int64) rows.Row { return keyed(crdt.Text(k), n) }

func retractionOf(k string, revision int64) rows.Row {
	row := versionOf(k, revision)
	row.Hidden = true
	return row
}

func trigger(when, body string) string {
	return "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN " + body + "; END $$; " +
		"CREATE TRIGGER f " + when + " ON out FOR EACH ROW EXECUTE FUNCTION f()"
}

const (
	secured     = "ALTER TABLE out ENABLE ROW LEVEL SECURITY;"
	published   = "CREATE PUBLICATION everything FOR ALL TABLES;"
	partitioned = `ALTER TABLE out RENAME TO part; CREATE TABLE out (LIKE part INCLUDING ALL) PARTITION BY LIST (k);
		ALTER TABLE out ATTACH PARTITION part DEFAULT;`
)

func TestNoPropertyOfATableLosesRows(t *testing.T) {
	s := server.Serve(t)
	s.Query(t, "CREATE ROLE tenant LOGIN PASSWORD 'secret-1'")
	for kind, l := range map[string]layout{
		"versioned": {spec: emittest.Spec(t, textCounts, out), columns: own, key: "UNIQUE NULLS NOT DISTINCT"},
		"flat":      {spec: emittest.Spec(t, textCounts, flatOut), columns: "window_start timestamptz, window_end timestamptz", key: "UNIQUE"},
	} {
		for name, test := range map[string]func(layout){
			"refused": refusedTables, "harmless": harmlessProperties, "skipped rows": skippedRows, "added later": hazardAddedLater,
			"unlogged": unloggedTable, "equal keys": displacedKeys,
			"risks": riskyTables, "first chunk": firstChunk, "unlogged without CREATE": unloggedWithoutCreate,
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				l.database = empty(t, s)
				l.connectAs(s.As("tenant", "secret-1"))
				test(l)
			})
		}
	}
}

func refusedTables(l layout) {
	for _, c := range [][2]string{
		{"ALTER TABLE out RENAME TO base; CREATE VIEW out AS TABLE base", "it is a view"},
		{secured + "CREATE POLICY p ON out TO postgres USING (true)", "lets the role DELETE"},
		{"CREATE RULE keep AS ON DELETE TO out DO INSTEAD NOTHING", "its rule keep"},
		{"CREATE RULE skip AS ON INSERT TO out DO INSTEAD NOTHING", "its rule skip"},
		{caseless + "CREATE UNIQUE INDEX loose ON out (window_start, window_end, k COLLATE caseless)", "its index loose"},
		{published + partitioned, "ALTER TABLE part REPLICA IDENTITY FULL"},
	} {
		l.reset(c[0])
		l.refused(l.send(l.spec, versionOf("a", 1)), c[1])
		if err := l.try(l.spec); !errors.Is(err, emit.ErrLossy) {
			l.Errorf("%s: Try returns %v", c[0], err)
		}
	}
}

// changes insert, update and delete a row each, after the first rows.
var (
	firstRows = []rows.Row{versionOf("a", 1), versionOf("b", 1)}
	changes   = []rows.Row{versionOf("c", 1), versionOf("a", 2), retractionOf("b", 2)}
)

func harmlessProperties(l layout) {
	for _, change := range []string{
		secured + "CREATE POLICY p ON out USING (k < 'x')",
		"ALTER TABLE out ADD touched timestamptz;" + trigger("BEFORE INSERT OR UPDATE", "NEW.touched = now(); RETURN NEW"),
		partitioned + "CREATE TRIGGER same BEFORE UPDATE ON out FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()",
		published + "ALTER TABLE out REPLICA IDENTITY FULL",
		published + "DROP TABLE out",
	} {
		l.reset(change)
		for _, rows := range [][]rows.Row{firstRows, changes, changes, firstRows[:1]} {
			l.must(l.send(l.spec, rows...))
		}
		l.want(keysAndNs+" -- "+strings.Join(strings.Fields(change), " "), "a2 c1")
	}
}

func (l layout) wantLogged(text string) {
	if !strings.Contains(l.log.String(), text) {
		l.Errorf("the log lacks %q: %s", text, l.log)
	}
}

func riskyTables(l layout) {
	for warning, change := range map[string]string{
		"foreign key out_k_fkey": `CREATE TABLE keys (k text PRIMARY KEY); INSERT INTO keys VALUES ('a'), ('b'), ('c');
			ALTER TABLE out ADD FOREIGN KEY (k) REFERENCES keys ON DELETE CASCADE`,
		"table child inherits": "CREATE TABLE child () INHERITS (out);" +
			trigger("BEFORE INSERT", "DELETE FROM child WHERE k = NEW.k; INSERT INTO child SELECT NEW.*; RETURN NULL"),
	} {
		l.reset(change)
		l.must(errors.Join(l.try(l.spec), l.send(l.spec, firstRows...), l.send(l.spec, changes...)))
		l.want(keysAndNs, "a2 c1")
		l.wantLogged(warning)
	}
}

// TimescaleDB creates a chunk in the transaction that writes, so a rollback for it would recur for ever.
func firstChunk(l layout) {
	l.reset("")
	o, err := l.opener().Open(l.Context(), l.spec)
	l.must(err)
	defer o.Close()
	l.query("CREATE TABLE _hyper_1_1_chunk () INHERITS (out)")
	l.must(errors.Join(o.Write(l.Context(), firstRows), o.Commit(l.Context(), "1")))
	l.want(keysAndNs, "a1 b1")
}

func unloggedWithoutCreate(l layout) {
	l.reset("")
	l.must(l.send(l.spec, firstRows...))
	l.query("ALTER TABLE out SET UNLOGGED; REVOKE CREATE ON SCHEMA public FROM tenant")
	l.must(errors.Join(l.try(l.spec), l.send(l.spec, changes...)))
	l.want(keysAndNs, "a2 c1")
	l.wantLogged("not repaired after a crash")
}

func skippedRows(l layout) {
	for _, change := range []string{
		trigger("BEFORE INSERT", "RETURN NULL"),
		trigger("BEFORE INSERT", "NEW.k = upper(NEW.k); RETURN NEW"),
		trigger("AFTER INSERT", "DELETE FROM out WHERE k = NEW.k; RETURN NULL"),
		trigger("BEFORE UPDATE", "RETURN NULL"),
		trigger("BEFORE DELETE", "RETURN NULL") + ";" + partitioned + "GRANT ALL ON out TO tenant",
		secured + "CREATE POLICY p ON out USING (true); CREATE POLICY q ON out AS RESTRICTIVE FOR DELETE USING (n > 5)",
	} {
		l.reset("")
		l.must(l.send(l.spec, firstRows...))
		l.query(change)
		l.refused(l.send(l.spec, changes...), "has missed")
		l.query("DROP FUNCTION IF EXISTS f CASCADE; DROP POLICY IF EXISTS q ON out")
		l.must(l.send(l.spec, changes...))
		l.want(keysAndNs, "a2 c1")
	}
}

func hazardAddedLater(l layout) {
	l.reset("")
	l.must(l.send(l.spec, firstRows...))
	o, err := l.opener().Open(l.Context(), l.spec)
	l.must(err)
	defer o.Close()
	l.query("CREATE TABLE child () INHERITS (out);" + caseless + "CREATE UNIQUE INDEX loose ON out (n, k COLLATE caseless)")
	l.refused(o.Write(l.Context(), changes), "was altered")
	l.must(errors.Join(l.try(l.spec), l.send(l.spec, changes...)))
	l.wantLogged("child inherits")
	l.wantLogged("its index loose")
	l.query("INSERT INTO child TABLE out")
	l.refused(l.send(l.spec, versionOf("a", 3)), "has missed")
}

func unloggedTable(l layout) {
	open := func(cursors int) emit.Outlet {
		o, err := l.opener().Open(l.Context(), l.spec)
		l.must(err)
		l.Cleanup(o.Close)
		if found, err := o.Cursors(l.Context()); err != nil || len(found) != cursors {
			l.Fatalf("the cursors are %q, %v; want %d", found, err, cursors)
		}
		return o
	}
	l.reset("ALTER TABLE out SET UNLOGGED;" + partitioned)
	l.must(l.send(l.spec, firstRows...))
	idle := open(1)
	l.server.Kill()
	l.must(l.server.Run(l.Context()))
	_ = idle.Commit(l.Context(), "2") // it may meet the broken connection
	if err := idle.Commit(l.Context(), "2"); !errors.Is(err, emit.ErrLost) {
		l.Errorf("a commit after the crash returns %v", err)
	}
	open(0)
	open(0)
	l.must(l.send(l.spec, firstRows...))
	l.want(keysAndNs, "a1 b1")
}

func displacedKeys(l layout) {
	l.reset(caseless + "ALTER TABLE out ALTER k TYPE text COLLATE caseless")
	rows := []rows.Row{versionOf("a", 1), versionOf("A", 2)}
	l.must(l.send(l.spec, rows...))
	emittest.Compare(l, l.opener(), l.spec, emittest.Verdicts{Equal: 1, Excused: 1}, rows...)
}

func TestASinkFindsATableThatOthersHaveCreated(t *testing.T) {
	s := server.Serve(t)
	spec := func(lookup string) emit.Spec {
		return emittest.Spec(t, textCounts, "{postgres: {target: db, "+lookup+", form: upsert, columns: {at: {from: window_end}, zoneId: {from: k}, n: int}}}")
	}
	const columns = " (at timestamptz, zoneId text, n int, UNIQUE (at, zoneId));"

	t.Run("in lower case", func(t *testing.T) {
		d := empty(t, s)
		folding := spec("table: ZoneTrips, fold_case: true")
		d.must(d.send(folding, versionOf("a", 1)))
		d.want(`SELECT "zoneId" FROM "ZoneTrips"`, "a")
		d.query("CREATE TABLE ZoneTrips" + columns)
		rows := []rows.Row{versionOf("b", 1), keyed(crdt.Null(), 1)}
		d.must(d.send(folding, rows...))
		d.must(d.send(spec("table: ZoneTrips"), versionOf("c", 1)))
		d.want("SELECT zoneId, (SELECT count(*) FROM watershed_rejected), (SELECT count(cursor) FROM watershed_cursors) FROM ZoneTrips", "b|1|2")
		emittest.Compare(t, d.opener(), folding, emittest.Verdicts{Equal: 1, Excused: 1}, rows...)
	})
	t.Run("by a search path", func(t *testing.T) {
		d := empty(t, s)
		d.query("CREATE SCHEMA one; CREATE SCHEMA two; CREATE TABLE two.trips" + columns + "CREATE TABLE trips" + columns)
		d.must(d.send(spec("table: trips, search_path: 'none, one, two, public'"), versionOf("a", 1)))
		d.must(d.send(spec("table: fresh, search_path: 'none, one, two'"), versionOf("a", 2)))
		d.refused(d.send(spec("table: trips, search_path: none"), versionOf("a", 3)), "create the schema")
		d.want("SELECT (SELECT n FROM two.trips), (SELECT n FROM one.fresh), (SELECT n FROM trips)", "1|2|")
	})
	t.Run("with the versions of an earlier release", func(t *testing.T) {
		d := empty(t, s)
		flat := emittest.Spec(t, textCounts, flatOut)
		d.must(d.send(flat, firstRows...))
		versions := d.query("SELECT tablename FROM pg_tables WHERE schemaname = 'public' AND tablename LIKE 'watershed_versions%'")
		d.query(published + "ALTER TABLE " + versions + " REPLICA IDENTITY DEFAULT")
		d.must(d.send(flat, changes...))
		d.want(keysAndNs, "a2 c1")
	})
}
