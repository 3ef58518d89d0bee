package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/bench/internal/chart"
)

// charts are the charts of RESULTS.md, by file name.
var charts = map[string]chart.Spec{
	"throughput.svg": {
		Title:  "NEXMark: thousand records per second and core (more is better)",
		Labels: []string{"query"},
		Series: []string{"Watershed", "Flink SQL"},
	},
	"latency.svg": {
		Title:  "From an event to a committed row: median in ms (less is better)",
		Labels: []string{"job", "events/s"},
		Series: []string{"Watershed", "Flink at-least-once", "Flink exactly-once"},
	},
}

// drawCharts draws the charts of RESULTS.md from its tables.
func drawCharts(_ context.Context, args []string) error {
	f := flags("charts")
	dir := f.String("dir", "bench", "the directory of RESULTS.md")
	_ = f.Parse(args) // exits by itself
	page, err := os.ReadFile(filepath.Join(*dir, "RESULTS.md"))
	if err != nil {
		return err
	}
	for name, spec := range charts {
		svg, err := spec.Draw(string(page))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := os.WriteFile(filepath.Join(*dir, name), []byte(svg), 0o644); err != nil {
			return err
		}
	}
	return nil
}
