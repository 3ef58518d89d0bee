package chart

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// row is a table row that has a value for each series.
type row struct {
	label  string
	values []value
}

// value is the first number of a cell, such as the median in "1,030 / 1,328".
type value struct {
	text   string
	number float64
}

// read returns the rows of the table that the Spec selects.
func (s Spec) read(page string) (rows []row, err error) {
	columns := slices.Concat(s.Labels, s.Series)
	for block := range strings.SplitSeq(page, "\n\n") {
		lines := lists.Map(strings.Split(strings.TrimSpace(block), "\n"), cellsOf)
		head := lines[0]
		if slices.ContainsFunc(columns, func(name string) bool { return !slices.Contains(head, name) }) {
			continue
		}
		for _, cells := range lines[1:] {
			if len(cells) != len(head) {
				return nil, fmt.Errorf("the row %q has %d cells, and its table has %d columns", cells[0], len(cells), len(head))
			}
			if r, ok := s.rowOf(func(column string) string { return cells[slices.Index(head, column)] }); ok {
				rows = append(rows, r)
			}
		}
		return rows, nil
	}
	return nil, fmt.Errorf("no table has the columns %q", columns)
}

func (s Spec) rowOf(cell func(column string) string) (r row, complete bool) {
	r.label = cell(s.Labels[0])
	for _, column := range s.Labels[1:] {
		r.label += fmt.Sprintf(", %s %s", cell(column), column)
	}
	for _, column := range s.Series {
		first, _, _ := strings.Cut(cell(column), " ")
		number, err := strconv.ParseFloat(strings.ReplaceAll(first, ",", ""), 64)
		if err != nil {
			return r, false
		}
		r.values = append(r.values, value{first, number})
	}
	return r, true
}

// cellsOf splits a line of a table, and drops the marks of code spans.
func cellsOf(line string) []string {
	line = strings.TrimSuffix(strings.TrimPrefix(line, "|"), "|")
	return lists.Map(strings.Split(strings.ReplaceAll(line, "`", ""), "|"), strings.TrimSpace)
}
