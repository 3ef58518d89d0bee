package captures

import (
	"strings"
	"testing"
)

func TestTheGuideToCapturesRunsAsPrinted(t *testing.T) {
	t.Parallel()
	d, blocks := deploy(t), guide(t)
	d.exec(d.shop, blocks[0])
	for _, statement := range statements(blocks[2]) {
		d.exec(d.at("us-east"), statement)
	}
	d.awaitRows(d.at("us-east"), `SELECT * FROM sales`, "FR|750", "JP|900")
	d.exec(d.shop, `UPDATE customers SET country = 'DE' WHERE id = 1; DELETE FROM orders WHERE id = 2`)
	d.awaitRows(d.at("eu-west"), `SELECT * FROM sales`, "DE|500", "JP|900")

	for region, want := range map[string]string{"us-east": "streaming", "eu-west": "elsewhere"} {
		if shown := d.run(region, "pipe", "show", "postgres:shop", "--output", "table"); !strings.Contains(shown, want) || !strings.Contains(shown, "region us-east has") {
			t.Errorf("%s shows\n%s", region, shown)
		}
	}
	d.run("us-east", "pipe", "snapshot", "postgres:shop", "orders")
	d.exec(d.shop, `TRUNCATE orders; INSERT INTO orders VALUES (4, 2, 1)`)
	d.awaitRows(d.at("eu-west"), `SELECT * FROM sales`, "JP|1")

	for sql, want := range map[string]string{
		`SELECT * FROM orders`: "create a materialized view",
		`CREATE TABLE nothing WITH (postgres.target = 'shop', postgres.table = 'nothing')`: "has no table",
		`CREATE TABLE nothing WITH (postgres.target = 'other', postgres.table = 'orders')`: "is not defined under targets.postgres",
	} {
		if _, err := query(t.Context(), d.at("us-east"), sql); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
	d.exec(d.at("us-east"), `DROP MATERIALIZED VIEW sales`)
	d.awaitRows(d.shop, `SELECT slot_name FROM pg_replication_slots UNION ALL SELECT pubname FROM pg_publication`)
}
