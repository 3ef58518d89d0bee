package group

import (
	"strings"
	"testing"
)

func TestTheLogKeepsItsBytesWhateverTheSizesOfItsEntries(t *testing.T) {
	const keep, last = 64 << 20, 500_000
	largeIn := func(from, to uint64) func(uint64) int {
		return func(index uint64) int {
			if index > from && index <= to {
				return 1 << 20
			}
			return 200
		}
	}
	for name, c := range map[string]struct {
		sizeOf  func(uint64) int
		started uint64 // the first index that the process has applied
	}{
		"small entries":                 {largeIn(0, 0), 1},
		"a burst at the end":            {largeIn(last-30, last), 1},
		"quiet after a burst":           {largeIn(0, last-10_000), 1},
		"a restart":                     {largeIn(0, 0), last - 100},
		"a restart after a burst":       {largeIn(0, last-101), last - 100},
		"a restart after a large entry": {largeIn(last-102, last-101), last - 100},
	} {
		sizes := logSizes{keep: keep}
		for index := c.started; index <= last; index++ {
			sizes.add(index, c.sizeOf(index))
		}
		kept := 0
		for index := sizes.keepFrom(1, c.sizeOf); index <= last; index++ {
			kept += c.sizeOf(index) + entryOverhead
		}
		if kept < keep-keep/spansKept || kept > keep+2*keep/spansKept || c.started == 1 && kept < keep {
			t.Errorf("%s: %d bytes are kept, want %d", name, kept, keep)
		}
	}
}

func TestASnapshotLeavesTheTrailingBytesAlsoAfterARestart(t *testing.T) {
	const size, entries = 1000, 80
	c := newCluster(t, 1, func(cfg *Config) { cfg.TrailingBytes = entries * (size + entryOverhead) })
	for _, more := range []int{entries + 20, 10} {
		for range more {
			c.propose(strings.Repeat("x", size))
		}
		if err := c.nodes[0].group.Snapshot(); err != nil {
			t.Fatal(err)
		}
		if first, last := c.nodes[0].group.LogBounds(); last-first+1 < entries || last-first > entries+8 {
			t.Errorf("the log has the entries %d to %d, want about %d", first, last, entries)
		}
		c.kill(0)
		c.start(0)
	}
}
