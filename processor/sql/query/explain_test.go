package query

import (
	"strings"
	"testing"
)

func TestExplainPrintsThePlanThatRuns(t *testing.T) {
	const text = `WITH RECURSIVE ids (n) AS (VALUES (1) UNION SELECT n + 1 FROM ids WHERE n < $1)
SELECT country, sum(total), rank() OVER (ORDER BY count(*)) FROM best_countries b JOIN ids ON shopid = n
WHERE share > ALL (SELECT g FROM generate_series(0, b.shopid - 9) g) GROUP BY ROLLUP (1) ORDER BY max(share) DESC LIMIT 2`
	const want = `
Columns country#14 text, sum#15 numeric, rank#16 bigint
With ids
  Recursive union AS column1#2
    Values (1) AS column1#1
    Project column1#3 + 1 AS ?column?#4
      Filter column1#3 < $1
        View ids(column1#3)
          Last round
  Sort ORDER BY #17 DESC LIMIT 2
    Aggregate country#6 AS country#14, sum(total#8) AS sum#15, rank() OVER (ORDER BY count(*)) AS rank#16, max(share#9) AS #17 GROUP BY GROUPING SETS ((country#6), ())
      Filter share#9 > ALL (ARRAY(subquery 3:20))
        Join INNER ON shopId#7 = column1#11
          Scan best_countries AS b
          View ids(column1#11)
            (as above)
        Subquery 3:20
          Project g#12 AS g#13
            Function generate_series(0, shopId#7 - 9) AS g#12
`
	if got := mustPrepare(t, sales(nil), text).Explain(); got != strings.TrimPrefix(want, "\n") {
		t.Errorf("got\n%s", got)
	}
}
