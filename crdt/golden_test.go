package crdt_test

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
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
		schema.Params = []aggregate.Param{goldenParam(t, d)}
		var out strings.Builder
		describe := func(c *crdt.Cell) []byte {
			encoded := c.AppendTo(nil)
			decoded, err := crdt.DecodeCell(encoded)
			if err != nil {
				t.Fatal(err)
			}
			shown := hex.EncodeToString(encoded)
			if len(encoded) > 1000 {
				shown = fmt.Sprintf("%d bytes of the hash %x", len(encoded), sha256.Sum256(encoded))
			}
			fmt.Fprintf(&out, "%s %s\n", shown, decoded.Result(0).AppendJSON(nil))
			return encoded
		}
		merged, offset := crdt.NewCell(schema), int64(0)
		for line := range strings.Lines(d.Input) {
			cell := crdt.NewCell(schema)
			for _, word := range goldenWords(line) {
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

func goldenParam(t *testing.T, d *datadriven.TestData) aggregate.Param {
	var n int
	if d.MaybeScanArgs(t, "n", &n) {
		return aggregate.Keep(n, d.HasArg("ties"))
	}
	d.MaybeScanArgs(t, "percent", &n)
	return aggregate.At(float64(n) / 100)
}

// goldenWords returns the words of a line. A line such as 1 to 1000 stands for these integers.
func goldenWords(line string) (words []string) {
	var from, to int
	if n, _ := fmt.Sscanf(line, "%d to %d", &from, &to); n < 2 {
		return strings.Fields(line)
	}
	for i := from; i <= to; i++ {
		words = append(words, strconv.Itoa(i))
	}
	return words
}

// goldenValue reads a word. One such as [1,"a"] is a list.
func goldenValue(t *testing.T, word string) crdt.Value {
	if items, ok := strings.CutPrefix(word, "["); ok {
		return crdt.ListOf(lists.Map(strings.Split(strings.TrimSuffix(items, "]"), ","), func(item string) crdt.Value { return goldenValue(t, item) })...)
	}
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
