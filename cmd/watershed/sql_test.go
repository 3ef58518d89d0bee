package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
)

func TestCommandsTakeAJobInSQL(t *testing.T) {
	t.Setenv(cli.EndpointVariable, "")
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
		{[]string{"run", "--job", "../../examples/shop/revenue.sql", "--input", orders, "--strict"}, cli.StatusOK, `"key":{"country":"CH"},"revenue":`},
		{[]string{"run", "--job", total, "--input", orders, "--strict"}, cli.StatusOK, `"n":60}`},
		{[]string{"run", "--job", wrong, "--input", orders}, cli.StatusFailure, "wrong.sql:2:50: retention"},
		{[]string{"job", "validate", "--output=table", total, broken, wrong}, cli.StatusFailure, "2 problems in 2 of 3 files"},
		{[]string{"job", "validate", wrong}, cli.StatusFailure, "wrong.sql:2:50: retention"},
		{[]string{"job", "apply", node, total}, cli.StatusOK, `"changed":true`},
		{[]string{"job", "apply", node, total, broken}, cli.StatusFailure, "nothing was applied: " + broken + ":2:12:"},
		{[]string{"job", "import", script}, cli.StatusFailure, "script.sql:2:32: the script's dialect can't be told; expected --dialect"},
		{[]string{"job", "import", script, "--dialect=spark"}, cli.StatusUsage, "want one of flink"},
		{[]string{"job", "import", script, "--dialect=flink"}, cli.StatusFailure, "written nowhere"},
		{[]string{"job", "import", script, "--dialect=flink", "--redirect-sinks=out."}, cli.StatusOK, "CREATE MATERIALIZED VIEW total"},
		{[]string{"job", "import", jdbc, "--dialect=flink", "--redirect-sinks=out."}, cli.StatusFailure, "--redirect-sources"},
		{[]string{"job", "import", jdbc, "--dialect=flink", "--redirect-sinks=out.", "--redirect-sources=shop."}, cli.StatusOK, "'shop.users'"},
		{[]string{"job", "apply", node, script, "--dialect=flink", "--redirect-sinks=out."}, cli.StatusOK, "script.sql:1:14: replaced: "},
		{[]string{"run", "--job", script, "--dialect=flink", "--redirect-sinks=out.", "--input", orders}, cli.StatusOK, "{\"n\":60}\nwatershed: warning: "},
		{[]string{"sql", "--explain", script, "--dialect=flink", "--redirect-sinks=out."}, cli.StatusOK, "name: total\n"},
		{[]string{"pipe", "validate", total}, cli.StatusFailure, "this file defines a job"},
		{[]string{"sql", "--explain", total}, cli.StatusOK, "name: total\n"},
		{[]string{"sql", "--explain", wrong}, cli.StatusFailure, "wrong.sql:2:50: retention"},
		{[]string{"sql", total}, cli.StatusUsage, "`watershed job apply` starts a job"},
		{[]string{"sql", "SELECT 1"}, cli.StatusUsage, "needs --endpoint"},
		{[]string{"sql", "--endpoint=" + new(fakeNode).serve(t), "--output=csv", "SELECT 1 + 1 AS two"}, cli.StatusOK, "two\n2\n"},
	} {
		if stdout, stderr, status := watershed(t, c.args...); status != c.status || !strings.Contains(string(stdout)+stderr, c.prints) {
			t.Errorf("%q ends with %d, and prints %s%s", c.args, status, stdout, stderr)
		}
	}
}
