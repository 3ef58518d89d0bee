package compose

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

const limitsPage = "docs/reference/sql-limits.md"

// ofCombinations is the heading of the limits that only combinations of operators meet. The others have examples.
const ofCombinations = "Combinations"

// limit is a part of an error's text. It stands in backquotes, in the first cell of a table's row on the page.
type limit struct {
	section, subsection string
	message             string
	met                 bool
}

// rejections compares those that the test meets with the page of limits.
type rejections struct {
	limits []*limit
	found  map[string]*cases // by the error's text
}

// cases has the combinations that are rejected with one error.
type cases struct {
	listed       bool
	ways         []string
	combinations []string // the shortest first
}

func readLimits(t *testing.T) *rejections {
	page, err := os.ReadFile("../../" + limitsPage)
	if err != nil {
		t.Fatal(err)
	}
	r := &rejections{found: map[string]*cases{}}
	var section, subsection string
	for line := range strings.SplitSeq(string(page), "\n") {
		if heading, ok := strings.CutPrefix(line, "## "); ok {
			section, subsection = heading, ""
		} else if heading, ok := strings.CutPrefix(line, "### "); ok {
			subsection = heading
		} else if row, ok := strings.CutPrefix(line, "| `"); ok {
			messages, _, _ := strings.Cut(row, "` |")
			for message := range strings.SplitSeq(messages, "`, `") {
				r.limits = append(r.limits, &limit{section: section, subsection: subsection, message: message})
			}
		}
	}
	return r
}

// inOtherView matches the place of a mistake that is not in the client's own statement.
var inOtherView = regexp.MustCompile(`^job \w+:\d+:\d+: `)

// textOf returns what an error says, without its place and its advice.
func textOf(err error) string {
	if e, ok := errors.AsType[*sql.Error](err); ok {
		return inOtherView.ReplaceAllString(e.What, "")
	}
	if mistakes, ok := errors.AsType[strict.ErrorList](err); ok {
		return mistakes[0].What
	}
	return err.Error()
}

// meet reports whether the page lists an error of a way.
func (r *rejections) meet(w way, err error) (listed bool) {
	for _, l := range r.limits {
		if l.section == w.limits && strings.Contains(textOf(err), l.message) {
			l.met, listed = true, true
		}
	}
	return listed
}

func (r *rejections) add(w way, c combination, err error) {
	key := w.limits + ": " + textOf(err)
	if r.found[key] == nil {
		r.found[key] = &cases{listed: r.meet(w, err)}
	}
	found := r.found[key]
	if !slices.Contains(found.ways, w.name) {
		found.ways = append(found.ways, w.name)
	}
	found.combinations = slices.Compact(append(found.combinations, c.String()))
}

// report fails for each rejection that the page lacks. If all combinations have run, it also fails for a limit that has been lifted.
func (r *rejections) report(t *testing.T, complete bool) {
	for _, text := range lists.SortedKeys(r.found) {
		found := r.found[text]
		summary := fmt.Sprintf("%s\n%d combinations (%s), such as %s", text, len(found.combinations), strings.Join(found.ways, ", "),
			strings.Join(found.combinations[:min(len(found.combinations), 12)], " "))
		if found.listed {
			t.Log(summary)
		} else {
			t.Errorf("%s does not list this rejection. %s", limitsPage, summary)
		}
	}
	for _, l := range r.limits {
		if complete && l.subsection == ofCombinations && !l.met {
			t.Errorf("%s lists %q, and no combination is rejected for that", limitsPage, l.message)
		}
	}
}

