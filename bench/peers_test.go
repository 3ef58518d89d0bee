package main

import (
	"strings"
	"testing"
	"time"
)

func TestEachBuildIsComparedWithTheFastestFlink(t *testing.T) {
	took := func(name string, round time.Duration) *system {
		return &system{name: name, rounds: []time.Duration{time.Hour, round, round}}
	}
	c := comparison{builds: make([]build, 2), records: 1_000_000}
	cells, _ := c.row([]*system{took("three", 4*time.Second), took("one", time.Second), took("rocksdb", 5*time.Second), took("heap", 2*time.Second)})
	if got := strings.Join(cells, " "); got != "250 1000 500 heap 200 0.50 2.00" {
		t.Error(got)
	}
}
