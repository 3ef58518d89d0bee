package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	marketProject = "../../examples/marketplace"
	marketTables  = `
CREATE TABLE customers (id bigint PRIMARY KEY, country text);
CREATE TABLE products (id bigint PRIMARY KEY, title text, category text);
CREATE TABLE orders (id bigint PRIMARY KEY, buyer bigint, state text, placed_on date);
CREATE TABLE order_items (id bigint PRIMARY KEY, order_id bigint, product_id bigint, units int, price numeric(10,2));`
)

// marketHomes says which region's Kafka gets the changes of each table.
var marketHomes = map[string]string{"customers": west, "products": west, "orders": east, "order_items": east}

// market is the marketplace example in two regions, beside a PostgreSQL that has the same tables and views.
type market struct {
	*dev
	db      *postgres.Server
	writers map[string]*kgo.Client
	random  *rand.Rand
	views   map[string]string // the columns that are compared
}

func openMarket(t *testing.T, flags ...string) *market {
	m := &market{db: postgres.Serve(t), writers: map[string]*kgo.Client{}, random: rand.New(rand.NewPCG(3, 4)), views: map[string]string{}}
	m.dev = startDev(t, filepath.Join(t.TempDir(), "data"), append(flags, "--nodes", "1", "--shards", "2", "--partitions", "1", "--job", marketProject)...)
	for _, region := range m.regions() {
		writer, err := kgo.NewClient(kgo.SeedBrokers(m.Regions[region].Kafka...), kgo.MetadataMinAge(minAge))
		noError(t, err)
		t.Cleanup(writer.Close)
		m.writers[region] = writer
	}
	m.db.Query(t, marketTables)
	for _, v := range [][2]string{
		{"enriched_orders", "item_id, order_id, placed_on, buyer, country, product_id, category, units, amount"},
		{"daily_revenue", "placed_on, country, orders, revenue"},
		{"best_sellers", "category, place, product_id, sold"},
	} {
		text, err := os.ReadFile(filepath.Join(marketProject, "views", v[0]+".sql"))
		noError(t, err)
		m.expect(v[0], v[1], string(text))
	}
	return m
}

// expect gives PostgreSQL a view that the regions must have too.
func (m *market) expect(name, columns, text string) {
	m.db.Query(m.t, strings.ReplaceAll(text, "MATERIALIZED ", ""))
	m.views[name] = columns
}

// change runs a statement, and writes a change event for each row that it returns.
func (m *market) change(table, statement string, args ...any) error {
	op, image := "u", "after"
	if strings.HasPrefix(statement, "DELETE") {
		op, image = "d", "before"
	}
	ctx := m.t.Context()
	events, err := selectText(ctx, m.db.DSN(), fmt.Sprintf("WITH changed AS (%s RETURNING *) SELECT json_build_object('op', '%s', '%s', to_json(changed)) FROM changed",
		fmt.Sprintf(statement, args...), op, image))
	for event := range strings.Lines(events) {
		record := &kgo.Record{Topic: "market.public." + table, Value: []byte(event)}
		err = errors.Join(err, m.writers[marketHomes[table]].ProduceSync(ctx, record).FirstErr())
	}
	return err
}

// fill writes rows of all tables. Those with even ids never change, so they leave Kafka for good.
func (m *market) fill() {
	noError(m.t, errors.Join(
		m.change("customers", "INSERT INTO customers SELECT i, (ARRAY['pt', 'no', NULL])[1 + i %% 3] FROM generate_series(1, 10) i"),
		m.change("products", "INSERT INTO products SELECT i, 'product ' || i, (ARRAY['tea', 'cups', 'pots'])[1 + i %% 3] FROM generate_series(1, 12) i"),
		m.change("orders", "INSERT INTO orders SELECT i, 1 + i %% 12, 'open', DATE '2027-01-01' + i %% 4 FROM generate_series(1, 40) i"),
		m.change("order_items", "INSERT INTO order_items SELECT i, 1 + i %% 40, 1 + i * 7 %% 12, 1 + i %% 5, i * 0.25 FROM generate_series(1, 120) i")))
}

