package job

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

const bestCountries = `name: best-countries
stages:
  priced:
    sources:
      - {as: o, topic: orders, format: json, time: ts, unique: order_id, key: {id: customer}}
      - {as: c, topic: shop.customers, format: json, envelope: debezium, table: true,
         time: {field: $envelope.source.ts_ms, unit: ms}, key: [id]}
    join: {type: left, lookup: c}
    select: {country: c.country, amount: "decimal(o.amount, 2)"}
  totals:
    sources:
      - stage: priced
        key: [country]
        aggregates:
          total: sum(amount)
          large: {of: count(), where: "amount > 100"}
    window: {tumbling: 1h}
  ranked:
    sources: [{stage: totals, key: [], aggregates: {best: "topn(row(country, total), total, 3)"}}]
sources: [{stage: ranked, explode: best}]
select: {rank: $rank, country: "best[0]", total: "best[1]"}
retention: 1d
`

const twoStages = `name: two
stages:
  counts:
    sources: [{topic: bids, format: json, time: ts, key: [auction], aggregates: {n: count()}}]
    window: {hopping: 10s, every: 2s}
sources: [{stage: counts, aggregates: {most: max(n)}}]
`

const intervalJoin = `name: clicks
sources:
  - {as: i, topic: shown, format: json, time: ts, key: [ad]}
  - {as: c, topic: clicked, format: json, time: ts, key: [ad]}
join: {between: [-5s, 1h], on: "i.user == c.user"}
select: {user: i.user, at: "timestamp(c.ts)"}
retention: 2h
`

const loneSelect = `name: big
sources: [{topic: bids, format: json, time: ts, where: "price > 9"}]
select: {price: "decimal(price, 2)"}
`

const loneTable = `name: accounts
sources: [{topic: accounts, format: json, table: true, envelope: upsert, key: [id]}]
select: {balance: balance}
`

const uniqueCount = `name: once
sources: [{topic: bids, format: json, time: ts, unique: id, key: [auction], aggregates: {n: count()}}]
window: {tumbling: 1m}
retention: 1h
`

var stagedFiles = []string{bestCountries, twoStages, intervalJoin, loneSelect, loneTable, uniqueCount,
	strings.Replace(intervalJoin, "{between: [-5s, 1h], on", "{type: full, on", 1) + "window: {tumbling: 1d, zone: Europe/Zurich}\n",
	strings.Replace(loneTable, "upsert, key: [id]", "rows, copy: kept", 1),
	twoStages + "window: {global: true}\nretention: forever\n"}

// outline says what a stage's rows are like.
func outline(s *plan.Stage) string {
	column := func(c plan.RowColumn) string {
		if c.Type == plan.RowDecimal {
			return fmt.Sprintf("%s:decimal(%d)", c.Name, c.Scale)
		}
		return c.Name + ":" + c.Type.String()
	}
	return fmt.Sprint(s.Window.Kind, " ", s.Window.Size, " ", lists.Map(s.KeyColumns(), column), lists.Map(s.ValueColumns(), column))
}

func TestWindowsAndTypesCarryFromStageToStage(t *testing.T) {
	for file, want := range map[string][]string{
		bestCountries: {"tumbling 1000 [id:any row:text] [country:any amount:decimal(2)]", "tumbling 3600000 [country:any] [total:decimal(2) large:int]",
			"tumbling 3600000 [] [best:list]", "tumbling 3600000 [row:text] [rank:int country:any total:decimal(2)]"},
		twoStages:    {"hopping 10000 [auction:any] [n:int]", "tumbling 2000 [] [most:int]"},
		intervalJoin: {"hopping 3842000 [ad:any row:text] [user:any at:time]", "tumbling 226000 [ad:any row:text] [user:any at:time]"},
		loneSelect:   {"tumbling 1000 [row:text] [price:decimal(2)]"},
		loneTable:    {"global 0 [id:any row:text] [balance:any]"},
	} {
		j := mustParse(t, file)
		if got := lists.Map(j.Stages, outline); !reflect.DeepEqual(got, want) {
			t.Errorf("%s has the stages\n%q, want\n%q", j.Name, got, want)
		}
	}
}

func TestEveryStageHasWhatBelongsToTheWholeJob(t *testing.T) {
	j := mustParse(t, bestCountries+"allowed_lateness: 1m\nemit: {from: owner, sinks: [{kafka: {topic: out}}]}\n")
	for i, s := range j.Stages {
		if s.Plan != j || s.Plan.Retention != keyspace.Day || s.Cells().Lateness != 60_000 || len(s.Plan.Emit.Sinks) != 1 || s.Number != i {
			t.Errorf("stage %d is %+v", i, s)
		}
	}
}

func TestAStagedFileIsReadAgainWithExactlyItsPins(t *testing.T) {
	for _, file := range stagedFiles {
		j := mustParse(t, file)
		again, err := Load("job.yaml", j.File, PinsOf(j))
		if err != nil || again.Meaning() != j.Meaning() || !reflect.DeepEqual(PinsOf(again), PinsOf(j)) {
			t.Errorf("%s\nwith %v: %v", file, PinsOf(j), err)
		}
	}
}

