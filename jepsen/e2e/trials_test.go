package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/encoding/protowire"
)

// upgradeJob is a job that runs through an upgrade.
type upgradeJob struct {
	feed  func(step int) // the first call also applies the job
	check func(step int) // waits for all that was fed so far; it may be called twice for a step
}

// trials are called before the deployment starts, and may add flags for it.
var trials = []func(*upgradeRun) upgradeJob{
	sinksTrial, repairTrial, spellingsTrial, dialectTrial, maxPastTrial, functionTrial, envelopeTrial, avroTrial, foldTrial, expiredTrial,
	elementsTrial, syntaxTrial, summaryTrial, replacedTrial, pausedTrial, stagesTrial, partsTrial, largeSetTrial, regionalTrial, nestedTrial,
	foreignTrial, startupTrial, editionTrial, inheritedTrial, reappliedTrial,
}

// applyTo creates topics of one partition in both regions, and has the old build apply a job or a pipe.
func (u *upgradeRun) applyTo(kind, file string, topics ...string) {
	u.t.Helper()
	for _, topic := range topics {
		createTopic(u.t, u.clients[east], topic, 1)
		createTopic(u.t, u.clients[west], topic, 1)
	}
	u.ok(u.old, east, kind, "apply", writeJob(u.t, file))
}

