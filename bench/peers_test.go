package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/bench/peers"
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

func TestWithoutFlinkABuildIsComparedWithItsBaseline(t *testing.T) {
	took := func(round time.Duration) *system { return &system{rounds: []time.Duration{round, round}} }
	c := comparison{builds: make([]build, 2), hasBaseline: true, records: 1_000_000}
	cells, _ := c.row([]*system{took(5 * time.Second), took(4 * time.Second)})
	if got := strings.Join(cells, " "); got != "200 250 0.80" {
		t.Error(got)
	}
}

func TestASystemThatWorksWithoutNewRowsDoesNotRest(t *testing.T) {
	earlier := sample{digest: peers.Digest{Rows: 5}, used: time.Minute}
	for _, c := range []struct {
		name  string
		now   sample
		rests bool
	}{
		{"idle", sample{earlier.digest, earlier.used + restFor/10}, true},
		{"busy", sample{earlier.digest, earlier.used + restFor}, false},
		{"idle after more rows", sample{peers.Digest{Rows: 6}, earlier.used + restFor/10}, false},
	} {
		if got := c.now.restsSince(earlier); got != c.rests {
			t.Errorf("%s: rests is %v", c.name, got)
		}
	}
}

func TestABuildAndItsBaselineGoFirstInTurn(t *testing.T) {
	this, baseline, flink := &system{}, &system{}, &system{}
	r := race{comparison: &comparison{builds: make([]build, 2), hasBaseline: true}, systems: []*system{this, baseline, flink}}
	for round, want := range [][]*system{{this, baseline, flink}, {baseline, this, flink}, {this, baseline, flink}} {
		if !slices.Equal(r.turns(round), want) {
			t.Errorf("round %d has the wrong order", round)
		}
	}
}
