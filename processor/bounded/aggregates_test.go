package bounded

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sheet"
)

const orders = `{"ts":1000,"who":"ann","what":"tea","amount":5,"items":[{"n":"b"},{"n":"c"},{"n":"a"}]}
{"ts":3000,"who":"bob","what":"tea","amount":120.5,"items":[{"n":"d"}]}
{"ts":2000,"who":"cy","what":"jam","amount":120.5}
{"ts":4000,"who":"ann","what":"egg","amount":-3}
{"ts":5000,"who":null,"what":"jam","amount":null}
{"ts":6000,"who":"bob","what":"tea","amount":0}`

// rowsOfOrders returns the rows of a job over orders, which must be the same in batches of any size. source and rest are members of the
// source and of the job.
func rowsOfOrders(t *testing.T, source, rest string) (string, Stats) {
	t.Helper()
	var records [][]byte
	for line := range strings.SplitSeq(orders, "\n") {
		records = append(records, []byte(line))
	}
	cfg := config(t, records)
	cfg.Job = parse(t, fmt.Sprintf("{name: a, sources: [{topic: rides, format: json, time: {field: ts, unit: ms}, out_of_orderness: 1m, %s}], %s}", source, rest))
	rows, stats := resultOf(t, cfg)
	for _, cfg.FlushRecords = range []int{1, 2, 4} {
		if got, _ := resultOf(t, cfg); got != rows {
			t.Errorf("%s: batches of %d give %s, and one batch %s", source, cfg.FlushRecords, got, rows)
		}
	}
	return rows, stats
}

func TestEachAggregateGivesWhatTheManualSays(t *testing.T) {
	for call, want := range map[string]string{
		`'approx_distinct(who)'`:                         `3`,
		`'approx_distinct(nothing)'`:                     `0`,
		`'approx_distinct(row(who, what))'`:              `5`,
		`'distinct(row(who, what))'`:                     `5`,
		`'quantile(amount, 0)'`:                          `-3`,
		`'quantile(amount, 0.4)'`:                        `0`,
		`'quantile(amount, 0.5)'`:                        `5`,
		`'quantile(amount, 1)'`:                          `120.5`,
		`'quantile(nothing, 0.5)'`:                       `null`,
		`'topk(what, 2)'`:                                `[["tea",3],["jam",2]]`,
		`'topk(who, 9)'`:                                 `[["ann",2],["bob",2],["cy",1]]`,
		`'topk(row(who, what), 1)'`:                      `[[["bob","tea"],2]]`,
		`'topk(nothing, 1)'`:                             `null`,
		`'argmax(amount, who)'`:                          `"cy"`,
		`'argmin(amount, who, what)'`:                    `["ann","egg"]`,
		`'argmax(amount, nothing)'`:                      `null`,
		`'collect(who, 3)'`:                              `["ann","cy","bob"]`,
		`'collect(who, 100)'`:                            `["ann","cy","bob","ann","bob"]`,
		`'topn(who, amount, 1)'`:                         `["cy"]`,
		`'topn(who, amount, 1, "ties")'`:                 `["cy","bob"]`,
		`'topn(who, ts, 2)'`:                             `["bob",null]`,
		`'topn(who, row(amount, what), 1)'`:              `["bob"]`,
		`'bottomn(row(who, amount), amount, 2)'`:         `[["ann",-3],["bob",0]]`,
		`'last(row(nothing, row(what)))'`:                `[null,["tea"]]`,
		`'max(row(what, ts))'`:                           `["tea",6000]`,
		`'sum(row(1, amount)[1])'`:                       `243`,
		`{of: count(), where: "amount > 100"}`:           `2`,
		`{of: count(), where: "amount > 1000"}`:          `0`,
		`{of: sum(10 / amount), where: "amount == 5"}`:   `2`,
		`{of: 'collect(what, 5)', where: "amount <= 0"}`: `["egg","tea"]`,
	} {
		got, stats := rowsOfOrders(t, "aggregates: {a: "+call+"}", "window: {global: true}")
		if !strings.Contains(got, `"key":{},"a":`+want+`,"revision":6`) || stats.Invalid > 0 {
			t.Errorf("%s gives %s with %+v, want %s", call, got, stats, want)
		}
	}
}