func TestAJoinKeepsEachFieldThatItNamesOnce(t *testing.T) {
	b := mustParse(t, intervalJoin).First().Body.(*plan.Select)
	if got := fmt.Sprint(b.Kept); got != "[[user] [user ts ts]]" { // the time as it is written, and in ms
		t.Errorf("it keeps %s", got)
	}
	if slot, _ := b.Join.Values[0].Bare(); slot != 0 {
		t.Errorf("i.user has the slot %d", slot)
	}
}

func TestAnIntervalJoinKeepsARecordUntilItsLastPartnerCanCome(t *testing.T) {
	for _, between := range []string{"[0s, 0s]", "[-5s, 1h]", "[2s, 7s]", "[-9s, -1s]", "[0s, 10s], every: 3s"} {
		first := mustParse(t, strings.Replace(intervalJoin, "[-5s, 1h]", between, 1)).First()
		w, reach := first.Window, first.Join().Reach()
		for _, at := range []int64{0, 1, w.Every - 1} {
			if slot, _, _ := w.Place(at, crdt.MinTime, 0); slot <= at+reach || slot > at+reach+2*w.Every {
				t.Errorf("%s: a record at %d is kept until %d", between, at, slot)
			}
		}
	}
}

func TestOnlyAChangeOfTheLastStageCanKeepCells(t *testing.T) {
	before := mustParse(t, twoStages)
	for _, c := range []struct {
		old, with, meaning, inPlace string
		keeps                       bool
	}{
		{"    window:", "    having: n > 1\n    window:", "[stages[0].having]", "[]", false},
		{"\nsources:", "\nhaving: most > 1\nsources:", "[having]", "[]", true},
		{"hopping: 10s", "hopping: 20s", "[stages[0].window]", "[]", false},
		{"\nsources:", "\nwindow: {tumbling: 2s}\nsources:", "[window.inherited]", "[]", false},
		{"counts", "bids", "[]", "[stages[0].name]", false},
	} {
		after := mustParse(t, strings.ReplaceAll(twoStages, c.old, c.with))
		meaning, inPlace := before.Diff(after)
		if fmt.Sprint(meaning) != c.meaning || fmt.Sprint(inPlace) != c.inPlace || slices.ContainsFunc(meaning, plan.KeepsCells) != c.keeps ||
			(before.Meaning() == after.Meaning()) != (meaning == nil) {
			t.Errorf("%q changes %v, and in place %v", c.with, meaning, inPlace)
		}
	}
}

func TestWhatAJoinOrATableSaysIsPartOfTheMeaning(t *testing.T) {
	for _, c := range [][3]string{
		{intervalJoin, "-5s", "-4s"}, {intervalJoin, "{between", "{type: left, between"}, {intervalJoin, "1h],", "1h], every: 1m,"},
		{intervalJoin, "==", "!="}, {intervalJoin, "user: i.user", "user: c.user"}, {intervalJoin, "{user:", "{who:"},
		{uniqueCount, "unique: id", "unique: nr"}, {uniqueCount, "unique: id, ", ""}, {bestCountries, "explode: best", "explode: best, where: $rank > 1"},
		{loneTable, "upsert", "upsert, key_format: avro"}, {loneTable, "upsert", "upsert, copy: kept"}, {loneTable, "upsert", "debezium, time: $timestamp"},
	} {
		if mustParse(t, c[0]).Meaning() == mustParse(t, strings.Replace(c[0], c[1], c[2], 1)).Meaning() {
			t.Errorf("%q means the same as %q", c[2], c[1])
		}
	}
}

func TestEarlierStagesStartEarlyEnoughToFillTheFirstWindowOfTheLast(t *testing.T) {
	const start = 59_000
	for _, c := range []struct{ file, want string }{
		{twoStages, "[60000 60000]"},
		{twoStages + "window: {tumbling: 1m}\n", "[52000 60000]"}, // the window that ends at 62 s is the first in the minute
		{twoStages + "window: {global: true}\n", "[60000 59000]"},
		{strings.Replace(twoStages, "hopping: 10s, every: 2s", "session: 5s", 1) + "window: {tumbling: 1m}\n", "[earliest 60000]"},
		{strings.Replace(intervalJoin, "[-5s, 1h]", "[0s, 4s]", 1), "[55000 59000]"},
	} {
		j := mustParse(t, c.file)
		got := lists.Map(j.From(start).Stages, func(s *plan.Stage) any {
			if s.Start.Kind == plan.Earliest {
				return "earliest"
			}
			return s.Start.Time
		})
		if fmt.Sprint(got) != c.want || j.First().Start.Kind != plan.Earliest {
			t.Errorf("%s\nstarts at %v, want %s", c.file, got, c.want)
		}
	}
}

func TestTablesAndGlobalStagesPassChangesOnEachSecond(t *testing.T) {
	table, global := mustParse(t, loneTable), mustParse(t, twoStages+"window: {global: true}\n")
	if table.Last().Trigger.Every != 1000 || table.Last().Inputs[0].IdleAfter != 1000 || global.Last().Trigger.Every != 1000 || table.Review.Warnings != nil {
		t.Errorf("the table has %+v, idle after %d, and warns of %q; the global stage has %+v", table.Last().Trigger, table.Last().Inputs[0].IdleAfter, table.Review.Warnings, global.Last().Trigger)
	}
}
