package captures

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/lists"
)

// expireCaptures deletes all records of a region's captures, as retention does.
func (d *deployment) expireCaptures(region string) {
	broker, err := kgo.NewClient(kgo.SeedBrokers(d.regions[region].Kafka...))
	d.must(err)
	defer broker.Close()
	admin := kadm.NewClient(broker)
	topics, err := admin.ListTopics(d.Context())
	d.must(err)
	ends, err := admin.ListEndOffsets(d.Context(), lists.Filter(topics.Names(), func(name string) bool { return strings.HasPrefix(name, captured.TopicPrefix) })...)
	d.must(err)
	deleted, err := admin.DeleteRecords(d.Context(), ends.Offsets())
	d.must(err)
	d.must(deleted.Error())
}

func TestJobsAreAddedAndChangedAfterRetentionHasEmptiedTheTopics(t *testing.T) {
	t.Parallel()
	d := deploy(t, "--regions", "a,b")
	d.exec(d.shop, guide(t)[0])
	const tables = `CREATE TABLE orders (id BIGINT PRIMARY KEY, customer BIGINT, cents BIGINT) WITH (postgres.target = 'shop', postgres.table = 'orders');`
	apply := func(view string, flags ...string) {
		t.Helper()
		if said := d.run("a", append([]string{"job", "apply", d.save("job.sql", tables+view)}, flags...)...); strings.Contains(said, "retention") {
			t.Errorf("it warns: %s", said)
		}
	}
	apply(`CREATE MATERIALIZED VIEW spent AS SELECT customer AS k, sum(cents) AS cents FROM orders GROUP BY customer`)
	d.awaitRows(d.at("b"), `SELECT * FROM spent`, "1|750", "2|900")

	d.expireCaptures("a")
	apply(`CREATE MATERIALIZED VIEW large AS SELECT id FROM orders WHERE cents > 300`)
	d.awaitRows(d.at("b"), `SELECT * FROM large`, "1", "3")

	d.exec(d.shop, `UPDATE orders SET cents = 400 WHERE id = 2`)
	d.awaitRows(d.at("b"), `SELECT * FROM large`, "1", "2", "3")
	d.awaitRows(d.at("b"), `SELECT * FROM spent`, "1|900", "2|900")
	d.expireCaptures("a")
	apply(`CREATE MATERIALIZED VIEW spent AS SELECT id % 2 AS k, sum(cents) AS cents FROM orders GROUP BY id % 2`, "--replace")
	d.exec(d.shop, `INSERT INTO orders VALUES (4, 2, 1)`)
	for _, region := range []string{"a", "b"} {
		d.awaitRows(d.at(region), `SELECT * FROM spent`, "0|401", "1|1400")
	}
}
