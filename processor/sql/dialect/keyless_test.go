package dialect_test

import (
	"fmt"
	"strings"
	"testing"
)

const keyless = `CREATE TABLE t (shop STRING, n INT, price DECIMAL(6, 2), tags ARRAY<STRING>, who ROW<name STRING>, ts TIMESTAMP(3), twice AS n * 2,
	pos BIGINT METADATA FROM 'offset' VIRTUAL, seen AS PROCTIME(), WATERMARK FOR ts AS ts)
	WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'debezium-json');`

func change(op, before, after string) string {
	return fmt.Sprintf(`{"op":%q,"before":%s,"after":%s}`+"\n", op, before, after)
}

func TestATableWithoutAKeyIsAMultiset(t *testing.T) {
	const (
		a = `{"shop":"a","n":1,"price":1.5,"tags":["x"],"who":{"name":"u"},"ts":"2026-03-01 09:00:00"}`
		b = `{"shop":"b","n":5,"price":2,"ts":"2026-03-01 09:01:00"}`
		c = `{"shop":null,"n":1,"tags":["y"],"ts":"2026-03-01 09:02:00"}`
	)
	records := strings.Repeat(change("c", "null", a), 4) + change("r", "null", b) + change("u", a, c) + change("d", a, "null") + "null\n" +
		change("u", c, c) + change("d", b, "null")
	for query, want := range map[string]string{
		"SELECT shop, twice FROM t":                                            "(shop=a twice=2) (shop=a twice=2) (shop=null twice=2)",
		"SELECT COUNT(*) AS c, SUM(price) AS s, MAX(n) AS m FROM t":            "(c=3 s=3.00 m=1)",
		"SELECT tags[1] AS tag, who.name AS name FROM t":                       "(tag=x name=u) (tag=x name=u) (tag=y name=null)",
		"SELECT pos, seen FROM t WHERE shop IS NULL":                           "(pos=8 seen=12:00:30)",
		"SELECT COUNT(*) AS c FROM t JOIN t AS u ON t.shop = u.shop":           "(c=4)",
		"SELECT COUNT(*) AS c FROM t GROUP BY TUMBLE(ts, INTERVAL '1' MINUTE)": "(c=1) (c=2)",
	} {
		if files, _, err := open(keyless + query); err != nil || strings.Contains(files[0].Warnings[0], "release") {
			t.Errorf("%s: %v %v", query, err, files[0].Warnings[0])
		} else if rows, leftOut := runOn(t, records, keyless+query); rows != want || leftOut != "" {
			t.Errorf("%s gives %s, want %s; %s", query, rows, want, leftOut)
		}
	}
	many := strings.Repeat(change("c", "null", b), 10_002) + change("d", b, "null")
	if rows, leftOut := runOn(t, many, keyless+"SELECT COUNT(*) AS c FROM t"); rows != "(c=10001)" {
		t.Errorf("more copies than an array holds give %s; %s", rows, leftOut)
	}
	for record, want := range map[string]string{change("u", "null", a): "REPLICA IDENTITY FULL", change("t", "null", "null"): "TRUNCATE"} {
		if _, leftOut := runOn(t, record, keyless+"SELECT n FROM t"); !strings.Contains(leftOut, want) {
			t.Errorf("%s is not invalid: %s", record, leftOut)
		}
	}
}
