package dialect_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sql/dialect"
)

const (
	intoTopic   = "CREATE TABLE o (n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'o', 'format' = 'json'); INSERT INTO o "
	intoTable   = "CREATE TABLE o (n BIGINT PRIMARY KEY NOT ENFORCED) WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://db/x', 'table-name' = 'o'); INSERT INTO o "
	intoCatalog = "CREATE CATALOG lake WITH ('type' = 'iceberg'); CREATE TABLE lake.db.o (n BIGINT); INSERT INTO lake.db.o "
	allOrders   = "SELECT id FROM orders "
	byMinute    = "SELECT COUNT(*) FROM orders GROUP BY TUMBLE(ts, INTERVAL '1' MINUTE)"
	firstOrders = "SELECT id FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY seen) AS p FROM orders) WHERE p = 1"
	setIdle     = "SET table.exec.source.idle-timeout = 2 min;"
	setTTL      = "SET 'table.exec.state.ttl' = '36 h';"
	setEarly    = "SET 'table.exec.emit.early-fire.enabled' = 'true';"
	setLate     = "SET 'table.exec.emit.late-fire.enabled' = 'true';"
)

func hint(name, value string) string { return fmt.Sprintf("/*+ OPTIONS('%s' = '%s') */ ", name, value) }

// jobFileOf returns the last job file of a script.
func jobFileOf(t *testing.T, script string) string {
	t.Helper()
	files, _, err := open(script)
	if err != nil {
		t.Errorf("%s: %v", script, err)
		return ""
	}
	checkTwins(t, script, files)
	return string(files[len(files)-1].Translation())
}

func TestWhatChangesRowsIsFollowed(t *testing.T) {
	hinted := func(name, value string) string {
		return strings.Replace(byMinute, "GROUP", hint(name, value)+"GROUP", 1)
	}
	for script, want := range map[string]string{
		setIdle + byMinute: "idle_after: 2m",
		setIdle + hinted("scan.watermark.idle-timeout", "1500"):                        "idle_after: 1.5s",
		setIdle + hinted("watershed.idle_after", "9s"):                                 "idle_after: 9s",
		setLate + setTTL + byMinute:                                                    "allowed_lateness: 36h",
		setLate + setTTL + "SET 'table.exec.emit.allow-lateness' = '10 d';" + byMinute: "allowed_lateness: 10d",
	} {
		if got := jobFileOf(t, preludes["flink"]+script); !strings.Contains(strings.ReplaceAll(got, "'", ""), want) {
			t.Errorf("%s lacks %q:\n%s", script, want, got)
		}
	}
}

func TestWhatChangesRowsIsRefused(t *testing.T) {
	for engine, scripts := range map[string]map[string]string{
		"flink": {
			strings.Replace(intoCatalog, "iceberg", "paimon", 1) + allOrders:                 "written nowhere",
			intoTopic + allOrders + "ORDER BY ts":                                            "another order",
			intoTable + "(" + allOrders + "ORDER BY ts)":                                     "another order",
			setEarly + intoTopic + byMinute:                                                  "takes each row once",
			"SET 'execution.state-recovery.path' = '/a';" + allOrders:                        "Flink's state",
			allOrders + hint("properties.interceptor.classes", "com.a.Masking"):              "Java class",
			allOrders + "AS x " + hint("topic", "other"):                                     "after an alias",
			intoTopic + hint("sink.ignore-delete", "true") + allOrders:                       "sink.ignore-delete",
			"CREATE VIEW v AS " + allOrders + "; SELECT id FROM v " + hint("topic", "other"): `"topic" is not supported`,
			strings.Replace(intoTopic, "BIGINT", "BIGINT, headers MAP<STRING, STRING> METADATA", 1) + "SELECT id, MAP['a', shopId] FROM orders": `"headers"`,
		},
		"risingwave": {
			"CREATE TABLE t (c BIGINT); CREATE SINK s INTO t AS SELECT count(*) FROM orders WITH (type = 'append-only', force_append_only = 'true')": "force_append_only",
			"CREATE SINK s AS SELECT count(*) AS c FROM TUMBLE(orders, ts, INTERVAL '1' MINUTE) GROUP BY window_start EMIT ON WINDOW CLOSE " +
				"WITH (connector = 'kafka', topic = 's') FORMAT PLAIN ENCODE JSON": "EMIT ON WINDOW CLOSE",
			"CREATE SINK s FROM orders WITH (connection = lake)":                                                "written nowhere",
			"CREATE TABLE t (id BIGINT); CREATE SINK s INTO t AS " + allOrders + "WITH (snapshot = 'false')":    "snapshot",
			"CREATE VIEW eu.orders AS " + allOrders + "WHERE n = 1; SET search_path TO eu, public;" + allOrders: "search_path",
		},
	} {
		for script, want := range scripts {
			if _, _, err := open(preludes[engine] + script); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: the error is %v, want %q", script, err, want)
			}
		}
	}
}