func (m *market) trade() error {
	odd := func(below int) int { return 1 + 2*m.random.IntN(below/2) }
	switch n := m.random.IntN(8); n {
	case 0:
		return m.change("customers", "UPDATE customers SET country = 'c%d' WHERE id = %d", m.random.IntN(3), odd(10))
	case 1:
		return m.change("products", "UPDATE products SET category = 'k%d' WHERE id = %d", m.random.IntN(3), odd(12))
	case 2:
		return m.change("orders", "UPDATE orders SET state = CASE state WHEN 'void' THEN 'open' ELSE 'void' END WHERE id = %d", odd(40))
	case 3:
		return m.change("order_items", "DELETE FROM order_items WHERE id = %d", odd(120))
	default:
		return m.change("order_items", "INSERT INTO order_items SELECT max(id) + 2, %d, %d, %d, 1.15 FROM order_items", 1+m.random.IntN(40), 1+m.random.IntN(12), n)
	}
}

// underTraffic changes rows while do runs, and then compares all views.
func (m *market) underTraffic(do func()) {
	var failed error
	stop := clock.Beside(m.t.Context(), func(ctx context.Context) {
		for failed == nil && clock.Sleep(ctx, 50*time.Millisecond) {
			failed = m.trade()
		}
	})
	func() {
		defer stop()
		do()
	}()
	noError(m.t, failed)
	m.equalsPostgreSQL(m.regions()...)
}

func (m *market) equalsPostgreSQL(regions ...string) {
	m.t.Helper()
	for name, columns := range m.views {
		query := fmt.Sprintf("SELECT md5(r) AS sum, r FROM (SELECT concat_ws(' ', %s) AS r FROM %s) q ORDER BY 1", columns, name)
		want, err := selectText(m.t.Context(), m.db.DSN(), query)
		if err != nil || want == "" {
			m.t.Fatalf("PostgreSQL has no rows of %s: %v", name, err)
		}
		for _, region := range regions {
			await(m.t, settleWithin, name+" in "+region, func() (bool, string) {
				got, err := selectText(m.t.Context(), "postgres://test@"+m.Regions[region].SQL[0]+"/watershed", query)
				return got == want, fmt.Sprintf("%v\n%s\nPostgreSQL has\n%s", err, got, want)
			})
		}
	}
}

// trim deletes all records, as a week without changes would.
func (m *market) trim() {
	for table, region := range marketHomes {
		admin := kadm.NewClient(m.writers[region])
		ends, err := admin.ListEndOffsets(m.t.Context(), "market.public."+table)
		noError(m.t, errors.Join(err, ends.Error()))
		end, _ := ends.Lookup("market.public."+table, 0)
		m.awaitConsumed(region, end)
		deleted, err := admin.DeleteRecords(m.t.Context(), ends.Offsets())
		noError(m.t, errors.Join(err, deleted.Error()))
	}
}

// awaitConsumed waits until no view needs the records before an offset. A shard without rows of theirs learns of them later than a query.
func (m *market) awaitConsumed(region string, end kadm.ListedOffset) {
	c, err := client.New(m.Regions[region].GRPC)
	noError(m.t, err)
	defer c.Close()
	for name := range m.views {
		await(m.t, settleWithin, name+" to consume "+end.Topic, func() (bool, string) {
			shown, err := c.ShowJobBriefly(m.t.Context(), name)
			return err == nil && lists.All(shown.GetJob().GetSources(), func(s *watershedv1.JobSource) bool {
				at := s.GetPoint()
				return at.GetRegion() != region || at.GetTopic() != end.Topic || at.GetOffset() == end.Offset
			}), fmt.Sprint(shown.GetJob().GetSources(), err)
		})
	}
}

