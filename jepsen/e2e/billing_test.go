package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/jepsen/postgres"
)

var billingShards = flag.Int("billing.shards", 0, "run the billing test with this many shards, instead of the default of init")

// The job begins with a price formula that charges for the quota too. PostgreSQL reads both formulas as they are.
const (
	rightPrice = "p.fee + p.price * greatest(m.units - p.quota, 0)"
	wrongPrice = "p.fee + p.price * m.units"
)

// billed is PostgreSQL's own computation of what the invoices are made of.
const billed = ` FROM (SELECT date_trunc('month', ts) AS month, customer, sum(units) AS units, count(*) AS events
	FROM (SELECT DISTINCT * FROM usage) u GROUP BY 1, 2) m JOIN customers c ON c.id = m.customer JOIN plans p ON p.name = c.plan `

// billingDeployment has the defaults of init, such as 32 shards, TLS and mirrors, but only one node in each region.
const billingDeployment = `deployment: billing
ownership: {lease: 5s} # it outlasts a busy machine's pauses
topics: {read: [usage, "shop.*"], write: [overages]}
targets: {postgres: [{name: ledger, dsn: "file:secrets/ledger"}]}
regions:
  - {name: us-east, hosts: [%s], kafka: {brokers: [%q]}}
  - {name: eu-west, hosts: [%s], kafka: {brokers: [%q]}}
  - {name: tie, witness: true, hosts: [%s]}
`

// This is the reference test: examples/billing lives through what production does to a job. Each step runs under traffic.
func TestBillingEqualsPostgreSQLThroughChangesAndALostRegion(t *testing.T) {
	b := installBilling(t)
	said := b.apply("", rightPrice, wrongPrice)
	for _, note := range []string{"topic shop.public.plans exists only in us-east", "usage (7d) will limit later changes"} {
		if !strings.Contains(said, note) {
			t.Errorf("the first apply does not say %q: %s", note, said)
		}
	}
	b.step("the tables change", func() {
		b.shop.change("customers", "UPDATE customers SET plan = 'team' WHERE id = 2")
		b.shop.change("customers", "INSERT INTO customers VALUES (12, 'the latest', 'starter')")
		b.shop.change("customers", "DELETE FROM customers WHERE id = 3")
		b.x.eventually("watershed region ready", west)
	})
	if months := b.shop.db.Query(t, "SELECT count(DISTINCT month) >= 2 FROM invoices"); months != "t" {
		t.Fatal("the invoices lack the closed or the open month")
	}
	await(t, settleWithin, "the mirror of us-east to copy only what eu-west has", func() (bool, string) {
		got := b.x.run("curl --silent --fail --cacert billing/ca.crt -H \"Authorization: Bearer $(cat billing/prometheus/token)\" https://" +
			b.hosts[east] + ":7404/metrics")
		return strings.Contains(got, "usage") && !strings.Contains(got, "shop.public"), got
	})

	b.shop.trim()
	b.step("a new aggregate", func() {
		b.apply("--replace", "AS units\n", "AS units, count(*) AS events\n", "c.name,", "c.name, m.events,")
		b.columns["events"] = "m.events"
	})
	b.shop.trim()
	b.step("a corrected price", func() {
		b.apply("--replace", wrongPrice, rightPrice)
		b.columns["amount"] = rightPrice
		b.shop.change("plans", "UPDATE plans SET price = 0.06 WHERE name = 'team'")
	})
	b.shop.trim()
	b.step("a new column in the database", func() {
		b.shop.db.Query(t, "ALTER TABLE customers ADD country text")
		b.shop.change("customers", "UPDATE customers SET country = (ARRAY['NO', 'PT', 'US'])[1 + id % 3]")
		b.apply("--replace", "plan TEXT", "plan TEXT, country TEXT", "c.name,", "c.name, c.country,")
		b.columns["country"] = "c.country"
	})

	b.step("the loss of us-east, which has the connector and owns the shards", func() {
		b.shop.failOver(func() {
			b.m.crash(b.hosts[east])
			b.brokers[east].Kill()
		})
	})
	b.step("its return", func() {
		noError(t, b.brokers[east].Restart(t.Context()))
		b.x.run(fmt.Sprintf("ssh %s 'systemctl restart watershed; systemctl restart watershed-mirror'", b.hosts[east]))
		b.shop.failBack()
		b.shop.change("customers", "UPDATE customers SET plan = 'unlimited' WHERE id = 4")
	})
	b.shop.finish()
}

func TestBillingWidensTwiceOnTrimmedTopics(t *testing.T) {
	b := installBilling(t)
	b.sql = strings.ReplaceAll(b.sql, "retention = 'forever'", "retention = 'forever', parallelism = 1")
	b.apply("", rightPrice, wrongPrice)
	b.step("the beginning", func() {})
	for _, shards := range []int{2, 4} {
		b.shop.trim()
		b.step(fmt.Sprint("a rescale to ", shards, " shards"), func() {
			for _, job := range []string{"invoices", "overages"} {
				t.Log(b.x.run(fmt.Sprintf("watershed job rescale %s --parallelism %d --output table --timeout 5m", job, shards)))
			}
			for range 150 { // more customers pass their quota
				noError(t, b.shop.use(time.Now().UTC().Truncate(time.Millisecond)))
			}
		})
	}
	for _, region := range b.shop.regions() {
		last, epochs := map[string]string{}, map[string]int{}
		for _, r := range b.shop.records(region, "overages") {
			headers := map[string]string{}
			for _, h := range r.Headers {
				headers[h.Key] = string(h.Value)
			}
			row := string(r.Value) + headers["complete"]
			if last[string(r.Key)] == row {
				t.Errorf("the consumer in %s gets %s twice", region, r.Value)
			}
			last[string(r.Key)] = row
			epochs[headers["epoch"]]++
		}
		t.Logf("alerts in %s by epoch: %v", region, epochs)
		if len(epochs) < 2 {
			t.Error("no new shard has written one")
		}
	}
}

