package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestValidatePrintsWhatEachStageKeeps(t *testing.T) {
	file := filepath.Join(t.TempDir(), "job.yaml")
	const text = `name: a
stages:
  priced:
    sources:
      - {as: o, topic: orders, format: json, time: ts, key: {id: customer}}
      - {as: c, topic: customers, format: json, envelope: upsert, table: true, key: [id]}
    join: {lookup: c}
    select: {country: c.country}
sources: [{stage: priced, key: [country], aggregates: {n: count()}}]
window: {tumbling: 1h}
retention: 1d
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	out, stderr, status := watershed(t, "job", "validate", file, "--output", "table")
	want := file + `: ok
  stage priced: joins orders and customers by lookup; keeps each record in every region, for the longest window, a join's reach, and the retention of 1d; ` +
		`and a row for each key that a table has ever had, with its versions within the retention
  stage (last): aggregates the stage before in tumbling windows; keeps at most one partial aggregate for each key, window or slice, and upstream shard
  edge from priced to (last): append-only, with event time
  replicated to other regions from topic orders: customer in keys; counts and event times
  replicated to other regions from topic customers: id in keys; country as single values; counts and event times
  any field may also reach other regions in an error message about its record, or through a topic mirror
`
	if status != 0 || string(out) != want {
		t.Errorf("status %d: %s%s", status, out, stderr)
	}
}

func TestValuesKeepTheirTypesThroughJoinsAndStages(t *testing.T) {
	const source = `topic: t, format: json, time: {field: ts, unit: ms}`
	const events = `{"ts":1000,"k":"a","p":1234567890123456.10}
{"ts":3000,"k":"a","p":0.2}
`
	for name, c := range map[string]struct{ job, input, want string }{
		"a decimal and a time in a join": {`sources: [{as: l, ` + source + `, key: [k]}, {as: r, ` + source + `, key: [k]}]
join: {between: [1s, 2s]}
select: {sum: "decimal(l.p + r.p, 2)", at: timestamp(r.ts)}`, events, `"sum":1234567890123456.30,"at":"1970-01-01T00:00:03.000Z"}`},
		"the items of a list": {`stages: {top: {sources: [{` + source + `, aggregates: {best: "bottomn(row(decimal(p, 2), timestamp(ts)), ts, 2)"}}], window: {tumbling: 1m}}}
sources: [{stage: top, explode: best, where: $rank == 2}]
select: {p: "best[0]", half: "best[0] / 2", s: "second(best[1])"}`, events, `"p":0.20,"half":0.10000000,"s":3}`},
		"a decimal of a key, and the bounds of a hopping window": {`stages: {n: {sources: [{` + source + `, key: {p: "decimal(p, 2)"}, aggregates: {n: count()}}], window: {hopping: 4s, every: 2s}}}
sources: [{stage: n, aggregates: {least: min(p), from: min(window_start)}}]
having: second(from) == 2`, events, `{"window_start":"1970-01-01T00:00:02Z","window_end":"1970-01-01T00:00:06Z","key":{},"least":0.20,"from":"1970-01-01T00:00:02.000Z"}`},
		"Debezium's digits": {`stages: {rows: {sources: [{` + source + `, table: true, envelope: debezium, key: [id]}], select: {p: p}}}
sources: [{stage: rows, aggregates: {sum: sum(p), most: max(p)}}]`, `{"op":"c","after":{"ts":1,"id":1,"p":"9.5"}}
{"op":"c","after":{"ts":2,"id":2,"p":"10.25"}}
`, `"sum":19.75,"most":10.25}`},
		"CSV without types": {`stages: {rows: {sources: [{topic: t, format: csv, time: {field: ts, unit: ms}}], select: {p: p}}}
sources: [{stage: rows, aggregates: {sum: sum(p), most: max(p)}}]`, "ts,p\n1,9\n2,10\n", `"sum":19,"most":10}`},
	} {
		dir := t.TempDir()
		file, input := filepath.Join(dir, "job.yaml"), filepath.Join(dir, "input")
		if err := errors.Join(os.WriteFile(file, []byte("name: a\n"+c.job), 0o600), os.WriteFile(input, []byte(c.input), 0o600)); err != nil {
			t.Fatal(err)
		}
		out, stderr, status := watershed(t, "run", "--job", file, "--input", "t="+input)
		if status != 0 || !strings.HasSuffix(string(out), c.want+"\n") || strings.Count(string(out), "\n") != 1 {
			t.Errorf("%s: status %d: %s%s", name, status, out, stderr)
		}
	}
}
