package stages

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/nexmark"
)

type order struct {
	ID      int   `json:"id"`
	TS      int64 `json:"ts"`
	Account int   `json:"account"` // negative in the records that end a topic
	Amount  int   `json:"amount"`
	Product int   `json:"product"`
}

type account struct {
	ID      int `json:"id"`
	Branch  int `json:"branch"`
	Balance int `json:"balance"`
}

// change is Debezium's envelope.
type change struct {
	Op     string         `json:"op"`
	TS     int64          `json:"ts_ms"`
	Before map[string]int `json:"before"`
	After  *account       `json:"after"`
}

// deletion has only the key, as PostgreSQL sends it by default.
func deletion(id int, at int64) change {
	return change{Op: "d", TS: at, Before: map[string]int{"id": id}}
}

func (c change) id() int {
	if c.After != nil {
		return c.After.ID
	}
	return c.Before["id"]
}

// model has each order once, and the changes in the order of their times.
type model struct {
	orders  map[int]order
	changes []change
	copies  []order // all that were written
	// Only Star has these: the labels of branches and of products.
	cities, kinds dimension
}

func newModel(orders, changes []stream.Record) (*model, error) {
	m := &model{orders: map[int]order{}, changes: make([]change, len(changes))}
	for _, r := range orders {
		var o order
		if err := json.Unmarshal(r.Value, &o); err != nil {
			return nil, err
		}
		if o.Account >= 0 {
			m.orders[o.ID] = o
			m.copies = append(m.copies, o)
		}
	}
	for i, r := range changes {
		if err := json.Unmarshal(r.Value, &m.changes[i]); err != nil {
			return nil, err
		}
	}
	written := m.changes
	m.changes = nil
	for _, e := range stream.Effects(changes, func(i int) (int, int64) { return written[i].id(), written[i].TS }) {
		c := written[e.Record]
		c.TS = e.Time
		m.changes = append(m.changes, c)
	}
	return m, nil
}

// asOf returns an account at a time, or nil.
func (m *model) asOf(id int, at int64) (a *account) {
	for _, c := range m.changes {
		if c.TS <= at && c.id() == id {
			a = c.After
		}
	}
	return a
}

// window is the length of the jobs' windows, in ms.
const window = 2000

func endOf(o order) int64 { return (o.TS/window + 1) * window }

// The sources, without their keys, and what keeps every order from being late.
const (
	orderSource   = `topic: ORDERS, format: json, time: {field: ts, unit: ms}, idle_after: 5s, where: "account >= 0", unique: id`
	accountSource = `topic: ACCOUNTS, format: json, table: true, envelope: debezium, time: {field: $envelope.ts_ms, unit: ms}, key: [id]`
	patient       = "\nallowed_lateness: 1h\nretention: 1d"
)

type job struct {
	name, file   string
	key, columns []string
	rows         func(m *model, add func(values ...any))
}

var jobs = []job{
	{"branches", `
stages:
  accounts: {sources: [{` + accountSource + `}], select: {branch: branch, balance: balance}}
sources: [{stage: accounts, key: [branch], aggregates: {n: count(), total: sum(balance)}}]`,
		[]string{"branch"}, []string{"branch", "n", "total"}, (*model).branches},
	{"leaders", `
stages:
  totals: {sources: [{` + orderSource + `, key: [account], aggregates: {total: sum(amount)}}], window: {tumbling: 2s}}
  ranked: {sources: [{stage: totals, aggregates: {best: "topn(row(account, total), row(total, account), 3)"}}]}
sources: [{stage: ranked, explode: best}]
select: {rank: $rank, account: "best[0]", total: "best[1]"}` + patient,
		[]string{"row"}, []string{"window_end", "rank", "account", "total"}, (*model).leaders},
	{"enriched", `
stages:
  found:
    sources: [{as: o, ` + orderSource + `, key: {id: account}}, {as: a, ` + accountSource + `}]
    join: {type: left, lookup: a}
    select: {branch: a.branch, amount: o.amount}
sources: [{stage: found, key: [branch], aggregates: {n: count(), most: max(amount)}}]
window: {tumbling: 2s}` + patient,
		[]string{"branch"}, []string{"window_end", "branch", "n", "most"}, (*model).enriched},
}

// windowed reports whether the job has windows. Their end is its first column then.
func (j job) windowed() bool { return j.columns[0] == "window_end" }

// answer returns the rows that a job must end with.
func (j job) answer(m *model) nexmark.Answer {
	a := nexmark.Answer{Columns: j.columns, NoMarkers: true}
	j.rows(m, func(values ...any) {
		line := ""
		for _, v := range values {
			line += fmt.Sprint(v, "|")
		}
		a.Rows = append(a.Rows, line)
	})
	slices.Sort(a.Rows)
	return a
}

func (m *model) branches(add func(...any)) {
	count, total := map[int]int{}, map[int]int{}
	for id := range accounts {
		if a := m.asOf(id, atLast); a != nil {
			count[a.Branch]++
			total[a.Branch] += a.Balance
		}
	}
	for branch, n := range count {
		add(branch, n, total[branch])
	}
}

func (m *model) leaders(add func(...any)) {
	totals := map[int64]map[int]int{}
	for _, o := range m.orders {
		if totals[endOf(o)] == nil {
			totals[endOf(o)] = map[int]int{}
		}
		totals[endOf(o)][o.Account] += o.Amount
	}
	for end, total := range totals {
		best := slices.SortedFunc(maps.Keys(total), func(a, b int) int { return cmp.Or(total[b]-total[a], b-a) })
		for i, id := range best[:min(3, len(best))] {
			add(end, i+1, id, total[id])
		}
	}
}

func (m *model) enriched(add func(...any)) {
	type row struct {
		end    int64
		branch any
	}
	amounts := map[row][]int{}
	for _, o := range m.orders {
		r := row{endOf(o), null}
		if a := m.asOf(o.Account, o.TS); a != nil {
			r.branch = a.Branch
		}
		amounts[r] = append(amounts[r], o.Amount)
	}
	for r, all := range amounts {
		add(r.end, r.branch, len(all), slices.Max(all))
	}
}
