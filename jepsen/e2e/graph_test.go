package e2e

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/postgres"
)

// citiesJob joins totals with a table, and that with another by a foreign key. The verb stands for the second join's type.
const citiesJob = `name: cities
stages:
  totals:
    sources: [{topic: sales, format: json, time: {field: ts, unit: s}, key: [m], aggregates: {total: sum(int(cents))}}]
    window: {global: true, every: 100ms}
  placed:
    sources: [{as: t, stage: totals, key: {id: m}}, {as: m, topic: merchants, format: json, table: true, envelope: upsert, key: {id: $key}}]
    join: {}
    select: {total: t.total, city: m.is}
sources: [{as: p, stage: placed, key: {id: city}}, {as: c, topic: cities, format: json, table: true, envelope: upsert, key: {id: $key}}]
join: {type: %s}
select: {m: string(p.id), total: int(p.total), city: "string(c.is ?? 'none')"}
emit: {sinks: [{postgres: {target: db, table: cities}}]}
`

func TestAGraphReachesItsSinkThroughChangesAFlipASwitchAndARepair(t *testing.T) {
	t.Parallel()
	binary(t)
	s := &topDeployment{salesDeployment{t: t, db: postgres.Serve(t)}}
	s.deployment = devIn(t, t.TempDir(), "export DSN='"+s.db.DSN()+"'", "--regions", east+","+west, "--nodes", "1", "--shards", "2", "--partitions", "1",
		"--job", writeJob(t, fmt.Sprintf(citiesJob, "inner")), "--target", "postgres:db=env:DSN")
	s.tr = newTraffic(t, s.deployment, nil)
	set := func(region, topic, key, value string) {
		r := &kgo.Record{Topic: topic, Key: []byte(key)}
		if value != "" {
			r.Value = fmt.Appendf(nil, `{"is":%q}`, value)
		}
		if err := s.tr.clients[region].ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	const rows = "SELECT m, total, city FROM cities"
	s.sell(east, 0, "a", 100)
	s.sell(west, 1, "a", 1)
	s.sell(west, 2, "b", 70)
	set(east, "merchants", "a", "1")
	set(east, "merchants", "b", "1")
	set(west, "cities", "1", "Bern")
	set(west, "cities", "2", "Lyon")
	s.awaitSQL(rows, "a|101|Bern\nb|70|Bern")

	s.until(west, "owner", "flip", "--to", west, "--all")
	set(east, "merchants", "b", "2")
	set(west, "cities", "1", "")
	s.awaitSQL(rows, "b|70|Lyon")

	must(t, slices.Concat([]string{"job", "apply", writeJob(t, fmt.Sprintf(citiesJob, "left")), "--replace", "--at", "earliest"}, s.endpoint(west))...)
	s.awaitSQL(rows, "a|101|none\nb|70|Lyon")
	s.db.Query(t, "DELETE FROM cities")
	s.until(east, "job", "repair", "cities")
	s.awaitSQL(rows, "a|101|none\nb|70|Lyon")
	s.until(east, "audit", "cities", "--recount")
}
