package bind

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// declarations are those that the queries of testdata may read.
const declarations = `
	CREATE SOURCE orders (id INT NOT NULL, shop INT, price DECIMAL(8,2), tags ARRAY<TEXT>, buyer ROW<name TEXT, age INT>, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
	CREATE SOURCE payments (id INT, amount DECIMAL(8,2), ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
	CREATE SOURCE clicks (shop INT, ts TIMESTAMP(3));
	CREATE TABLE shops (shop INT PRIMARY KEY, town TEXT, rent INT);
	CREATE TABLE towns (town TEXT PRIMARY KEY, country TEXT);
	CREATE FUNCTION twice(n INT) RETURNS INT RETURN 2 * n;`

// sourceOf takes each column for a field of its name. The only metadata is "$offset".
func sourceOf(c *sql.CreateSource) (*Source, error) {
	table := &logical.Table{Declaration: c, Updating: c.Key != nil, EventTime: logical.LogTime}
	if c.Watermark != nil {
		table.EventTime = c.Watermark.Column.Text
	}
	for _, def := range c.Columns {
		t, err := scalar.ColumnType(def.Type)
		if err != nil {
			return nil, err
		}
		f := &logical.Field{Table: table, Name: def.Name.Text, Origin: def.Name.Text, Type: t, NotNull: def.NotNull}
		table.Fields = append(table.Fields, f)
		if slices.ContainsFunc(c.Key, func(n sql.Name) bool { return n.Text == f.Name }) {
			table.Key = append(table.Key, f)
		}
	}
	offset := &logical.Field{Table: table, Name: logical.LogOffset, Origin: logical.LogOffset, Type: sqltype.Of(sqltype.Int)}
	return &Source{Table: table, Find: func(path []sql.Name) *logical.Field {
		if sql.Dotted(path) == offset.Name {
			return offset
		}
		return nil
	}}, nil
}

// bindText binds the SELECT at the end of a text.
func bindText(ctx context.Context, t *testing.T, text string) (*Plan, error) {
	t.Helper()
	statements, err := sql.Parse(declarations + text)
	if err != nil {
		t.Fatal(err)
	}
	last := len(statements) - 1
	return Bind(ctx, Job{Query: statements[last].(*sql.Select), Relations: statements[:last], Source: sourceOf})
}

func mustBind(t *testing.T, text string) *Plan {
	t.Helper()
	p, err := bindText(t.Context(), t, text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return p
}

func TestPlansKeepTheirNodesAndProperties(t *testing.T) {
	datadriven.RunTest(t, "testdata/plans", func(t *testing.T, d *datadriven.TestData) string {
		root := mustBind(t, d.Input).Root
		return logical.ChooseTiming(root, logical.KeepWhereNeeded).Explain(root)
	})
}

func TestColumnsGetTheirNamesAndTypes(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT * FROM shops JOIN towns USING (town)":                                   "town text, shop bigint, rent bigint, country text",
		"SELECT t.*, s.shop FROM shops s, towns t":                                      "town text, country text, shop bigint",
		`SELECT buyer.name, o.buyer.age, "$offset" FROM orders o`:                       "name text, age bigint, $offset bigint",
		"SELECT tags[1], CASE WHEN id > 0 THEN price END FROM orders":                   "tags text, case numeric",
		"SELECT a, b FROM shops AS s(a, b)":                                             "a bigint, b text",
		"SELECT shop, count(*), n / 2.0 AS half, count(id) AS n FROM orders GROUP BY 1": "shop bigint, count bigint, half numeric, n bigint",
		"SELECT twice(id), tag FROM orders, UNNEST(tags) AS tag":                        "twice bigint, tag text",
		"SELECT id FROM orders UNION ALL SELECT amount FROM payments":                   "id numeric",
		"WITH shops AS (SELECT town AS place FROM shops) SELECT * FROM shops":           "place text",
	} {
		got := lists.Map(mustBind(t, query).Root.Columns(), func(c *logical.Column) string { return c.Name.Text + " " + c.Type.String() })
		if strings.Join(got, ", ") != want {
			t.Errorf("%s has %s, want %s", query, got, want)
		}
	}
}

