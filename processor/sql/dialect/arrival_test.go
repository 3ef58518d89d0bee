package dialect_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
)

// The producer of each record has a clock that is behind that of the one before.
const skewed = `{"$timestamp":"2026-03-01T11:01:01Z","parcel":1,"step":"packed","at":"2026-03-01T09:00:03Z"}
{"$timestamp":"2026-03-01T11:01:00.5Z","parcel":1,"step":"shipped","at":"2026-03-01T09:00:02Z"}
{"$timestamp":"2026-03-01T11:00:59Z","parcel":1,"step":"delivered","at":"2026-03-01T09:00:01Z"}
`

func TestProcessingTimeFollowsOffsets(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "scans.jsonl"), []byte(skewed), 0o600); err != nil {
		t.Fatal(err)
	}
	const flink = `CREATE TABLE scans (parcel INT, step STRING, seen AS PROCTIME(), stamp TIMESTAMP_LTZ(3) METADATA FROM 'timestamp')
		WITH ('connector' = 'kafka', 'topic' = 'scans', 'format' = 'json');`
	ranked := func(from, order string) string {
		return flink + `SELECT step FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY parcel ORDER BY ` + order + `) AS n FROM ` + from + `) WHERE n = 1`
	}
	keyed := func(columns string) string {
		return `CREATE SOURCE scans (parcel INT, step TEXT` + columns + `) WITH (format = 'json');
			CREATE MATERIALIZED VIEW v (parcel, step, PRIMARY KEY (parcel)) AS SELECT parcel, step FROM scans`
	}
	const (
		union  = `(SELECT * FROM scans WHERE step = 'x' UNION ALL SELECT * FROM scans)`
		firsts = `(SELECT parcel, step, seen FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY step ORDER BY seen) AS m FROM scans) WHERE m = 1)`
	)
	for _, c := range []struct{ text, want string }{
		{ranked("scans", "seen"), "(step=packed)"},
		{strings.Replace(ranked("scans", "seen"), "n = 1", "n <= 2", 1), "(step=packed) (step=shipped)"},
		{ranked("scans", "seen DESC"), "(step=delivered)"},
		{ranked("scans", "PROCTIME() DESC"), "(step=delivered)"},
		{ranked(union, "seen DESC"), "(step=delivered)"},
		{ranked(firsts, "seen DESC"), "(step=delivered)"},
		{ranked("scans", "stamp"), "(step=delivered)"},
		{ranked("scans", "stamp DESC"), "(step=packed)"},
		{flink + `SELECT FIRST_VALUE(step) AS a, LAST_VALUE(step) AS z FROM scans`, "(a=packed z=delivered)"},
		{flink + `SELECT COUNT(*) AS n FROM scans GROUP BY TUMBLE(seen, INTERVAL '1' MINUTE)`, "(n=3)"},
		{flink + `SELECT COUNT(*) OVER (PARTITION BY parcel ORDER BY seen) AS n, step FROM scans`, "(n=1 step=packed) (n=2 step=shipped) (n=3 step=delivered)"},
		{keyed(""), "(parcel=1 step=delivered)"},
		{keyed(`, "at" TIMESTAMP, WATERMARK FOR "at" AS "at"`), "(parcel=1 step=delivered)"},
	} {
		files, jobs, err := open(c.text)
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
			continue
		}
		checkTwins(t, c.text, files)
		if got := strings.Join(rowsOf(t, dir, files[0], jobs[0]), " "); got != c.want {
			t.Errorf("%s\ngives %s, want %s", files[0].Translation(), got, c.want)
		}
	}
}

func TestEachSourceHasItsOwnStartup(t *testing.T) {
	const group = `'group-offsets', 'properties.group.id' = 'g'`
	for mode, want := range map[string]plan.Startup{
		`'latest-offset'`: {Mode: plan.FromLatest},
		`'timestamp', 'scan.startup.timestamp-millis' = '5000'`: {Mode: plan.FromTimestamp, Timestamp: 5000},
		group: {Group: "g"},
		group + `, 'properties.auto.offset.reset' = 'latest'`: {Mode: plan.FromLatest, Group: "g"},
	} {
		text := preludes["flink"] + `CREATE TABLE more (id BIGINT) WITH ('connector' = 'kafka', 'topic' = 'more', 'format' = 'json', 'scan.startup.mode' = ` +
			mode + `); SELECT id FROM more UNION ALL SELECT id FROM orders`
		files, jobs, err := open(text)
		if err != nil {
			t.Fatal(err)
		}
		checkTwins(t, text, files)
		p := jobs[0]
		if in := p.Sources(); in[0].Startup != want || in[0].Where != nil || in[1].Startup != (plan.Startup{}) || p.Start.Kind != plan.Earliest {
			t.Errorf("%s gives\n%s", mode, files[0].Translation())
		}
	}
}

