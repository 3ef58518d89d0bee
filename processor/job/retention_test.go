package job

import (
	"regexp"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

const toTopic = "emit: {sinks: [{kafka: {topic: out}}]}\n"

func withoutRetention(file string) string {
	return regexp.MustCompile(`retention: .*\n`).ReplaceAllString(file, "")
}

func TestAJobKeepsItsRowsUntilItNamesARetention(t *testing.T) {
	for file, forDelivery := range map[string]int64{
		loneSelect:                             3600_000,
		twoStages:                              7 * keyspace.Day,
		twoStages + "allowed_lateness: 8d\n":   8 * keyspace.Day,
		withoutRetention(uniqueCount):          7 * keyspace.Day,
		withoutRetention(intervalJoin):         7 * keyspace.Day,
		loneTable:                              plan.Forever,
		twoStages + "window: {global: true}\n": plan.Forever,
	} {
		for more, want := range map[string]int64{"": plan.Forever, toTopic: plan.Forever, toTopic + "retention: delivery\n": forDelivery} {
			p, err := LoadJob("job.yaml", []byte(file+more))
			if err != nil {
				t.Fatal(err)
			}
			if p.Retention != want || p.OnlyDelivers != (want != plan.Forever) || p.ForgetsDeletes || p.Review.Unsaid != nil {
				t.Errorf("%s\nhas the retention %d, want %d: %v", p.File, p.Retention, want, p.Review.Unsaid)
			}
		}
	}
}

const sessionStage = `name: visits
stages:
  visits:
    sources: [{topic: clicks, format: json, time: ts, key: [user], aggregates: {n: count()}}]
    window: {session: 1m}
`

const sessionsByHour = sessionStage + "sources: [{stage: visits, aggregates: {most: max(n)}}]\nwindow: {tumbling: 1h}\n"

func TestNoSessionIsTooLongUnlessTheJobSaysSo(t *testing.T) {
	alone := "name: visits\nsources: [{topic: clicks, format: json, time: ts, key: [user], aggregates: {n: count()}}]\nwindow: {session: 1m}\n"
	for _, c := range []struct {
		file               string
		retention, longest int64
		warns              bool
	}{
		{alone, plan.Forever, longestSession, false},
		{alone + "retention: 1d", keyspace.Day, longestSession, false},
		{sessionsByHour + "retention: delivery", plan.Forever, longestSession, false},
		{sessionsByHour + "retention: 1d", plan.Forever, longestSession, true},
		{sessionsByHour + "retention: 1d\nmax_session: 2d", keyspace.Day, 2 * keyspace.Day, false},
	} {
		j := mustParse(t, c.file)
		if warns := strings.Contains(strings.Join(j.Review.Warnings, ""), "max_session"); j.Retention != c.retention || j.MaxSession != c.longest || warns != c.warns {
			t.Errorf("%s\nhas the retention %d and max_session %d: %q", c.file, j.Retention, j.MaxSession, j.Review.Warnings)
		}
	}
}

func loadStored(t *testing.T, file []byte) *plan.Plan {
	t.Helper()
	p, err := Load("job.yaml", file, pinsAt(format.Previous))
	if err != nil {
		t.Fatalf("%s\n%v", file, err)
	}
	return p
}

func TestAStoredJobKeepsTheSessionsThatItsStagesRead(t *testing.T) {
	const (
		selected = sessionStage + "  each: {sources: [{stage: visits}], select: {who: user, m: n}}\n"
		table    = "{as: u, topic: users, format: json, table: true, envelope: upsert, key: [who]}"
		each     = "{as: e, stage: each, key: [who]}"
	)
	over := func(frame string) string {
		return selected + "sources: [{stage: each, key: [who]}]\nover: {values: {s: " + frame + "}}\nselect: {s: s}\n"
	}
	for file, want := range map[string]int64{
		sessionsByHour:                         7 * keyspace.Day,
		sessionsByHour + "retention: 30s":      30_000,
		sessionsByHour + "retention: forever":  longestSession,
		sessionsByHour + "max_session: 1d":     keyspace.Day,
		over("{of: sum(m), range: [-1h, 0s]}"): 7 * keyspace.Day,
		over("{of: sum(m), rows: [-1, 0]}"):    longestSession,
		over("lag(m)"):                         longestSession,
		selected + "sources: [" + each + ", " + table + "]\njoin: {lookup: u}\nselect: {m: e.m}":                                                 7 * keyspace.Day,
		selected + "sources: [" + each + ", " + table + "]\njoin: {}\nselect: {m: e.m}":                                                          longestSession,
		selected + "  all: {sources: [{stage: each, aggregates: {s: sum(m)}}], window: {global: true}}\nsources: [{stage: all}]\nselect: {t: s}": longestSession,
	} {
		if p := loadStored(t, []byte(file)); p.MaxSession != want {
			t.Errorf("%s\nhas max_session %d, want %d", file, p.MaxSession, want)
		} else if global := p.Last().Window.Kind == keyspace.Global; !strings.Contains(file, "retention") && global != (want == longestSession) {
			t.Errorf("%s\nis global: %t", file, global)
		}
	}
}

func TestAFoldForgetsNoKeyByDefault(t *testing.T) {
	const file = "name: f\nsources: [{topic: t, format: json, time: ts, key: [k], takes: {n: int}}]\nfold: {call: p.f, version: 1, gives: {n: int}}\n"
	if f := mustParse(t, file).Fold; f.ForgetAfter != plan.Forever || f.Past != 30*keyspace.Day {
		t.Errorf("a new fold forgets after %d, and takes timers %d back", f.ForgetAfter, f.Past)
	}
}

func TestOnlyAScriptsStoredJobIsTakenToExistForItsSink(t *testing.T) {
	for _, c := range []struct {
		source sourcemap.Map
		sink   string
		want   int64
	}{
		{sourcemap.Map{Dialect: "read as a Flink script because of line 1"}, toTopic, 3600_000},
		{sourcemap.Map{SQL: "-- watershed dialect: flink\nINSERT INTO"}, toTopic, 3600_000},
		{sourcemap.Map{Dialect: "read as a RisingWave script because of line 1"}, "", plan.Forever},
		{sourcemap.Map{SQL: "CREATE MATERIALIZED VIEW"}, toTopic, plan.Forever},
		// Releases 0.5.0 and 0.6.0 detected scripts, and left no note.
		{sourcemap.Map{SQL: "CREATE TABLE t (a INT) -- it's (a) topic\nWITH ('topic' = 'a,(b)', 'connector' = 'kafka')"}, toTopic, 3600_000},
		{sourcemap.Map{SQL: "create source t (a int) with (connector='kafka') format plain encode json"}, toTopic, 3600_000},
		{sourcemap.Map{SQL: "-- It had WITH ('connector' = 'kafka').\nCREATE SOURCE /* WITH (connector = 1) */"}, toTopic, plan.Forever},
		{sourcemap.Map{SQL: "SELECT 'with (connector = 1)' FROM t WHERE (connector = 'usb')"}, toTopic, plan.Forever},
		{sourcemap.Map{SQL: "-- watershed dialect: flink\n-- watershed dialect: watershed\n"}, toTopic, plan.Forever},
	} {
		c.source.Marks = make([]sourcemap.Mapping, 1)
		if p := loadStored(t, c.source.Attach([]byte(loneSelect+c.sink), MaxFileBytes)); p.Retention != c.want {
			t.Errorf("%+v with %q has the retention %d, want %d", c.source, c.sink, p.Retention, c.want)
		}
	}
}
