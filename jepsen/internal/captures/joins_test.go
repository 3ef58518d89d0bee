package captures

import (
	"os"
	"path/filepath"
	"testing"
)

// Rows with large values are read from the store, and the others of the same change from the change cache.
func TestJoinsFollowLargeAndSmallRows(t *testing.T) {
	t.Parallel()
	d := deploy(t, "--regions", "local")
	d.exec(d.shop, `CREATE TABLE customers (id bigint PRIMARY KEY, country text);
		CREATE TABLE orders (id bigint PRIMARY KEY, customer bigint, cents bigint, note text);
		ALTER TABLE orders ALTER note SET STORAGE EXTERNAL;
		INSERT INTO customers SELECT n, 'c' || n % 5 FROM generate_series(1, 50) n;
		INSERT INTO orders SELECT n, 1 + n % 50, n, repeat('x', CASE WHEN n <= 20 THEN 5000 ELSE 5 END) FROM generate_series(1, 300) n`)
	const sales = `SELECT c.country, count(*) AS n, sum(o.cents) AS cents, sum(length(o.note)) AS letters
		FROM orders o JOIN customers c ON c.id = o.customer GROUP BY c.country`
	for _, statement := range append(statements(guide(t)[2])[:2],
		`CREATE MATERIALIZED VIEW whole AS `+sales, `CREATE MATERIALIZED VIEW live WITH (consistent = false) AS `+sales) {
		d.exec(d.at("local"), statement)
	}
	for _, change := range []string{
		`SELECT`,
		`UPDATE orders SET cents = 7 WHERE id <= 20; UPDATE orders SET id = id + 10000 WHERE id BETWEEN 100 AND 150; DELETE FROM orders WHERE id > 290 AND id < 300`,
		`UPDATE customers SET country = 'c9' WHERE id < 8`,
		`TRUNCATE customers; INSERT INTO customers VALUES (3, 'c7')`,
	} {
		d.exec(d.shop, change)
		for _, view := range []string{"whole", "live"} {
			d.awaitRows(d.at("local"), `SELECT * FROM `+view, d.exec(d.shop, sales)...)
		}
	}
}

func TestEventsFindTheRowsOfACapturedTable(t *testing.T) {
	t.Parallel()
	d := deploy(t, "--regions", "local", "--partitions", "1")
	d.exec(d.shop, guide(t)[0])
	for _, statement := range []string{
		statements(guide(t)[2])[0],
		`CREATE SOURCE visits (customer BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json')`,
		`CREATE MATERIALIZED VIEW countries AS SELECT c.country, count(*) AS n FROM visits v
			JOIN customers FOR SYSTEM_TIME AS OF v.ts c ON c.id = v.customer GROUP BY c.country`,
	} {
		d.exec(d.at("local"), statement)
	}
	visits := filepath.Join(d.Dir, "visits.jsonl") // older than the snapshot
	d.must(os.WriteFile(visits, []byte(`{"customer":1,"ts":"2020-01-01T00:00:00Z"}`+"\n"+`{"customer":2,"ts":"2020-01-02T00:00:00Z"}`+"\n"+`{"customer":0,"ts":"2020-02-01T00:00:00Z"}`), 0o600))
	_, err := d.Cluster.Run(t.Context(), "produce", "visits", visits)
	d.must(err)
	d.awaitRows(d.at("local"), `SELECT * FROM countries`, "FR|1", "JP|1")
}