func (m *market) file(name, text string) string {
	path := filepath.Join(m.t.TempDir(), name+".sql")
	noError(m.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// job runs a subcommand of job in a region.
func (m *market) job(region string, args ...string) result {
	return watershed(m.t, nil, append(append([]string{"job"}, args...), append(m.endpoint(region), "--output", "table")...)...)
}

// says is job for a command that must succeed, and print some texts.
func (m *market) says(r result, texts ...string) {
	m.t.Helper()
	printed := string(r.stdout) + string(r.stderr)
	if r.status != 0 || !lists.All(texts, func(text string) bool { return strings.Contains(printed, text) }) {
		m.t.Fatalf("status %d, want %q in\n%s", r.status, texts, printed)
	}
}

// shows waits until job show has a text, or lacks it.
func (m *market) shows(region, name, text string, has bool) {
	m.t.Helper()
	await(m.t, settleWithin, fmt.Sprintf("%q in job show %s to be %t", text, name, has), func() (bool, string) {
		r := m.job(region, "show", name, "--wide")
		printed := string(r.stdout) + string(r.stderr)
		return r.status == 0 && strings.Contains(printed, text) == has, printed
	})
}

const categorySales = "CREATE MATERIALIZED VIEW category_sales AS SELECT category, count(*) AS items, sum(amount) AS revenue FROM enriched_orders GROUP BY category;"

func TestTheMarketplaceGainsViewsOnTrimmedTopics(t *testing.T) {
	t.Parallel()
	m := openMarket(t, "--sql-ddl")
	const shelves = "CREATE MATERIALIZED VIEW shelves AS SELECT id, upper(category) AS shelf, length(title) AS width FROM products"
	m.says(m.job(east, "apply", m.file("shelves", shelves), marketProject+"/sources.sql"))
	m.expect("shelves", "id, shelf, width", shelves)
	m.fill()
	m.equalsPostgreSQL(east, west)
	m.trim()
	const neighbours = "CREATE MATERIALIZED VIEW neighbours AS SELECT a.id, b.id AS other, a.width + b.width AS width FROM shelves a JOIN shelves b USING (shelf)"
	m.says(m.job(east, "apply", m.file("neighbours", neighbours)), "applied, with a copy of shelves")
	m.expect("neighbours", "id, other, width", neighbours)
	if r := m.job(west, "apply", marketProject); r.status != 0 || strings.Count(string(r.stdout), "unchanged") != 4 {
		t.Fatalf("the project is applied again:\n%s%s", r.stdout, r.stderr)
	}

	// Two people apply overlapping projects at once, in different regions.
	shared := m.file("category_sales", categorySales)
	m.says(m.job(west, "apply", shared, "--dry-run"), "would start with a copy of the state of enriched-orders")
	m.expect("category_sales", "category, items, revenue", categorySales)
	own := map[string]string{}
	for region, v := range map[string][3]string{
		east: {"large_items", "item_id, gross", "SELECT item_id, amount * 2 AS gross FROM enriched_orders WHERE amount > 10 AND country <> 'NO'"},
		west: {"top_category", "most", "SELECT max(revenue) AS most FROM category_sales"},
	} {
		text := "CREATE MATERIALIZED VIEW " + v[0] + " AS " + v[2]
		m.expect(v[0], v[1], text)
		own[region] = m.file(v[0], text)
	}
	m.underTraffic(func() {
		for _, r := range lists.Concurrently(m.regions(), func(region string) result { return m.job(region, "apply", own[region], shared) }) {
			if m.says(r, "applied, with a copy of"); strings.Contains(string(r.stderr), "lost") {
				t.Errorf("a copy warns of lost records: %s", r.stderr)
			}
		}
		for _, name := range []string{"category_sales", "large_items", "top_category"} {
			m.shows(east, name, "still copying", false)
		}
	})
	m.gainsViewsFromPsql()
	m.says(m.job(west, "show", "category_sales"), "┌─ reads enriched-orders\ncategory-sales\n└─ read by top-category\n")
	page, err := http.Get("http://" + m.Regions[east].HTTP[0] + "/console/jobs/category-sales")
	noError(t, err)
	defer page.Body.Close()
	if html, err := io.ReadAll(page.Body); err != nil || !strings.Contains(string(html), `<a href="/console/jobs/top-category"><text`) {
		t.Errorf("the console draws no reader: %v\n%s", err, html)
	}

	// The shared view does not store the titles of products.
	const titles = "CREATE MATERIALIZED VIEW titles AS SELECT p.title, sum(e.units) AS sold FROM enriched_orders e JOIN products p ON p.id = e.product_id GROUP BY p.title"
	lacking := m.file("titles", titles)
	for _, region := range m.regions() {
		m.job(region, "apply", lacking).refused(t, 1, "lacks history of topic market.public.products", "--accept-missing-history")
	}
	m.says(m.job(east, "apply", lacking, "--accept-missing-history"), "lacks history")
	for _, region := range m.regions() {
		m.shows(region, "titles", "market.public.products has lost its first records in "+west, true)
	}

	// The project changes the view, and gains another. With --force, readers from outside keep the old definition, also when the view is deleted.
	changed := t.TempDir()
	noError(t, os.CopyFS(changed, os.DirFS(marketProject)))
	view := filepath.Join(changed, "views", "enriched_orders.sql")
	text, err := os.ReadFile(view)
	noError(t, err)
	const units = "CREATE MATERIALIZED VIEW units AS SELECT country, sum(units) AS units FROM enriched_orders %s GROUP BY country"
	noError(t, os.WriteFile(view, []byte(strings.Replace(string(text), "'void'", "'void' AND i.units < 5", 1)), 0o600))
	noError(t, os.WriteFile(filepath.Join(changed, "a.sql"), fmt.Appendf(nil, units, ""), 0o600))
	m.expect("units", "country, units", fmt.Sprintf(units, "WHERE units < 5"))
	for _, name := range []string{"enriched_orders", "daily_revenue", "best_sellers"} {
		delete(m.views, name)
	}
	m.job(west, "apply", changed, "--replace").refused(t, 1, "would keep its old definition", "category-sales", "top-category")
	m.underTraffic(func() {
		m.says(m.job(west, "apply", changed, "--replace", "--force"), "replaced by enriched-orders-v", "replaced by best-sellers-v", "applied, with a copy of enriched-orders")
	})
	m.shows(east, "category_sales", "reads enriched-orders (changed since)", true)
	m.shows(east, "enriched_orders", "read by best-sellers\n", true)
	m.says(m.job(east, "delete", "enriched_orders"))
	m.underTraffic(func() { m.shows(west, "category_sales", "reads enriched-orders (deleted since)", true) })
}

// gainsViewsFromPsql adds a view to the trimmed marketplace under traffic, replaces it, and adds one whose history is missing.
func (m *market) gainsViewsFromPsql() {
	const (
		countrySales = "MATERIALIZED VIEW country_sales AS SELECT country, count(*) AS items, sum(amount) AS revenue FROM enriched_orders %s GROUP BY country"
		soldTitles   = "CREATE MATERIALIZED VIEW sold_titles AS SELECT p.title, sum(e.units) AS sold FROM enriched_orders e JOIN products p ON p.id = e.product_id GROUP BY p.title"
	)
	m.expect("country_sales", "country, items, revenue", fmt.Sprintf("CREATE "+countrySales, ""))
	m.underTraffic(func() {
		contains(m.t, m.psql(west, "-c", fmt.Sprintf("CREATE "+countrySales, "")), "starts with a copy of the state of enriched-orders", "CREATE MATERIALIZED VIEW")
		m.shows(east, "country_sales", "still copying", false)
	})
	replacement := fmt.Sprintf("CREATE OR REPLACE "+countrySales, "WHERE units > 1")
	m.expect("country_sales", "country, items, revenue", replacement)
	m.underTraffic(func() { contains(m.t, m.psql(east, "-c", replacement), "country-sales-v2") })

	s := m.session(east)
	s.fails(soldTitles, "55000", "lacks history of topic market.public.products", "SET accept_missing_history")
	s.run("SET accept_missing_history = on; " + soldTitles + "; DROP MATERIALIZED VIEW sold_titles")
}

func TestAViewIsCopiedThroughALostRegionAndARescale(t *testing.T) {
	t.Parallel()
	m := openMarket(t, "--sql-ddl")
	m.fill()
	m.equalsPostgreSQL(east, west)
	m.trim()

	// The other region's state comes from this one's copy of it, and its upstream stays until that region has caught up.
	m.killAll(west)
	m.says(m.job(east, "apply", m.file("category_sales", categorySales)), "applied, with a copy of enriched-orders", "not yet replicated to "+west)
	m.expect("category_sales", "category, items, revenue", categorySales)
	m.job(east, "delete", "enriched_orders").refused(t, 1, "job category-sales is still copying the state of enriched-orders")
	// Dropping the upstream takes a view that is still copying it along, and leaves no reader without its state.
	s := m.session(east)
	s.run("CREATE MATERIALIZED VIEW copying AS SELECT max(revenue) AS most FROM daily_revenue")
	s.fails("DROP MATERIALIZED VIEW daily_revenue", "2BP01", "materialized view copying")
	s.run("DROP MATERIALIZED VIEW daily_revenue CASCADE")
	contains(t, s.notices, "drop cascades to materialized view copying", "not yet replicated to "+west)
	delete(m.views, "daily_revenue")
	m.says(m.job(east, "rescale", "enriched_orders", "--parallelism", "2", "--detach"))
	m.restartAll(west)
	m.underTraffic(func() {
		m.shows(west, "category_sales", "still copying", false)
		m.shows(west, "enriched_orders", "rescaled from parallelism 1 to 2", true)
	})
	m.says(m.job(west, "rescale", "category_sales", "--parallelism", "2"))
	m.underTraffic(func() { m.shows(east, "category_sales", "rescaled from parallelism 1 to 2", true) })
}
