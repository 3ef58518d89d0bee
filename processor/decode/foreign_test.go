package decode_test

import (
	"testing"

	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/decode"
)

func FuzzAnotherEnginesReadingKeepsARecordWellFormed(f *testing.F) {
	for _, value := range []string{`-0.0`, `1e400`, `" 7"`, `""`, `"2026-03-01 10:00:00 +01"`, `-9223372036854775808`, `[ 1, "x", null ]`, `{"A":1,"\u0061":[]}`,
		`"{\"a\": 1}"`, `"\"\\ud800\""`, `{"scale":1,"value":"AQ=="}`, `[`} {
		f.Add(value)
	}
	var columns []recordformat.Declared
	for _, single := range recordformat.SingleTypes {
		columns = append(columns, recordformat.Declared{Name: "v", Type: single})
		for _, nested := range []recordformat.Type{recordformat.Row, recordformat.Array, recordformat.Map} {
			columns = append(columns, recordformat.Declared{Name: "v", Type: nested, Parts: []recordformat.Declared{{Name: "a", Type: single}}})
		}
	}
	f.Fuzz(func(t *testing.T, value string) {
		if len(value) > 1000 { // it may pass a limit
			return
		}
		record := []byte(`{"v":` + value + `}`)
		plain, _ := decode.NewJSON([][]string{{"v"}})
		row := decode.NewRow(1)
		want := plain.Decode(record, row)
		for _, reader := range recordformat.Readers {
			for i, c := range columns {
				if err := decode.NewForeign(plain, reader, "", columns[i:i+1]).Decode(record, row); (err == nil) != (want == nil) {
					t.Fatalf("%s, as %v: the error is %v, want %v", reader, c, err, want)
				}
			}
		}
	})
}
