package matrix

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	transfers = "CREATE SOURCE transfers (lane BIGINT, payer BIGINT, payee BIGINT, amount BIGINT) WITH (topic = '" + topic + "', format = 'json');\n"
	latest    = "CREATE TABLE latest (payer BIGINT PRIMARY KEY, payee BIGINT) WITH (topic = '" + topic + "', format = 'json', envelope = 'debezium');\n"
)

// books are the subqueries that all consistent views begin with.
type books struct {
	balances map[int64]int64 // by account
	spent    map[int64]int64 // by payer
	payees   map[int64]int64 // of each payer's last transfer
}

const balances = `(SELECT account, sum(delta) AS balance FROM (
  SELECT payee AS account, amount AS delta FROM transfers UNION ALL SELECT payer, -amount FROM transfers) AS entries GROUP BY account)`

const ranks = 3

var updatingKinds = []kind{
	{name: "sums", subject: "global aggregates", family: byPayer, plain: true,
		query: "SELECT payer AS k, sum(amount) AS v, $VERSION, count(*) AS n0 FROM transfers GROUP BY payer"},

	{name: "captured", subject: "captured tables", family: captured, query: capturedSums},

	{name: "balances", subject: "consistent sums of a union", family: consistent,
		query:    "SELECT account AS k, balance AS v FROM " + balances + " AS b",
		evaluate: func(b books) map[int64]int64 { return b.balances }},

	// Only this one has a webhook when it is to be rescaled, which it must refuse.
	{name: "notified", subject: "consistent sums of a union", family: consistent, hooked: true,
		query: "SELECT account AS k, balance AS v FROM " + balances + " AS b WHERE balance < 0",
		evaluate: func(b books) map[int64]int64 {
			rows := maps.Clone(b.balances)
			maps.DeleteFunc(rows, func(_, balance int64) bool { return balance >= 0 })
			return rows
		}},

	// Row 0 is the bank's total, which is always 0.
	{name: "totals", subject: "consistent totals", family: consistent,
		query: "SELECT 0 AS k, sum(balance) AS v FROM " + balances + " AS b UNION ALL SELECT 1, sum(abs(balance)) FROM " + balances + " AS b",
		evaluate: func(b books) map[int64]int64 {
			rows := map[int64]int64{0: 0, 1: 0}
			for _, balance := range b.balances {
				rows[1] += max(balance, -balance)
			}
			return rows
		}},

	{name: "richest", subject: "consistent rankings", family: consistent,
		query: fmt.Sprintf(`SELECT place AS k, balance * 100 + account AS v FROM (
  SELECT account, balance, row_number() OVER (ORDER BY balance DESC, account) AS place FROM %s AS b) AS ranked WHERE place <= %d`, balances, ranks),
		evaluate: func(b books) map[int64]int64 {
			ranked := slices.SortedFunc(maps.Keys(b.balances), func(x, y int64) int { return cmp.Or(cmp.Compare(b.balances[y], b.balances[x]), cmp.Compare(x, y)) })
			rows := map[int64]int64{}
			for i, account := range ranked[:min(ranks, len(ranked))] {
				rows[int64(i+1)] = b.balances[account]*100 + account
			}
			return rows
		}},

	{name: "payers", subject: "lookups of aggregates", family: consistent,
		query: "SELECT l.payee AS k, sum(b.balance) AS v FROM latest AS l JOIN " + balances + " AS b ON b.account = l.payer GROUP BY l.payee",
		evaluate: func(b books) map[int64]int64 {
			rows := map[int64]int64{}
			for payer, payee := range b.payees {
				rows[payee] += b.balances[payer]
			}
			return rows
		}},

	{name: "spending", subject: "joins of events and tables", family: consistent,
		query: "SELECT l.payee AS k, sum(t.amount) AS v FROM transfers AS t JOIN latest AS l ON l.payer = t.payer GROUP BY l.payee",
		evaluate: func(b books) map[int64]int64 {
			rows := map[int64]int64{}
			for payer, payee := range b.payees {
				rows[payee] += b.spent[payer]
			}
			return rows
		}},

	// Its rows move between the shards of the last join, so the last stage gets their two halves at different moments.
	{name: "payees", subject: "lookups with moving keys", family: consistent,
		query: "SELECT payer AS k, payee FROM latest",
		then:  " JOIN (SELECT account, balance AS v FROM " + balances + " AS b) AS theirs ON theirs.account = results.payee",
		evaluate: func(b books) map[int64]int64 {
			rows := map[int64]int64{}
			for payer, payee := range b.payees {
				rows[payer] = b.balances[payee]
			}
			return rows
		}},

	{name: "unpaid", subject: "anti joins", family: consistent,
		query: "SELECT account AS k, balance AS v FROM " + balances + " AS b WHERE NOT EXISTS (SELECT 1 FROM latest AS l WHERE l.payee = b.account)",
		evaluate: func(b books) map[int64]int64 {
			rows := maps.Clone(b.balances)
			for _, payee := range b.payees {
				delete(rows, payee)
			}
			return rows
		}},
}

// withCounts returns the query of a consistent view, with a column that counts the records of each lane.
func (f file) withCounts() string {
	var counts, columns []string
	for lane := range f.lanes {
		counts = append(counts, fmt.Sprintf("count(*) FILTER (WHERE lane = %d) AS n%[1]d", lane))
		columns = append(columns, fmt.Sprint("n", lane))
	}
	return fmt.Sprintf("SELECT k, v, $VERSION, %s FROM (%s) AS results\nCROSS JOIN (SELECT %s FROM transfers) AS counts%s",
		strings.Join(columns, ", "), f.query, strings.Join(counts, ", "), f.then)
}
