package postgres

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// create makes the table out anew, with the columns k and n and what else is given, and removes Watershed's own.
func (d *database) create(columns string) {
	d.query(`DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE EXTENSION citext; CREATE DOMAIN price AS numeric(10,2);
		CREATE DOMAIN small AS bigint CHECK (VALUE < 10); CREATE SEQUENCE beyond START 40000;
		CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
		CREATE TABLE out (` + own + ", " + columns + ", UNIQUE NULLS NOT DISTINCT (window_start, window_end, k))")
}

// outcome returns the values of n, and the SQLSTATEs of the rejected rows.
const outcome = `SELECT (SELECT string_agg(n::text, ' ' ORDER BY n::text) FROM out), (SELECT string_agg(left(right(reason, 6), 5), ' ') FROM watershed_rejected)`

func TestNoRowIsLostOrChangedInSilence(t *testing.T) {
	s := server.Serve(t)
	for name, test := range map[string]func(*database){
		"equal keys": equalKeys, "equal keys in versions and sessions": equalKeysElsewhere, "equal keys at once": equalKeysAtOnce,
		"old claims": oldClaims, "no right to claim": noRightToClaim,
		"narrow columns": narrowColumns, "narrow bounds": narrowBounds, "narrowed meanwhile": narrowedMeanwhile,
		"faults of the table": faultsOfTheTable, "faults of a row": faultsOfARow,
	} {
		t.Run(name, func(t *testing.T) { test(empty(t, s)) })
	}
}

func keyed(key crdt.Value, n int64) rows.Row { return emittest.Typed(0, uint64(n), key, crdt.Int(n)) }

func equalKeys(d *database) {
	const id = "5d1e0c7a-92b4-4f3e-b1aa-0e6f7c8d9abc"
	spec := emittest.Spec(d, counts, out)
	for typ, keys := range map[string][2]crdt.Value{
		"uuid": {crdt.Text(strings.ToUpper(id)), crdt.Text(id)}, "citext": {crdt.Text("Bo"), crdt.Text("bo")},
		"integer": {crdt.Text("042"), crdt.Int(42)}, "text": {crdt.Int(42), crdt.Text("42")}, "varchar(9)": {crdt.Text("true"), crdt.Bool(true)},
		"char(3)": {crdt.Text("a"), crdt.Text("a ")}, "numeric": {crdt.Text("1.50"), crdt.Float(1.5)},
		"date": {crdt.Text("2024-05-01T08:00:00Z"), crdt.Text("2024-05-01T09:00:00Z")}, "text COLLATE caseless": {crdt.Text("Bo"), crdt.Text("bo")},
	} {
		d.create("k " + typ + ", n bigint")
		d.must(d.send(spec, keyed(keys[0], 2), keyed(keys[1], 1)))
		d.must(d.send(spec, keyed(keys[0], 3)))
		d.must(d.send(spec, keyed(keys[1], 4)))
		retraction, later := keyed(keys[1], 5), emittest.Typed(1, 6, keys[1], crdt.Int(6))
		retraction.Hidden = true
		d.must(d.send(spec, retraction, later))
		d.want(outcome+" -- "+typ, "3 6|23505 23505 23505")
		again := spec
		again.Tag = "-ffff"
		d.must(d.send(again, keyed(keys[1], 1)))
		d.want(outcome+" -- "+typ, "1 6|23505 23505 23505")
	}
	d.create("k jsonb, n bigint")
	d.must(d.send(spec, keyed(crdt.Int(42), 1), keyed(crdt.Text("42"), 2)))
	d.want(outcome, "1 2|")
}

func equalKeysElsewhere(d *database) {
	number, text := crdt.Int(42), crdt.Text("42")
	d.must(d.send(emittest.Spec(d, counts, "{postgres: {target: db, table: out, mode: append}}"), keyed(number, 1), keyed(number, 2), keyed(text, 3)))
	d.want(outcome, "1 2|23505")
	d.create("k text, n bigint")
	spec := emittest.Spec(d, counts, out)
	var err error
	sessions, err := job.LoadJob("sessions.yaml", []byte(strings.Replace(string(spec.Stage.Plan.File), "tumbling", "session", 1)))
	d.must(err)
	longer := keyed(text, 3)
	longer.End += 60_000
	spec.Stage = sessions.Last()
	d.must(d.send(spec, keyed(number, 1), emittest.Typed(5, 2, number, crdt.Int(2)), longer))
	d.want(outcome, "1 2|23505")
}

