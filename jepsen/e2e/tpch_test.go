package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// tpchTable is a table of TPC-H with the columns that the queries read. It is small, and its dates lie around the queries' bounds.
type tpchTable struct {
	name, columns string
	rows          int
	key, values   string // templates of JSON. $id is the row's number, and #n a random one below n
}

var tpchTables = []tpchTable{
	{"region", "r_regionkey INT PRIMARY KEY, r_name TEXT", 5, `"r_regionkey":$id`, `"r_name":"{ASIA|ASIA|EUROPE}"`},
	{"nation", "n_nationkey INT PRIMARY KEY, n_name TEXT, n_regionkey INT", 8, `"n_nationkey":$id`, `"n_name":"{CHINA|INDIA|JAPAN|VIETNAM}","n_regionkey":#5`},
	{"supplier", "s_suppkey INT PRIMARY KEY, s_nationkey INT", 20, `"s_suppkey":$id`, `"s_nationkey":#8`},
	{
		"customer", "c_custkey INT PRIMARY KEY, c_name TEXT, c_address TEXT, c_nationkey INT, c_phone TEXT, c_acctbal DECIMAL(15,2), c_mktsegment TEXT, c_comment TEXT",
		60, `"c_custkey":$id`,
		`"c_name":"Customer $id","c_address":"#99 Main St","c_nationkey":#8,"c_phone":"#9999","c_acctbal":#9999.#99,"c_mktsegment":"{BUILDING|MACHINERY}","c_comment":"#9"`,
	},
	{
		"orders", "o_orderkey INT PRIMARY KEY, o_custkey INT, o_orderdate TIMESTAMP, o_shippriority INT", 200, `"o_orderkey":$id`,
		`"o_custkey":#60,"o_orderdate":"{1993-10-01|1993-12-31|1994-01-01|1994-12-31|1995-01-01|1995-03-15}T00:00:00Z","o_shippriority":#2`,
	},
	{
		"lineitem", `l_orderkey INT, l_linenumber INT, l_suppkey INT, l_extendedprice DECIMAL(15,2), l_discount DECIMAL(15,2), l_returnflag TEXT,
			l_shipdate TIMESTAMP, PRIMARY KEY (l_orderkey, l_linenumber)`, 800, `"l_orderkey":#200,"l_linenumber":#4`,
		`"l_suppkey":#20,"l_extendedprice":#99999.#99,"l_discount":0.0#9,"l_returnflag":"{R|N}","l_shipdate":"1995-03-{15|16|17}T00:00:00Z"`,
	},
}

var tpchNumber = regexp.MustCompile(`#\d+`)

// changes returns records of Debezium, and the statements that do the same. The first round fills the table, and each later one updates
// or deletes about a third of it.
func (table tpchTable) changes(r randomizer, round int) (records, script string) {
	var lines, statements strings.Builder
	for id := range table.rows {
		if round > 0 && r.IntN(3) > 0 {
			continue
		}
		fill := func(template string) string {
			return tpchNumber.ReplaceAllStringFunc(strings.ReplaceAll(r.fill(template), "$id", fmt.Sprint(id)), func(below string) string {
				n, _ := strconv.Atoi(below[1:])
				return fmt.Sprint(r.IntN(n))
			})
		}
		key := fill(table.key)
		fmt.Fprintf(&statements, "DELETE FROM %s WHERE %s;", table.name, strings.NewReplacer(":", " = ", ",", " AND ").Replace(key))
		if round > 0 && r.IntN(4) == 0 {
			fmt.Fprintf(&lines, `{"op":"d","before":{%s},"after":null}`+"\n", key)
			continue
		}
		row := "{" + key + "," + fill(table.values) + "}"
		fmt.Fprintf(&lines, `{"op":"u","before":null,"after":%s}`+"\n", row)
		statements.WriteString(insertion(table.name, row))
	}
	return lines.String(), statements.String()
}

// tpchJob is a query, and the command that runs it over all changes so far.
type tpchJob struct {
	name, query, file string
	run               []string
	rows              string // after the last round
}

func (d *differential) tpchJob(name string) *tpchJob {
	query, err := os.ReadFile("testdata/tpch/" + name + ".sql")
	noError(d.t, err)
	j := &tpchJob{name: name, query: string(query), run: []string{"run", "--strict"}}
	var text string
	for _, table := range tpchTables {
		if regexp.MustCompile(`\nfrom .*` + table.name).Match(query) {
			text += fmt.Sprintf("CREATE TABLE %s (%s) WITH (format = 'json', envelope = 'debezium');\n", table.name, table.columns)
			j.run = append(j.run, "--input", table.name+"="+filepath.Join(d.dir, table.name))
		}
	}
	j.file = d.write(name+".sql", text+"CREATE MATERIALIZED VIEW "+name+" AS\n"+j.query)
	j.run = append(j.run, "--job", j.file)
	return j
}

func TestQueriesOfTPCHOverChangingTablesGiveWhatPostgreSQLGives(t *testing.T) {
	t.Parallel()
	d := newDifferential(t)
	d.columns = "l_orderkey revenue o_orderdate o_shippriority n_name c_custkey c_name c_acctbal c_address c_phone c_comment"
	for _, table := range tpchTables {
		d.server.Query(t, fmt.Sprintf("CREATE TABLE %s (%s)", table.name, table.columns))
	}
	jobs := []*tpchJob{d.tpchJob("q3"), d.tpchJob("q5"), d.tpchJob("q10")}
	flags := []string{"--regions", east, "--nodes", "1", "--shards", "2", "--partitions", "1"}
	for _, j := range jobs {
		flags = append(flags, "--job", j.file)
	}
	live := startDev(t, filepath.Join(d.dir, "data"), flags...)
	logs := map[string]string{}
	for round := range *tpchRounds {
		for _, table := range tpchTables {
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
			want := d.canonical(d.server.Query(t, asJSON(j.query)))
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
