package stages

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// labelled is a row of a dimension: a branch with its city, or a product with its kind.
type labelled struct {
	ID    int `json:"id"`
	Label int `json:"label"`
}

// labelChange is Debezium's envelope around it.
type labelChange struct {
	Op     string    `json:"op"`
	TS     int64     `json:"ts_ms"`
	Before *labelled `json:"before"`
	After  *labelled `json:"after"`
}

func (c labelChange) id() int { return cmp.Or(c.After, c.Before).ID }

// dimension has the changes of a table, in the order of their times.
type dimension []labelChange

func (d *dimension) read(records []stream.Record) error {
	written := make([]labelChange, len(records))
	for i, r := range records {
		if err := json.Unmarshal(r.Value, &written[i]); err != nil {
			return err
		}
	}
	for _, e := range stream.Effects(records, func(i int) (int, int64) { return written[i].id(), written[i].TS }) {
		c := written[e.Record]
		c.TS = e.Time
		*d = append(*d, c)
	}
	return nil
}

// null is how a row prints a value that is missing.
const null = "null"

// atLast is later than all changes.
const atLast = 1 << 62

// asOf returns the label of a row at a time, or null.
func (d dimension) asOf(id int, at int64) any {
	for _, c := range slices.Backward(d) {
		switch {
		case c.TS > at || c.id() != id:
		case c.After == nil:
			return null
		default:
			return c.After.Label
		}
	}
	return null
}

var (
	branchSource  = strings.Replace(accountSource, "ACCOUNTS", branchesTopic, 1)
	productSource = strings.Replace(accountSource, "ACCOUNTS", productsTopic, 1)
	// copySource counts every copy of an order. Such records are kept in bundles.
	copySource = strings.TrimSuffix(orderSource, ", unique: id")
)

const salesByLabels = `
sources: [{stage: sales, key: [city, kind], aggregates: {n: count(), total: sum(amount), most: max(amount)}}]`

var starJobs = []job{
	{"revenue", `
stages:
  accounts: {sources: [{` + accountSource + `}], select: {branch: branch}}
  placed:
    sources: [{as: a, stage: accounts, key: {id: branch}}, {as: b, ` + branchSource + `}]
    join: {type: left}
    select: {account: a.id, city: b.label}
  sorted:
    sources: [{as: o, ` + copySource + `, key: {id: product}}, {as: p, ` + productSource + `}]
    join: {type: inner}
    select: {account: o.account, amount: o.amount, kind: p.label}
  sales:
    sources: [{as: o, stage: sorted, key: [account]}, {as: a, stage: placed, key: [account]}]
    join: {type: inner}
    select: {city: a.city, kind: o.kind, amount: o.amount}` + salesByLabels + `
retention: forever`,
		[]string{"city", "kind"}, []string{"city", "kind", "n", "total", "most"}, (*model).revenue},
	{"booked", `
stages:
  found:
    sources: [{as: o, ` + copySource + `, key: {id: account}}, {as: a, ` + accountSource + `}]
    join: {lookup: a}
    select: {branch: a.branch, product: o.product, amount: o.amount}
  placed:
    sources: [{as: o, stage: found, key: {id: branch}}, {as: b, ` + branchSource + `}]
    join: {type: left, lookup: b}
    select: {city: b.label, product: o.product, amount: o.amount}
  sales:
    sources: [{as: o, stage: placed, key: {id: product}}, {as: p, ` + productSource + `}]
    join: {lookup: p}
    select: {city: o.city, kind: p.label, amount: o.amount}` + salesByLabels + `
window: {tumbling: 2s}` + patient,
		[]string{"city", "kind"}, []string{"window_end", "city", "kind", "n", "total", "most"}, (*model).booked},
	{"orphans", `
stages:
  accounts: {sources: [{` + accountSource + `}], select: {branch: branch, balance: balance}}
sources: [{as: a, stage: accounts, key: {id: branch}}, {as: b, ` + branchSource + `}]
join: {type: anti}
select: {account: a.id, balance: a.balance}`,
		[]string{"id", "row"}, []string{"id", "account", "balance"}, (*model).orphans},
	{"statements", `
sources: [{` + orderSource + `, key: [product]}]
over:
  order: id
  values: {before: lag(amount), total: sum(amount), most: {of: max(amount), range: [-2s, 0s]}}
select: {id: id, before: before, total: total, most: most}
retention: forever`,
		[]string{"product", "row"}, []string{"product", "id", "before", "total", "most"}, (*model).statements},
}

// revenue goes by the tables as they are in the end.
func (m *model) revenue(add func(...any)) {
	m.sales(func(order) (at, end int64) { return atLast, 0 }, func(values ...any) { add(values[1:]...) })
}

// booked goes by the tables as they were at each order's time.
func (m *model) booked(add func(...any)) {
	m.sales(func(o order) (at, end int64) { return o.TS, endOf(o) }, add)
}

// sales sums the copies of orders by window, city and kind. An order needs its account and its product, and may lack a city.
func (m *model) sales(times func(order) (at, end int64), add func(...any)) {
	type row struct {
		end        int64
		city, kind any
	}
	type sum struct{ n, total, most int }
	sums := map[row]sum{}
	for _, o := range m.copies {
		at, end := times(o)
		if a, kind := m.asOf(o.Account, at), m.kinds.asOf(o.Product, at); a != nil && kind != null {
			r := row{end, m.cities.asOf(a.Branch, at), kind}
			sums[r] = sum{sums[r].n + 1, sums[r].total + o.Amount, max(sums[r].most, o.Amount)}
		}
	}
	for r, s := range sums {
		add(r.end, r.city, r.kind, s.n, s.total, s.most)
	}
}

// orphans are the accounts whose branch does not exist.
func (m *model) orphans(add func(...any)) {
	for id := range accounts {
		if a := m.asOf(id, atLast); a != nil && m.cities.asOf(a.Branch, atLast) == null {
			add(a.Branch, id, a.Balance)
		}
	}
}

// statements give each order those of its product up to it.
func (m *model) statements(add func(...any)) {
	byProduct := map[int][]order{}
	for _, o := range slices.SortedFunc(maps.Values(m.orders), func(a, b order) int { return cmp.Or(cmp.Compare(a.TS, b.TS), a.ID-b.ID) }) {
		byProduct[o.Product] = append(byProduct[o.Product], o)
	}
	for product, orders := range byProduct {
		before, total := any(null), 0
		for i, o := range orders {
			total += o.Amount
			most := 0
			for _, other := range orders[:i+1] {
				if o.TS-window <= other.TS {
					most = max(most, other.Amount)
				}
			}
			add(product, o.ID, before, total, most)
			before = o.Amount
		}
	}
}
