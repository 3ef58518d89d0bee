package dialect_test

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sql/dialect"
)

func TestRisingWavesTableWithoutAConnectorIsOneThatInsertWrites(t *testing.T) {
	const view = `; CREATE SOURCE s (k VARCHAR) WITH (connector = 'kafka', topic = 's') FORMAT PLAIN ENCODE JSON;
		CREATE MATERIALIZED VIEW v AS SELECT s.k, t.n FROM s JOIN t ON t.k = s.k`
	for table, want := range map[string]string{
		"CREATE TABLE t (k VARCHAR PRIMARY KEY, n INT DEFAULT 3, since TIMESTAMPTZ DEFAULT NOW())": "DEFAULT now(), PRIMARY KEY (k) );",
		"CREATE TABLE t (k VARCHAR, n INT DEFAULT 3)":                                              "DEFAULT 3 );",
		"CREATE TABLE t (k VARCHAR, n INT DEFAULT 7 / 2)":                                          "this DEFAULT is not supported",
		"CREATE TABLE t (k VARCHAR PRIMARY KEY, n INT) ON CONFLICT DO NOTHING":                     "t has no connector",
	} {
		var got string
		if translated, err := dialect.Translate(table + view); err != nil {
			got = err.Error()
		} else {
			got = strings.Join(strings.Fields(translated.String()), " ")
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s gives\n%s\nwant %s", table, got, want)
		}
	}
}
