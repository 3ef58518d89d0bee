package sqljob

import (
	"fmt"
	"strings"
	"testing"
)

// firstRow makes a query one that is rewritten.
const firstRow = " QUALIFY row_number() OVER (ORDER BY 1 + 1) = 1"

func TestWrongNamesAreRejected(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT kk FROM a":                                             `column "kk" does not exist (did you mean "k"?)`,
		"SELECT a.k.z FROM a":                                          `column "k.z" does not exist`,
		"SELECT sum(y) AS y FROM a":                                    `column "y" does not exist`,
		"SELECT x FROM (SELECT k FROM a)":                              `column "x" does not exist`,
		"SELECT k FROM a ORDER BY y":                                   `column "y" does not exist`,
		"SELECT k FROM a JOIN b USING (y)":                             `column "y" does not exist`,
		"SELECT k FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.k = y)": `column "y" does not exist`,
		"SELECT a.k FROM a JOIN c FOR SYSTEM_TIME AS OF y USING (k)":   `column "y" does not exist`,
		"CREATE SINK v AS SELECT y FROM a":                             `column "y" does not exist`,
		"SELECT x FROM a JOIN b USING (k)":                             `column reference "x" is ambiguous`,
		"SELECT id FROM (SELECT * FROM a JOIN b USING (k))":            `column reference "id" is ambiguous`,
		"SELECT z.* FROM a":                                            `missing FROM-clause entry for table "z"`,
		"SELECT k FROM z":                                              `relation "z" does not exist`,
		"SELECT datediff(DAY, ts, ts) AS d FROM a":                     "function datediff is not supported",
		"SELECT k FROM a" + firstRow + " ORDER BY y":                   `column "y" does not exist`,
		"SELECT k FROM a" + firstRow + " ORDER BY 2":                   "ORDER BY position 2 is not in select list",
		"SELECT k, count(*) FROM a GROUP BY ROLLUP (k) ORDER BY y":     `column "y" does not exist`,
		"SELECT sum(DISTINCT x) FROM a GROUP BY k ORDER BY y":          `column "y" does not exist`,
	} {
		if _, _, err := parse("x.sql", fileOf(query)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", query, err, want)
		}
	}
}

// Running jobs may have each of these.
func TestNamesThatDependOnTypesOrWindowsAreAccepted(t *testing.T) {
	const spelled = `CREATE SOURCE s (userId INT, y INT METADATA FROM 'field.z', at TIMESTAMP METADATA FROM 'timestamp', items ARRAY<ROW<n INT>>)
		WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS `
	hourly := func(of string) string {
		return "(SELECT k, window_start AS hour FROM TUMBLE(" + of + ", ts, INTERVAL '1' HOUR) GROUP BY k, window_start)"
	}
	for _, query := range []string{
		spelled + `SELECT userid, y, at FROM (SELECT "userId", z, "$timestamp" FROM s)`,
		spelled + "SELECT n FROM (SELECT * FROM s, UNNEST(array_compact(items)) AS i)",
		spelled + "SELECT i FROM s, UNNEST(items) AS i",
		spelled + "SELECT items FROM (SELECT items, items[1] FROM s)",
		"SELECT a.k FROM a AS other",
		"SELECT one, count(*) AS n FROM TUMBLE((SELECT k, ts FROM a), ts, INTERVAL '1' HOUR) AS t(one, happened) GROUP BY one, window_start",
		"CREATE SOURCE s (k INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS " +
			"SELECT id, count(*) AS n FROM TUMBLE(s, ts, INTERVAL '1' HOUR) AS t(id, happened) GROUP BY id, window_start",
		"SELECT k FROM (SELECT k, * FROM a) AS l JOIN (SELECT k, * FROM b) AS r USING (k)",
		"SELECT k FROM a, LATERAL (SELECT k) AS l",
		"SELECT count(*) AS n FROM " + hourly("a") + " AS l JOIN " + hourly("b") + " AS r ON l.k = r.k AND l.hour = r.hour GROUP BY hour",
		"SELECT max(window_end) AS latest FROM " + hourly("a"),
		"SELECT n + 1 AS more, count(*) AS n FROM a HAVING n > 1",
		"SELECT id FROM a AS t WHERE EXISTS (SELECT 1 FROM b WHERE b.k = t.k ORDER BY y)",
		"SELECT a.id FROM c FOR SYSTEM_TIME AS OF a.ts JOIN a ON a.k = c.k",
		"SELECT k, count(*) AS n FROM a GROUP BY ROLLUP (k) ORDER BY sum(a.x)",
		"CREATE VIEW v AS SELECT k FROM a; CREATE MATERIALIZED VIEW v AS SELECT k FROM v",
		"SELECT k FROM (SELECT a.*" + strings.Repeat(", 1", 1001) + " FROM a)",
	} {
		if _, _, err := parse("x.sql", fileOf(query)); err != nil {
			t.Errorf("%.300s: %v", query, err)
		}
	}
}

func TestAnItemHasOneNameWhetherItsJobIsRewrittenOrNot(t *testing.T) {
	const file = `CREATE SOURCE s (k INT, tags ARRAY<TEXT>, "shop.id" INT) WITH (format = 'json');
		CREATE MATERIALIZED VIEW v (PRIMARY KEY (k)) AS `
	for query, want := range map[string]string{
		"SELECT k, CASE WHEN k > 0 THEN 1 END, tags[1], shop.id::text FROM s":      "k case tags shop.id",
		"SELECT * FROM (SELECT k, tags[1] FROM s)":                                 "k tags",
		`SELECT k, "case" AS c FROM (SELECT k, CASE WHEN k > 0 THEN 1 END FROM s)`: "k c",
	} {
		for _, rewritten := range []string{"", firstRow} {
			f, _ := mustParse(t, "x.sql", file+query+rewritten)
			var names []string
			for _, c := range f.Columns {
				names = append(names, c.Name)
			}
			if got := strings.Join(names, " "); got != want {
				t.Errorf("%s%s has %s, want %s", query, rewritten, got, want)
			}
		}
	}
}

func TestAWideDistinctKeepsItsWindows(t *testing.T) {
	items := "window_start, window_end"
	for i := range 17 {
		items += fmt.Sprintf(", x + %d AS c%[1]d", i)
	}
	const rows = "SELECT DISTINCT %s FROM TUMBLE(%s, ts, INTERVAL '1' HOUR)"
	for _, file := range []string{
		fileOf(fmt.Sprintf(rows, items, "a")),
		fileOf("CREATE VIEW renamed (n) AS SELECT * FROM a; CREATE MATERIALIZED VIEW v AS " + fmt.Sprintf(rows, items, "renamed")),
		fmt.Sprintf(risingWaveEvents, "") + fmt.Sprintf(rows, items, "a"),
	} {
		f, _ := mustParse(t, "x.sql", file)
		if got := string(f.Translation()); !strings.Contains(got, "sha256") || !strings.Contains(got, "tumbling") || strings.Contains(got, "global") {
			t.Errorf("%s\nis\n%s", file, got)
		}
	}
}
