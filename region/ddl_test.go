package region

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestStatementsNeedTheGrantsOfJobsAndAreAudited(t *testing.T) {
	t.Parallel()
	d := newTenants(t, func(o *Options) { o.Config.SQL.DDL = true }, "a")
	source := func(name, topic string) string {
		return "CREATE SOURCE " + name + " (k TEXT) WITH (format = 'json', topic = '" + topic + "')"
	}
	view := func(name, from string) string {
		return "CREATE MATERIALIZED VIEW " + name + " AS SELECT k, count(*) AS n FROM " + from + " GROUP BY k"
	}
	for _, step := range [][3]string{ // the team, its statement, and its rows or the SQLSTATE and the message
		{"admins", source("shared", "events") + ";" + source("payroll_trap", "adverts"), ""},
		{"adverts", source("adverts_clicks", "adverts"), ""},
		{"payroll", source("payroll_more", "adverts"), `42501 payroll-ci has no grant of the role reader on the topic "adverts"`},
		{"payroll", source("other", "events"), `42501 payroll-ci has no grant of the role editor on the job "other"`},
		{"payroll", "SHOW SOURCES", "payroll_trap shared "},
		{"payroll", "SELECT * FROM adverts_clicks", "42P01"},
		{"payroll", "SELECT * FROM payroll_trap", `42501 payroll-ci has no grant of the role reader on the topic "adverts"`},
		{"payroll", view("payroll_stolen", "payroll_trap"), `42501 payroll-ci has no grant of the role reader on the topic "adverts"`},
		{"payroll", view("adverts_view", "shared"), "42501"},
		{"payroll", view("payroll_view", "shared"), ""},
		{"payroll", "CREATE SINK s FROM payroll_view WITH (kafka.topic = 'adverts')", `42501 payroll-ci has no grant of the role writer on the topic "adverts"`},
		{"adverts", "SHOW MATERIALIZED VIEWS; DROP MATERIALIZED VIEW payroll_view", "42P01"},
		{"adverts", "DROP SOURCE shared", `42501 adverts-ci has no grant of the role editor on the job "shared"`},
		{"boards", "DROP MATERIALIZED VIEW payroll", "42501"},
		{"payroll", "DROP MATERIALIZED VIEW payroll_view", ""},
	} {
		var got string
		results, err := d.connectSQL(step[0]).PgConn().Exec(t.Context(), step[1]).ReadAll()
		for _, r := range results {
			for _, row := range r.Rows {
				got += string(row[0]) + " "
			}
		}
		if e, ok := errors.AsType[*pgconn.PgError](err); ok {
			got += e.Code + " " + e.Message
		}
		if !strings.HasPrefix(got, step[2]) || (step[2] == "" && err != nil) {
			t.Errorf("%s: %s gives %q, %v; want %q", step[0], step[1], got, err, step[2])
		}
	}
	d.awaitLines(1, "audit", "who=adverts-ci", "CatalogService/Declare", "name=adverts_clicks", "outcome=OK")
	d.awaitLines(1, "audit", "who=payroll-ci", "teams=payroll", "JobService/Apply", "outcome=OK", "name=payroll-view")
	d.awaitLines(1, "audit", "who=payroll-ci", "JobService/Delete", "name=payroll-view", "outcome=OK")
}
