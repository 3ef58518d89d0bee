package emittest

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// Database is an empty SQL database, which the target db names.
type Database struct {
	Kind    string // of sink
	Opener  func() emit.Opener
	Query   func(sql string) string // returns rows with white space between them, and | between their columns
	Rejects *emit.Rejects
	// Caseless is a type of texts that ignores case, and Serial one of small integers that number rows.
	Caseless, Serial string
	// Beside returns another empty schema of the same database, and its name.
	Beside func() (other Database, schema string)
	Schema string // this one's name
}

// RunTables tests flat tables as people have them. Each batch comes from another node, as after a restart.
func RunTables(t *testing.T, empty func(*testing.T) Database) {
	for name, run := range map[string]func(*tables){
		"a respelled key":             respelledKeys,
		"a displaced row changes":     displacedRows,
		"respelled at once":           respelledAtOnce,
		"a replaced parent":           replacedParent,
		"a cycle of foreign keys":     foreignKeyCycle,
		"a cycle without nulls":       cycleWithoutNulls,
		"a cycle through two schemas": cycleThroughSchemas,
		"many cycles":                 manyCycles,
		"a deferred row changes":      deferredRows,
		"any valid history":           validHistories,
		"a dropped table":             droppedTable,
		"updates use up no numbers":   serialColumn,
	} {
		t.Run(name, func(t *testing.T) { run(&tables{T: t, Database: empty(t)}) })
	}
}

type tables struct {
	*testing.T
	Database
	revision uint64
}

// spec returns a shard of a job that writes the columns k and n to a table.
func (d *tables) spec(table string, shard uint32) emit.Spec {
	j, err := job.LoadJob("test.yaml", fmt.Appendf(nil, `{name: test, sources: [{topic: events, format: json, time: ts, key: {k: string(k)},
  aggregates: {n: last(string(n))}}], window: {global: true, every: 1s}, emit: {sinks: [{%s: {target: db, table: %s, form: upsert}}]}}`, d.Kind, table))
	d.must(err)
	return emit.Spec{Deployment: "test", Region: "a", Stage: j.Last(), Generation: crdt.GenerationID{15: table[0]}, Shard: shard, Shards: 4, Epoch: 1,
		Sinks: j.Emit.Sinks}
}

func (d *tables) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

// rows returns the next versions. A row is k=n, or k= for a null, and a retraction is -k.
func (d *tables) rows(changes string) (rows []rows.Row) {
	for change := range strings.FieldsSeq(changes) {
		change, gone := strings.CutPrefix(change, "-")
		k, n, _ := strings.Cut(change, "=")
		d.revision++
		row := Typed(0, d.revision, crdt.Text(k), crdt.Text(n))
		if n == "" {
			row.Values[0] = crdt.Null()
		}
		row.Start, row.End, row.Hidden = crdt.MinTime, crdt.MaxTime, gone
		rows = append(rows, row)
	}
	return rows
}

func (d *tables) send(table string, shard uint32, changes string) {
	d.Helper()
	d.must(Send(d.T, d.Opener(), d.spec(table, shard), "cursor", d.rows(changes)...))
}

func sorted(words string) string {
	return strings.Join(slices.Sorted(strings.FieldsSeq(words)), " ")
}

func (d *tables) read(table string) string {
	return sorted(d.Query("SELECT CONCAT(k, '=', COALESCE(n, '')) FROM " + table))
}

func (d *tables) want(table, rows string) {
	d.Helper()
	if got := d.read(table); got != sorted(rows) {
		d.Fatalf("table %s has %.500s, want %.500s", table, got, sorted(rows))
	}
}

// idle commits cursors, as idle sinks do, until so many rows are deferred.
func (d *tables) idle(deferred int, tables ...string) {
	d.Helper()
	for deadline := time.Now().Add(time.Minute); ; clock.Sleep(d.Context(), 20*time.Millisecond) {
		for _, table := range tables {
			d.send(table, 0, "")
		}
		if d.Query("SELECT COUNT(*) FROM watershed_deferred") == fmt.Sprint(deferred) {
			return
		}
		if time.Now().After(deadline) {
			d.Fatalf("these rows still wait: %.2000s", d.Query("SELECT table_name, kind, row_key, reason FROM watershed_deferred"))
		}
	}
}