// sinksTrial has events flow without pause, so that batches are in flight whenever a node ends.
func sinksTrial(u *upgradeRun) upgradeJob {
	sinks, items := startSinks(u.t), []string{"{kafka: {topic: rows}}"}
	for _, s := range sinks {
		items, u.flags = append(items, s.item), append(u.flags, "--target", s.target)
	}
	file := strings.NewReplacer("SINKS", strings.Join(items, ", "), "max_future:", "idle_after: 1s\n    max_future:").Replace(killsJob)
	var f *eventFlow
	return upgradeJob{func(step int) {
		if step > 0 {
			return
		}
		f = newFlow(u.t, u.Regions[east].Kafka[0], 1)
		sinks["kafka"] = &checkedSink{read: f.committed}
		for _, topic := range []string{"events", "rows"} {
			createTopic(u.t, u.clients[west], topic, 1)
		}
		other, err := kgo.NewClient(kgo.SeedBrokers(u.Regions[west].Kafka...), kgo.ConsumeTopics("rows"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		noError(u.t, err)
		var reading sync.WaitGroup
		reading.Go(func() { f.consume(u.t.Context(), other) }) // it gets the rows after a takeover
		u.t.Cleanup(func() { reading.Wait(); other.Close() })
		u.applyTo("job", file)
	}, func(step int) {
		for name, s := range sinks {
			before := len(s.read())
			await(u.t, settleWithin, name+" to get more rows", func() (bool, string) { return len(s.read()) > before+30, fmt.Sprint("it had ", before) })
		}
		if step == upgradeSteps-1 {
			want := f.end(file)
			for name, s := range sinks {
				s.takenOver = true
				s.check(u.t, name, want)
			}
		}
	}}
}

// repairTrial repairs the topic of sinksTrial at each step, whichever builds send and read it.
func repairTrial(u *upgradeRun) upgradeJob {
	return upgradeJob{func(int) {}, func(int) { u.until(east, "job", "repair", "kills", "--sink", "kafka") }}
}

// regionalTrial has a job of which each region has only its own row.
func regionalTrial(u *upgradeRun) upgradeJob {
	const file = "name: apart\nscope: region\nwindow: {global: true}\n" +
		"sources: [{topic: apart, format: json, time: $timestamp, key: [at], aggregates: {n: count()}}]"
	return upgradeJob{func(step int) {
		if step == 0 {
			u.applyTo("job", file, "apart")
		}
		for _, region := range u.regions() {
			noError(u.t, u.clients[region].ProduceSync(u.t.Context(), &kgo.Record{Topic: "apart", Value: fmt.Appendf(nil, `{"at":%q}`, region)}).FirstErr())
		}
	}, func(step int) {
		for _, region := range u.regions() {
			await(u.t, settleWithin, "the regional job's row in "+region, func() (bool, string) {
				rows := string(watershed(u.t, nil, append([]string{"query", "apart", "--region", region}, u.endpoint(region)...)...).stdout)
				return strings.Count(rows, "\n") == 1 && strings.Contains(rows, fmt.Sprintf(`{"at":%q},"n":%d,`, region, step+1)), rows
			})
		}
	}}
}

// trialTime is the log timestamp of the records of comparedJob.
var trialTime = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// comparedJob is a job over the topic of its name. Whichever builds run it, its rows are those that the old build's `run` prints.
type comparedJob struct {
	name, source string // the source's fields besides topic, in flow style
	more         string // of the job file
	header       string // of a CSV file
	line         func(n int) string
	value        func(n int) []byte // if it is not the line
	flags        []string           // of run
	replaces     string             // the source of an earlier generation, if there is one
	next         string             // the key and aggregates of a second stage, if there is one
}

func (x comparedJob) trial(u *upgradeRun) upgradeJob {
	const perStep = 100
	file := fmt.Sprintf("name: %s\nsources: [{topic: %[1]s, %s}]\nwindow: {global: true}\n%s", x.name, x.source, x.more)
	if x.next != "" {
		file = fmt.Sprintf("name: %s\nstages: {first: {sources: [{topic: %[1]s, %s}], window: {global: true}}}\nsources: [{stage: first, %s}]\n%s", x.name, x.source, x.next, x.more)
	}
	lines, extension := map[string]string{}, ".jsonl"
	if x.header != "" {
		extension = ".csv"
	}
	return upgradeJob{func(step int) {
		if step == 0 && x.replaces != "" {
			u.applyTo("job", strings.Replace(file, x.source, x.replaces, 1), x.name)
			defer u.ok(u.old, east, "job", "apply", "--replace", writeJob(u.t, file))
		} else if step == 0 {
			u.applyTo("job", file, x.name)
		}
		for r, region := range u.regions() {
			var records []*kgo.Record
			for i := range perStep {
				n := 2*(step*perStep+i) + r
				record := &kgo.Record{Topic: x.name, Timestamp: trialTime, Value: []byte(x.line(n))}
				if x.value != nil {
					record.Value = x.value(n)
				}
				records, lines[region] = append(records, record), lines[region]+x.line(n)+"\n"
			}
			noError(u.t, u.clients[region].ProduceSync(u.t.Context(), records...).FirstErr())
		}
	}, func(int) {
		args := append([]string{"run", "--job", writeJob(u.t, file), "--record-time", trialTime.Format(time.RFC3339)}, x.flags...)
		for region, text := range lines {
			name := filepath.Join(u.t.TempDir(), x.name+extension)
			noError(u.t, os.WriteFile(name, []byte(x.header+text), 0o600))
			args = append(args, "--input", region+"/"+x.name+"="+name)
		}
		var said strings.Builder
		run := exec.Command(u.old, args...)
		run.Stderr = &said
		want, err := run.Output()
		if err != nil || len(want) == 0 {
			u.t.Fatalf("the old build's run of %s prints no rows: %v: %s", x.name, err, &said)
		}
		for _, region := range u.regions() {
			await(u.t, settleWithin, "the rows of "+x.name+" in "+region, func() (bool, string) {
				r := watershed(u.t, nil, append([]string{"query", x.name, "--output", "jsonl"}, u.endpoint(region)...)...)
				return revision.ReplaceAllString(string(r.stdout), "}") == string(want), fmt.Sprintf("%s%swant %s", r.stdout, r.stderr, want)
			})
		}
	}}
}

// spellingsTrial has times in several spellings.
func spellingsTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "spellings", source: "format: json, time: {field: at}, key: [who], aggregates: {events: count(), total: sum(n)}",
		line: func(n int) string {
			return fmt.Sprintf(`{"at":%q,"who":%d,"n":%d}`, []string{"2026-01-01T11:00:00Z", "2026-01-01 11:00", "2026-01-01t11:00:00z"}[n%3], n%7, n)
		}}.trial(u)
}

func dialectTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "dialect", header: "at;who;paid;price\n", source: `format: csv, csv: {separator: ";", decimal: ","}, columns: {at: text, who: int, paid: bool, price: float}, ` +
		"time: {field: at, zone: Europe/Zurich}, where: paid, key: [who], aggregates: {total: sum(price)}",
		line: func(n int) string {
			return fmt.Sprintf("2026-01-01 13:30;%d;%s;%d,5", n%7, []string{"yes", "TRUE", "0"}[n%3], n)
		}}.trial(u)
}

func maxPastTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "past", source: "format: json, time: {field: ts, unit: ms}, max_past: 1h, key: [who], aggregates: {events: count()}",
		line: func(n int) string {
			return fmt.Sprintf(`{"ts":%d,"who":%d}`, trialTime.Add(-time.Duration(n%5)*25*time.Minute).UnixMilli(), n%7)
		}}.trial(u)
}

func functionTrial(u *upgradeRun) upgradeJob {
	self, err := os.Executable()
	noError(u.t, err)
	u.flags = append(u.flags, "--processor", self)
	return comparedJob{name: "digits", source: "format: json, time: {field: ts, unit: ms}, key: [digit], aggregates: {total: sum(n)}, " +
		"process: {call: numbers.digits, version: 1, takes: {n: int}, gives: {digit: text, n: int}}",
		line:  func(n int) string { return fmt.Sprintf(`{"ts":%d,"n":%[1]d}`, n) },
		flags: []string{"--processor", self, "--once"}}.trial(u)
}

func envelopeTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "changes", source: "format: json, envelope: debezium, explode: items, time: $timestamp, key: {sku: items.sku}, " +
		"aggregates: {pieces: count(), offsets: sum($offset)}",
		line: func(n int) string {
			return fmt.Sprintf(`{"op":%q,"after":{"items":[{"sku":%d},{"sku":%d}]}}`, []string{"c", "u", "d"}[n%3], n%7, n%5)
		}}.trial(u)
}

// elementsTrial has a decimal in a text, and elements whose order is not that of their values.
func elementsTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "elements", source: "format: json, envelope: debezium, explode: items, time: $timestamp, key: [shop], " +
		"aggregates: {dearest: max(price), head: first(items), tail: last(items)}",
		line: func(n int) string {
			return fmt.Sprintf(`{"op":"c","after":{"shop":%d,"price":"%d.50","items":[9,%d,1]}}`, n%3, n, n%5)
		}}.trial(u)
}

// nestedTrial keeps objects in cells.
func nestedTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "nested", source: "format: json, columns: {items: {array: {map: int}}}, mistyped: convert, time: {of: n + 1, unit: ms}, " +
		"explode: {of: items}, key: [who], aggregates: {latest: last(list($item))}",
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"who":%d,"items":[{},{"n":"%[1]d"}]}`, n, n%7) }}.trial(u)
}

// foreignTrial reads and divides as RisingWave does.
func foreignTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "foreign", source: "format: json, read_as: {value: risingwave, types: {who: int}}, time: {field: n, unit: ms}, " +
		`key: [who], aggregates: {thirds: "sum(divide96(n, 3))"}`,
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"WHO":"%d"}`, n, n%7) }}.trial(u)
}

