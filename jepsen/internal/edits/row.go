package edits

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

const windowEnd = "window_end"

var endOfTime = epoch.AddDate(1000, 0, 0)

// row has values by name. Each is nil, a float64, a string or a time.
type row map[string]any

// with returns a row that has the values of both.
func (r row) with(other row) row {
	both := maps.Clone(r)
	maps.Copy(both, other)
	return both
}

// text returns some values of a row. It rounds numbers, since the last digits of an average depend on its type.
func (r row) text(names []string) string {
	return strings.Join(lists.Map(names, func(name string) string {
		if number, ok := r[name].(float64); ok {
			return fmt.Sprintf("%s=%.4f", name, number)
		}
		return fmt.Sprintf("%s=%v", name, r[name])
	}), " ")
}

// parseRows reads the JSON lines of a query, of `watershed run` or of a flat sink.
func parseRows(lines string) (rows []row, err error) {
	for line := range strings.Lines(lines) {
		var r row
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			return nil, fmt.Errorf("%w: %s", err, line)
		}
		if key, ok := r["key"].(map[string]any); ok {
			r = row(key).with(r)
		}
		if end, ok := r[windowEnd].(string); ok {
			r[windowEnd], err = time.Parse(time.RFC3339, end)
			if err != nil {
				return nil, err
			}
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// expectation is what a job's rows must be. If it has windows, only those that end in a range count.
type expectation struct {
	query        query
	rows         []row
	after, until time.Time
	frozen       frozenRows // they have the columns of their own query
}

func (e expectation) texts(rows []row) (texts []string) {
	for _, r := range rows {
		q := e.query
		if e.frozen.covers(r) {
			q = e.frozen.query
		}
		names := slices.Concat(q.resultKeys(), lists.Map(q.columns, func(c column) string { return c.name }))
		if end, ok := r[windowEnd].(time.Time); !ok || e.query.window == 0 || (end.After(e.after) && !end.After(e.until)) {
			texts = append(texts, r.text(names))
		}
	}
	return texts
}

// check returns an error with the first rows that differ.
func (e expectation) check(lines string) error {
	const shown = 8
	got, err := parseRows(lines)
	if err != nil {
		return err
	}
	surplus := map[string]int{}
	for _, text := range e.texts(got) {
		surplus[text]++
	}
	for _, text := range e.texts(e.rows) {
		surplus[text]--
	}
	maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 })
	if len(surplus) == 0 {
		return nil
	}
	differences := lists.Map(lists.SortedKeys(surplus), func(text string) string { return fmt.Sprintf("%+d %s", surplus[text], text) })
	return fmt.Errorf("%d rows differ from the model's (+ extra, - missing):\n%s", len(surplus), strings.Join(differences[:min(len(surplus), shown)], "\n"))
}