func TestAMaterializedViewOfRisingWaveKeepsAllRows(t *testing.T) {
	const (
		source  = `CREATE SOURCE s (n INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (connector = 'kafka', topic = 's') FORMAT PLAIN ENCODE JSON;`
		windows = `CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM TUMBLE(s, ts, INTERVAL '1' MINUTE) GROUP BY window_start`
	)
	for text, want := range map[string]int64{
		`CREATE MATERIALIZED VIEW v AS SELECT n FROM s`: plan.Forever,
		windows: plan.Forever,
		`CREATE MATERIALIZED VIEW v AS SELECT n FROM s;
		CREATE SINK k FROM v WITH (connector = 'kafka', topic = 'v') FORMAT PLAIN ENCODE JSON`: plan.Forever,
		`CREATE SINK v AS SELECT n FROM s WITH (connector = 'blackhole')`:                                   3600_000,
		`SET 'watershed.retention' = '5m';` + windows:                                                       300_000,
		`CREATE SINK v AS SELECT n FROM s WITH (connector = 'kafka', topic = 'v') FORMAT PLAIN ENCODE JSON`: 3600_000,
	} {
		_, jobs, err := open(source + text)
		if err != nil {
			t.Fatal(err)
		}
		if got := jobs[0].Retention; got != want {
			t.Errorf("%s has the retention %d, want %d", text, got, want)
		}
	}
}

func TestOnlyAStatelessJobIntoABlackholeKeepsAnHour(t *testing.T) {
	const tables = `CREATE TABLE s (n INT, l ARRAY<INT>, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'kafka', 'topic' = 's', 'format' = 'json');
		CREATE TABLE c (n INT PRIMARY KEY NOT ENFORCED) WITH ('connector' = 'kafka', 'topic' = 'c', 'format' = 'debezium-json');
		CREATE TABLE k (n INT PRIMARY KEY NOT ENFORCED) WITH ('connector' = 'print');
		CREATE TABLE v (n INT) WITH ('connector' = 'blackhole'); INSERT INTO `
	for _, insert := range []string{
		`v SELECT n FROM s WHERE n > 1`,
		`v SELECT n FROM s UNION ALL SELECT n + 1 FROM s`,
		`v SELECT x FROM s CROSS JOIN UNNEST(l) AS u (x)`,
		`v SELECT x + y FROM s CROSS JOIN UNNEST(l) AS u (x) CROSS JOIN UNNEST(l) AS w (y)`,
		`v SELECT x FROM s LEFT JOIN UNNEST(l) AS u (x) ON TRUE UNION ALL SELECT n FROM s`,
		`v SELECT n FROM TABLE(TUMBLE(TABLE s, DESCRIPTOR(ts), INTERVAL '1' DAY))`,
		`v SELECT n FROM s UNION SELECT n + 1 FROM s`,
		`v SELECT DISTINCT n FROM s`,
		`v SELECT n FROM s ORDER BY n LIMIT 2`,
		`v SELECT MAX(n) FROM s GROUP BY TUMBLE(ts, INTERVAL '1' DAY)`,
		`v SELECT MAX(n) OVER (PARTITION BY n ORDER BY ts) FROM s`,
		`v SELECT a.n FROM s a JOIN s b ON a.n = b.n`,
		`v SELECT n FROM s WHERE n IN (SELECT n + 1 FROM s)`,
		`v SELECT n FROM c`,
		`k SELECT n FROM s`,
	} {
		files, jobs, err := open(tables + insert)
		if err != nil {
			t.Errorf("%s: %v", insert, err)
			continue
		}
		checkTwins(t, tables+insert, files)
		if p := jobs[0]; p.NeverExpires() != (p.Retention == 3600_000) {
			t.Errorf("%s has the retention %d:\n%s", insert, p.Retention, files[0].Translation())
		}
	}
}