func TestDerivedValuesReadTheItemsOfLists(t *testing.T) {
	got, _ := rowsOfOrders(t, `key: [], aggregates: {top: 'topk(what, 2)', best: 'argmax(amount, who, amount)'}`,
		`window: {global: true}, derive: {a: 'top[0][0]', b: 'top[2][0]', c: 'best[1] * 2', d: 'row(a, top[1])', e: 'a[0]'}, having: 'top[0][1] == 3'`)
	if want := `"a":"tea","b":null,"c":241,"d":["tea",["jam",2]],"e":null,`; !strings.Contains(got, want) {
		t.Errorf("the row is %s, want %s", got, want)
	}
}

func TestRankingsGoByTheOrderOfARecordsElements(t *testing.T) {
	got, _ := rowsOfOrders(t, `explode: items, aggregates: {a: 'collect(items.n, 9)', b: 'argmin(amount, items.n)', c: 'topn(row(items.n), amount, 3)',
		d: {of: 'last(row(items.n))', where: 'amount == 5'}}`, "window: {global: true}")
	if want := `"a":["b","c","a","d"],"b":"b","c":[["d"],["b"],["c"]],"d":["a"],`; !strings.Contains(got, want) {
		t.Errorf("the row is %s, want %s", got, want)
	}
}

// twice gives two rows for each record: its number, and then one less.
type twice struct{}

func (twice) Call(_ context.Context, _ *plan.Process, asked *sheet.Sheet) (*sheet.Answer, error) {
	out := sheet.New([]sheet.Field{{Name: "n", Type: sheet.Int}})
	for i := range asked.Rows {
		out.Append([]crdt.Value{asked.Value(i, 0)})
		out.Append([]crdt.Value{crdt.Int(asked.Value(i, 0).Int() - 1)})
	}
	return sheet.NewAnswer(out.Fields, asked.Rows, out.Columns, slices.Repeat([]uint32{2}, asked.Rows), nil)
}

func TestRankingsGoByTheOrderOfAFunctionsRows(t *testing.T) {
	cfg := config(t, [][]byte{[]byte(`{"ts":1,"who":"ann"}`), []byte(`{"ts":5,"who":"bob"}`)})
	cfg.Functions, cfg.Job = twice{}, parse(t, `{name: a, window: {global: true}, sources: [{topic: rides, format: json, time: {field: ts, unit: ms},
		process: {call: numbers.twice, version: 1, takes: {ts: int}, gives: {n: int}}, aggregates: {a: 'collect(row(who, n), 3)', b: 'argmax(who, n)'}}]}`)
	if got, _ := resultOf(t, cfg); !strings.Contains(got, `"a":[["ann",1],["ann",0],["bob",5]],"b":5,`) {
		t.Errorf("the row is %s", got)
	}
}

func TestARunFailsForAnOverflowAlsoIfHavingWouldHideItsNull(t *testing.T) {
	var records [][]byte
	for i := range 600 {
		records = append(records, fmt.Appendf(nil, `{"ts":1,"large":%t,"page":"%010000d"}`, i > 0, i))
	}
	cfg := config(t, records)
	cfg.FlushRecords, cfg.Job = 100, parse(t, `{name: a, window: {global: true}, having: 'top[0][1] > 0', sources: [{topic: rides, format: json,
		time: {field: ts, unit: ms}, key: [large], aggregates: {top: 'topk(page, 1)'}}]}`)
	r, err := New(cfg)
	if err == nil {
		_, err = r.Read(t.Context())
	}
	shown := 0
	if err == nil {
		err = r.Rows(func(*rows.Row) error { shown++; return nil })
	}
	if !errors.Is(err, ErrWithheld) || shown != 1 || !strings.Contains(err.Error(), "large=true: a topk") {
		t.Errorf("%d rows, and the error %v", shown, err)
	}
}
