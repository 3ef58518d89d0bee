package bounded

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

const bestCountries = `
name: best-countries
stages:
  priced:
    sources:
      - {as: o, topic: orders, format: json, time: ts, unique: order_id, key: {id: customer}}
      - {as: c, topic: customers, format: json, envelope: debezium, table: true, time: {field: $envelope.source.ts_ms, unit: ms}, key: [id]}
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
`

// configOver returns the configuration of a run whose inputs are given in pairs: [REGION/]TOPIC, and the lines of its file.
func configOver(t *testing.T, j *plan.Plan, files ...string) Config {
	cfg := Config{Job: j, RecordTime: log.NoTimestamp}
	for i := 0; i < len(files); i += 2 {
		in, err := ParseInput(files[i] + "=" + files[i+1])
		if err != nil {
			t.Fatal(err)
		}
		cfg.Inputs = append(cfg.Inputs, in)
	}
	cfg.Open = func(in Input, _ []*plan.Input) (File, error) {
		return &lines{lines: bytes.Split(bytes.TrimSpace([]byte(in.File)), []byte("\n"))}, nil
	}
	return cfg
}

// valuesOf runs a job, and returns a line for each row, with its key and values but no name, and one for what is left out.
func valuesOf(t *testing.T, cfg Config) string {
	t.Helper()
	r, err := New(cfg)
	if err == nil {
		_, err = r.Read(t.Context())
	}
	var out []byte
	if err == nil {
		err = r.Rows(func(row *rows.Row) error {
			key := crdt.ListOf(row.KeyValues[:len(r.cfg.Stage.Inputs[0].Key)]...)
			out = append(crdt.ListOf(row.Values...).AppendJSON(key.AppendJSON(out)), '\n')
			return nil
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range r.LeftOut() {
		out = fmt.Appendf(out, "%d %s in %s: %s: %s\n", l.Events, l.Outcome, l.Stage, l.Place(), l.Reason)
	}
	return strings.TrimSpace(string(out))
}

func order(id, customer int, minute int, amount string) string {
	return fmt.Sprintf(`{"order_id":%d,"customer":%d,"ts":"1970-01-01T%02d:%02d:00Z","amount":%s}`+"\n", id, customer, minute/60, minute%60, amount)
}

func customer(op string, id, minute int, country string) string {
	images := fmt.Sprintf(`"before":null,"after":{"id":%d,"country":%q}`, id, country)
	if op == "d" {
		images = fmt.Sprintf(`"before":{"id":%d},"after":null`, id)
	}
	return fmt.Sprintf(`{"op":%q,%s,"source":{"ts_ms":%d}}`+"\n", op, images, minute*60_000)
}

// plainShard hides that a Shard is a Memory.
type plainShard struct{ Shard }

func (s plainShard) Slots() rows.Stream { return struct{ rows.Stream }{s.Shard.Slots()} }

func TestEveryStageOfALookupAndItsRankingHasItsRowsAtAnyBatchSize(t *testing.T) {
	j := parse(t, bestCountries)
	files := []string{
		"east/orders", order(1, 1, 4, "1") + order(2, 1, 5, "150.10") + order(3, 2, 6, "20") + order(4, 1, 30, "7.5") + order(5, 3, 50, "2"),
		"west/orders", order(2, 1, 5, "999") + order(6, 3, 10, "0.1") + order(7, 2, 70, "3"),
		"east/customers", customer("r", 1, 5, "CH") + customer("r", 2, 5, "FR") + customer("r", 3, 5, "IT") + customer("u", 1, 30, "FR") + customer("d", 3, 40, ""),
	}
	// Order 1 is older than the snapshot, which holds from the beginning of time. Order 2 is in both regions, and the customer of order 5 is gone.
	for stage, want := range []string{
		`[1]["CH",1.00] [1]["CH",150.10] [2]["FR",20.00] [3]["IT",0.10] [1]["FR",7.50] [3][null,2.00] [2]["FR",3.00]`,
		`[null][2.00,0] ["CH"][151.10,1] ["FR"][27.50,0] ["IT"][0.10,0] ["FR"][3.00,0]`,
		`[][[["CH",151.10],["FR",27.50],[null,2.00]]] [][[["FR",3.00]]]`,
		`[][1,"CH",151.10] [][2,"FR",27.50] [][3,null,2.00] [][1,"FR",3.00]`,
	} {
		var first string
		for i, change := range []func(*Config){
			func(*Config) {},
			func(cfg *Config) { cfg.FlushRecords = 1 },
			func(cfg *Config) { cfg.FlushRecords, cfg.AnyOrder = 3, true },
			func(cfg *Config) { cfg.Shard = plainShard{NewMemory()} },
		} {
			cfg := configOver(t, j, files...)
			cfg.Stage = j.Stages[stage]
			change(&cfg)
			if got := strings.ReplaceAll(valuesOf(t, cfg), "\n", " "); got != want {
				t.Errorf("stage %d, configuration %d:\n got %s\nwant %s", stage, i, got, want)
			}
			change(&cfg)
			if rows, _ := resultOf(t, cfg); i == 0 {
				first = rows
			} else if rows != first {
				t.Errorf("stage %d, configuration %d:\n%s\nand at first:\n%s", stage, i, rows, first)
			}
		}
	}
}

func TestAJoinOfTwoTablesFollowsUpdatesAndDeletes(t *testing.T) {
	const table = "format: json, envelope: debezium, table: true, time: {field: $envelope.source.ts_ms, unit: ms}, key: [id]"
	j := parse(t, `{name: j, sources: [{as: a, topic: a, `+table+`}, {as: b, topic: b, `+table+`}], join: {type: full}, select: {a: a.country, b: b.country}}`)
	got := valuesOf(t, configOver(t, j,
		"a", customer("c", 1, 1, "CH")+customer("c", 2, 1, "FR")+customer("c", 3, 1, "IT")+customer("u", 1, 2, "AT")+customer("d", 2, 3, ""),
		"b", customer("c", 1, 1, "DE")+customer("c", 2, 1, "ES")+customer("c", 3, 1, "PT")+customer("d", 3, 2, "")))
	if want := "[1][\"AT\",\"DE\"]\n[2][null,\"ES\"]\n[3][\"IT\",null]"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestAJoinOfAStageWithATableFollowsItsTruncate(t *testing.T) {
	j := parse(t, `
name: j
stages:
  counts: {sources: [{topic: orders, format: json, time: ts, key: [customer], aggregates: {n: count()}}], window: {global: true}}
sources:
  - {as: o, stage: counts, key: {id: customer}}
  - {as: c, topic: customers, format: json, envelope: debezium, table: true, time: {field: $envelope.source.ts_ms, unit: ms}, key: [id]}
join: {type: left}
select: {n: o.n, country: c.country}
`)
	got := valuesOf(t, configOver(t, j, "orders", order(1, 1, 1, "1")+order(2, 2, 2, "1"), "customers", `
{"op":"c","after":{"id":1,"country":"CH"},"source":{"ts_ms":1,"lsn":1}}
{"op":"t","source":{"ts_ms":2,"lsn":2}}
{"op":"c","after":{"id":2,"country":"FR"},"source":{"ts_ms":3,"lsn":3}}`))
	if want := "[1][1,null]\n[2][1,\"FR\"]"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestRowsThatAStageLeavesOutAreCountedAndNamed(t *testing.T) {
	j, err := job.LoadJob("j.yaml", []byte(`
name: j
stages:
  pairs:
    sources: [{as: l, topic: t, format: json, time: {field: ts, unit: ms}, key: [k]}, {as: r, topic: t, format: json, time: {field: ts, unit: ms}, key: [k]}]
    window: {tumbling: 1s}
    join: {}
    select: {v: "div(6, l.v)"}
sources: [{stage: pairs, aggregates: {total: "sum(div(6, v))"}}]`))
	if err != nil {
		t.Fatal(err)
	}
	records := `{"k":"a","ts":0,"v":0}
{"k":"b","ts":0,"v":0}
{"k":"c","ts":0,"v":2}
{"k":"d","ts":0,"v":7}`
	got := strings.Split(valuesOf(t, configOver(t, j, "t", records)), "\n")
	for i, want := range []string{
		"[][2]",
		`2 invalid in stage pairs: k="a" in the window that ends at 1970-01-01T00:00:01Z: select.v: `,
		`1 invalid in the last stage: k="d", row="`,
	} {
		if len(got) != 3 || !strings.HasPrefix(got[i], want) {
			t.Fatalf("line %d does not begin with %s:\n%s", i, want, strings.Join(got, "\n"))
		}
	}
}

func TestAnIntervalJoinWithAStartHasThePairsOfItsWindows(t *testing.T) {
	const sources = `sources: [{as: l, topic: l, format: json, time: {field: ts, unit: s}, key: [k]}, {as: r, topic: r, format: json, time: {field: ts, unit: s}, key: [k]}]`
	j := parse(t, `{name: j, start: "1970-01-01T00:01:00Z", `+sources+`, join: {type: full, between: [0s, 10s]}, select: {l: l.ts, r: r.ts}}`)
	got := valuesOf(t, configOver(t, j, "l", `{"k":1,"ts":50}`+"\n"+`{"k":2,"ts":55}`+"\n"+`{"k":3,"ts":61}`, "r", `{"k":1,"ts":59}`+"\n"+`{"k":2,"ts":60}`+"\n"+`{"k":3,"ts":62}`))
	if want := "[2][55,60]\n[3][61,62]"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
