package sqljob

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
)

const (
	profiles = `CREATE SOURCE s (id INT, doc JSONB, docs ARRAY<JSONB>, note TEXT) WITH (format = 'json');
		CREATE MATERIALIZED VIEW v (id INT PRIMARY KEY, doc JSONB, docs ARRAY<JSONB>, printed TEXT, note JSONB) AS SELECT id, doc, docs, doc, note FROM s;`
	profilesToTopic = profiles + "CREATE SINK FROM v WITH (kafka.topic = 'out', kafka.form = 'upsert'"
)

func TestADatabaseIsToldWhichColumnsAreDocuments(t *testing.T) {
	for _, kind := range []string{"postgres", "mysql"} {
		_, j := mustParse(t, "x.sql", profiles+strings.ReplaceAll("CREATE SINK FROM v WITH (?.target = 'db', ?.table = 'v', ?.form = 'upsert')", "?", kind))
		c := sinks.TraitsOf(j.Emit.Sinks[0]).Flat.Columns
		if c[0].JSON || !c[1].JSON || c[1].Kind != sqltype.Text || !c[2].Parts[0].JSON || c[3].JSON || !c[4].JSON {
			t.Errorf("%s gets the columns %+v", kind, c)
		}
	}
}

func TestATopicGetsDocumentsUnlessItAsksForText(t *testing.T) {
	const record = `{"id":1,"doc":{"b":1.50,"a":[]},"docs":[{"x":1},"y"],"note":" [ 1 ]"}`
	for _, c := range []struct{ record, option, want string }{
		{record, "", `{"id":1,"doc":{"b":1.50,"a":[]},"docs":[{"x":1},"y"],"printed":"{\"b\":1.50,\"a\":[]}","note":[1]}`},
		{record, ", kafka.json_columns = 'text'", `{"id":1,"doc":"{\"b\":1.50,\"a\":[]}","docs":["{\"x\":1}","\"y\""],"printed":"{\"b\":1.50,\"a\":[]}","note":" [ 1 ]"}`},
		{record, ", kafka.json_columns = 'document'", `{"id":1,"doc":{"b":1.50,"a":[]},"docs":[{"x":1},"y"],"printed":"{\"b\":1.50,\"a\":[]}","note":[1]}`},
		{`{"id":1,"note":"{"}`, ", kafka.json_columns = 'document'", `the column note json can't hold "{"`},
	} {
		input := filepath.Join(t.TempDir(), "s")
		if err := os.WriteFile(input, []byte(c.record+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, j := mustParse(t, "x.sql", profilesToTopic+c.option+")")
		if got := recordsOf(t, j, input); !strings.Contains(got, c.want) {
			t.Errorf("with %q the topic gets %s", c.option, got)
		}
	}
}

func TestATimestampThatMayBeMeantAsAnInstantIsReported(t *testing.T) {
	for column, warns := range map[string]bool{
		"ts AT TIME ZONE 'Asia/Tokyo'":                    true,
		"date_trunc('day', ts) AT TIME ZONE 'Asia/Tokyo'": true,
		"ts < '2026-03-01 09:00+09'":                      true,
		"ts < '2026-03-01 09:00Z'":                        false,
		"ts::timestamp AT TIME ZONE 'Asia/Tokyo'":         false,
		"ts AT TIME ZONE 'UTC' AT TIME ZONE 'Asia/Tokyo'": false,
		"tz AT TIME ZONE 'Asia/Tokyo'":                    false,
	} {
		warnings := strings.Join(mustOpen(t, mixedJob("SELECT "+column+" AS x FROM s")).Warnings, "\n")
		if (strings.HasPrefix(warnings, "x.sql:1:") && strings.Contains(warnings, "declare it TIMESTAMPTZ")) != warns {
			t.Errorf("%s has the warnings %q", column, warnings)
		}
	}
}

func TestARecordIsNamedByTheValueOfItsJSON(t *testing.T) {
	for source, records := range map[string]string{
		"TABLE s (doc JSONB PRIMARY KEY, n INT) WITH (format = 'json', envelope = 'debezium')": `{"op":"c","after":{"doc":{"a":1,"b":2},"n":1}}
			{"op":"u","after":{"doc":{"b":2,"a":1},"n":1}}`,
		"SOURCE s (doc JSONB, n INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json', unique = 'doc')": `{"doc":{"a":1,"b":2},"n":1,"ts":"2026-03-01"}
			{"doc":{"b":2,"a":1},"n":1,"ts":"2026-03-01"}`,
	} {
		input := filepath.Join(t.TempDir(), "s")
		if err := os.WriteFile(input, []byte(records+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, j := mustParse(t, "x.sql", "CREATE "+source+"; CREATE MATERIALIZED VIEW v AS SELECT n, count(*) FROM s GROUP BY n;"+
			"CREATE SINK FROM v WITH (kafka.topic = 'out', kafka.form = 'upsert')")
		if got := recordsOf(t, j, input); !strings.Contains(got, `"count":1`) {
			t.Errorf("%s gives %s", source, got)
		}
	}
}

func TestDeclarationsAndOptionsOfOtherSystemsAreFollowed(t *testing.T) {
	const flink = `CREATE TABLE s (n INT, ts TIMESTAMP(3)) WITH ('connector' = 'kafka', 'topic' = 's', 'format' = 'json');
		SET 'table.local-time-zone' = 'Europe/Zurich';`
	for text, want := range map[string]string{
		"CREATE SOURCE s (at DATETIME) WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS SELECT at AT TIME ZONE 'UTC' AS x FROM s": "from_zone(",

		flink + "SELECT JSON_OBJECT('n' VALUE n) = 'x' AS x FROM s": `== "x"`,
		flink + "SELECT CAST(ts AS TIMESTAMP_LTZ(3)) AS x FROM s":   `"Europe/Zurich")`,

		mixedJob("RisingWave SELECT doc FROM s") + "; CREATE SINK out FROM v WITH (connector = 'kafka', topic = 'out', " +
			"properties.bootstrap.server = 'kafka:9092') FORMAT PLAIN ENCODE JSON (jsonb.handling.mode = 'dynamic')": "json_columns: document",
		mixedJob("RisingWave SELECT doc FROM s") + "; CREATE SINK out FROM v WITH (connector = 'kafka', topic = 'out', " +
			"properties.bootstrap.server = 'kafka:9092') FORMAT PLAIN ENCODE JSON": "json_columns: text",
	} {
		if got := string(mustOpen(t, text).Translation()); !strings.Contains(got, want) {
			t.Errorf("%s\nlacks %s in\n%s", text, want, got)
		}
	}
}

func mustOpen(t *testing.T, text string) *File {
	t.Helper()
	f, _ := mustParse(t, "x.sql", text)
	return f
}
