package matrix

import (
	"fmt"

	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// windowsOfAccounts has the rows of the plain windows. Each transfer reaches them on two ways, of which one passes its payer's shard, so
// the job is consistent by default. The column net is 0 whenever a row has whole transfers, also in an open window.
var windowsOfAccounts = fmt.Sprintf(`SELECT got.branch AS k, got.ms AS t, got.amount AS v, $VERSION, got.amount - paid.amount AS net
FROM (SELECT %[1]s, max(ms) AS ms, sum(amount) AS amount FROM %[2]s GROUP BY %[1]s) AS got
JOIN (SELECT %[1]s, sum(amount) AS amount
  FROM (SELECT %[1]s, payer, sum(amount) AS amount FROM %[2]s GROUP BY %[1]s, payer) AS payers GROUP BY %[1]s) AS paid
ON paid.window_start = got.window_start AND paid.window_end = got.window_end AND paid.branch = got.branch
WHERE got.amount $PASSES`, "window_start, window_end, branch", "TUMBLE(events, ts, "+interval(span)+")")

// variantOf returns the kind as a seed has it. The seeds of a round take turns, and so do rounds.
func (k kind) variantOf(seed uint64) kind {
	if k.withCuts != "" && (seed/round+seed%round/jobParts)%2 == 1 {
		k.query, k.plain = k.withCuts, false
	}
	return k
}

// showsTrueWindows reports whether the rows of an append-only job are judged before they are final too.
func (k kind) showsTrueWindows() bool { return k.withCuts != "" && k.query == k.withCuts }

// seesOpenWindows reports whether a reader gets rows that are not final.
func (by reader) seesOpenWindows() bool { return by == inQuery || by == inWatch }

// judgeOpen checks that the rows of a job which showsTrueWindows have whole transfers.
func (f file) judgeOpen(seen []sighting) (flaws tables.Flaws) {
	for _, x := range seen {
		if !x.by.seesOpenWindows() || x.deletes {
			continue
		}
		for _, text := range x.rows {
			var net int64
			if err := parseColumns(text, map[string]*int64{"net": &net}); err != nil || net != 0 {
				flaws.Add(verdict.Cuts, fmt.Sprintf("%s: %s have a row of a window that was never true", f.job(), x.by), x.String())
			}
		}
	}
	return flaws
}
