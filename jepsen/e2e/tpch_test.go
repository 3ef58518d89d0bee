package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// tpchTable is a table of TPC-H with the columns that the queries read. Its values lie around the queries' bounds.
type tpchTable struct {
	name, columns string
	rows          int
	key           func(id int) string // in JSON
	values        string              // a template of JSON. $id is the row's number, and #n a random one below n
}

// tpchTables returns the tables of TPC-H, sized by the number of orders. 1,500 orders give the row counts of scale factor 0.001,
// except that there are always 20 suppliers.
func tpchTables(orders int) []tpchTable {
	const suppliers, perKey = 20, 4
	customers, parts, nations := max(orders/10, 60), orders*2/15, max(orders/60, 8)
	plain := func(column string) func(int) string {
		return func(id int) string { return fmt.Sprintf(`%q:%d`, column, id) }
	}
	return []tpchTable{
		{"region", "r_regionkey INT PRIMARY KEY, r_name TEXT", 5, plain("r_regionkey"), `"r_name":"{ASIA|ASIA|EUROPE}"`},
		{
			"nation", "n_nationkey INT PRIMARY KEY, n_name TEXT, n_regionkey INT", nations, plain("n_nationkey"),
			`"n_name":"{CHINA|INDIA|JAPAN|VIETNAM}","n_regionkey":#5`,
		},
		{
			"supplier", "s_suppkey INT PRIMARY KEY, s_name TEXT, s_address TEXT, s_nationkey INT, s_phone TEXT, s_acctbal DECIMAL(15,2), s_comment TEXT",
			suppliers, plain("s_suppkey"), fmt.Sprintf(`"s_name":"Supplier $id","s_address":"#99 Dock St","s_nationkey":#%d,"s_phone":"#9999",`+
				`"s_acctbal":#9999.#99,"s_comment":"{none|none|none|Customer Complaints}"`, nations),
		},
		{
			"customer", "c_custkey INT PRIMARY KEY, c_name TEXT, c_address TEXT, c_nationkey INT, c_phone TEXT, c_acctbal DECIMAL(15,2), c_mktsegment TEXT, c_comment TEXT",
			customers, plain("c_custkey"), fmt.Sprintf(`"c_name":"Customer $id","c_address":"#99 Main St","c_nationkey":#%d,"c_phone":"{13|17|31|44}-#9999",`+
				`"c_acctbal":#9999.#99,"c_mktsegment":"{BUILDING|MACHINERY}","c_comment":"#9"`, nations),
		},
		{
			"part", "p_partkey INT PRIMARY KEY, p_name TEXT, p_mfgr TEXT, p_brand TEXT, p_type TEXT, p_size INT, p_container TEXT", parts, plain("p_partkey"),
			`"p_name":"{forest|lace|navy} {green|red|tan}","p_mfgr":"Maker #5","p_brand":"Brand{12|23|34|45}","p_size":{3|9|15|15|20},` +
				`"p_type":"{ECONOMY ANODIZED STEEL|PROMO PLATED BRASS|MEDIUM POLISHED BRASS}","p_container":"{SM BOX|MED BOX|LG CASE}"`,
		},
		{
			"partsupp", "ps_partkey INT, ps_suppkey INT, ps_availqty INT, ps_supplycost DECIMAL(15,2), PRIMARY KEY (ps_partkey, ps_suppkey)", perKey * parts,
			func(id int) string { return fmt.Sprintf(`"ps_partkey":%d,"ps_suppkey":%d`, id/perKey, id%suppliers) },
			`"ps_availqty":#99,"ps_supplycost":#999.#99`,
		},
		{
			"orders", `o_orderkey INT PRIMARY KEY, o_custkey INT, o_orderstatus TEXT, o_totalprice DECIMAL(15,2), o_orderdate TIMESTAMP,
				o_orderpriority TEXT, o_shippriority INT, o_comment TEXT`, orders, plain("o_orderkey"),
			fmt.Sprintf(`"o_custkey":#%d,"o_orderstatus":"{F|O}","o_totalprice":#999999.#99,"o_orderpriority":"{1-URGENT|2-HIGH|5-LOW}","o_shippriority":#2,`+
				`"o_orderdate":"{1993-10-01|1993-12-31|1994-01-01|1994-12-31|1995-01-01|1995-03-15}T00:00:00Z","o_comment":"{none|none|special requests}"`,
				customers*2/3), // a third of the customers order nothing
		},
		{
			"lineitem", `l_orderkey INT, l_linenumber INT, l_partkey INT, l_suppkey INT, l_quantity DECIMAL(15,2), l_extendedprice DECIMAL(15,2),
				l_discount DECIMAL(15,2), l_tax DECIMAL(15,2), l_returnflag TEXT, l_linestatus TEXT, l_shipdate TIMESTAMP, l_commitdate TIMESTAMP,
				l_receiptdate TIMESTAMP, l_shipinstruct TEXT, l_shipmode TEXT, PRIMARY KEY (l_orderkey, l_linenumber)`, perKey * orders,
			func(id int) string { return fmt.Sprintf(`"l_orderkey":%d,"l_linenumber":%d`, id/perKey, id%perKey) },
			fmt.Sprintf(`"l_partkey":#%d,"l_suppkey":#%d,"l_quantity":#50,"l_extendedprice":#99999.#99,"l_discount":0.0#9,"l_tax":0.0#9,`+
				`"l_returnflag":"{R|N}","l_linestatus":"{F|O}","l_shipdate":"{1994-01-01|1995-03-15|1995-03-16|1995-09-30|1996-01-01}T00:00:00Z",`+
				`"l_commitdate":"1994-06-{01|15}T00:00:00Z","l_receiptdate":"1994-06-{01|15}T00:00:00Z",`+
				`"l_shipinstruct":"{DELIVER IN PERSON|NONE}","l_shipmode":"{AIR|MAIL|SHIP}"`, parts, suppliers),
		},
	}
}

