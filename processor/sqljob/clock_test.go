package sqljob

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	logins           = "CREATE SOURCE logins (id TEXT, who TEXT, at TIMESTAMPTZ) WITH (format = 'json');\nCREATE MATERIALIZED VIEW v AS "
	risingWaveLogins = "CREATE SOURCE logins (id VARCHAR, who VARCHAR, at TIMESTAMPTZ) WITH (connector = 'kafka', topic = 'logins') FORMAT PLAIN ENCODE JSON;\n" +
		"CREATE MATERIALIZED VIEW v AS "
	loginsWhere = "SELECT id FROM logins WHERE "
	lastHour    = "at > now() - INTERVAL '1 hour'"

	loginRecords = `{"id":"a","who":"ann","at":"2026-02-28T12:00:00Z"}
{"id":"b","who":"bob","at":"2026-03-01T11:00:00Z"}
{"id":"c","who":"ann","at":"2026-03-01T11:00:00.001Z"}
{"id":"d","who":"cat","at":"2026-03-01T12:00:00Z"}
{"id":"e","who":"cat","at":"2026-03-02T00:00:00Z"}
{"id":"f","who":"dan"}
`
)

// idsAtNoon returns the sorted column id of a job's rows, at noon on 1 March 2026.
func idsAtNoon(t *testing.T, j *plan.Plan) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "logins")
	err := os.WriteFile(file, []byte(loginRecords), 0o600)
	r, newErr := bounded.New(bounded.Config{Job: j, RecordTime: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC).UnixMilli(),
		Inputs: []bounded.Input{{Region: bounded.DefaultRegion, Topic: "logins", File: file}}})
	if err = errors.Join(err, newErr); err != nil {
		t.Fatal(err)
	}
	var ids []string
	_, err = r.Read(t.Context())
	err = errors.Join(err, r.Rows(func(row *rows.Row) error {
		_, id, _ := strings.Cut(string(rows.NewJSON(j.Last()).AppendRow(nil, row, false)), `"id":"`)
		id, _, _ = strings.Cut(id, `"`)
		ids = append(ids, id)
		return nil
	}))
	if err != nil || len(r.LeftOut()) > 0 {
		t.Fatal(err, r.LeftOut())
	}
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

// expiries lists after how long the clock deletes the records of a job's stages.
func expiries(j *plan.Plan) string {
	expiring := lists.Filter(j.Stages, func(s *plan.Stage) bool { return s.Expiry() != nil })
	return strings.Join(lists.Map(expiring, func(s *plan.Stage) string { return strict.FormatDuration(s.Expiry().After) }), " ")
}

func TestConditionsWithNowGiveTheirRowsAndFreeOnlyWhatCannotReturn(t *testing.T) {
	for _, c := range []struct{ query, ids, expiries string }{
		{loginsWhere + lastHour, "c d e", "1h"},
		{loginsWhere + "current_timestamp - INTERVAL '30 minutes' * 2 <= at AND who <> 'cat'", "b c", "1h"},
		{loginsWhere + "at + INTERVAL '1 hour' > now()", "c d e", "0s"},
		{loginsWhere + "now() - at < INTERVAL '1 hour'", "c d e", "1h"},
		{loginsWhere + "now() - at >= INTERVAL '1 hour'", "a b", ""},
		{loginsWhere + "at - now() > INTERVAL '1 hour'", "e", "0s"},
		{loginsWhere + "at BETWEEN now() - INTERVAL '1 hour' AND now()", "b c d", "1h"},
		{loginsWhere + "now() BETWEEN at AND at + INTERVAL '1 hour'", "b c d", "0s"},
		{loginsWhere + "NOT (at > now() OR who = 'bob')", "a c d", ""},
		{loginsWhere + "at IS NULL OR at > now()", "e f", "0s"},
		{loginsWhere + "who = 'cat' OR (at < now() AND who = 'ann')", "a c d e", ""},
		{loginsWhere + "at::date = current_date", "b c d", "1d"},
		{loginsWhere + "at >= date_trunc('month', now()) - INTERVAL '1 month'", "a b c d e", "62d"},
		{loginsWhere + "extract(hour FROM at) >= extract(hour FROM now())", "a d", ""},
		{"SELECT who AS id FROM logins GROUP BY who HAVING max(at) < now() AND count(*) > 1", "ann", ""},
		{"SELECT x.id || coalesce(y.id, '') AS id FROM logins x LEFT JOIN logins y ON x.who = y.who AND y." + lastHour, "ac b cc dd de ed ee f", "1h"},
		{"SELECT x.id || y.id AS id FROM logins x JOIN logins y ON x.who = y.who AND greatest(x.at, y.at) > now()", "de ed ee", ""},
		{"SELECT y.id FROM logins x, logins y WHERE x.who = y.who AND x.at > now()", "d e", "0s"},
		{"SELECT id FROM logins x WHERE NOT EXISTS (SELECT 1 FROM logins y WHERE x.who = y.who AND y." + lastHour + ")", "b f", "1h"},
		{"SELECT id FROM (SELECT *, row_number() OVER (PARTITION BY who ORDER BY id) AS n FROM logins) AS r WHERE n = 1 AND " + lastHour, "d", ""},
	} {
		for _, declared := range []string{logins, risingWaveLogins} {
			t.Run(c.query, func(t *testing.T) {
				_, j := mustParse(t, "x.sql", declared+c.query)
				if ids, after := idsAtNoon(t, j), expiries(j); ids != c.ids || after != c.expiries {
					t.Errorf("it gives %q and expires after %q; want %q and %q", ids, after, c.ids, c.expiries)
				}
			})
		}
	}
}

