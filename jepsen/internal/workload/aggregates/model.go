package aggregates

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// events are those of one row, in the order of records.
type events []stream.Event

// columns has each aggregate of the job, what it must give, and whether a value that differs is within its error.
var columns = []struct {
	name, written string
	want          func(events) any
	near          func(got, want float64) bool
}{
	{"total", `"sum(decimal(f, 2))"`, func(e events) any { return e.total().FloatString(2) }, nil},
	{"mean", `"avg(decimal(f, 2))"`, func(e events) any { return new(big.Rat).Quo(e.total(), big.NewRat(int64(len(e)), 1)).FloatString(8) }, nil},
	{"positive", `{of: count(), where: "v > 0"}`, func(e events) any { return lists.Count(e, func(e stream.Event) bool { return e.V > 0 }) }, nil},
	{"users", `approx_distinct(u)`, func(e events) any { return len(e.counts(func(e stream.Event) string { return e.U })) },
		func(got, want float64) bool { return math.Abs(got-want) <= 2+0.04*want }}, // five standard errors, and two users in one register
	{"p90", `"quantile(f, 0.9)"`, func(e events) any { return e.by(1)[(9*len(e)+9)/10-1].F },
		func(got, want float64) bool { return math.Abs(got-want) <= 0.004*math.Abs(want) }},
	{"busiest", `"topk(u, 3)"`, events.busiest, nil},
	{"greatest", `"argmax(f, id)"`, func(e events) any { return e.by(-1)[0].ID }, nil},
	{"earliest", `"collect(id, 4)"`, func(e events) any { return first(e, 4, func(e stream.Event) any { return e.ID }) }, nil},
	{"best", `"topn(row(id, v), v, 3)"`, func(e events) any {
		byV := slices.SortedStableFunc(slices.Values(e), func(a, b stream.Event) int { return cmp.Compare(b.V, a.V) })
		return first(byV, 3, func(e stream.Event) any { return []any{e.ID, e.V} })
	}, nil},
}

// total adds the digits that the records have, each rounded to cents.
func (e events) total() *big.Rat {
	total := new(big.Rat)
	for _, event := range e {
		amount, _ := new(big.Rat).SetString(strconv.FormatFloat(event.F, 'g', -1, 64))
		amount.SetString(amount.FloatString(2))
		total.Add(total, amount)
	}
	return total
}

func (e events) counts(of func(stream.Event) string) map[string]int {
	counts := map[string]int{}
	for _, event := range e {
		counts[of(event)]++
	}
	return counts
}

// by returns the events by F, from the least if sign is 1.
func (e events) by(sign int) events {
	return slices.SortedStableFunc(slices.Values(e), func(a, b stream.Event) int { return sign * cmp.Compare(a.F, b.F) })
}

func (e events) busiest() any {
	counts := e.counts(func(e stream.Event) string { return e.U })
	users := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	return first(users, 3, func(user string) any { return []any{user, counts[user]} })
}

// first returns the first n items as a JSON array.
func first[T any](items []T, n int, as func(T) any) string {
	text, _ := json.Marshal(lists.Map(items[:min(n, len(items))], as)) // texts and integers can't fail
	return string(text)
}

func nameOf(key string, end int64) string { return fmt.Sprint(key, " until ", end) }

// group returns the events of each row. None of them is late, since the stream is tidy.
func group(records []stream.Record, unit int64) map[string]events {
	var all events
	for _, r := range slices.SortedFunc(slices.Values(records), func(a, b stream.Record) int {
		return cmp.Or(cmp.Compare(a.Region, b.Region), a.Partition-b.Partition, cmp.Compare(a.Offset, b.Offset))
	}) {
		if e, ok := stream.Timed(r.Value, r.Time.UnixMilli()); ok && e.K != stream.Skipped {
			all = append(all, e)
		}
	}
	slices.SortStableFunc(all, func(a, b stream.Event) int { return cmp.Compare(a.TS, b.TS) })
	rows := map[string]events{}
	for _, e := range all {
		for end := (e.TS/(step*unit) + 1) * step * unit; end <= e.TS+length*unit; end += step * unit {
			rows[nameOf(e.K, end)] = append(rows[nameOf(e.K, end)], e)
		}
	}
	return rows
}

// judge returns a line for each row or value that is wrong.
func judge(rows map[string]row, truth map[string]events) (wrong []string) {
	for name, r := range rows {
		if truth[name] == nil {
			wrong = append(wrong, fmt.Sprintf("%s has no events, and is %v", name, r))
		}
	}
	for name, e := range truth {
		if len(rows[name]) != len(columns) {
			wrong = append(wrong, fmt.Sprintf("%s has %d events, and %d values", name, len(e), len(rows[name])))
			continue
		}
		for i, c := range columns {
			got, want := rows[name][i], fmt.Sprint(c.want(e))
			x, err := strconv.ParseFloat(got, 64)
			y, _ := strconv.ParseFloat(want, 64)
			if got != want && (c.near == nil || err != nil || !c.near(x, y)) {
				wrong = append(wrong, fmt.Sprintf("%s of %s is %s, want %s", c.name, name, got, want))
			}
		}
	}
	slices.Sort(wrong)
	return wrong
}
