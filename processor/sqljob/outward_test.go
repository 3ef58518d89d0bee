package sqljob

import (
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

const addressedOrders = `CREATE SOURCE orders (id INT, email TEXT, amount INT, doc JSONB, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');
	CREATE SOURCE retried (email TEXT, amount INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json', unique = 'email');
	CREATE TABLE customers (email TEXT PRIMARY KEY, country TEXT) WITH (format = 'json', envelope = 'debezium');
	CREATE MATERIALIZED VIEW v AS SELECT `

func TestSinksAndReadersKnowOnlyTheSelectedColumns(t *testing.T) {
	const (
		joined = " FROM orders o JOIN customers c ON c.email = o.email"
		hourly = " FROM TUMBLE(orders, ts, INTERVAL '1' HOUR) GROUP BY window_start, email"
	)
	for query, want := range map[string]string{
		"c.country, o.amount" + joined:           "opaque row: country amount",
		"c.country, o.email" + joined:            "email row: country email",
		"country FROM customers":                 "opaque row: country",
		"country, email FROM customers":          "email row: country email",
		"amount FROM orders":                     "row: amount",
		"amount FROM retried":                    "opaque row: amount",
		"count(*) AS n" + hourly:                 "opaque row: n",
		"email, window_start" + hourly:           "email: email window_start",
		"id, sum(amount) AS n" + hourly + ", id": "opaque id row: id n",

		"upper(email) AS loud FROM orders GROUP BY email":                                      "opaque row: loud",
		"amount, count(*) OVER (PARTITION BY email ORDER BY ts) AS n FROM orders":              "opaque row: amount n",
		"amount FROM orders QUALIFY row_number() OVER (PARTITION BY email ORDER BY ts) = 1":    "opaque row: amount",
		"amount FROM orders QUALIFY row_number() OVER (PARTITION BY id ORDER BY amount) <= 3":  "opaque row: amount",
		"count(*) AS n FROM orders GROUP BY email UNION ALL SELECT amount FROM orders":         "opaque row: n",
		"country, count(*) AS n" + joined + " GROUP BY country":                                "country: country n",
		"amount FROM orders WHERE email IN (SELECT email FROM customers WHERE country = 'CH')": "opaque row: amount",
	} {
		p, err := mustOpen(t, addressedOrders+query).Plan()
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(p.Last().Public().Key, " ") + ": " + strings.Join(p.OwnColumns(), " ")
		if p.Last().Opaque {
			got = "opaque " + got
		}
		if got != want {
			t.Errorf("%s\nhas %s, want %s", query, got, want)
		}
	}
}

// begunIn returns the plan of a view's job if that has begun in a format.
func begunIn(t *testing.T, inForce uint32, text string) *plan.Plan {
	t.Helper()
	p, err := job.Load("v", mustOpen(t, text).Text, migratetest.PinsAt(inForce))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestAJobFromBeforeFormat20KeepsItsKeys(t *testing.T) {
	stored := begunIn(t, format.Previous, addressedOrders+"country FROM customers")
	warns := slices.ContainsFunc(stored.Review.Warnings, func(w string) bool { return strings.Contains(w, "readers get email") })
	if key := stored.Last().Public().Key; !slices.Equal(key, []string{"email", "row"}) || stored.Last().Opaque || !warns {
		t.Errorf("it has the key %v, and the warnings %q", key, stored.Review.Warnings)
	}
}

func TestJSONIsQuotedOnlyInTheSinksOfAJobFromBeforeFormat20(t *testing.T) {
	const view = addressedOrders + "doc, ARRAY[doc] AS docs, email FROM orders; CREATE SINK FROM v WITH (kafka.topic = 'flat', kafka.form = 'append');" +
		"CREATE SINK FROM v WITH (kafka.topic = 'ranked', kafka.form = 'rows')"
	for inForce, want := range map[uint32]string{
		format.Newest:   `"doc":{"a":1},"docs":[{"a":1}],"email":"1"}`,
		format.Previous: `"doc":"{\"a\": 1}","docs":["{\"a\": 1}"],"email":"1"}`,
	} {
		p, doc := begunIn(t, inForce, view), crdt.Text(`{"a": 1}`)
		row := rows.Row{KeyValues: []crdt.Value{crdt.Text("r")}, Values: []crdt.Value{doc, crdt.ListOf(doc), crdt.Text("1")}}
		got, flat := rows.NewJSON(p.Last()).AppendRow(nil, &row, false), sinks.TraitsOf(p.Emit.Sinks[0]).Flat
		if !strings.HasSuffix(string(got), want) || flat.Documents != (inForce == format.Newest) {
			t.Errorf("in format %d a row is %s, and flat rows have documents: %t", inForce, got, flat.Documents)
		}
	}
}
