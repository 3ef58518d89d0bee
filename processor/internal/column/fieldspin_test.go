package column_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
)

// All builds must give a record the same outcome. So no line of the file changes: another reading is another version of plan.FieldsPin.
// A case has a schema or a record around %s, and then a column and a value on each line. ? stands for a byte that is not UTF-8.
func TestVersion1OfFieldsKeepsItsReading(t *testing.T) {
	datadriven.RunTest(t, "testdata/fields1", func(t *testing.T, d *datadriven.TestData) string {
		lines := strings.Split(d.Input, "\n")
		v := &enginetest.Versions{T: t}
		encode := func(value string) []byte { return fmt.Appendf(nil, lines[0], value) }
		if format, ok := map[string]schema.Format{"avro": schema.Avro, "protobuf": schema.Protobuf}[d.Cmd]; ok {
			v.Register(format, lines[0])
			encode = func(value string) []byte { return v.Written(1, `{"v":`+value+`}`) }
		}
		members := "time: $timestamp, format: " + d.Cmd
		for _, arg := range d.CmdArgs {
			members += ", " + arg.Key + ": " + arg.Vals[0]
		}
		var out strings.Builder
		for _, line := range lines[1:] {
			column, value, _ := strings.Cut(line, " <- ")
			record := log.Record{Value: []byte(strings.ReplaceAll(string(encode(value)), "?", "\xff"))}
			for _, mistyped := range []string{"", ", mistyped: convert", ", mistyped: null"} {
				got := enginetest.Seen(t, enginetest.Viewer(t, members+mistyped+", columns: {v: "+column+"}", "v", v.Schemas), record)
				if strings.HasPrefix(got, "invalid") { // its words may change
					got = "invalid"
				}
				fmt.Fprintf(&out, "%s: %s\n", cmp.Or(strings.Replace(mistyped, ", mistyped:", " ", 1), column), strings.TrimPrefix(got, "0 "))
			}
		}
		return out.String()
	})
}
