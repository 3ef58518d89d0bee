package sqljob

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
)

// withKeys returns a file whose view v has an upsert sink for each key.
func withKeys(query string, keys ...string) []byte {
	text := salesSource + "CREATE MATERIALIZED VIEW v AS " + query + ";"
	if strings.Contains(query, "shops") {
		text += "CREATE TABLE shops (id TEXT PRIMARY KEY, town TEXT) WITH (format = 'json', envelope = 'debezium');"
	}
	for i, key := range keys {
		text += fmt.Sprintf("CREATE SINK FROM v WITH (kafka.topic = 'out%d', kafka.form = 'upsert', kafka.key = '%s');", i, key)
	}
	return []byte(text)
}

func TestOnlyAKeyThatMayHideRowsGetsAJobOfItsOwn(t *testing.T) {
	const (
		totals  = "SELECT shop, sum(n) AS n FROM s GROUP BY shop"
		minutes = "SELECT window_start, window_end, shop, count(*) AS n FROM TUMBLE(s, ts, INTERVAL '1' MINUTE) GROUP BY window_start, window_end, shop"
		best    = "SELECT * FROM (SELECT shop, n, row_number() OVER (PARTITION BY shop ORDER BY n) AS place FROM s) WHERE place <= 2"
	)
	for _, c := range []struct{ query, keys, want string }{
		{"SELECT shop, n FROM s", "shop", "v:0 v-by-shop:1"},
		{"SELECT shop, n FROM s", "shop,n n n,shop", "v:0 v-by-n-shop:2 v-by-n:1"},
		{totals, "shop", "v:1"},
		{totals, "shop,n", "v:1"},
		{totals, "n shop", "v:1 v-by-n:1"},
		{totals, "shop n", "v:1 v-by-n:1"},
		{minutes, "window_start,shop window_end,shop", "v:2"},
		{minutes, "shop", "v:0 v-by-shop:1"},
		{best, "shop,place", "v:1"},
		{best, "shop", "v:0 v-by-shop:1"},
		{"SELECT shop, town, n FROM (" + totals + ") t LEFT JOIN shops ON shop = id", "shop", "v:1"},
		{"SELECT shop, id, n FROM (" + totals + ") t JOIN shops ON shop = town", "id", "v:1"},
		{"SELECT shop, id, n FROM (" + totals + ") t JOIN shops ON shop = town", "shop", "v:0 v-by-shop:1"},
		{"SELECT shop, id, n FROM (" + totals + ") t LEFT JOIN shops ON shop = town", "id", "v:0 v-by-id:1"},
		{"SELECT id, n FROM s JOIN shops ON shop = id", "id", "v:0 v-by-id:1"},
		{"WITH t AS (" + totals + ") SELECT a.shop, b.shop AS other FROM t a JOIN t b USING (n)", "shop", "v:0 v-by-shop:1"},
		{"SELECT shop, x FROM (" + totals + ") t, UNNEST(ARRAY[n, 1]) u(x)", "shop", "v:0 v-by-shop:1"},
	} {
		files, err := OpenAll("x.sql", withKeys(c.query, strings.Fields(c.keys)...), nil)
		sinks := lists.Map(files, func(f *File) string {
			j, err := f.Plan()
			if err != nil {
				return err.Error()
			}
			return fmt.Sprint(j.Name, ":", len(j.Emit.Sinks))
		})
		if got := strings.Join(sinks, " "); got != c.want {
			t.Errorf("%s by %s: jobs and sinks are %s, want %s: %v", c.query, c.keys, got, c.want, err)
		}
	}
}

func TestAKeyJobTakesNoOtherViewsName(t *testing.T) {
	text := append(withKeys("SELECT shop, n FROM s", "shop"), "CREATE MATERIALIZED VIEW v_by_shop AS SELECT n FROM s"...)
	if _, err := OpenAll("x.sql", text, nil); !strings.Contains(fmt.Sprint(err), "the name is taken") {
		t.Error(err)
	}
}
