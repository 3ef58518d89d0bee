package residency

import "strings"

// A side is a topic of marked orders with its jobs. Its name is also the label of its marks.
type side string

// The jobs of home are regional. Those of control are the same, but global, and must be found out.
const (
	home    side = "home"
	control side = "control"
)

// quoted is the label of marks in invalid records. Only messages for people have them.
func (s side) quoted() string { return string(s) + "quoted" }

func (s side) name(of string) string { return string(s) + "-" + of }

// file returns a job or a pipe of the side.
func (s side) file(name, body string) string {
	file := "name: " + s.name(name) + strings.ReplaceAll(body, "SIDE", string(s))
	if s == home {
		file += "scope: region\n"
	}
	return file
}

// The first value of each job's rows adds up to a number that the records give: see workload.Check.
const (
	orders = `topic: SIDE-orders, format: json, time: {field: ts, unit: ms}, idle_after: 2s, where: 'country != ""'`

	// sales has no mark in its rows, but in its cells.
	sales = `
sources: [{` + orders + `, key: [country], aggregates: {n: count(), customers: distinct(customer)}}]
window: {tumbling: 2s}
allowed_lateness: 30m
retention: 1h
emit: {sinks: [{kafka: {topic: SIDE-sales}}]}
side_outputs: {invalid: {topic: SIDE-invalid}}
`
	// customers has marks in its keys, in its sink, and in warnings about an expression that fails.
	customers = `
sources: [{` + orders + `, key: [customer], aggregates: {n: count()}}]
window: {global: true, every: 1s}
derive: {number: int(customer)}
emit: {sinks: [{kafka: {topic: SIDE-customers}}]}
`
	reach = `
stages:
  each:
    sources: [{` + orders + `, key: [country, customer], aggregates: {orders: count()}}]
    window: {global: true}
sources: [{stage: each, key: [country], aggregates: {n: sum(orders), customers: count()}}]
emit: {sinks: [{kafka: {topic: SIDE-reach}}]}
`
	pipe = `
from: {topic: SIDE-orders, format: json}
select: {customer: customer, ts: int(ts)}
to: {topic: SIDE-piped}
`
)

var topics = []string{"orders", "sales", "invalid", "customers", "reach", "piped"}

// totals returns the global job that adds up the rows in a regional job's sinks.
func totals(of string) string {
	return "name: all-" + of + `
stages:
  parts:
    sources: [{topic: ` + of + `, format: json, table: true, envelope: regional-rows}]
    select: {country: key.country, n: n}
sources: [{stage: parts, key: [country], aggregates: {n: sum(n)}}]
`
}