// examples has a text for each limit that needs no combination, by its section.
var examples = map[string][]string{
	"Views": {
		`WITH RECURSIVE r AS (SELECT id FROM events UNION SELECT id / 2 FROM r) SELECT id FROM r`,
		`SELECT id FROM events LIMIT 1`,
		`SELECT n FROM events MATCH_RECOGNIZE (ORDER BY id MEASURES count(*) AS n PATTERN (a+))`,
		`SELECT n FROM (SELECT max(ts) AS ts FROM events GROUP BY k) MATCH_RECOGNIZE (ORDER BY ts MEASURES count(*) AS n PATTERN (a+))`,
		`SELECT id, count(*) OVER (ORDER BY v RANGE 0.5 PRECEDING) AS n FROM events`,
		`SELECT id, lag(v) OVER () AS n FROM events`,
		`SELECT id FROM events e WHERE EXISTS (SELECT e.v FROM clicks c GROUP BY c.k HAVING max(c.v) > e.v)`,
		`SELECT e.id FROM events e JOIN LATERAL (SELECT k FROM clicks) c USING (k)`,
		`SELECT n FROM generate_series(1, 3) AS n`,
		`SELECT id, now() AS at FROM events`,
		`SELECT id, random() AS r FROM events`,
		`SELECT count(*) AS n FROM events GROUP BY v > (SELECT max(v) FROM clicks)`,
		`SELECT id, (SELECT v FROM clicks c WHERE c.id = e.id) AS v FROM events e`,
		`SELECT e.id FROM events e JOIN clicks c ON e.v < c.v`,
		`SELECT row_number() OVER () AS n FROM events`,
		`SELECT ARRAY(SELECT v FROM clicks c WHERE c.k = e.k) AS l FROM events e`,
		`SELECT ARRAY(SELECT v FROM clicks c WHERE c.k = e.k LIMIT 2) AS l FROM events e`,
		`SELECT e.id FROM events e JOIN (SELECT k, count(*) AS n FROM clicks GROUP BY k) FOR SYSTEM_TIME AS OF e.ts AS g ON g.k = e.k`,
		`SELECT e.id FROM events e JOIN users u ON u.bonus = (SELECT max(v) FROM clicks) FULL JOIN clicks c ON c.k = e.k`,
		`SELECT id FROM events e WHERE v IN (SELECT * FROM (SELECT v FROM clicks) c WHERE c.v < e.v ORDER BY v LIMIT 2)`,
		`SELECT e.id, t.r FROM events e, LATERAL (SELECT sum(v) OVER (ORDER BY ts) AS r FROM clicks c WHERE c.k = e.k) t`,
		`SELECT id, (k, v) IN (SELECT k, v FROM clicks) AS listed FROM events`,
		`SELECT * FROM (SELECT k FROM events) e GROUP BY k HAVING count(*) > (SELECT count(*) FROM users)`,
		`SELECT sum(DISTINCT v) AS s, rank() OVER (ORDER BY k) AS place FROM events GROUP BY k`,
		`SELECT DISTINCT 1 AS n FROM events HAVING count(*) > 1`,
		`SELECT 5 AS a, count(*) AS n FROM events GROUP BY ROLLUP (k, 1)`,
		`SELECT id, count(*) OVER (ORDER BY ts RANGE INTERVAL '1' MONTH PRECEDING) AS n FROM events`,
		`SELECT id, count(*) OVER (ORDER BY ts ROWS 1 PRECEDING EXCLUDE TIES) AS n FROM events`,
		`SELECT id, lag(v, 2) IGNORE NULLS OVER (ORDER BY ts) AS n FROM events`,
		`SELECT id, nth_value(v, 2) IGNORE NULLS OVER (ORDER BY ts) AS n FROM events`,
		`SELECT id, collect(v, 2) OVER (ORDER BY ts ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING) AS l FROM events`,
		`SELECT id, x FROM events LEFT JOIN unnest(ARRAY[v]) AS t(x) ON x > 1`,
		`SELECT id, x FROM events LEFT JOIN LATERAL (SELECT v + 1 AS x) t ON x > 1`,
		`SELECT id, x FROM events LEFT JOIN LATERAL (SELECT v + 1 AS x WHERE v > 1) t ON true`,
		`SELECT unnest(ARRAY[unnest(ARRAY[v])]) AS x FROM events`,
		`SELECT unnest(ARRAY[ARRAY[v]]) AS x FROM events`,
		`SELECT e.id FROM events e JOIN users u ON u.k = e.k WHERE EXISTS (SELECT 1 FROM unnest(ARRAY[e.v, e.id]) AS t(x) WHERE x > 1)`,
		`SELECT id FROM (SELECT id, ARRAY[v] AS l FROM events) e WHERE EXISTS (SELECT 1 FROM unnest(l) AS t(x) WHERE x > 1)`,
		`SELECT id, to_jsonb(u) AS j FROM events LEFT JOIN users u USING (k)`,
		`SELECT id FROM events NATURAL LEFT JOIN (SELECT bonus FROM users) u`,
		`SELECT e.id FROM events e ASOF JOIN clicks c ON c.k = e.k AND c.ts <= e.ts AND c.v > e.v`,
		`SELECT e.id FROM events e LEFT JOIN clicks c ON c.k = e.k AND e.ts > now()`,
		`SELECT id, window_start FROM SESSION(TABLE events PARTITION BY k, DESCRIPTOR(ts), INTERVAL '1' HOUR)`,
		`SELECT x, count(*) AS n FROM SESSION(events, ts, INTERVAL '1' HOUR) s, unnest(ARRAY[v]) AS t(x) GROUP BY window_start, x`,
		`SELECT count(*) AS n FROM SESSION(TABLE events PARTITION BY k, DESCRIPTOR(ts), INTERVAL '1' HOUR) GROUP BY window_start, k, v`,
		`SELECT k, sum(DISTINCT v) AS n FROM SESSION(events, ts, INTERVAL '1' HOUR) GROUP BY window_start, k`,
		`SELECT k, count(*) AS n FROM TUMBLE(events, ts, INTERVAL '1' HOUR) GROUP BY k`,
		`WITH all_rows AS (SELECT k, ts FROM events UNION ALL SELECT k, ts FROM clicks)
			SELECT k, count(*) AS n FROM (SELECT * FROM SESSION(all_rows, ts, INTERVAL '1' HOUR)) s GROUP BY window_start, k`,
	},
	"Queries": {
		`SELECT e.id, u.bonus FROM events e JOIN users FOR SYSTEM_TIME AS OF e.ts AS u ON u.k = e.k`,
		`SELECT served(id) AS n FROM events`,
		`SELECT "$key" AS name FROM events`,
		`SELECT k, count(*) AS n FROM (SELECT * FROM SESSION(events, ts, INTERVAL '1' HOUR)) s GROUP BY window_start, k`,
		`SELECT count(*) AS n FROM events e JOIN users u ON u.k = e.k GROUP BY TUMBLE(e.ts, INTERVAL '1' HOUR)`,
	},
}

func TestEachLimitOnThePageHasAnExample(t *testing.T) {
	page, r := readLimits(t), &runner{zone: "UTC", topics: writeTopics(t), deployment: startDeployment(t), results: map[string]result{}}
	for _, w := range ways[:2] {
		for _, text := range examples[w.limits] {
			if _, err := w.run(r, t.Context(), combination{{sql: text}}); err == nil || !page.meet(w, err) {
				t.Errorf("%s %s gives an error that %s lacks, or none: %v", text, w.name, limitsPage, err)
			}
		}
	}
	for _, l := range page.limits {
		if !l.met && l.subsection != ofCombinations {
			t.Errorf("%s lists %q, and no example is rejected for that", limitsPage, l.message)
		}
	}
}
