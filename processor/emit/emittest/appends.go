package emittest

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

// needVersions names the tests that retract rows, or have columns of unknown types.
var needVersions = []string{
	"rows are read back with their ranks",
	"values and keys of every type are read back",
	"a select and its sweeps are read back",
	"versions keep their order, and retractions",
	"a correction and its undo rank above what they replace",
	"a sweep voids its shard's lower rows in its windows",
	"every region needs its own target for a later stage",
}

// RunAppends is Run for a flat sink that appends each row once.
func RunAppends(t *testing.T, kind string, s Sink) {
	common := lists.Filter(slices.Concat(readBackTests, tests), func(t test) bool { return !slices.Contains(needVersions, t.name) })
	run(t, kind, s, append(common, test{"only new rows are appended", onlyNewRows}, test{"appended rows are read back", readsAppends}))
}

func onlyNewRows(c *contract) {
	all := []Row{version(0, "new", 1), retraction(0, "gone", 2), version(0, "x", 2), version(0, "y", 1), version(0, "z", 1)}
	batch := typed(all)
	batch[2].Change, batch[3].Change, batch[4].Change = rows.Corrected, rows.Completed, rows.Restated
	o := c.open(c.spec)
	c.must(o.Write(c.Context(), batch))
	c.must(o.Write(c.Context(), []rows.Row{emit.NewSweep(c.spec.Stage, start, all[0].End, 7)}))
	c.must(o.Commit(c.Context(), "1"))
	c.want(all[0])
}

func readsAppends(c *contract) {
	all := []Row{version(0, "x", 2), version(0, "stale", 1), version(11, "y", 3)}
	foreign, next := c.spec, Successor(c.spec, c.spec.Stage)
	foreign.Generation[14]++
	c.must(c.send(c.open(foreign), "1", version(11, "foreign", 1)))
	c.must(c.send(c.open(c.spec), "1", all[2], all[0]))
	c.must(c.send(c.open(next), "1", all[1]))
	all[1].K = "new"
	all[2].Note += "!"
	Compare(c, c.Opener(), next, Verdicts{Equal: 1, Different: 1, Missing: 1, Stale: 1}, typed(all)...)

	held, _, err := ReadBack(c, c.Opener(), c.spec, all[2].End-1)
	if err != nil || len(held) != 1 || held[0].End != all[2].End {
		c.Errorf("the last window has %+v, %v", held, err)
	}
}
