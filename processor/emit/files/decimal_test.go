package files

import (
	"bytes"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

var decimal = emittest.Decimal

func TestOtherProgramsReadDecimalsListsAndTimes(t *testing.T) {
	l := at(t, t.TempDir())
	const members = `key: {id: "decimal(id, 0)"}, aggregates: {total: "sum(decimal(x, 2))", pair: "last(row(a, b))", seen: "max(timestamp(at))", sum: sum(x)}`
	most := strings.Repeat("9", 38)
	rows := []rows.Row{
		emittest.Typed(0, 1, decimal(most), decimal("-0.30"), crdt.ListOf(crdt.Text("a"), decimal("0.30")), crdt.Text("1969-12-31T23:59:59.999Z"), decimal("0.3")),
		emittest.Typed(0, 2, decimal("-"+most), decimal("92233720368547758.08"), crdt.Null(), crdt.Null(), decimal("7")),
	}
	for _, format := range []string{"parquet", "jsonl"} {
		l.must(emittest.Send(t, l.opener(), emittest.Spec(t, members, "{files: {target: lake, path: "+format+", format: "+format+"}}"), "1", rows...))
	}
	python(t, l.url, `
import duckdb, glob, pyarrow.parquet
t = pyarrow.parquet.read_table("parquet").select(["id", "total", "pair", "seen", "sum"])
print(*t.schema.types, sep="; ")
for r in t.to_pylist():
    print(*r.values())
parquet = "FROM 'parquet/**/*.parquet'"
print(*duckdb.sql("SELECT sum(total)::text, min(id)::text, min(pair->>0), min(epoch_ms(seen)) " + parquet).fetchall()[0])
print(*duckdb.sql("SELECT revision " + parquet + " WHERE total < 0 AND id > 0").fetchall()) # by the file's statistics
print(open(glob.glob("jsonl/*/*/*.jsonl")[0]).readline().split('"key":')[1].split(',"revision"')[0])
`, `decimal128(38, 0); decimal128(38, 2); extension<arrow.json>; timestamp[us, tz=UTC]; double
`+most+` -0.30 ["a",0.30] 1969-12-31 23:59:59.999000+00:00 0.3
-`+most+` 92233720368547758.08 None None 7.0
92233720368547757.78 -`+most+` a -1
(1,)
{"id":`+most+`},"total":-0.30,"pair":["a",0.30],"seen":"1969-12-31T23:59:59.999Z","sum":0.3`)
}

// Readers skip a file by these bounds. As bytes, a negative decimal is the greater one.
func TestTheBoundsOfDecimalsHeedTheirSigns(t *testing.T) {
	l := at(t, t.TempDir())
	spec := emittest.Spec(t, `key: [k], aggregates: {n: "sum(decimal(x, 2))"}`, "{files: {target: lake}}")
	content := newLayout(spec, spec.Sinks[0].(sinks.FilesSink)).content()
	for _, n := range []string{"1.00", "-3.00", "-1.00", "2.00"} {
		row := emittest.Typed(0, 1, crdt.Text(n), decimal(n))
		_, err := content.add(&row)
		l.must(err)
	}
	body, err := content.encode()
	l.must(err)
	file, err := parquet.OpenFile(bytes.NewReader(body), int64(len(body)))
	l.must(err)
	const column = 3
	whole, pages := file.Metadata().RowGroups[0].Columns[column].MetaData.Statistics, file.ColumnIndexes()[column]
	least, most := appendUnits(nil, decimal("-3.00")), appendUnits(nil, decimal("2.00"))
	for _, bounds := range [][2][]byte{{whole.MinValue, whole.MaxValue}, {pages.MinValues[0], pages.MaxValues[0]}} {
		if !bytes.Equal(bounds[0], least) || !bytes.Equal(bounds[1], most) {
			t.Errorf("the bounds are %x, want %x and %x", bounds, least, most)
		}
	}
}

func TestParquetRejectsADecimalThatItsColumnCannotHold(t *testing.T) {
	const places = "0.123456789012345678901"
	for _, c := range []struct {
		members    string
		key, value string
		fits       bool
	}{
		{`key: [k], aggregates: {n: "sum(decimal(x, 2))"}`, "1", "-" + strings.Repeat("9", 36) + ".99", true},
		{`key: [k], aggregates: {n: "sum(decimal(x, 2))"}`, "1", "-1" + strings.Repeat("0", 36) + ".00", false},
		{`key: [k], aggregates: {n: sum(x)}`, places, places, true},
		{`key: [k], aggregates: {n: sum(x)}`, "1", "123456789012345678901", false},
		{`key: {k: "abs(k)"}, aggregates: {n: sum(x)}`, places, "1", false},
	} {
		spec := emittest.Spec(t, c.members, "{files: {target: lake}}")
		row := emittest.Typed(0, 1, decimal(c.key), decimal(c.value))
		if _, err := newLayout(spec, spec.Sinks[0].(sinks.FilesSink)).content().add(&row); (err == nil) != c.fits {
			t.Errorf("%s with %s and %s: %v", c.members, c.key, c.value, err)
		}
	}
}
