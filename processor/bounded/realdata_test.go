package bounded

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/rows"
)

type edit struct {
	Time                time.Time
	Channel, Page, User string
	Delta               int64
	IsRobot             bool
}

// wikiEdits returns the lines of a day of Wikipedia's edits, and the edits of each channel. Both are in time order.
func wikiEdits(t *testing.T) (lines [][]byte, byChannel map[string][]edit) {
	f, err := os.Open("../../../shared/data/wiki-edits.jsonl.gz")
	if err != nil {
		leftout.Skip(t, "recorded data", err)
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(unzipped)
	if err != nil {
		t.Fatal(err)
	}
	lines, byChannel = bytes.Split(bytes.TrimSpace(text), []byte("\n")), map[string][]edit{}
	for _, line := range lines {
		var e edit
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatal(err)
		}
		byChannel[e.Channel] = append(byChannel[e.Channel], e)
	}
	return lines, byChannel
}

const editsJob = `
name: edits
sources:
  - topic: rides
    format: json
    time: time
    key: [channel]
    aggregates:
      users: approx_distinct(user)
      low: quantile(delta, 0.05)
      high: quantile(delta, 0.99)
      robots: {of: count(), where: isRobot}
      busiest: topk(user, 3)
      largest: argmax(delta, page)
      smallest: argmin(delta, page)
      earliest: collect(page, 3)
      top: topn(page, delta, 3)
      bottom: bottomn(page, delta, 3, "ties")
window: `

func TestAggregatesOfRealEditsAreExactOrWithinTheirError(t *testing.T) {
	long.Test(t, "it reads a day of recorded edits")
	lines, byChannel := wikiEdits(t)
	for window, batch := range map[string]int{"{global: true}": 0, "{tumbling: 6h}": 97, "{hopping: 6h, every: 3h}": 1000,
		"{cumulative: 1d, every: 8h}": 5000, "{session: 20m}": 300} {
		cfg := config(t, lines)
		cfg.Job, cfg.FlushRecords = parse(t, editsJob+window), batch
		r, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if stats, err := r.Read(t.Context()); err != nil || stats != (Stats{Events: uint64(len(lines))}) {
			t.Fatal(stats, err)
		}
		covered := 0
		err = r.Rows(func(row *rows.Row) error {
			edits := lists.Filter(byChannel[row.KeyValues[0].Text()], func(e edit) bool { return e.Time.UnixMilli() >= row.Start && e.Time.UnixMilli() < row.End })
			covered += len(edits)
			for i, want := range exactly(edits) {
				if got := row.Values[i]; !near(cfg.Job.Last().Aggregation().Aggregates[i].Op, got, want) {
					t.Errorf("%s: %s of %d edits is %s, want %s", window, cfg.Job.Last().Aggregation().Aggregates[i].Name, len(edits), got.AppendJSON(nil), want.AppendJSON(nil))
				}
			}
			return nil
		})
		if err != nil || covered < len(lines) {
			t.Errorf("%s: the rows have %d of %d edits: %v", window, covered, len(lines), err)
		}
	}
}

// near reports whether a result is within the error of its aggregate.
func near(op crdt.Op, got, want crdt.Value) bool {
	switch op {
	case crdt.OpApproxDistinct: // also of a few values, two may share a register
		return math.Abs(float64(got.Int()-want.Int())) <= 1+0.025*float64(want.Int())
	case crdt.OpQuantile:
		return math.Abs(got.Float()-float64(want.Int())) <= 0.004*math.Abs(float64(want.Int()))
	}
	return got == want
}

// exactly computes the aggregates of editsJob by sorting and counting.
func exactly(edits []edit) []crdt.Value {
	byUser := map[string]int64{}
	for _, e := range edits {
		byUser[e.User]++
	}
	users := slices.SortedFunc(maps.Keys(byUser), func(a, b string) int { return cmp.Or(cmp.Compare(byUser[b], byUser[a]), cmp.Compare(a, b)) })
	rising := slices.SortedStableFunc(slices.Values(edits), func(a, b edit) int { return cmp.Compare(a.Delta, b.Delta) })
	falling := slices.SortedStableFunc(slices.Values(edits), func(a, b edit) int { return cmp.Compare(b.Delta, a.Delta) })
	percentile := func(p int) crdt.Value { return crdt.Int(rising[(p*len(edits)+99)/100-1].Delta) }
	pages := func(edits []edit) crdt.Value {
		return crdt.ListOf(lists.Map(edits, func(e edit) crdt.Value { return crdt.Text(e.Page) })...)
	}
	three := min(3, len(edits))
	return []crdt.Value{
		crdt.Int(int64(len(users))), percentile(5), percentile(99),
		crdt.Int(int64(len(lists.Filter(edits, func(e edit) bool { return e.IsRobot })))),
		crdt.ListOf(lists.Map(users[:min(3, len(users))], func(u string) crdt.Value { return crdt.ListOf(crdt.Text(u), crdt.Int(byUser[u])) })...),
		crdt.Text(falling[0].Page), crdt.Text(rising[0].Page), pages(edits[:three]), pages(falling[:three]),
		pages(lists.Filter(rising, func(e edit) bool { return e.Delta <= rising[three-1].Delta })),
	}
}