// equalKeysAtOnce has the two keys in two shards, whose transactions overlap.
func equalKeysAtOnce(d *database) {
	spec := emittest.Spec(d, counts, out)
	other := spec
	other.Shard++
	o, err := d.opener().Open(d.Context(), spec)
	d.must(err)
	defer o.Close()
	d.must(o.Write(d.Context(), []rows.Row{keyed(crdt.Int(42), 1)}))
	sent := make(chan error, 1)
	go func() { sent <- d.send(other, keyed(crdt.Text("42"), 2)) }()
	for d.query("SELECT count(*) FROM pg_locks WHERE NOT granted") == "0" && len(sent) == 0 {
	}
	d.must(errors.Join(o.Commit(d.Context(), "1"), <-sent))
	d.want(outcome, "1|23505")
}

func oldClaims(d *database) {
	spec := emittest.Spec(d, counts, out)
	expiring, err := job.LoadJob("expiring.yaml", []byte(strings.Replace(string(spec.Stage.Plan.File), "window:", "retention: 7d, window:", 1)))
	d.must(err)
	spec.Stage = expiring.Last()
	const week = 7 * 24 * 60
	at := func(minute int) rows.Row { return emittest.Typed(minute, 1, crdt.Int(1), crdt.Int(1)) }
	d.must(d.send(spec, at(0), at(10)))
	claims := d.query("SELECT tablename FROM pg_tables WHERE tablename LIKE 'watershed_keys_%'")
	d.must(d.send(spec, at(week+5)))
	d.want("SELECT count(*) FROM "+claims, "3") // a shard that lags may still come to that window
	d.query("UPDATE " + claims + " SET claimed_at = claimed_at - interval '9 days'")
	d.must(d.send(spec, at(week+5)))
	d.want("SELECT count(*) FROM "+claims, "2")
}

// noRightToClaim has a role that may only write to the tables that are there.
func noRightToClaim(d *database) {
	spec := emittest.Spec(d, counts, out)
	d.must(d.send(spec))
	d.query(`CREATE ROLE modest LOGIN PASSWORD 'secret-1'; GRANT USAGE ON SCHEMA public TO modest;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO modest`)
	d.connectAs(d.server.As("modest", "secret-1"))
	d.must(d.send(spec, keyed(crdt.Int(42), 1)))
	d.want(outcome, "1|")
	if !strings.Contains(d.log.String(), "GRANT CREATE") {
		d.Errorf("the log is %q", d.log)
	}
}

func narrowColumns(d *database) {
	for _, c := range []struct {
		typ        string
		fits, not  crdt.Value
		want, code string
	}{
		{"numeric(10,0)", crdt.Int(1), crdt.Float(1.5), "1 2", "22003"},
		{"integer", crdt.Int(1), crdt.Float(-2.5), "-3 1", "22P02"},
		{"numeric(10,-2)", crdt.Int(200), crdt.Int(250), "200 300", "22003"},
		{"price", crdt.Float(0.09999999999999432), crdt.Float(1.005), "0.10 1.01", "22003"},
		{"numeric(20,2)", crdt.Float(123456789012.30002), crdt.Float(123456789013.301), "123456789012.30 123456789013.30", "22003"},
		{"real", crdt.Float(0.30000000000000004), crdt.Int(123456789), "0.3 1.2345679e+08", "22003"},
		{"real", crdt.Int(1 << 30), crdt.Float(1234567.89), "1.0737418e+09 1.2345679e+06", "22003"},
		{"double precision", crdt.Int(1), crdt.Int(1<<53 + 1), "1 9.007199254740992e+15", "22003"},
		{"numeric(10,1)", crdt.Text("1.50"), crdt.Text("1.55"), "1.5 1.6", "22003"},
		{"varchar(2)", crdt.Text("a "), crdt.Text("ab "), "a  ab", "22001"},
		{"time(1)", crdt.Text("08:00:00.500"), crdt.Text("08:00:00.55"), "08:00:00.5 08:00:00.6", "22008"},
	} {
		d.roundsOnlyValues(c.typ, c.fits, c.not, c.want, c.code)
	}
}

