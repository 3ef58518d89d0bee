package sqljob

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnConflictIsAcceptedWhereItMeansWhatTheSinkDoes(t *testing.T) {
	const tables = `CREATE TABLE t (k INT, n BIGINT) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
		CREATE TABLE v (k INT, n BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'upsert-kafka', 'topic' = 'v', 'key.format' = 'json', 'value.format' = 'json');
		INSERT INTO v `
	open := func(query string) (*File, error) {
		return result{ctx: t.Context(), file: "x.sql", text: tables + query, name: "v"}.open()
	}
	for query, accepted := range map[string]string{
		"SELECT k, n FROM t":                      "DEDUPLICATE",
		"SELECT k, count(*) FROM t GROUP BY k, n": "DEDUPLICATE",
		"SELECT k, count(*) FROM t GROUP BY k":    "DEDUPLICATE ERROR NOTHING",
	} {
		plain, err := open(query)
		if err != nil {
			t.Fatal(err)
		}
		for _, action := range []string{"DEDUPLICATE", "ERROR", "NOTHING"} {
			f, err := open(query + " ON CONFLICT DO " + action)
			switch {
			case !strings.Contains(accepted, action):
				if !strings.Contains(fmt.Sprint(err), "several rows may have one primary key") {
					t.Errorf("%s with %s: %v", query, action, err)
				}
			case err != nil || string(f.Translation()) != string(plain.Translation()):
				t.Errorf("%s is another job with %s: %v", query, action, err)
			}
		}
	}
}

func TestBothFormsOfTheNearestRowSeekIt(t *testing.T) {
	const sources = `CREATE SOURCE s (k INT, ts TIMESTAMP) WITH (format = 'json'); CREATE SOURCE p (k INT, ts TIMESTAMP, n INT) WITH (format = 'json');
		CREATE MATERIALIZED VIEW v AS SELECT s.ts, p.n FROM s `
	const lateral = "JOIN LATERAL (SELECT %s FROM p WHERE p.k = s.k AND p.ts <= s.ts ORDER BY p.ts %s LIMIT 1) p ON true"
	for join, seeks := range map[string]bool{
		"ASOF JOIN p USING (k, ts)":                                     true,
		"ASOF JOIN p ON p.ts BETWEEN s.ts - INTERVAL '1' HOUR AND s.ts": true,
		fmt.Sprintf(lateral, "*", "DESC"):                               true,
		fmt.Sprintf(lateral, "n", "DESC"):                               true,
		fmt.Sprintf(lateral, "n", "ASC"):                                false, // that is the furthest row
	} {
		r := result{ctx: t.Context(), file: "x.sql", text: sources + join, name: "v"}
		f, err := r.open()
		if err != nil || !isValid(f) || strings.Contains(string(f.Translation()), "nearest: true") != seeks {
			t.Fatalf("%s: %v, or the wrong plan", join, err)
		}
	}
}

func TestADeclaredFunctionKeepsANameThatWasBuiltInLater(t *testing.T) {
	const text = `CREATE SOURCE s (n INT) WITH (format = 'json');
		CREATE MATERIALIZED VIEW v AS SELECT corr(n, n) + generate_series(n) AS x FROM s;
		CREATE FUNCTION corr(a INT, b INT) RETURNS INT RETURN a * b; CREATE FUNCTION generate_series(a INT) RETURNS INT RETURN -a`
	f, err := result{ctx: t.Context(), file: "x.sql", text: text, name: "v"}.open()
	if err != nil || !strings.Contains(string(f.Translation()), "n * n") {
		t.Errorf("the functions are not the file's: %v", err)
	}
}

func TestWhatWouldHaveNoCertainRowsIsRejected(t *testing.T) {
	const sources = `CREATE SOURCE s (id INT, k INT, ts TIMESTAMP, doc JSONB, words TEXT) WITH (format = 'json');
		CREATE TABLE t (id INT, part INT, n INT, PRIMARY KEY (id, part)) WITH (format = 'json', envelope = 'upsert');
		CREATE MATERIALIZED VIEW v AS SELECT `
	for query, want := range map[string]string{
		"id, n, count(*) FROM t GROUP BY id":                                                 "must appear in the GROUP BY",
		"t.n, s.k, count(*) FROM t JOIN s USING (id) GROUP BY t.id, t.part":                  `"k" must appear in the GROUP BY`,
		"b.n, count(*) FROM t a JOIN t b ON a.n = b.id GROUP BY a.id, a.part":                "must appear in the GROUP BY",
		"unnest(ARRAY[id]) AS x, count(*) FROM s GROUP BY k":                                 "must appear in the GROUP BY",
		"unnest(ARRAY[id]) AS x, unnest(ARRAY[ARRAY[k]]) AS y FROM s":                        "beside another unnest",
		"to_jsonb(t) AS x FROM s LEFT JOIN t USING (id)":                                     "a whole row beside an outer join",
		"ARRAY(SELECT n FROM t WHERE t.id = s.id) AS x FROM s":                               "without an order",
		"ARRAY(SELECT n FROM t WHERE t.id = s.id LIMIT 2) AS x FROM s":                       "ARRAY of this subquery",
		"m[1] AS x FROM s, regexp_matches(words, 'a*', 'g') m":                               "a pattern that may be empty",
		"x FROM s, jsonb_path_query(doc, '$.a ? (@ > 1)') x":                                 "is not supported",
		"s.id FROM s JOIN t ON t.id = (SELECT max(id) FROM t) FULL JOIN s b ON b.k = s.k":    "a subquery in ON",
		"s.id FROM s LEFT JOIN (t JOIN s b ON b.k = (SELECT max(id) FROM t)) ON b.id = s.id": "a subquery in ON",
		"id FROM s WHERE id > ALL (SELECT id, n FROM t)":                                     "too many columns",
		"a.id FROM s a ASOF JOIN s b ON b.k <= a.k AND b.k > a.id":                           "this condition of ASOF JOIN",
	} {
		if _, err := (result{ctx: t.Context(), file: "x.sql", text: sources + query, name: "v"}).open(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", query, err)
		}
	}
}