// startupTrial has a startup offset, and an expression that is null where it is undefined.
func startupTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "startup", source: "format: json, startup: {timestamp: 1}, time: {field: n, unit: ms}, " +
		`key: [who], aggregates: {shares: "sum(coalesce(if_defined(div(n, who)), 0))"}`,
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"who":%d}`, n, n%7) }}.trial(u)
}

// editionTrial has an edition, and reads the rows that changes remove.
func editionTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "removed", source: "format: json, envelope: debezium-before, time: $timestamp, key: [who], aggregates: {total: sum(n)}",
		more: "edition: 2027\n",
		line: func(n int) string { return fmt.Sprintf(`{"op":"u","before":{"n":%d,"who":%d},"after":{}}`, n, n%7) }}.trial(u)
}

// syntaxTrial has an alias, and a list beyond the limits of an expression.
func syntaxTrial(u *upgradeRun) upgradeJob {
	var ids []string
	for n := range 3000 {
		ids = append(ids, fmt.Sprint(3*n))
	}
	return comparedJob{name: "syntax", source: "format: json, time: {field: n, unit: ms}, key: [who], aggregates: {total: &sum sum(n), again: *sum}, " +
		"where: 'n in [" + strings.Join(ids, ", ") + "]'",
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"who":%d}`, n, n%7) }}.trial(u)
}

// summaryTrial has decimals in keys and cells, each kind of accumulator, typed columns, and functions of texts and times.
func summaryTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "summary", source: `format: json, time: {field: n, unit: ms}, columns: {price: decimal(2)}, ` +
		`key: {band: "decimal(n % 3, 1) / 4", letter: "substring(who, 0, 1)"}, aggregates: {total: sum(price), mean: avg(price), ` +
		`users: approx_distinct(who), p90: "quantile(n, 0.9)", busiest: "topk(who, 2)", best: "topn(row(who, price), price, 2)", ` +
		`even: {of: count(), where: "n % 2 == 0"}, latest: "max(timestamp(n, 'ms'))"}`, more: "nulls: sql\n",
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"who":"u%d","price":%[1]d.10}`, n, n%7) }}.trial(u)
}

// replacedTrial has a job with a start and two generations, of which the second serves.
func replacedTrial(u *upgradeRun) upgradeJob {
	const source = "format: json, time: {field: n, unit: ms}, key: [who], aggregates: "
	return comparedJob{name: "replaced", replaces: source + "{events: count()}", source: source + "{total: sum(n)}", more: "start: 1970-01-01T00:00:00.050Z\n",
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"who":%d}`, n, n%7) }}.trial(u)
}

// pausedTrial has a job that is paused. keepsItsJobs checks that it stays so.
func pausedTrial(u *upgradeRun) upgradeJob {
	return upgradeJob{func(step int) {
		if step == 0 {
			u.applyTo("job", strings.Replace(fmt.Sprintf(idleJob, "paused"), "topic: idle", "topic: paused", 1), "paused")
			u.ok(u.old, east, "job", "pause", "paused")
		}
	}, func(int) {}}
}

// reappliedTrial has a job whose name a deleted one had, so the owned log holds a delete and its purge.
func reappliedTrial(u *upgradeRun) upgradeJob {
	x := comparedJob{name: "reapplied", source: "format: json, time: {field: n, unit: ms}, key: [who], aggregates: {total: sum(n)}",
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"who":%d}`, n, n%7) }}.trial(u)
	return upgradeJob{func(step int) {
		if step == 0 {
			u.applyTo("job", strings.Replace(fmt.Sprintf(idleJob, "reapplied"), "topic: idle", "topic: earlier", 1), "earlier")
			u.ok(u.old, east, "job", "delete", "reapplied")
		}
		x.feed(step)
	}, x.check}
}

// inheritedTrial has a generation that began with the converted state of another.
func inheritedTrial(u *upgradeRun) upgradeJob {
	const source = "format: json, time: {field: n, unit: ms}, key: [who], aggregates: "
	return comparedJob{name: "inherited", replaces: source + "{mean: avg(n)}", source: source + "{total: sum(n), events: count()}",
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"who":%d}`, n, n%7) }}.trial(u)
}

