package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/postgres"
)

const basketsJob = `
CREATE TABLE baskets (id INT PRIMARY KEY, at TIMESTAMP(3), items ARRAY<ROW<sku TEXT, n INT>>)
  WITH (format = 'json', envelope = 'upsert', key_format = 'int', framing = 'confluent');
CREATE MATERIALIZED VIEW largest AS
SELECT hour(window_start) AS slot, max_by(item, item.n) AS item, count(*) AS items
FROM TUMBLE(baskets, at, INTERVAL '1' HOUR), UNNEST(items) item GROUP BY hour(window_start);
CREATE SINK FROM largest WITH (postgres.target = 'db', postgres.table = 'largest');
`

func TestNestedValuesOfATableReachASinkThroughChangesAFlipAndARepair(t *testing.T) {
	t.Parallel()
	binary(t)
	file := filepath.Join(t.TempDir(), "largest.sql")
	noError(t, os.WriteFile(file, []byte(basketsJob), 0o600))
	s := &topDeployment{salesDeployment{t: t, db: postgres.Serve(t)}}
	s.deployment = devIn(t, t.TempDir(), "export DSN='"+s.db.DSN()+"'", "--regions", east+","+west, "--nodes", "1", "--shards", "2", "--partitions", "1",
		"--job", file, "--target", "postgres:db=env:DSN")
	s.tr = newTraffic(t, s.deployment, nil)
	set := func(region string, id byte, value string) {
		r := &kgo.Record{Topic: "baskets", Key: []byte{0, 0, 0, id}}
		if value != "" {
			r.Value = []byte("\x00\x00\x00\x00\x01" + value)
		}
		noError(t, s.tr.clients[region].ProduceSync(t.Context(), r).FirstErr())
	}
	const rows = "SELECT slot, item ->> 'sku', items FROM largest"
	set(east, 1, `{"at":"2026-01-01 09:30:00","items":[{"sku":"a","n":1},{"sku":"b","n":5}]}`)
	set(west, 2, `{"at":"2026-01-01 09:10:00","items":[{"sku":"c","n":2}]}`)
	s.awaitSQL(rows, "9|b|3")

	s.until(west, "owner", "flip", "--to", west, "--all")
	set(east, 1, "")
	set(west, 2, `{"at":"2026-01-01 07:00:00","items":[{"sku":"c","n":2}]}`)
	s.awaitSQL(rows, "7|c|1")

	s.db.Query(t, `UPDATE largest SET item = '{"sku":"x","n":2}'`)
	s.until(east, "job", "repair", "largest")
	s.awaitSQL(rows, "7|c|1")
	s.until(east, "audit", "largest", "--recount")
}
