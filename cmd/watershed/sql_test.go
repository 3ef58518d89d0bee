package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCommandsTakeAJobInSQL(t *testing.T) {
	t.Setenv(endpointVariable, "")
	file := func(name, text string) string {
		name = filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	const source, orders = "CREATE SOURCE orders (price DECIMAL(6,2)) WITH (format = 'json');\n", "orders=../../examples/shop/orders.jsonl"
	total := file("total.sql", source+"CREATE MATERIALIZED VIEW total AS SELECT count(*) AS n FROM orders")
	wrong := file("wrong.sql", source+"CREATE MATERIALIZED VIEW total WITH (retention = 'long') AS SELECT count(*) FROM orders")
	broken := file("broken.sql", source+"CREATE VIEW")
	script := file("script.sql", "CREATE TABLE orders (price DOUBLE) WITH ('topic' = 'orders', 'format' = 'json');\n"+
		"CREATE TABLE total (n BIGINT); INSERT INTO total SELECT COUNT(*) FROM orders")
	jdbc := file("jdbc.sql", "CREATE TABLE users (id BIGINT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'jdbc');\n"+
		"CREATE TABLE total (n BIGINT); INSERT INTO total SELECT COUNT(*) FROM users")
	node := "--endpoint=" + new(fakeNode).serve(t)
	for _, c := range []struct {
		args   []string
		status int
		prints string
	}{
		{[]string{"run", "--job", "../../examples/shop/revenue.sql", "--input", orders, "--strict"}, statusOK, `"key":{"country":"CH"},"revenue":`},
		{[]string{"run", "--job", total, "--input", orders, "--strict"}, statusOK, `"n":60}`},
		{[]string{"run", "--job", wrong, "--input", orders}, statusFailure, "wrong.sql:2:50: retention"},
		{[]string{"job", "validate", "--output=table", total, broken, wrong}, statusFailure, "2 problems in 2 of 3 files"},
		{[]string{"job", "validate", wrong}, statusFailure, "wrong.sql:2:50: retention"},
		{[]string{"job", "apply", node, total}, statusOK, `"changed":true`},
		{[]string{"job", "apply", node, total, broken}, statusFailure, "nothing was applied: " + broken + ":2:12:"},
		{[]string{"job", "import", script}, statusFailure, "script.sql:2:32: the script's dialect can't be told; expected --dialect"},
		{[]string{"job", "import", script, "--dialect=spark"}, statusUsage, "want one of flink"},
		{[]string{"job", "import", script, "--dialect=flink"}, statusFailure, "written nowhere"},
		{[]string{"job", "import", script, "--dialect=flink", "--redirect-sinks=out."}, statusOK, "CREATE MATERIALIZED VIEW total"},
		{[]string{"job", "import", jdbc, "--dialect=flink", "--redirect-sinks=out."}, statusFailure, "--redirect-sources"},
		{[]string{"job", "import", jdbc, "--dialect=flink", "--redirect-sinks=out.", "--redirect-sources=shop."}, statusOK, "'shop.users'"},
		{[]string{"job", "apply", node, script, "--dialect=flink", "--redirect-sinks=out."}, statusOK, "script.sql:1:14: replaced: "},
		{[]string{"run", "--job", script, "--dialect=flink", "--redirect-sinks=out.", "--input", orders}, statusOK, "{\"n\":60}\nwatershed: warning: "},
		{[]string{"sql", "--explain", script, "--dialect=flink", "--redirect-sinks=out."}, statusOK, "name: total\n"},
		{[]string{"pipe", "validate", total}, statusFailure, "this file defines a job"},
		{[]string{"sql", "--explain", total}, statusOK, "name: total\n"},
		{[]string{"sql", "--explain", wrong}, statusFailure, "wrong.sql:2:50: retention"},
		{[]string{"sql", total}, statusUsage, "`watershed job apply` starts a job"},
		{[]string{"sql", "SELECT 1"}, statusUsage, "needs --endpoint"},
		{[]string{"sql", "--endpoint=" + new(fakeNode).serve(t), "--output=csv", "SELECT 1 + 1 AS two"}, statusOK, "two\n2\n"},
	} {
		if stdout, stderr, status := watershed(t, c.args...); status != c.status || !strings.Contains(string(stdout)+stderr, c.prints) {
			t.Errorf("%q ends with %d, and prints %s%s", c.args, status, stdout, stderr)
		}
	}
}