func TestKeysAreDerivedUpwards(t *testing.T) {
	const hourly = "SELECT shop, window_start, count(*) AS n FROM TUMBLE(orders, ts, INTERVAL '1' HOUR) GROUP BY shop, window_start, window_end"
	for _, c := range []struct {
		query, columns string
		unique         bool
	}{
		{"SELECT * FROM orders", "id", false},
		{"SELECT * FROM shops", "shop", true},
		{"SELECT shop + 0 AS shop FROM shops", "shop", false},
		{"SELECT * FROM shops WHERE shop = 7", "", true},
		{"SELECT * FROM shops WHERE shop = 7 OR rent = 1", "", false},
		{"SELECT count(*) AS n FROM orders", "", true},
		{"SELECT id % 2 AS odd, count(*) AS n FROM orders GROUP BY id % 2", "odd", true},
		{"SELECT shop, count(*) AS n FROM orders GROUP BY shop, id", "shop n", false},
		{hourly, "shop window_start", true},
		{hourly, "shop", false},
		{"SELECT shop, country FROM shops JOIN towns USING (town)", "shop", true},
		{"SELECT shop, t.town FROM shops s JOIN towns t ON s.town = t.town", "town", false},
		{"SELECT shop, country FROM shops LEFT JOIN towns USING (town)", "shop", true},
		{"SELECT shop, country FROM shops RIGHT JOIN towns USING (town)", "shop", false},
		{"SELECT shop, country FROM shops FULL JOIN towns USING (town)", "shop", false},
		{"SELECT b.shop FROM shops a JOIN shops b ON a.shop = b.shop", "shop", true},
		{"SELECT s.shop FROM shops s JOIN orders o ON o.shop = s.shop", "shop", false},
		{"SELECT shop, t.town FROM shops, towns t", "shop town", true},
		{"SELECT shop FROM shops WHERE EXISTS (SELECT 1 FROM orders o WHERE o.shop = shops.shop)", "shop", true},
		{"SELECT shop FROM shops, UNNEST(ARRAY[1, 2]) AS n", "shop", false},
		{"SELECT * FROM (SELECT shop, row_number() OVER (PARTITION BY shop ORDER BY ts) AS n FROM orders) WHERE n = 1", "shop", true},
		{"SELECT * FROM (SELECT shop, row_number() OVER (PARTITION BY shop ORDER BY ts) AS n FROM orders) WHERE n <= 2", "shop", false},
		{"SELECT * FROM (SELECT shop, row_number() OVER (PARTITION BY shop ORDER BY ts) AS n FROM orders) WHERE n <= 2", "shop n", true},
		{"SELECT * FROM (SELECT shop, rank() OVER (PARTITION BY shop ORDER BY ts) AS n FROM orders) WHERE n = 1", "shop n", false},
		{"SELECT shop FROM shops UNION ALL SELECT shop FROM shops", "shop", false},
		{"SELECT shop FROM orders UNION SELECT shop FROM shops", "shop", true},
	} {
		root := mustBind(t, c.query).Root
		key := logical.Named(root.Columns(), lists.Map(strings.Fields(c.columns), func(name string) sql.Name { return sql.Name{Text: name, Written: name} }))
		if got := new(logical.Deriver).Of(root).IsUnique(key...); got != c.unique || len(key) != len(strings.Fields(c.columns)) {
			t.Errorf("%s: (%s) is unique: %v", c.query, c.columns, got)
		}
	}
}

func TestMistakesHaveTheirMessages(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT twon FROM shops":                                    `column "twon" does not exist (did you mean "town"?)`,
		"SELECT buyer.email FROM orders":                            `column "buyer.email" does not exist`,
		"SELECT town FROM shops, towns":                             `column reference "town" is ambiguous`,
		"SELECT x.* FROM shops":                                     `missing FROM-clause entry for table "x"`,
		"SELECT 1 FROM shop":                                        `relation "shop" does not exist (did you mean "shops"?)`,
		"SELECT town + 1 FROM shops":                                "operator does not exist",
		"SELECT 1 FROM shops WHERE count(*) > 1":                    "aggregate function count is not allowed here",
		"SELECT 1 FROM shops WHERE rank() OVER (ORDER BY rent) = 1": "window function rank is not allowed here",
		"SELECT (SELECT rent FROM shops) FROM towns":                "may return more than one row",
		"SELECT shop FROM shops UNION SELECT * FROM towns":          "the same number of columns",
		"CREATE VIEW a AS SELECT * FROM b; CREATE VIEW b AS SELECT * FROM a; SELECT * FROM a":                                            "a reads itself",
		"SELECT window_start FROM TUMBLE(orders, ts, INTERVAL '1' HOUR) o JOIN TUMBLE(payments, ts, INTERVAL '1' HOUR) p ON o.id = p.id": "ambiguous",
	} {
		if _, err := bindText(t.Context(), t, query); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", query, err, want)
		}
	}
}

func TestAViewIsBoundOnceForAllItsReaders(t *testing.T) {
	text := "CREATE VIEW v0 AS SELECT shop FROM shops;"
	for i := range 40 {
		text += fmt.Sprintf("CREATE VIEW v%d AS SELECT shop FROM v%d UNION SELECT shop FROM v%[2]d;", i+1, i)
	}
	if nodes := len(logical.Nodes(mustBind(t, text+"SELECT * FROM v40").Root)); nodes > 250 {
		t.Errorf("the plan has %d nodes", nodes)
	}
}

func TestBindingEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := bindText(ctx, t, "SELECT * FROM shops"); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// Each of these may have the properties of the whole plan derived again.
func TestMoreWindowFunctionsThanStagesAreRefusedBeforeTheirTimingIsChosen(t *testing.T) {
	var items []string
	for n := range 200 {
		items = append(items, fmt.Sprintf("lag(id) OVER (PARTITION BY shop + %d ORDER BY id)", n))
	}
	if _, err := bindText(t.Context(), t, "SELECT "+strings.Join(items, ", ")+" FROM orders"); err == nil || !strings.Contains(err.Error(), "stages") {
		t.Error(err)
	}
}
