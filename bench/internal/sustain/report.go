package sustain

import (
	"fmt"
	"strings"
)

// The heads of the tables, after the job and the engine.
var (
	SearchColumns   = []string{"events/s sustained", "not sustained", "p99 ms", "cores", "CPU µs for an event", "events/s per core"}
	OverloadColumns = []string{"events/s at twice the rate", "ratio to sustained", "new Raft terms"}
	FillColumns     = []string{"CPU µs for an event, nearly empty", "full", "ratio"}
)

// Cells returns the values of SearchColumns.
func (s Search) Cells() []string {
	best, failed := s.Bracket()
	limit := "not reached"
	if failed.Rate > 0 {
		limit = whole(failed.Rate)
	}
	if best.Rate == 0 {
		return []string{"none", limit, "-", "-", "-", "-"}
	}
	return []string{whole(best.Rate), limit, whole(best.P99.Seconds() * 1000), fmt.Sprintf("%.2f", best.Cores),
		fmt.Sprintf("%.1f", best.micros()), whole(best.Rate / best.Cores)}
}

// OverloadCells returns the values of OverloadColumns.
func OverloadCells(sustained, overloaded Step, terms float64) []string {
	return []string{whole(overloaded.Throughput), fmt.Sprintf("%.2f", overloaded.Throughput/sustained.Rate), whole(terms)}
}

// FillCells returns the values of FillColumns, given two results of BatchCost.
func FillCells(empty, full float64) []string {
	return []string{fmt.Sprintf("%.1f", empty), fmt.Sprintf("%.1f", full), fmt.Sprintf("%.2f", full/empty)}
}

func whole(x float64) string { return fmt.Sprintf("%.0f", x) }

// Table formats the lines of a table in Markdown, one at a time. It holds the columns after the job and the engine.
type Table []string

// Head returns the first two lines.
func (t Table) Head() string {
	return t.Line("job", "engine", t) + strings.Repeat("|---", 2+len(t)) + "|\n"
}

// Line returns a line, with a dash in each column that has no cell.
func (t Table) Line(job, engine string, cells []string) string {
	return fmt.Sprintf("| %s | %s | %s |%s\n", job, engine, strings.Join(cells, " | "), strings.Repeat(" - |", max(0, len(t)-len(cells))))
}