// billing is a deployment that runs the example.
type billing struct {
	t       *testing.T
	x       *terminal
	m       *machines
	hosts   map[string]string // by region
	brokers map[string]*kafka.Broker
	shop    *shop
	sql     string            // as it was last applied
	columns map[string]string // of an invoice beside its key, with their expressions over billed
}

func installBilling(t *testing.T) *billing {
	b := &billing{t: t, x: newTerminal(t, "guides/billing.md")}
	clear(b.x.left) // TestTheGuidesWithDataPrintWhatTheyShow runs the page
	b.brokers, _ = realKafkaOf(t.Context(), t, east, west)
	b.shop = openShop(t, postgres.Serve(t), b.brokers)
	b.m = newMachines(b.x)
	b.hosts = map[string]string{east: b.m.host(1), west: b.m.host(2)}
	b.columns = map[string]string{"name": "c.name", "units": "m.units", "quota": "p.quota", "amount": wrongPrice}
	example, err := os.ReadFile("../../examples/billing/billing.sql")
	noError(t, err)
	b.sql = string(example)

	b.x.run("mkdir secrets")
	b.write("secrets/ledger", b.shop.db.DSN())
	b.write("billing.yaml", fmt.Sprintf(billingDeployment, b.hosts[east], b.brokers[east].Addr(), b.hosts[west], b.brokers[west].Addr(), b.m.host(3)))
	if *billingShards > 0 {
		b.x.run(fmt.Sprintf("echo 'shards: %d' >> billing.yaml", *billingShards))
	}
	b.x.run("watershed init billing.yaml", "billing/install.sh")
	b.x.before = "source billing/env\n"
	return b
}

func (b *billing) write(name, text string) {
	noError(b.t, os.WriteFile(filepath.Join(b.x.dir, name), []byte(text), 0o600))
}

// apply edits the SQL, by pairs of an old and a new text, and applies it.
func (b *billing) apply(flags string, edits ...string) (said string) {
	b.t.Helper()
	for edit := range slices.Chunk(edits, 2) {
		if strings.Count(b.sql, edit[0]) != 1 {
			b.t.Fatalf("the example does not have %q exactly once", edit[0])
		}
		b.sql = strings.Replace(b.sql, edit[0], edit[1], 1)
	}
	b.write("billing.sql", b.sql)
	said = b.x.run("watershed job apply billing.sql --output table --timeout 5m " + flags)
	b.t.Log(said)
	return said
}

// step does something under traffic, and then compares all outputs with PostgreSQL's computation.
func (b *billing) step(name string, do func()) {
	b.t.Helper()
	b.shop.underTraffic(do)
	columns, expressions := "", ""
	for _, column := range slices.Sorted(maps.Keys(b.columns)) {
		columns += ", " + column
		expressions += ", " + b.columns[column]
	}
	const key, order = "SELECT to_char(month, 'YYYY-MM'), customer", " ORDER BY 1, 2"
	db, query := b.shop.db, key+columns+" FROM invoices"+order
	invoices := db.Query(b.t, key+expressions+billed+order)
	overages := db.Query(b.t, "SELECT concat_ws('|', to_char(month, 'YYYY-MM'), customer, quota)"+billed+"WHERE units > quota ORDER BY 1")
	for _, region := range b.shop.regions() {
		b.equals(name+": a query in "+region, invoices, func() string {
			out, _ := b.x.try(fmt.Sprintf("watershed sql %q --output csv --endpoint %s:7401 2>/dev/null | tail -n +2 | tr , '|'", query, b.hosts[region]))
			return strings.TrimSpace(out)
		})
		b.equals(name+": the alerts in "+region, overages, func() string { return b.alerts(region) })
	}
	b.equals(name+": the table", invoices, func() string { return db.Query(b.t, query) })
	b.t.Logf("after %s, %d invoices and %d alerts are right; records|events: %s", name, strings.Count(invoices, "\n")+1, strings.Count(overages, "\n")+1,
		db.Query(b.t, "SELECT count(*), count(DISTINCT id) FROM usage"))
}

func (b *billing) equals(what, want string, read func() string) {
	b.t.Helper()
	if want == "" {
		b.t.Fatalf("%s: PostgreSQL has no rows to compare with", what)
	}
	await(b.t, settleWithin, what, func() (bool, string) {
		got := read()
		if got != want {
			pause(b.t.Context(), time.Second)
		}
		return got == want, fmt.Sprintf("got\n%s\nwant\n%s", got, want)
	})
}

// alerts returns the last value of each key in a region's topic overages.
func (b *billing) alerts(region string) string {
	rows := map[string]string{}
	for _, r := range b.shop.records(region, "overages") {
		if r.Value == nil {
			delete(rows, string(r.Key))
			continue
		}
		var alert struct {
			Month           string
			Customer, Quota int
		}
		noError(b.t, json.Unmarshal(r.Value, &alert))
		rows[string(r.Key)] = fmt.Sprintf("%.7s|%d|%d", alert.Month, alert.Customer, alert.Quota)
	}
	return strings.Join(slices.Sorted(maps.Values(rows)), "\n")
}
