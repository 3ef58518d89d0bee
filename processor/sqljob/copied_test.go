package sqljob

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/rows"
)

const priceTables = `CREATE TABLE prices (id INT, until TIMESTAMP, f DOUBLE, d DATE, tz TIMESTAMPTZ, PRIMARY KEY (id, until)) WITH (format = 'json', envelope = 'debezium');
	CREATE TABLE items (id INT PRIMARY KEY, weight DOUBLE, sold DATE) WITH (format = 'json', envelope = 'debezium');`

var priceRows = map[string]string{
	"prices": `{"op":"c","after":{"id":1,"until":9223372036825200000,"f":"-Infinity","d":2932897,"tz":"-0001-06-01T00:00:00.000000Z"}}`,
	"items":  `{"op":"c","after":{"id":1,"weight":"NaN","sold":-2147472691}}`,
}

// runOn returns the keys and values of a job's rows, and what it has said.
func runOn(t *testing.T, text string, records map[string]string) (got, said string) {
	f, j := mustParse(t, "x.sql", text)
	config := bounded.Config{Job: asOnANode(t, f, j), RecordTime: 1e12}
	for topic, lines := range records {
		file := filepath.Join(t.TempDir(), topic)
		if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(f.Text), "topic: "+topic) {
			config.Inputs = append(config.Inputs, bounded.Input{Region: bounded.DefaultRegion, Topic: topic, File: file})
		}
	}
	r, err := bounded.New(config)
	if err == nil {
		_, err = r.Read(t.Context())
	}
	if err == nil {
		err = r.Rows(func(row *rows.Row) error {
			got += strings.Join(lists.Map(slices.Concat(row.KeyValues, row.Values), func(v crdt.Value) string { return string(v.AppendJSON(nil)) }), " ")
			return nil
		})
	}
	if err != nil {
		return got, err.Error()
	}
	for _, left := range r.LeftOut() {
		said += left.Reason
	}
	return got, said + strings.Join(r.Warnings(), "\n")
}

func TestSpecialValuesPassEveryStageThatOnlySelectsThem(t *testing.T) {
	const ofPrices, ofItems = `"-Infinity" "+10000-01-01T00:00:00.000Z" "-0001-06-01T00:00:00.000Z"`, `"NaN" "-infinity"`
	for view, want := range map[string]string{
		"v AS SELECT * FROM prices":                                                                                        ofPrices,
		"v (PRIMARY KEY (id, until)) AS SELECT * FROM prices":                                                              `1 "infinity" ` + ofPrices,
		"v (PRIMARY KEY (id)) AS SELECT id, f, d, tz, id + 1 AS next FROM prices":                                          ofPrices + " 2",
		"v AS SELECT until, count(*) AS n FROM prices GROUP BY until":                                                      `"infinity" 1`,
		"v AS SELECT f, d, tz, weight, sold FROM prices JOIN items USING (id)":                                             ofPrices + " " + ofItems,
		"v (PRIMARY KEY (id)) AS SELECT i.*, f, d, tz FROM items i LEFT JOIN prices USING (id)":                            ofItems + " " + ofPrices,
		"v AS SELECT f, d, tz FROM (SELECT *, row_number() OVER (ORDER BY id) AS place FROM prices) AS p WHERE place <= 2": ofPrices,
	} {
		if rows, said := runOn(t, priceTables+"CREATE MATERIALIZED VIEW "+view, priceRows); !strings.Contains(rows, want) || said != "" {
			t.Errorf("%s has the rows %s, and says %q", view, rows, said)
		}
	}
}

func TestASpecialValueThatAnyStageComputesWithIsReported(t *testing.T) {
	for _, view := range []string{
		"v AS SELECT max(weight) AS most FROM items",
		"v (PRIMARY KEY (id)) AS SELECT id, weight, weight * 2 AS twice FROM items",
		"v AS SELECT weight, sum(weight) AS total FROM items GROUP BY weight",
		"v AS SELECT weight FROM (SELECT *, row_number() OVER (ORDER BY weight) AS place FROM items) AS i WHERE place <= 2",
		"v AS SELECT a.weight FROM items a JOIN items b ON a.weight = b.weight",
		"v AS SELECT id, weight FROM items UNION ALL SELECT id, 1.5 FROM items WHERE id > 1",
	} {
		if rows, said := runOn(t, priceTables+"CREATE MATERIALIZED VIEW "+view, priceRows); strings.Contains(rows, "NaN") || !strings.Contains(said, "weight holds NaN") {
			t.Errorf("%s has the rows %s, and says %q", view, rows, said)
		}
	}
}

func TestATextThatIsNoJSONFailsItsCast(t *testing.T) {
	const own = "CREATE SOURCE notes (s TEXT) WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS SELECT "
	const script = `CREATE SOURCE notes (s VARCHAR) WITH (connector = 'kafka', topic = 'notes', properties.bootstrap.server = 'k:9092', scan.startup.mode = 'earliest')
		FORMAT PLAIN ENCODE JSON; CREATE MATERIALIZED VIEW v AS SELECT `
	for head, fails := range map[string]bool{own + "s::jsonb": true, own + "s::json ->> 'a'": true, own + "TRY_CAST(s AS JSONB)": false, script + "s::jsonb": false} {
		rows, said := runOn(t, head+" AS doc FROM notes;", map[string]string{"notes": `{"s":"{a"}`})
		if strings.Contains(said, `of a text that is not JSON: "{a"`) != fails || strings.HasSuffix(rows, "null") == fails {
			t.Errorf("%s has the rows %s, and says %q", head, rows, said)
		}
	}
}
