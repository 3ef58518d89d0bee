package captures

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/child"
)

// leastMemory is the smallest `memory` of a node, in MiB.
const leastMemory = 256

var snapshotTimes = flag.Int("snapshot.times", 2, "how many times the node's memory the table of the large snapshot has")

// deploySmall starts one node with the least memory.
func deploySmall(t *testing.T) *deployment {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells a process's peak memory")
	}
	return deploy(t, "--regions", "a", "--memory", fmt.Sprint(leastMemory, "MiB"))
}

// awaitWhole waits until a view's rows have changed from one state to another. It must show nothing in between, and the node must stay
// within its memory.
func (d *deployment) awaitWhole(sql string, from, to []string) {
	d.Helper()
	d.await(20*time.Minute, func() string {
		got, err := query(d.Context(), d.at("a"), sql)
		switch {
		case err == nil && slices.Equal(got, to):
			return ""
		case err == nil && !slices.Equal(got, from):
			d.Fatalf("%s gives %q, which is neither %q nor %q", sql, got, from, to)
		}
		return fmt.Sprintf("%s gives %q (%v), want %q", sql, got, err, to)
	})
	_, most, err := child.ResidentMiB(d.regions["a"].PIDs[0])
	d.must(err)
	d.Logf("the node has had at most %d MiB resident", most)
	if most > leastMemory {
		d.Errorf("that is above its memory of %d MiB", leastMemory)
	}
}

// The notes repeat only after 32 MiB of random text. bench/RESULTS.md has the command for ten times the memory.
func TestASnapshotLargerThanTheMemoryStaysWithinIt(t *testing.T) {
	const noteBytes, textBytes = 1900, 32 << 20
	d := deploySmall(t)
	rows := *snapshotTimes*(leastMemory<<20)/noteBytes + 1
	d.exec(d.shop, `CREATE TABLE notes (id bigint PRIMARY KEY, note text)`)
	d.exec(d.shop, fmt.Sprintf(`CREATE TABLE parts AS SELECT n AS part, string_agg(md5(random()::text), '') AS text
		FROM generate_series(1, %d) n, generate_series(1, %d) GROUP BY n`, textBytes/noteBytes, noteBytes/32+1))
	for from := 0; from < rows; from += textBytes / noteBytes {
		d.exec(d.shop, fmt.Sprintf(`INSERT INTO notes SELECT %d + part, text FROM parts WHERE %[1]d + part <= %d ORDER BY part`, from, rows))
	}
	const sizes = `SELECT count(*) AS n, sum(length(note)) AS letters FROM notes`
	d.exec(d.at("a"), `CREATE TABLE notes WITH (postgres.target = 'shop', postgres.table = 'notes'); CREATE MATERIALIZED VIEW sizes AS `+sizes)
	d.awaitWhole(`SELECT * FROM sizes WHERE n > 0`, nil, []string{fmt.Sprint(rows, "|", rows*(noteBytes/32+1)*32)})
}

func TestATransactionOfAMillionRowsStaysWithinMemory(t *testing.T) {
	const sales = `SELECT c.country, count(*) AS n, sum(o.cents) AS cents FROM orders o JOIN customers c ON c.id = o.customer GROUP BY c.country`
	d := deploySmall(t)
	d.exec(d.shop, guide(t)[0])
	for _, statement := range append(statements(guide(t)[2])[:2], `CREATE MATERIALIZED VIEW sales AS `+sales) {
		d.exec(d.at("a"), statement)
	}
	before := d.exec(d.shop, sales)
	d.awaitRows(d.at("a"), `SELECT * FROM sales`, before...)
	d.exec(d.shop, `INSERT INTO orders SELECT n, 1 + n % 2, n % 997 FROM generate_series(4, 1000003) n`)
	d.awaitWhole(`SELECT * FROM sales`, before, d.exec(d.shop, sales))
}
