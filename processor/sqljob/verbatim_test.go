package sqljob

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

const accountsAndCustomers = `
CREATE TABLE accounts (id BIGINT PRIMARY KEY, customer BIGINT, n INT, d DECIMAL(10,2), f DOUBLE PRECISION, s TEXT)
  WITH (topic = 'a', format = 'json', envelope = 'upsert');
CREATE TABLE customers (id BIGINT PRIMARY KEY, n INT) WITH (topic = 'c', format = 'json', envelope = 'upsert');`

func TestOnlyAValueThatAViewShowsAsItIsProvesThatItsRowHasChanged(t *testing.T) {
	decimal := func(text string) crdt.Value {
		v, _ := crdt.ParseDecimal(text)
		return v
	}
	changes := map[string][2]crdt.Value{
		"customer": {crdt.Int(1), crdt.Int(2)},
		"n":        {crdt.Int(1), crdt.Int(2)},
		"d":        {decimal("1.01"), decimal("1.02")},
		"f":        {crdt.Float(1.01), crdt.Float(1.02)},
		"s":        {crdt.Text("a"), crdt.Text("A")},
	}
	for items, want := range map[string][]string{
		"a.n, a.d, a.f, a.s, c.n AS m": {"d", "f", "n", "s"},
		"a.n":                          {"n"},
		"c.n, a.n % 2 AS odd, upper(a.s) AS s, CAST(a.d AS DECIMAL(10,1)) AS d, CAST(a.f AS INT) AS f": nil,
	} {
		last := deployed(t, accountsAndCustomers+"CREATE MATERIALIZED VIEW v (PRIMARY KEY (id)) AS SELECT a.id, "+items+
			" FROM accounts a JOIN customers c ON c.id = a.customer").Last()
		var got []string
		for _, v := range last.VerbatimOfDriver() {
			name := last.Virtual.Driver.Body.Columns()[v.Place].Name
			if change := changes[name]; v.Differs(change[0], change[1]) && !v.Differs(change[0], change[0]) {
				got = append(got, name)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: a change of %q proves it, want %q", items, got, want)
		}
	}
}

func TestOnlyAnAggregateThatAViewShowsAsItIsProvesThatItsRowHasChanged(t *testing.T) {
	last := deployed(t, `CREATE SOURCE s (k INT, v INT) WITH (topic = 's', format = 'json');
CREATE MATERIALIZED VIEW v AS SELECT k, max(v) AS most, sum(v) / 10 AS tens, count(*) AS n FROM s GROUP BY k HAVING min(v) > 0`).Last()
	all := lists.Map(last.Aggregation().Aggregates, func(a plan.Aggregate) crdt.Op { return a.Op })
	got := lists.Map(last.VerbatimAggregates(), func(column int) crdt.Op { return all[column] })
	if want := []crdt.Op{crdt.OpMax, crdt.OpRecords}; !slices.Equal(got, want) {
		t.Errorf("they are %v of %v, want %v", got, all, want)
	}
}