// roundsOnlyValues has a column store two values, and a key take the first and reject the second with a code.
func (d *database) roundsOnlyValues(typ string, fits, not crdt.Value, want, code string) {
	d.Helper()
	d.create("k text, n " + typ)
	spec := emittest.Spec(d, "key: [k], aggregates: {n: last(x)}", out)
	rows := []rows.Row{emittest.Typed(0, 1, crdt.Text("a"), fits), emittest.Typed(0, 1, crdt.Text("b"), not)}
	d.must(d.send(spec, rows...))
	d.want(outcome+" -- values of "+typ, want+"|")
	emittest.Compare(d.T, d.opener(), spec, emittest.Verdicts{Equal: 2}, rows...)

	d.create("k " + typ + ", n bigint")
	d.must(d.send(emittest.Spec(d, counts, out), keyed(fits, 1), keyed(not, 2)))
	d.want(outcome+" -- keys of "+typ, "1|"+code)
}

func narrowBounds(d *database) {
	d.create("k text, n bigint")
	d.query("ALTER TABLE out ALTER window_end TYPE timestamptz(0)")
	early := count("a", 2)
	early.End -= 250
	d.must(d.send(emittest.Spec(d, counts, out), count("a", 1), early))
	d.want(outcome, "1|22008")
}

func narrowedMeanwhile(d *database) {
	d.create("k text, n bigint")
	o, err := d.opener().Open(d.Context(), emittest.Spec(d, counts, out))
	d.must(err)
	defer o.Close()
	d.query("ALTER TABLE out ALTER n TYPE real")
	d.refused(o.Write(d.Context(), []rows.Row{count("a", 123456789)}), "was altered")
}

const divides = `; CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM 1/0; RETURN NEW; END $$; ` +
	`CREATE TRIGGER f BEFORE INSERT ON out FOR EACH ROW EXECUTE FUNCTION f()`

func faultsOfTheTable(d *database) {
	spec := emittest.Spec(d, counts, out)
	row := count("a", 1)
	row.Start, row.End = crdt.MinTime, crdt.MaxTime
	for change, want := range map[string]string{
		"ADD id serial; SELECT setval('out_id_seq', 2147483647)":                               "reached maximum value",
		"ADD id smallint, ALTER id SET DEFAULT nextval('beyond'), ADD CHECK (n > 0)":           "smallint out of range",
		"ADD who varchar(2), ALTER who SET DEFAULT current_user::text, ADD CHECK (n > 0)":      "too long",
		"ALTER generation TYPE varchar(10), ADD twice bigint GENERATED ALWAYS AS (2*n) STORED": "too long",
		"ALTER epoch TYPE numeric(3)":                          "overflow",
		"ADD state text CHECK (state IS NOT NULL)":             "out_state_check",
		"ADD CHECK (epoch < 10)":                               "out_epoch_check",
		"ADD id small, ALTER id SET DEFAULT nextval('beyond')": "small_check",
		"ALTER window_start SET NOT NULL":                      "a global window",
		"ADD CHECK (n > 0)" + divides:                          "division by zero",
	} {
		d.create("k text, n bigint")
		d.query("ALTER TABLE out " + change)
		d.refused(d.send(spec, row, count("b", 1)), want)
		d.want("SELECT count(cursor), (SELECT count(*) FROM watershed_rejected) FROM watershed_cursors -- "+change, "0|0")
	}
	d.query("DROP TABLE out")
	spec, row.Hidden = emittest.Spec(d, counts, "{postgres: {target: db, table: out, mode: append}}"), true
	d.must(d.send(spec))
	d.query("ALTER TABLE out ALTER n SET NOT NULL")
	d.refused(d.send(spec, row), "a retraction")
}

func faultsOfARow(d *database) {
	for columns, code := range map[string]string{
		"k text, n small":                       "23514",
		"k char(2), n bigint":                   "22001",
		"k text, n bigint CHECK (1/(50-n) < 1)": "22012",
		"k text, n bigint, big smallint GENERATED ALWAYS AS (n * 1000) STORED":            "22003",
		"k text, n bigint, more bigint GENERATED ALWAYS AS (n+1) STORED CHECK (more < 9)": "23514",
	} {
		d.create(columns)
		d.must(d.send(emittest.Spec(d, counts, out), count("a", 1), count("long", 50)))
		d.want(fmt.Sprint(outcome, " -- ", columns), "1|"+code)
	}
}