func respelledKeys(d *tables) {
	for typ, keys := range map[string][3]string{d.Caseless: {"ann", "Ann", "Ann"}, "INT": {"7", "007", "7"}} {
		table := fmt.Sprint("t", keys[0])
		d.Query(fmt.Sprintf("CREATE TABLE %s (k %s PRIMARY KEY, n VARCHAR(9))", table, typ))
		was, is := keys[0], keys[1]
		for _, steps := range [][2]string{{is + "=new", "-" + was}, {"-" + was, is + "=new"}, {is + "=new -" + was, ""}, {"-" + was + " " + is + "=new", ""}} {
			d.send(table, 0, was+"=old")
			d.send(table, 1, steps[0])
			d.send(table, 2, steps[1])
			d.want(table, keys[2]+"=new")
			d.send(table, 1, "-"+is)
			d.want(table, "")
		}
	}
	d.idle(0)
}

func displacedRows(d *tables) {
	d.Query("CREATE TABLE t (k " + d.Caseless + " PRIMARY KEY, n VARCHAR(3))")
	d.send("t", 0, "a=1 b=1 c=1 d=1 e=1")
	early := d.rows("A=0 -A")
	d.send("t", 1, "A=2 B=2 C=2 D=2 E=2")
	d.send("t", 1, "A=3 -B")
	d.must(Send(d.T, d.Opener(), d.spec("t", 1), "cursor", early[0]))
	d.must(Send(d.T, d.Opener(), d.spec("t", 1), "cursor", early[1]))
	d.want("t", "a=1 b=1 c=1 d=1 e=1")
	// A repair must learn of E, which the job has lost.
	Compare(d, d.Opener(), d.spec("t", 0), Verdicts{Equal: 5, Excused: 3, Stale: 1}, d.rows("a=1 b=1 c=1 d=1 e=1 A=3 C=2 D=2")...)
	d.send("t", 1, "C=long")

	later := d.spec("t", 0)
	later.Epoch++
	d.must(Send(d.T, d.Opener(), later, "cursor", d.rows("-a -b -c d=long")...))
	d.want("t", "A=3 D=2 e=1")
	d.send("t", 1, "A=4") // it has kept its own epoch
	d.want("t", "A=4 D=2 e=1")
}

// respelledAtOnce has transactions that overlap. One of two that wait for each other fails, and is sent again.
func respelledAtOnce(d *tables) {
	d.Query("CREATE TABLE t (k " + d.Caseless + " PRIMARY KEY, n VARCHAR(3))")
	d.send("t", 0, "a=0")
	spellings := []string{"a", "A"}
	for i := range 20 {
		was, is := spellings[i%2], fmt.Sprint(spellings[(i+1)%2], "=", i)
		specs, batches := []emit.Spec{d.spec("t", 0), d.spec("t", 1)}, [][]rows.Row{d.rows("-" + was), d.rows(is)}
		errs := lists.Concurrently([]int{0, 1}, func(i int) error { return Send(d.T, d.Opener(), specs[i], "cursor", batches[i]...) })
		for i, err := range errs {
			if err != nil {
				d.must(Send(d.T, d.Opener(), specs[i], "cursor", batches[i]...))
			}
		}
		d.want("t", is)
	}
}

// link creates the tables teams and people. A person's n is a team, and with mutual a team's n is a person.
func (d *tables) link(mutual bool) {
	d.Query(`CREATE TABLE teams (k VARCHAR(9) PRIMARY KEY, n VARCHAR(9));
		CREATE TABLE people (k VARCHAR(9) PRIMARY KEY, n VARCHAR(9) NOT NULL, FOREIGN KEY (n) REFERENCES teams (k))`)
	if mutual {
		d.Query("ALTER TABLE teams ADD FOREIGN KEY (n) REFERENCES people (k)")
	}
}

func replacedParent(d *tables) {
	d.link(false)
	d.send("teams", 0, "old= other= unused=")
	d.send("people", 0, "ann=old bo=old")
	d.send("people", 0, "ann=new cy=other")
	d.send("teams", 0, "new= -old -unused")
	d.want("teams", "new= old= other=")
	d.send("people", 1, "bo=new")
	d.idle(0, "people", "teams")
	d.want("teams", "new= other=")
	d.want("people", "ann=new bo=new cy=other")
	Compare(d, d.Opener(), d.spec("people", 0), Verdicts{Equal: 3}, d.rows("ann=new bo=new cy=other")...)
	if n := Rejected(d, d.Rejects, d.spec("people", 0)); n != 0 {
		d.Errorf("%d rows are counted as rejected", n)
	}
}

