package dialect_test

import "testing"

func TestFlinkSortsNullsFirstAlsoAsItems(t *testing.T) {
	const table = `CREATE TABLE t (id INT, n INT, a ARRAY<INT>) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');`
	const records = `{"id":1,"n":2,"a":[1,2]}` + "\n" + `{"id":2,"a":[1,null]}`
	for query, want := range map[string]string{
		"SELECT id FROM t ORDER BY n DESC LIMIT 1":                                           "(id=1)",
		"SELECT id FROM t ORDER BY a LIMIT 1":                                                "(id=2)",
		"SELECT id FROM (SELECT id, ROW_NUMBER() OVER (ORDER BY a) AS r FROM t) WHERE r = 1": "(id=2)",
	} {
		if rows, leftOut := runOn(t, records, table+query); rows != want {
			t.Errorf("%s gives %s, want %s. %s", query, rows, want, leftOut)
		}
	}
}
