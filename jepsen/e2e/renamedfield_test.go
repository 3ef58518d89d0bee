package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const customerPlans = `
CREATE TABLE customers (id TEXT PRIMARY KEY, plan_id TEXT, plan_code TEXT) WITH (format = 'json', envelope = 'debezium');
CREATE MATERIALIZED VIEW plans AS SELECT id, %s AS plan FROM customers;`

func TestARenamedFieldStopsItsPartitionAndIsFollowedOnATrimmedTopic(t *testing.T) {
	t.Parallel()
	c := startCluster(t, layout{regions: []string{east}, nodes: 1, shards: 2})
	broker := newTraffic(t, c.deployment, nil).clients[east]
	createTopic(t, broker, "customers", 1)
	update := func(id, field, value string) {
		row := fmt.Sprintf(`{"type":"struct","field":"after","fields":[{"type":"string","field":"id"},{"type":"string","optional":true,"field":%q}]}`, field)
		record := fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[%s,{"type":"string","field":"op"}]},"payload":{"op":"u","after":{"id":%q,%q:%q}}}`, row, id, field, value)
		noError(t, broker.ProduceSync(t.Context(), &kgo.Record{Topic: "customers", Value: record}).FirstErr())
	}
	file := func(plan string) string {
		name := filepath.Join(t.TempDir(), "plans.sql")
		noError(t, os.WriteFile(name, fmt.Appendf(nil, customerPlans, plan), 0o600))
		return name
	}
	has := func(a, b string) {
		t.Helper()
		await(t, settleWithin, "the plans "+a+" and "+b, func() (bool, string) {
			r := watershed(t, nil, append([]string{"sql", "SELECT plan FROM plans ORDER BY id"}, c.endpoint(east)...)...)
			return string(r.stdout) == fmt.Sprintf("{\"plan\":%q}\n{\"plan\":%q}\n", a, b), string(r.stdout) + string(r.stderr)
		})
	}

	c.apply(east, file("plan_id"))
	update("a", "plan_id", "free")
	update("b", "plan_id", "pro")
	has("free", "pro")
	update("a", "plan_code", "free")
	runbook := readProcedure(t, "runbook.md", "A source's schema has changed", map[string]string{"E": c.Regions[east].GRPC[0], "NAME": "plans"})
	runbook.until("watershed job show", "it to name the field", func(said string) bool { return strings.Contains(said, "the field plan_id has vanished") })

	trimmed := kadm.Offsets{}
	trimmed.AddOffset("customers", 0, 2, -1)
	_, err := kadm.NewClient(broker).DeleteRecords(t.Context(), trimmed)
	noError(t, err)
	runbook.says("COALESCE(new_name, old_name)")
	c.until(east, "job", "apply", file("COALESCE(plan_code, plan_id)"), "--replace", "--keep-state")
	update("a", "plan_code", "scale")
	has("scale", "pro")
	runbook.until("watershed job show", "it to count the old row", func(said string) bool { return strings.Contains(said, `"rows_without":1`) })
}
