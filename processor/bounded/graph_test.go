package bounded

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// inGraphs spells out the sources of the jobs below.
var inGraphs = strings.NewReplacer(
	"ORDERS", "topic: orders, format: json, time: {field: t, unit: s}",
	"PAYMENTS", "topic: payments, format: json, time: {field: t, unit: s}",
	"CUSTOMERS", "topic: customers, format: json, time: {field: t, unit: s}, table: true, envelope: upsert, key: [id]",
	"COUNTRIES", "topic: countries, format: json, time: {field: t, unit: s}, table: true, envelope: upsert, key: [id]",
)

var shop = map[string]string{
	"orders": `{"t":1,"id":1,"customer":1,"amount":10}
{"t":2,"id":2,"customer":2,"amount":20}
{"t":8,"id":3,"customer":1,"amount":30}
{"t":12,"id":4,"customer":3,"amount":40}`,
	"payments": `{"t":4,"order":1,"customer":1,"paid":10}
{"t":11,"order":3,"customer":1,"paid":25}
{"t":19,"order":2,"customer":2,"paid":20}`,
	"customers": `{"t":0,"id":1,"country":"ch"}
{"t":0,"id":2,"country":"ch"}
{"t":3,"id":1,"country":"fr"}`,
	"countries": `{"t":0,"id":"ch","name":"Swiss"}
{"t":0,"id":"fr","name":"Gaul"}
{"t":9,"id":"fr","name":"France"}`,
}

// expectOfShop runs a job in memory, in small batches and through files.
func expectOfShop(t *testing.T, file, want string) {
	t.Helper()
	j := parse(t, "name: graph\n"+inGraphs.Replace(file))
	var files []string
	for _, in := range j.Sources() {
		if !slices.Contains(files, in.Topic) {
			files = append(files, in.Topic, shop[in.Topic])
		}
	}
	for i, change := range []func(*Config){
		func(*Config) {},
		func(cfg *Config) { cfg.FlushRecords, cfg.AnyOrder, cfg.Shard = 1, true, plainShard{NewMemory()} },
		func(cfg *Config) { cfg.Memory, cfg.SpillBytes, cfg.TempDir = 8<<30, 1, t.TempDir() },
	} {
		cfg := configOver(t, j, files...)
		change(&cfg)
		if got := strings.Join(slices.Sorted(strings.SplitSeq(valuesOf(t, cfg), "\n")), " "); got != want {
			t.Errorf("way %d gives\n%s, want\n%s", i, got, want)
		}
	}
}

func TestGraphsGiveTheirRows(t *testing.T) {
	for _, c := range []struct{ name, file, want string }{
		{"two lookups, each as of the order", `
stages:
  a: {sources: [{as: o, ORDERS, key: {id: customer}}, {as: c, CUSTOMERS}], join: {type: left, lookup: c}, select: {order: o.id, country: c.country}}
sources: [{as: a, stage: a, key: {id: country}}, {as: n, COUNTRIES}]
join: {type: left, lookup: n}
select: {order: a.order, name: n.name}`, `["ch"][1,"Swiss"] ["ch"][2,"Swiss"] ["fr"][3,"Gaul"] [null][4,null]`},
		{"a foreign key, and a stream", `
stages:
  c: {sources: [{CUSTOMERS}], select: {country: country}}
  n: {sources: [{as: c, stage: c, key: {id: country}}, {as: n, COUNTRIES}], join: {}, select: {customer: c.id, name: n.name}}
  o: {sources: [{as: o, ORDERS, key: [customer]}, {as: n, stage: n, key: [customer]}], join: {}, select: {name: n.name, amount: o.amount, id: o.id}}
sources: [{stage: o, key: [name], aggregates: {sum: sum(amount), ids: "collect(id, 5)"}}]`, `["France"][40,[1,3]] ["Swiss"][20,[2]]`},
		{"aggregates meet in their windows", `
stages:
  o: {sources: [{ORDERS, key: [customer], aggregates: {due: sum(amount)}}], window: {tumbling: 10s}}
  p: {sources: [{PAYMENTS, key: [customer], unique: order, aggregates: {paid: sum(paid), n: count()}}], window: {tumbling: 10s}}
sources: [{as: o, stage: o, key: [customer]}, {as: p, stage: p, key: [customer]}]
join: {type: full}
select: {due: o.due, paid: p.paid}`, `[1][40,10] [1][null,25] [2][20,null] [2][null,20] [3][40,null]`},
		{"a hopping stage that is read twice", `
stages:
  o: {sources: [{ORDERS, key: [customer], aggregates: {due: sum(amount)}}], window: {hopping: 20s, every: 10s}}
  m: {sources: [{stage: o, aggregates: {most: max(due)}}]}
sources: [{as: o, stage: o}, {as: m, stage: m}]
join: {on: o.due == m.most}
select: {end: second(o.window_end), customer: o.customer}`, `[][10,1] [][20,1] [][20,3] [][30,3]`},
		{"a lookup after an interval goes by the first record", `
stages:
  paid: {sources: [{as: o, ORDERS, key: [id]}, {as: p, PAYMENTS, key: {id: order}}], join: {between: [0s, 5s]}, select: {customer: o.customer}}
sources: [{as: p, stage: paid, key: {id: customer}}, {as: c, CUSTOMERS}]
join: {lookup: c}
select: {order: p.id, country: c.country}`, `[1][1,"ch"] [1][3,"fr"]`},
		{"an interval after a lookup", `
stages:
  a: {sources: [{as: o, ORDERS, key: {id: customer}}, {as: c, CUSTOMERS}], join: {lookup: c}, select: {order: o.id, country: c.country}}
sources: [{as: a, stage: a, key: [order]}, {as: p, PAYMENTS, key: [order]}]
join: {type: full, between: [0s, 3s]}
select: {country: a.country, paid: p.paid}`, `[1]["ch",10] [2]["ch",null] [2][null,20] [3]["fr",25]`},
		{"a union of topics", `
stages:
  all: {sources: [{ORDERS, key: [customer], select: {x: amount}}, {PAYMENTS, key: [customer], select: {x: -paid}}]}
sources: [{stage: all, key: [customer], aggregates: {moves: "collect(x, 5)"}}]
window: {global: true}`, `[1][[10,-10,30,-25]] [2][[20,-20]] [3][[40]]`},
		{"a union keeps equal rows", `
stages:
  c: {sources: [{CUSTOMERS}], select: {country: country}}
sources: [{stage: c}, {stage: c, where: id == 1}]
select: {country: country}`, `[]["ch"] []["fr"] []["fr"]`},
		{"aggregates of two stages", `
stages:
  c: {sources: [{CUSTOMERS}], select: {country: country}}
  o: {sources: [{ORDERS}], select: {id: customer}}
sources: [{stage: c, key: [id], aggregates: {known: count()}}, {stage: o, key: [id], aggregates: {orders: count()}}]`, `[1][1,2] [2][1,1] [3][0,1]`},
		{"each stage begins as its readers need", `
start: 1970-01-01T00:00:10Z
stages:
  o: {sources: [{ORDERS}], select: {order: id}}
sources: [{as: o, stage: o, key: [order]}, {as: p, PAYMENTS, key: [order]}]
join: {between: [0s, 5s]}
select: {paid: p.paid}`, `[3][25]`},
	} {
		t.Run(c.name, func(t *testing.T) { expectOfShop(t, c.file, c.want) })
	}
}

