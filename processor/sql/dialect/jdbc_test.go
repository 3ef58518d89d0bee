package dialect_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/sinks"
)

func TestASinkLooksForTheTableThatItsEngineFinds(t *testing.T) {
	flink := func(table, parameters string) string {
		return preludes["flink"] + `CREATE TABLE o (shopId STRING, n BIGINT, PRIMARY KEY (shopId) NOT ENFORCED)
			WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://db/taxi` + parameters + `', 'table-name' = '` + table + `');
			INSERT INTO o SELECT shopId, COUNT(*) FROM orders GROUP BY shopId`
	}
	risingWave := func(options string) string {
		return preludes["risingwave"] + `CREATE SINK o AS SELECT shopId, count(*) AS n FROM orders GROUP BY shopId
			WITH (` + options + `, type = 'upsert', primary_key = 'shopid')`
	}
	for i, c := range [][2]string{
		{flink("trips", "?password=7xq%&stringtype=unspecified&currentschema=x"), "[trips] in []"},
		{flink("ÄllTrips", ""), "[Älltrips ÄllTrips] in []"},
		{flink(`Sales."All ""Trips"""`, "?currentSchema=x"), `[All "Trips"] in [sales]`},
		{flink(`taxi."Sales".trips`, ""), "[trips] in [Sales]"},
		{flink(strings.Repeat("t", 62)+"ä", ""), "[" + strings.Repeat("t", 62) + "] in []"},
		{flink("trips", "?currentSchema=One,%22Two%22,pg_temp&options=-c%20search_path=x"), "[trips] in [one Two]"},
		{flink("trips", "?options=-c+lock_timeout=5+--search-path%3Done,%5C+two"), "[trips] in [one two]"},
		{flink("trips", "?options=-c%20app.tenant=7xq"), "the setting app.tenant"},
		{flink("trips", "?PGDBNAME=other"), "parameter PGDBNAME"},
		{flink("trips", "?currentSchema=a,,7xq"), "currentSchema or search_path is not supported"},
		{flink(`"a.b"`, ""), "without a dot"},
		{risingWave("connector = 'postgres', table = 'Trips'"), "[Trips] in [public]"},
		{risingWave("connector = 'postgres', table = 'Trips', schema = 'Sales'"), "[Trips] in [Sales]"},
		{risingWave("connector = 'jdbc', jdbc.url = 'jdbc:postgresql://db/taxi?currentSchema=Sales', table.name = 'Trips'"), "[Trips] in [sales]"},
	} {
		files, jobs, err := open(c[0])
		got := fmt.Sprint(err)
		if err == nil {
			checkTwins(t, c[0], files)
			sink := jobs[0].Emit.Sinks[0].(sinks.PostgresSink)
			got = fmt.Sprint(sink.Names(), " in ", sink.Schemas())
		}
		if !strings.Contains(got, c[1]) || strings.Contains(got, "7xq") {
			t.Errorf("script %d: %s; want %s", i, got, c[1])
		}
	}
}

func TestTheTablesOfTwoServersDoNotBecomeOne(t *testing.T) {
	sink := func(name, server, table, more string) string {
		return fmt.Sprintf(`CREATE TABLE %s (id STRING, n BIGINT) WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://%s/taxi', 'table-name' = '%s'%s);`,
			name, server, table, more)
	}
	const inserts = "INSERT INTO a SELECT shopId, 1 FROM orders; INSERT INTO b SELECT shopId, COUNT(*) FROM orders GROUP BY shopId"
	for second, refused := range map[string]bool{
		sink("b", "west", "trips", ""):                                       true,
		sink("b", "East:5432", "trips", ""):                                  false,
		sink("b", "west", "fares", ""):                                       false,
		sink("b", "west", "trips", ", 'watershed.postgres.target' = 'west'"): false,
	} {
		_, _, err := open(preludes["flink"] + sink("a", "east", "trips", "") + second + inserts)
		if (err != nil) != refused || (refused && !strings.Contains(err.Error(), "two servers")) {
			t.Errorf("%s: %v", second, err)
		}
	}
}
