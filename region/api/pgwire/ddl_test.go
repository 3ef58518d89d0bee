package pgwire

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sql"
)

func TestWithoutTheSettingEachStatementNamesIt(t *testing.T) {
	c := &session{server: &Server{}}
	for text, code := range map[string]sql.Code{
		"CREATE SOURCE s (n INT) WITH (format = 'json')": sql.ReadOnly, "CREATE INDEX i": sql.ReadOnly, "DROP SINK s": sql.ReadOnly,
		"EXPLAIN MATERIALIZED VIEW v": sql.Unsupported, "SHOW SINKS": sql.Unsupported, "SHOW CREATE SOURCE s": sql.Unsupported,
	} {
		commands, err := c.read(text)
		if err == nil {
			_, err = c.plan(t.Context(), commands[0], nil)
		}
		if err == nil {
			t.Fatalf("%s is planned", text)
		}
		if r := response(err, "ERROR"); r.Code != string(code) || !strings.Contains(r.Hint, "sql.ddl") {
			t.Errorf("%s: %+v", text, r)
		}
	}
}

func TestRunningQueriesListNoPassword(t *testing.T) {
	for text, shown := range map[string]bool{
		"SELECT 1; CREATE SINK s FROM v WITH (postgres.dsn = 'postgres://ana:hunter2@db')": false,
		"EXPLAIN CREATE SINK s FROM v WITH (postgres.password = 'hunter2')":                false,
		"CREATE SINK s FROM v WITH (kafka.topic = 'out')":                                  true,
		"SELECT * FROM v WHERE token = 'x'":                                                true,
	} {
		commands, err := sql.ParseCommands(text)
		if got := listed(text, commands); err != nil || (got == text) != shown || strings.Contains(got, "hunter2") {
			t.Errorf("%s is listed as %s, %v", text, got, err)
		}
	}
}