// Each script is the same job without what stands between « and ».
func TestWhatHasNoEffectIsAccepted(t *testing.T) {
	for _, script := range []string{
		"«" + setEarly + setTTL + setIdle + setLate + "»" + intoTopic + allOrders,
		"«" + setTTL + "»" + intoTopic + byMinute,
		"«" + setEarly + "»" + byMinute,
		"«" + setEarly + setIdle + "RESET;»" + intoTopic + byMinute,
		intoTopic + byMinute + ";«" + setEarly + setIdle + "»",
		"«SET 'table.exec.state.ttl' = '0';»" + intoTopic + firstOrders,
		"«" + setTTL + "»" + strings.Replace(firstOrders, "seen", "seen DESC", 1),
		allOrders + "«ORDER BY ts»",
		intoTopic + "SELECT id FROM (" + allOrders + "«ORDER BY ts»)",
		intoTable + allOrders + "GROUP BY id «ORDER BY id»",
		intoTopic + "«" + hint("sink.delivery-guarantee", "exactly-once") + "»" + allOrders,
		allOrders + "«" + hint("properties.isolation.level", "read_committed") + "»",
		allOrders + "«" + hint("properties.isolation.level", "read_uncommitted") + "»",
	} {
		before, rest, _ := strings.Cut(preludes["flink"]+script, "«")
		harmless, after, _ := strings.Cut(rest, "»")
		if jobFileOf(t, before+harmless+after) != jobFileOf(t, before+after) {
			t.Errorf("%s is another job", script)
		}
	}
}

func TestAnUnsupportedSinkCanBeRedirected(t *testing.T) {
	for script, want := range map[string][2]string{
		intoCatalog: {"out.o", "append"},
		strings.Replace(intoTable, "postgresql", "mysql", 1): {"out.o", "upsert"},
		strings.Replace(intoTopic, "kafka", "filesystem", 1): {"out.o", "append"},
		intoTopic: {"o", "append"},
	} {
		got := jobFileOf(t, dialect.RedirectComment("out.")+preludes["flink"]+script+allOrders)
		if !strings.Contains(got, "topic: "+want[0]+"\n") || !strings.Contains(got, "form: "+want[1]) {
			t.Errorf("%s is no %v:\n%s", script, want, got)
		}
	}
}

func TestAnAppendOnlyTableKeepsTheFirstRowOfAKey(t *testing.T) {
	rows, _ := runOn(t, `{"k":1,"v":"first"}`+"\n"+`{"k":1,"v":"second"}`,
		"CREATE TABLE t (k INT PRIMARY KEY, v VARCHAR) APPEND ONLY WITH (connector = 'kafka', topic = 't') FORMAT PLAIN ENCODE JSON; SELECT v FROM t")
	if rows != "(v=first)" {
		t.Error(rows)
	}
}

func TestCSVThatIgnoresErrorsHasNullForWhatItCannotRead(t *testing.T) {
	rows, leftOut := runOn(t, "n,f,m,b,d,ts,unread\n7,1.5,2.25,true,2026-03-01,2026-03-01 09:00:00,1\n7.5,x,x,x,x,x,x\n",
		`CREATE TABLE t (n INT, f DOUBLE, m DECIMAL(5, 2), b BOOLEAN, d DATE, ts TIMESTAMP(3), unread INT)
		WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'csv', 'csv.ignore-parse-errors' = 'true'); SELECT n, f, m, b, YEAR(d) AS y, ts FROM t`)
	if rows != "(n=7 f=1.5 m=2.25 b=true y=2026 ts=09:00:00) (n=null f=null m=null b=false y=null ts=null)" {
		t.Error(rows, leftOut)
	}
}
