package captures

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// columns has types with some of their values.
var columns = [][]string{
	{"boolean", "t", "f"}, {"smallint", "-32768"}, {"integer", "2147483647"}, {"bigint", "-9223372036854775808", "9223372036854775807"}, {"oid", "4294967295"},
	{"real", "0.1", "NaN", "3.4e38"}, {"double precision", "0.30000000000000004", "-Infinity", "5e-324"},
	{"numeric(10,2)", "-12345678.90", "NaN"}, {"numeric(38,0)", strings.Repeat("9", 38)}, {"numeric(60,45)", "1." + strings.Repeat("3", 45)},
	{"numeric", "123456789012345678901234567890.000001", "Infinity", "0"}, {"money", "-1234.05", "0.07"},
	{"text", "", "é\"\\\n\t\x01😀", "null"}, {"varchar(20)", " a "}, {"char(5)", "ab"}, {`"char"`, "x"}, {"name", "a name"},
	{"uuid", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"}, {"json", `{"a": [1, "x"]}`, `"text"`}, {"jsonb", `{"a": 1.50, "b": null}`, "7"},
	{"xml", "<a>b</a>"}, {"tsvector", "a:1 b:2"}, {"bytea", `\x00ff10`, `\x`}, {"bit(1)", "1", "0"}, {"bit(12)", "101000000001"}, {"varbit", "0010"},
	{"date", "2024-02-29", "infinity", "0001-01-01 BC", "10000-01-01"},
	{"timestamp", "2024-02-29 23:59:59.999999", "-infinity", "0001-01-01 00:00:00", "1970-01-01 00:00:00"}, {"timestamp(3)", "1969-12-31 23:59:59.999", "10000-01-01 00:00:00"},
	{"timestamptz", "2024-06-01 12:00:00.000001+05:30", "infinity", "0044-03-15 12:00:00+00 BC"},
	{"time", "23:59:59.999999", "24:00:00"}, {"time(3)", "01:02:03.004"}, {"timetz", "01:02:03+04"}, {"interval", "1 year 2 days 00:00:03.5"},
	{"mood", "glad"}, {"price", "12.30"}, {"pair", `(1,"a b")`}, {"inet", "192.0.2.1/24"}, {"macaddr", "08:00:2b:01:02:03"}, {"point", "(1,2.5)"},
	{"int4range", "[1,5)", "empty"}, {"tstzrange", `["2024-01-01 00:00+00",)`},
	{"integer[]", "{1,NULL,3}", "{}"}, {"text[]", `{"a,b","NULL",NULL,"\"\\",""}`}, {"double precision[]", "{0.5,NaN}"}, {"boolean[]", "{t,f}"},
	{"numeric(10,2)[]", "{1.50}"}, {"timestamptz[]", `{"2024-06-01 12:00:00.000001+00"}`}, {"date[]", "{2024-02-29}"}, {"bytea[]", `{"\\x01"}`},
	{"uuid[]", "{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}"}, {"jsonb[]", `{"{\"a\": 1}"}`}, {"mood[]", "{glad,NULL}"},
}

// large has values that PostgreSQL stores apart, and does not send with an update that leaves them unchanged.
var large = [][]string{
	{"text", `repeat('x', 9000)`}, {"bytea", `repeat('y', 9000)::bytea`}, {"jsonb", `to_jsonb(repeat('z', 9000))`},
	{"integer[]", `array_fill(1, '{3000}')`}, {"double precision[]", `array_fill(0.5::float8, '{2000}')`}, {"text[]", `ARRAY[repeat('w', 9000)]`},
}

// The rows come by a snapshot, by inserts and by updates.
func TestEveryTypeOfPostgreSQLIsCaptured(t *testing.T) {
	t.Parallel()
	d := deploy(t, "--regions", "local")
	all, definitions, rows := slices.Concat(columns, large), "", make([]string, 5)
	for i, c := range all {
		definitions += fmt.Sprintf(", c%d %s", i, c[0])
		for row := range rows {
			switch {
			case row+1 >= len(c):
				rows[row] += ", NULL"
			case i < len(columns):
				rows[row] += fmt.Sprintf(", $v$%s$v$", c[row+1])
			default:
				rows[row] += ", " + c[row+1]
			}
		}
	}
	d.exec(d.shop, `CREATE TYPE mood AS ENUM ('glad'); CREATE DOMAIN price AS numeric(8,2); CREATE TYPE pair AS (n int, s text);
		CREATE TABLE source (id int PRIMARY KEY, n int`+definitions+`)`)
	for i := len(columns); i < len(all); i++ {
		d.exec(d.shop, fmt.Sprintf(`ALTER TABLE source ALTER c%d SET STORAGE EXTERNAL`, i))
	}
	insert := func(first int) {
		for i, row := range rows {
			d.exec(d.shop, fmt.Sprintf(`INSERT INTO source VALUES (%d, 0 %s)`, first+i, row))
		}
	}
	insert(0)
	d.exec(d.at("local"), `CREATE TABLE source WITH (postgres.target = 'shop', postgres.table = 'source')`)
	d.exec(d.at("local"), `CREATE MATERIALIZED VIEW copied AS SELECT * FROM source`)
	differences := func() (found string) {
		for i, c := range all {
			found += d.compare(fmt.Sprint("c", i), c[0])
		}
		if found != "" {
			found += d.run("local", "job", "show", "copied", "--output", "table")
		}
		return found
	}
	d.awaitRows(d.at("local"), `SELECT count(*) FROM copied`, "5")
	insert(10)
	d.exec(d.shop, `UPDATE source SET n = 1 WHERE id IN (0, 1, 10)`)
	d.awaitRows(d.at("local"), `SELECT count(*), sum(n) FROM copied`, "10|3")
	d.await(time.Second, differences)
	// A null array is no unchanged one.
	d.exec(d.shop, fmt.Sprintf(`UPDATE source SET n = 2, c%d = NULL WHERE id = 0`, len(columns)+4))
	d.awaitRows(d.at("local"), fmt.Sprintf(`SELECT n FROM copied WHERE id = 0 AND c%d IS NULL`, len(columns)+4), "2")
}

// compare has the server read what the view has in a column, and says where that differs from the table.
func (d *deployment) compare(column, typ string) (differences string) {
	rows, err := query(d.Context(), d.at("local"), fmt.Sprintf(`SELECT id, %s IS NULL, %[1]s FROM copied`, column))
	if err != nil {
		return fmt.Sprintf("%s: %v\n", typ, err)
	}
	cast := map[string]string{"bit(1)": "::boolean::int", "bit(12)": "::int", "money": "::numeric"}[typ] + "::" + typ
	var values []string
	for _, row := range rows {
		cells := strings.SplitN(row, "|", 3)
		values = append(values, fmt.Sprintf(`(%s, (CASE WHEN '%s' = 'f' THEN $v$%s$v$ END)%s)`, cells[0], cells[1], cells[2], cast))
	}
	wrong, err := query(d.Context(), d.shop, fmt.Sprintf(`SELECT id, %s, got FROM source FULL JOIN (VALUES %s) view (id, got) USING (id)
		WHERE %[1]s::text IS DISTINCT FROM got::text`, column, strings.Join(values, ", ")))
	if err != nil || wrong != nil {
		return fmt.Sprintf("%s: %.100q, %.400v\n", typ, wrong, err)
	}
	return ""
}
