package console

import (
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/output"
)

// cellRunes bounds the text of one value.
const cellRunes = 300

// grid is a table of rows, for the template of that name.
type grid struct {
	Label   string
	Columns []gridColumn
	Rows    [][]gridCell
}

type gridColumn struct {
	Name   string
	Number bool // it has had a number
}

type gridCell struct {
	Text  string
	Class string
	Title string // the exact value, if Text is rounded
	Link  string
}

// add appends a row, which has a cell for each column.
func (g *grid) add(row []gridCell) {
	for i, c := range row {
		g.Columns[i].Number = g.Columns[i].Number || c.Class == "number"
	}
	g.Rows = append(g.Rows, row)
}

// valueCell shows a value as the command line does. It keeps nothing of v.
func valueCell(v crdt.Value) gridCell {
	c := gridCell{Text: strings.Clone(shortened(output.CellOf(v), cellRunes))}
	if _, ok := numberOf(v); ok {
		c.Class = "number"
	} else if v.IsNull() {
		c.Class = "null"
	} else if len(c.Text) > 40 {
		c.Class = "prose"
	}
	return c
}

// roundedCell is valueCell with at most three places of a float.
func roundedCell(v crdt.Value) gridCell {
	c := valueCell(v)
	if x := math.Abs(v.Float()); v.Kind() == crdt.KindFloat && 0.1 <= x && x < 1e12 {
		if text := strconv.FormatFloat(math.Round(v.Float()*1000)/1000, 'f', -1, 64); len(text) < len(c.Text) {
			c.Text, c.Title = text, c.Text
		}
	}
	return c
}

// numberOf returns the float that is nearest to a number of any kind.
func numberOf(v crdt.Value) (x float64, ok bool) {
	switch v.Kind() {
	case crdt.KindInt, crdt.KindFloat, crdt.KindBig, crdt.KindDecimal:
		x, err := strconv.ParseFloat(string(v.AppendJSON(nil)), 64)
		return x, err == nil
	}
	return 0, false
}

// sentence begins a text of the command line with a capital, unless its first word is a path or the like.
func sentence(s string) string {
	s = statusPrefix.ReplaceAllString(s, "")
	if word, _, _ := strings.Cut(s, " "); word == "" || strings.Trim(word, "abcdefghijklmnopqrstuvwxyz") != "" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}

// statusPrefix is how gRPC begins the text of an error, which a message may quote.
var statusPrefix = regexp.MustCompile(`rpc error: code = \w+ desc = `)