func TestFlinksNowIsReadOnceForEachRecord(t *testing.T) {
	_, j := mustParse(t, "x.sql", "CREATE TABLE logins (id STRING, `at` TIMESTAMP_LTZ(3)) "+
		"WITH ('connector' = 'kafka', 'topic' = 'logins', 'format' = 'json', 'json.timestamp-format.standard' = 'ISO-8601');\n"+
		"SELECT id FROM logins WHERE `at` > NOW() - INTERVAL '1' HOUR")
	if ids := idsAtNoon(t, j); ids != "c d e" || j.ReadsClock() {
		t.Errorf("it gives %q from %d sources", ids, len(j.Sources()))
	}
}

func TestOtherUsesOfNowAreRejectedAtTheirLine(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT now() - at AS age FROM logins":                                          "a comparison of a row's value",
		"SELECT count(*) FILTER (WHERE at <> now()) AS n FROM logins":                   "a comparison of a row's value",
		loginsWhere + "at <> now()":                                                     "a comparison of a row's value",
		loginsWhere + "timestampdiff(HOUR, at, now()) < 1":                              "a comparison of a row's value",
		loginsWhere + "at < now() OR " + lastHour:                                       "a UNION",
		"SELECT x.id FROM logins x LEFT JOIN logins y ON x.id = y.id AND x." + lastHour: "it in WHERE",
	} {
		if _, _, err := parse("x.sql", logins+query); !strings.Contains(fmt.Sprint(err), want) || !strings.HasPrefix(err.Error(), "x.sql:2:") {
			t.Errorf("%s: %v", query, err)
		}
	}
}

func TestARunWithNowNeedsATime(t *testing.T) {
	_, j := mustParse(t, "x.sql", logins+loginsWhere+lastHour)
	if _, err := bounded.New(bounded.Config{Job: j, RecordTime: log.NoTimestamp}); !strings.Contains(fmt.Sprint(err), "--now") {
		t.Error(err)
	}
}

func TestTheClockDeletesNothingWhereTheHorizonIsAnEventTime(t *testing.T) {
	for _, text := range []string{
		strings.Replace(logins, "v AS", "v WITH (ttl = '1d') AS", 1) + loginsWhere + lastHour,
		logins + loginsWhere + lastHour + ` AND who IN (SELECT who FROM TUMBLE(logins, "$timestamp", INTERVAL '1' HOUR) GROUP BY window_start, who)`,
	} {
		if _, j := mustParse(t, "x.sql", text); j.ExpiresByClock() {
			t.Error(text)
		}
	}
}

func TestOnlyAShorterPeriodFollowsFromTheStoredEvents(t *testing.T) {
	_, old := mustParse(t, "x.sql", logins+loginsWhere+lastHour)
	for condition, follows := range map[string]bool{"at > now() - INTERVAL '1 minute'": true, "at > now() - INTERVAL '2 hours'": false, "at < now()": false} {
		_, changed := mustParse(t, "x.sql", logins+loginsWhere+condition)
		if m := inherit.Matches(old, changed)[0]; (m.Fit <= inherit.Exact) != follows {
			t.Errorf("%s: %+v", condition, m)
		}
	}
}

func TestTheClockIsNoTopicThatMustStayInItsRegion(t *testing.T) {
	_, j := mustParse(t, "x.sql", logins+loginsWhere+lastHour)
	if err := j.CheckResidency("a", func(topic string) bool { return topic != "logins" }); err != nil {
		t.Error(err)
	}
}
