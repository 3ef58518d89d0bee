package evaluator

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rowheader"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestTheUpsertThatReflectsTheMostRecordsCounts(t *testing.T) {
	// Each version has a region, a revision, a series and a row, as far as they are given. The latest comes last, and a star marks the winner.
	for name, versions := range map[string]string{
		"a stale region returns":          "*eu 1010 a, us 11 a",
		"it has caught up":                "eu 1010 a, *us 1011 a",
		"equal revisions":                 "eu 11 a, *us 11 a",
		"three regions":                   "eu 20 a, *ap 30 a, us 11 a",
		"its repair has raised revisions": "*eu 1010 a, us 1000000000011 a",
		"a new writer counts anew":        "eu 1010 a, *us 11 b",
		"a region has got a new topic":    "us 1010 a, us 11 a, *eu 12 a",
		"two rows have one key":           "eu 1010 a x, *us 11 a y",
		"revisions that count no records": "eu 1010, *us 11",
		"another producer writes the key": "eu 1010 a, *us",
		"another producer has written it": "eu, *us 11 a",
		"a revision that is not a number": "eu 1010 a, *us -1 a",
	} {
		var row rows.Version
		var want int64
		for i, text := range strings.Split(versions, ", ") {
			text, wins := strings.CutPrefix(text, "*")
			if wins {
				want = int64(i)
			}
			words := strings.Fields(text)
			var headers []crdt.Header
			for k, value := range words[1:] {
				headers = append(headers, crdt.Header{Key: []string{rowheader.Revision, rowheader.Series, rowheader.Row}[k], Value: []byte(value)})
			}
			c := rows.VersionCell(int64(i), 0, i%2 == 0, nil)
			c.Since = int64(i)
			if r := revisionIn(headers); r != (rows.Revision{}) {
				c.Source = r.AppendSource(nil, crdt.RegionID(words[0]))
				if i%2 == 0 { // a copy of an older job has both
					c.Source = r.AppendOrderedSource(nil, crdt.RegionID(words[0]), 0)
				}
			}
			if err := row.Merge(uint16(2*i), c.AppendTo(nil, record.Schema(true))); err != nil {
				t.Fatal(err)
			}
		}
		if got := row.Cell().Since; got != want {
			t.Errorf("%s: version %d of %q counts", name, got, versions)
		}
	}
}