// foreignKeyCycle has a source that inserts a team, then its people, and then sets its lead. The sinks see only the result.
func foreignKeyCycle(d *tables) {
	d.link(true)
	d.send("teams", 0, "red=ann lost=nobody")
	d.send("people", 0, "ann=red bo=red cy=lost")
	d.idle(2, "people", "teams")
	d.want("teams", "red=ann")
	d.want("people", "ann=red bo=red")
	d.send("teams", 0, "-red -lost")
	d.send("people", 0, "-ann -bo -cy")
	d.idle(0, "people", "teams")
	d.want("teams", "")
	d.want("people", "")
}

// cycleWithoutNulls has a source that gives a new team some other lead at first. A row of a table that no sink writes refers to one team.
func cycleWithoutNulls(d *tables) {
	d.Query(`CREATE TABLE teams (k VARCHAR(9) PRIMARY KEY, n VARCHAR(9) NOT NULL, budget FLOAT DEFAULT 0.1, doc JSON);
		CREATE TABLE people (k VARCHAR(9) PRIMARY KEY, n VARCHAR(9) NOT NULL, FOREIGN KEY (n) REFERENCES teams (k));
		ALTER TABLE teams ADD FOREIGN KEY (n) REFERENCES people (k);
		CREATE TABLE allowed (k VARCHAR(9) PRIMARY KEY); INSERT INTO allowed VALUES ('ann'), ('bo');
		ALTER TABLE people ADD FOREIGN KEY (k) REFERENCES allowed (k);
		CREATE TABLE rooms (k VARCHAR(9), n VARCHAR(9), FOREIGN KEY (n) REFERENCES teams (k));
		CREATE TABLE notes (k VARCHAR(9), n VARCHAR(9), FOREIGN KEY (n) REFERENCES teams (k) ON DELETE CASCADE)`)
	d.send("teams", 0, "red=ann blue=bo lost=cy")
	d.send("people", 0, "ann=red bo=blue cy=lost")
	d.idle(2, "people", "teams")
	d.want("teams", "red=ann blue=bo")
	d.want("people", "ann=red bo=blue")
	d.Query(`INSERT INTO rooms VALUES ('hall', 'blue'); INSERT INTO notes VALUES ('a', 'red'), ('b', 'blue'); UPDATE teams SET doc = '{"a": [1]}'`)
	d.send("teams", 0, "-red -blue -lost")
	d.send("people", 0, "-ann -bo -cy")
	d.idle(2, "people", "teams")
	d.want("teams", "blue=bo")
	d.want("people", "bo=blue")
	d.want("notes", "b=blue")
}

func cycleThroughSchemas(d *tables) {
	other, schema := d.Beside()
	e := &tables{T: d.T, Database: other}
	d.Query(fmt.Sprintf(`CREATE TABLE t (k VARCHAR(9) PRIMARY KEY, n VARCHAR(9) NOT NULL);
		CREATE TABLE %s.t (k VARCHAR(9) PRIMARY KEY, n VARCHAR(9) NOT NULL, FOREIGN KEY (n) REFERENCES %s.t (k));
		ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES %[1]s.t (k)`, schema, d.Schema))
	for _, step := range [][2]string{{"a=a b=c", "a=a c=b"}, {"-a -b", "-a -c"}} {
		d.send("t", 0, step[0])
		e.send("t", 0, step[1])
		d.idle(0, "t")
		e.idle(0)
		if step[0][0] == '-' {
			step = [2]string{}
		}
		d.want("t", step[0])
		e.want("t", step[1])
	}
}

// manyCycles has more than a settlement reads at once.
func manyCycles(d *tables) {
	d.link(true)
	var teams, people string
	for i := range 520 {
		teams += fmt.Sprintf("t%d=p%d ", i, 519-i)
		people += fmt.Sprintf("p%d=t%d ", i, 519-i)
	}
	d.send("teams", 0, teams)
	d.send("people", 0, people)
	d.idle(0, "people")
	d.want("teams", teams)
	d.want("people", people)
}

func deferredRows(d *tables) {
	d.link(false)
	d.send("teams", 0, "red= blue=")
	d.send("people", 0, "ann=late bo=late cy=late dee=blue")
	d.send("teams", 0, "-blue")
	d.send("teams", 0, "blue=back")
	d.Query("UPDATE watershed_deferred SET deferred_at = deferred_at - 20000 WHERE table_name = 'people'")
	d.send("people", 0, "ann=red -bo cy=later -dee")
	for range 2 {
		d.Query("UPDATE watershed_deferred SET retry_at = 0")
		d.idle(1, "people", "teams")
	}
	if n := Rejected(d, d.Rejects, d.spec("people", 0)); n != 1 {
		d.Errorf("%d rows are counted as rejected, want the one that has waited long", n)
	}
	d.send("people", 0, "eve=late")
	d.send("people", 0, "eve=red")
	d.send("teams", 0, "late= later=")
	d.Query("UPDATE watershed_deferred SET retry_at = 0")
	d.idle(0, "people", "teams")
	d.want("teams", "red= blue=back late= later=")
	d.want("people", "ann=red cy=later eve=red")
}

