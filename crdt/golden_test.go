package crdt_test

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/crdt"
)

// Cells are stored and sent between builds, so their bytes and results never change. A case names an aggregate, and has one
// cell's values on each line. Its output has a line for each cell, and one for their merge.
func TestCellsKeepTheirBytesAndResults(t *testing.T) {
	source := &crdt.Source{Region: "east", Topic: "rides", Partition: 3}
	datadriven.RunTest(t, "testdata/cells", func(t *testing.T, d *datadriven.TestData) string {
		op, ok := crdt.ParseOp(d.Cmd)
		if !ok {
			op = crdt.OpRecords
		}
		schema := &crdt.Schema{Ops: []crdt.Op{op}, Spans: d.HasArg("spans")}
		var out strings.Builder
		describe := func(c *crdt.Cell) []byte {
			encoded := c.AppendTo(nil)
			decoded, err := crdt.DecodeCell(encoded)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&out, "%s %s\n", hex.EncodeToString(encoded), decoded.Result(0).AppendJSON(nil))
			return encoded
		}
		merged, offset := crdt.NewCell(schema), int64(0)
		for line := range strings.Lines(d.Input) {
			cell := crdt.NewCell(schema)
			for _, word := range strings.Fields(line) {
				v, err := crdt.Check(op, goldenValue(t, word))
				if err != nil {
					t.Fatal(err)
				}
				offset++
				at := crdt.Order{Time: 1_700_000_000_000 + offset*7%5, Source: source, Offset: offset}
				cell.Touch(at.Time)
				cell.Add(0, v, at)
			}
			if err := merged.MergeEncoded(describe(cell)); err != nil {
				t.Fatal(err)
			}
		}
		describe(merged)
		return out.String()
	})
}

func goldenValue(t *testing.T, word string) crdt.Value {
	if text, err := strconv.Unquote(word); err == nil {
		return crdt.Text(text)
	}
	switch word {
	case "null":
		return crdt.Null()
	case "true", "false":
		return crdt.Bool(word == "true")
	}
	v, err := crdt.ParseNumber(word)
	if err != nil {
		t.Fatal(err)
	}
	return v
}