// stagesTrial has records that come in both regions, and a second stage from which their keys' rows are subtracted.
func stagesTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "staged", source: "format: json, time: {field: n, unit: ms}, unique: n, key: [who], aggregates: {total: sum(n)}",
		next: "key: {odd: total % 2}, aggregates: {keys: count(), all: sum(total)}", more: "retention: forever\n",
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"who":%d}`, n/2, n/2%7) }}.trial(u)
}

// partsTrial has a set with parts, to which both regions add.
func partsTrial(u *upgradeRun) upgradeJob {
	var added []string
	return upgradeJob{func(step int) {
		if step == 0 {
			u.applyTo("table", "{name: followers, type: set, parts: 4}")
		}
		for _, region := range []string{east, west} {
			added = append(added, fmt.Sprint(region, step))
			u.ok(u.old, region, "table", "add", "followers", "k", added[len(added)-1])
		}
		slices.Sort(added)
	}, func(int) {
		for _, region := range u.regions() {
			await(u.t, settleWithin, "the set with parts in "+region, func() (bool, string) {
				r := watershed(u.t, nil, append([]string{"table", "get", "followers", "k"}, u.endpoint(region)...)...)
				return slices.Equal(strings.Fields(string(r.stdout)), added), fmt.Sprintf("%s%s", r.stdout, r.stderr)
			})
		}
	}}
}

// largeSetTrial has a distinct of some megabytes, whose members come in both regions.
func largeSetTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "visitors", source: "format: json, time: {field: n, unit: ms}, aggregates: {ids: distinct(id), events: count()}",
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"id":"%d%s"}`, n, n/3, strings.Repeat("x", 12_000)) }}.trial(u)
}

func avroTrial(u *upgradeRun) upgradeJob {
	return comparedJob{name: "avro", source: "format: avro, schema: pair.avsc, time: {field: n, unit: ms}, key: [who], aggregates: {total: sum(n)}",
		more: `schemas: {pair.avsc: '{"type":"record","name":"Pair","fields":[{"name":"n","type":"long"},{"name":"who","type":"int"}]}'}` + "\n",
		line: func(n int) string { return fmt.Sprintf(`{"n":%d,"who":%d}`, n, n%7) },
		value: func(n int) []byte { // Avro writes both as zigzag varints
			return protowire.AppendVarint(protowire.AppendVarint(nil, uint64(2*n)), uint64(2*(n%7)))
		}}.trial(u)
}

// foldTrial has a fold and a pipe. Their processor is that of functionTrial.
func foldTrial(u *upgradeRun) upgradeJob {
	m := &foldDeployment{logs: map[string][]foldEvent{east: mixedLog(east, 0), west: mixedLog(west, 1)}}
	rounds := func(steps int) int { return steps * mixRounds / upgradeSteps }
	return upgradeJob{func(step int) {
		if step == 0 {
			m.deployment, m.tr = u.deployment, u.traffic
			u.applyTo("job", fmt.Sprintf(mixesJob, "]"), "numbers", "mixed", "refused")
			u.applyTo("pipe", numbersPipe, "drawn", "undrawn")
		}
		for i := rounds(step); i < rounds(step+1); i++ {
			m.round(i, east, west)
		}
	}, func(step int) {
		m.shown(east, int64(rounds(step+1))*mixRound*20)
		if step < upgradeSteps-1 {
			return
		}
		m.oncePerEpoch()
		await(u.t, settleWithin, "the pipe to be through in both regions", func() (bool, string) {
			c, said := countsAt(u.t, "pipe", "draws", u.endpoint(east)...)
			return c.Written+c.Filtered+c.Invalid == 2*mixRounds*mixRound, said
		})
		m.piped(east, m.logs[east])
		m.piped(west, m.logs[west])
	}}
}

func expiredTrial(u *upgradeRun) upgradeJob {
	var x *expiryDeployment
	return upgradeJob{func(step int) {
		if step == 0 {
			u.applyTo("job", slowJob, "quick", "slow", "late")
			x = beginToExpire(u.t, u.dev)
		}
		x.produce("slow", 1)
	}, func(int) { x.check() }}
}
