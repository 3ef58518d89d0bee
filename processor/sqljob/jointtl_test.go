package sqljob

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

const (
	ttlTables = `SET 'table.exec.state.ttl' = '24 h';
			CREATE TABLE a (k INT, x INT) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
			CREATE TABLE b (k INT, x INT) WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'json');`
	intoAppends = "CREATE TABLE o (k INT, x INT) WITH ('connector' = 'kafka', 'topic' = 'o', 'format' = 'json'); INSERT INTO o "
	intoUpserts = `CREATE TABLE o (k INT, x INT, PRIMARY KEY (k) NOT ENFORCED)
			WITH ('connector' = 'upsert-kafka', 'topic' = 'o', 'key.format' = 'json', 'value.format' = 'json'); INSERT INTO o `
	innerPairs = "a.k, b.x FROM a JOIN b ON a.k = b.k"
)

func TestTheStateTTLAppliesToTheJoinsThatItSuits(t *testing.T) {
	for _, c := range []struct {
		script  string
		expires bool
	}{
		{intoAppends + "SELECT " + innerPairs, true},
		{"SELECT " + innerPairs, true},
		{"SET 'watershed.edition' = '2027';" + intoAppends + "SELECT " + innerPairs, true},
		{intoUpserts + "SELECT " + innerPairs, true},
		{intoUpserts + "SELECT a.k, b.x FROM a LEFT JOIN b ON a.k = b.k", true},
		{intoUpserts + "SELECT a.k, b.x FROM a FULL JOIN b ON a.k = b.k", false},
		{intoUpserts + "SELECT COALESCE(b.k, a.k), b.x FROM a FULL JOIN b ON a.k = b.k", true},
		{"SET 'watershed.join.ttl' = 'forever';" + intoAppends + "SELECT " + innerPairs, false},
		{intoAppends + "SELECT /*+ STATE_TTL('a' = '9d') */ " + innerPairs, false},
		{"SELECT a.k, b.x FROM a LEFT JOIN b ON a.k = b.k", false},
		{"SELECT " + innerPairs + " GROUP BY a.k, b.x", false},
	} {
		f, err := only(OpenAll("x.sql", []byte(ttlTables+c.script), nil))
		if err != nil {
			t.Fatal(c.script, err)
		}
		p, err := f.Plan()
		if err != nil {
			t.Fatal(c.script, err)
		}
		join := p.Stages[0].Join()
		expires := join.Kind == plan.Interval && join.Low == -keyspace.Day && join.High == keyspace.Day && p.Retention == keyspace.Day && p.ByArrival()
		expires = expires || (p.Freeze == keyspace.Day && p.TTL == storedTTLs*keyspace.Day)
		reported := slices.ContainsFunc(f.Warnings, func(w string) bool { return strings.Contains(w, "by join.ttl") })
		if expires != c.expires || reported != c.expires {
			t.Errorf("%+v gives %q and\n%s", c, f.Warnings, f.Translation())
		}
	}
}

func TestAJoinThatIgnoresTheStateTTLIsReportedAtItsLine(t *testing.T) {
	const (
		table  = "CREATE TABLE c (k INT, x INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'kafka', 'topic' = 'c', 'format' = 'debezium-json');"
		joined = " FROM a\nJOIN b ON a.k = b.k"
		totals = "SELECT a.k, sum(b.x)" + joined + " GROUP BY a.k"
		ranked = "SELECT a.k, b.x, ROW_NUMBER() OVER (PARTITION BY a.k ORDER BY b.x) AS n" + joined
	)
	for _, c := range []struct{ script, remedy string }{
		{table + "SELECT a.k, c.x FROM a\nJOIN c ON a.x = c.k", "use FOR SYSTEM_TIME AS OF"},
		{table + intoUpserts + "SELECT a.k, c.x FROM a\nJOIN c ON a.x = c.k", "use FOR SYSTEM_TIME AS OF"},
		{intoUpserts + totals, "a second job"},
		{"SELECT * FROM (" + ranked + ") WHERE n <= 3", "a second job"},
		{intoUpserts + "SELECT a.k, b.x FROM a\nFULL JOIN b ON a.k = b.k", "COALESCE"},
		{"SELECT a.k, b.x FROM a\nLEFT JOIN b ON a.k = b.k", "SET 'watershed.join.ttl' frees it"},
		{intoUpserts + "SELECT " + innerPairs, ""},
		{"SET 'watershed.ttl' = '1d';" + totals, ""},
		{"SET 'watershed.join.ttl' = 'forever';" + totals, ""},
	} {
		text := ttlTables + c.script
		f, err := only(OpenAll("x.sql", []byte(text), nil))
		if err != nil {
			t.Fatal(c.script, err)
		}
		warning, warns := lists.Find(f.Warnings, func(w string) bool { return strings.Contains(w, "keeps its state forever") })
		inLastLine := strings.HasPrefix(warning, fmt.Sprintf("x.sql:%d:", 1+strings.Count(text, "\n")))
		if warns != (c.remedy != "") || warns != inLastLine || !strings.Contains(warning, c.remedy) {
			t.Errorf("%s gives %q, want %q at its join", c.script, f.Warnings, c.remedy)
		}
	}
}

func TestAJoinTTLThatWouldFreeNothingIsRejected(t *testing.T) {
	const day, joined = "WITH (join.ttl = '1d') AS SELECT ", " FROM a JOIN b USING (k)"
	for view, want := range map[string]string{
		"(PRIMARY KEY (k, x)) " + day + "k, b.x FROM a LEFT JOIN b USING (k)":                                 "could delete a row",
		"(PRIMARY KEY (k)) " + day + "k FROM a LEFT JOIN b USING (k) WHERE b.x IS NULL":                       "could delete a row",
		"(PRIMARY KEY (k)) " + day + "a.k FROM a LEFT JOIN b USING (k) JOIN a AS d ON d.x = coalesce(b.x, 0)": "could delete a row",
		day + "k FROM a":          "no regular join",
		day + "count(*)" + joined: "records of all time",
		day + "k FROM a JOIN (SELECT k FROM b GROUP BY k) n USING (k)":                           "records of all time",
		day + "k FROM a JOIN c USING (k)":                                                        "current rows of a table",
		"(PRIMARY KEY (k)) " + day + "k FROM a JOIN c USING (k)":                                 "AS OF in a view without a primary key",
		"(PRIMARY KEY (k)) " + day + "a.k FROM a FULL JOIN b USING (k)":                          "COALESCE of both sides",
		"(PRIMARY KEY (k)) " + day + "k FROM a FULL JOIN b USING (k) WHERE b.x IS NULL":          "could delete a row",
		"(PRIMARY KEY (x)) " + day + "coalesce(a.x, b.x) AS x FROM a FULL JOIN b USING (k)":      "could delete a row",
		"(PRIMARY KEY (k)) " + day + "k FROM a JOIN b USING (k) FULL JOIN a AS d USING (k)":      "one FULL JOIN of two sources",
		"(PRIMARY KEY (k)) " + day + "k FROM a FULL JOIN b USING (k) LEFT JOIN a AS d USING (k)": "not supported",
		"WITH (join.ttl = 'soon') AS SELECT k" + joined:                                          "a duration",
		"WITH (join.ttl = '1d', ttl = '1d') AS SELECT k" + joined:                                "both ttl and join.ttl",
	} {
		if _, _, err := parse("x.sql", fileOf("CREATE MATERIALIZED VIEW v "+view)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %q", view, err, want)
		}
	}
}