var tpchNumber = regexp.MustCompile(`#\d+`)

// change returns a record of Debezium that writes a row, and the statements that do the same. If it may, every fourth one deletes the row.
func (table tpchTable) change(r randomizer, id int, mayDelete bool) (record, script string) {
	key := table.key(id)
	script = fmt.Sprintf("DELETE FROM %s WHERE %s;", table.name, strings.NewReplacer(":", " = ", ",", " AND ").Replace(key))
	if mayDelete && r.IntN(4) == 0 {
		return fmt.Sprintf(`{"op":"d","before":{%s},"after":null}`, key), script
	}
	values := tpchNumber.ReplaceAllStringFunc(strings.ReplaceAll(r.fill(table.values), "$id", fmt.Sprint(id)), func(below string) string {
		n, _ := strconv.Atoi(below[1:])
		return fmt.Sprint(r.IntN(n))
	})
	row := "{" + key + "," + values + "}"
	return fmt.Sprintf(`{"op":"u","before":null,"after":%s}`, row), script + insertion(table.name, row)
}

// changes returns the records and statements of a round. The first fills the table, and each later one changes about a third of it.
func (table tpchTable) changes(r randomizer, round int) (records, script string) {
	var lines, statements strings.Builder
	for id := range table.rows {
		if round == 0 || r.IntN(3) == 0 {
			record, statement := table.change(r, id, round > 0)
			lines.WriteString(record + "\n")
			statements.WriteString(statement)
		}
	}
	return lines.String(), statements.String()
}

// newTPCH returns a differential whose PostgreSQL has the tables, without rows.
func newTPCH(t *testing.T, tables []tpchTable) *differential {
	d := newDifferential(t)
	for _, table := range tables {
		d.server.Query(t, fmt.Sprintf("CREATE TABLE %s (%s)", table.name, table.columns))
	}
	return d
}

// tpchJob is a query, and the command that runs it over all changes so far.
type tpchJob struct {
	name, query, file string
	run               []string
	rows              string // after the last round
}

func (d *differential) tpchJob(name string, tables []tpchTable) *tpchJob {
	query, err := os.ReadFile("testdata/tpch/" + name + ".sql")
	noError(d.t, err)
	j := &tpchJob{name: name, query: string(query), run: []string{"run", "--strict"}}
	var text string
	for _, table := range tables {
		if regexp.MustCompile(`\bfrom .*\b` + table.name + `\b`).Match(query) {
			text += fmt.Sprintf("CREATE TABLE %s (%s) WITH (format = 'json', envelope = 'debezium');\n", table.name, table.columns)
			j.run = append(j.run, "--input", table.name+"="+filepath.Join(d.dir, table.name))
		}
	}
	j.file = d.write(name+".sql", text+"CREATE MATERIALIZED VIEW "+name+" AS\n"+j.query)
	j.run = append(j.run, "--job", j.file)
	return j
}

// tpchRows returns what PostgreSQL gives for a query, and has the columns of that compared from now on.
func (d *differential) tpchRows(j *tpchJob) string {
	rows := d.server.Query(d.t, asJSON(j.query))
	if first, _, _ := strings.Cut(rows, "\n"); first != "" {
		var row map[string]any
		noError(d.t, json.Unmarshal([]byte(first), &row))
		d.columns = strings.Join(slices.Sorted(maps.Keys(row)), " ")
	}
	return d.canonical(rows)
}

func TestQueriesOfTPCHOverChangingTablesGiveWhatPostgreSQLGives(t *testing.T) {
	t.Parallel()
	tables := tpchTables(200)
	d := newTPCH(t, tables)
	tables = slices.DeleteFunc(tables, func(table tpchTable) bool { return strings.HasPrefix(table.name, "part") }) // these queries read none
	jobs := []*tpchJob{d.tpchJob("q3", tables), d.tpchJob("q5", tables), d.tpchJob("q10", tables)}
	flags := []string{"--regions", east, "--nodes", "1", "--shards", "2", "--partitions", "1"}
	for _, j := range jobs {
		flags = append(flags, "--job", j.file)
	}
	live := startDev(t, filepath.Join(d.dir, "data"), flags...)
	logs := map[string]string{}
	for round := range *tpchRounds {
		for _, table := range tables {
			records, script := table.changes(d.randomizer, round)
			if records == "" {
				continue
			}
			d.server.Query(t, script)
			must(t, "produce", table.name, d.write("changes.jsonl", records), "--kafka", live.Regions[east].Kafka[0])
			logs[table.name] += records
			d.write(table.name, logs[table.name])
		}
		for _, j := range jobs {
			want := d.tpchRows(j)
			if want == j.rows {
				t.Fatalf("round %d changes no row of %s", round, j.name)
			}
			j.rows = want
			if ok, why := d.gives(want, j.run...); !ok {
				t.Fatalf("%s over files %s", j.name, why)
			}
			await(t, settleWithin, fmt.Sprintf("%s after round %d", j.name, round), func() (bool, string) {
				return d.gives(want, append([]string{"query", j.name}, live.endpoint(east)...)...)
			})
		}
	}
}