// validHistories lets shards send the state of a source whenever they like.
func validHistories(d *tables) {
	d.link(true)
	random := rand.New(rand.NewPCG(1, 2))
	names := []string{"teams", "people"}
	source, sent := [2]map[string]string{{}, {}}, [2]map[string]string{{}, {}}
	const keys, shards = 8, 2
	flush := func(table, shard int) {
		var changes string
		for i := shard; i < keys; i += shards {
			k := fmt.Sprint(i)
			n, there := source[table][k]
			if was, wasThere := sent[table][k]; there && (!wasThere || was != n) {
				changes += k + "=" + n + " "
				sent[table][k] = n
			} else if !there && wasThere {
				changes += "-" + k + " "
				delete(sent[table], k)
			}
		}
		d.send(names[table], uint32(shard), changes)
	}
	for round := range 60 {
		for range 20 {
			table, k, n := random.IntN(2), fmt.Sprint(random.IntN(keys)), fmt.Sprint(random.IntN(keys))
			_, parent := source[1-table][n]
			switch deletes := random.IntN(3) == 0; {
			case deletes && !slices.Contains(slices.Collect(maps.Values(source[1-table])), k):
				delete(source[table], k)
			case parent && !deletes:
				source[table][k] = n
			case table == 0:
				source[table][k] = ""
			}
		}
		flush(random.IntN(2), random.IntN(shards))
		if round%10 < 9 {
			continue
		}
		for i := range 2 * shards {
			flush(i%2, i/2)
		}
		d.idle(0, names...)
		for i, name := range names {
			d.want(name, strings.Join(lists.Map(lists.SortedKeys(source[i]), func(k string) string { return k + "=" + source[i][k] }), " "))
		}
	}
}

func droppedTable(d *tables) {
	open := func(shard uint32, cursors int) emit.Outlet {
		d.Helper()
		o, err := d.Opener().Open(d.Context(), d.spec("t", shard))
		d.must(err)
		d.Cleanup(o.Close)
		if found, err := o.Cursors(d.Context()); err != nil || len(found) != cursors {
			d.Fatalf("shard %d has the cursors %q, %v; want %d", shard, found, err, cursors)
		}
		return o
	}
	const byHand = "; CREATE TABLE t (k VARCHAR(9) PRIMARY KEY, n VARCHAR(9))"
	for _, change := range []string{"", "; DELETE FROM watershed_cursors WHERE outlet = ''", byHand} {
		d.send("t", 0, "a=1")
		d.send("t", 1, "b=1")
		d.send("other", 0, "c=1")
		first, second := open(0, 1), open(1, 1)
		if change == byHand { // MySQL knows a table by the second of its creation
			clock.Sleep(d.Context(), time.Second)
		}
		d.Query("DROP TABLE t" + change)
		wantLost(d.T, first.Commit(d.Context(), "idle"))
		open(0, 0)
		d.send("t", 0, "a=2")
		wantLost(d.T, second.Commit(d.Context(), "idle"))
		open(1, 0)
		open(0, 1)
		Compare(d, d.Opener(), d.spec("t", 0), Verdicts{Equal: 1, Different: 1}, d.rows("a=2 b=1")...)
	}
	other, err := d.Opener().Open(d.Context(), d.spec("other", 0))
	d.must(err)
	defer other.Close()
	if found, err := other.Cursors(d.Context()); len(found) != 1 {
		d.Errorf("another table has the cursors %q, %v", found, err)
	}
}

func wantLost(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, emit.ErrLost) {
		t.Errorf("a commit returns %v, want ErrLost", err)
	}
}

func serialColumn(d *tables) {
	d.Query("CREATE TABLE t (id " + d.Serial + " PRIMARY KEY, k " + d.Caseless + " NOT NULL UNIQUE, n VARCHAR(9))")
	for i := range 5 {
		d.send("t", 0, fmt.Sprintf("a=%d b=%[1]d", i))
	}
	d.send("t", 0, "c=1 a=5")
	d.want("t", "a=5 b=4 c=1")
	if last := d.Query("SELECT MAX(id) FROM t"); last != "3" {
		d.Errorf("the third row has the number %s", last)
	}
	d.send("t", 1, "A=6")
	d.want("t", "a=5 b=4 c=1")
	d.send("t", 0, "-a")
	d.want("t", "A=6 b=4 c=1")
}