func TestTwentyJoinsInARow(t *testing.T) {
	file := "stages:\n  s0: {sources: [{ORDERS, key: {id: customer}}], select: {n: amount}}\n"
	for i := range 20 {
		file += fmt.Sprintf("  s%d: {sources: [{as: a, stage: s%d, key: [id]}, {as: c, CUSTOMERS}], join: {lookup: c}, select: {n: a.n + c.id}}\n", i+1, i)
	}
	expectOfShop(t, file+"sources: [{stage: s20}]\nselect: {n: n}", `[][30] [][50] [][60]`)
}

// Each stage doubles the ways through the graph, so nothing may follow them one by one.
func TestSixtyStagesThatEachReadTheLastOneTwice(t *testing.T) {
	file := "start: 1970-01-01T00:00:00Z\nstages:\n  s0: {sources: [{CUSTOMERS}], select: {n: id}}\n"
	for i := range 60 {
		file += fmt.Sprintf("  s%d: {sources: [{as: a, stage: s%d, key: [id]}, {as: b, stage: s%[2]d, key: [id]}], join: {}, select: {n: a.n + b.id}}\n", i+1, i)
	}
	expectOfShop(t, file+"sources: [{stage: s60, aggregates: {n: last(n)}}]", `[][61]`)
}

func TestAFedKeyWithManyPagesHasEachRowOnce(t *testing.T) {
	j := parse(t, inGraphs.Replace(`name: pages
stages:
  o: {sources: [{ORDERS}], select: {id: customer}}
  j: {sources: [{as: o, stage: o, key: [id]}, {as: c, CUSTOMERS}], join: {}, select: {}}
sources: [{stage: j, aggregates: {n: count()}}]`))
	if got := valuesOf(t, configOver(t, j, "orders", strings.Repeat(`{"t":1,"customer":1}`+"\n", 2500), "customers", shop["customers"])); got != "[][2500]" {
		t.Errorf("it counts %s", got)
	}
}

func TestALateRecordOfAUnionCountsInItsOwnWindowOrInNone(t *testing.T) {
	j := parse(t, inGraphs.Replace(`name: late
stages: {all: {sources: [{ORDERS}, {PAYMENTS}], select: {t: t}}}
sources: [{stage: all, aggregates: {times: "collect(t, 9)"}}]
window: {tumbling: 10s}`))
	got := valuesOf(t, configOver(t, j, "orders", strings.ReplaceAll(`{"t":8} {"t":2} {"t":15} {"t":3}`, " ", "\n"), "payments", `{"t":4}`))
	if !strings.HasPrefix(got, "[][[2,4,8]]\n[][[15]]\n1 late") {
		t.Errorf("it gives\n%s", got)
	}
}
