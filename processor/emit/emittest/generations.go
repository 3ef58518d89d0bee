package emittest

import (
	"encoding/hex"
	"strings"

	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
)

// Successor returns the spec of a later generation with another job, which shares the sink of an earlier one.
func Successor(earlier emit.Spec, stage *plan.Stage) emit.Spec {
	next := earlier
	next.Began, next.BeganTag = earlier.Named()
	next.Generation[15]++
	next.Tag, next.Stage, next.Sinks = "-2c3d", stage, stage.Plan.Emit.Sinks
	next.Siblings = func() []*plan.Stage { return []*plan.Stage{earlier.Stage} }
	return next
}

// sideBySide has transactions of two generations open at once, as around a switch.
func sideBySide(c *contract) {
	next := Successor(c.spec, c.spec.Stage)
	if f, ok := c.Opener().(emit.Fitter); ok {
		c.must(f.Fit(c.Context(), next))
	}
	all := []Row{version(0, "x", 1), version(1, "x", 1), version(0, "x", 2)}
	before := c.open(c.spec)
	c.must(c.write(before, all[0]))
	after := c.open(next)
	c.wantCursor(after, "")
	c.must(c.send(after, "new 1", all[1]))
	c.must(before.Commit(c.Context(), "old 1"))
	c.wantCursor(c.open(next), "new 1")
	c.must(c.send(before, "old 2", all[2])) // a late record
	c.wantCursor(c.open(c.spec), "old 2")
	c.want(all...)
	c.wantOneGeneration()
}

// correction replaces a generation's rows with those of another that has counted less, and then undoes that.
func correction(c *contract) {
	const once, twice = emit.Correction, 2 * emit.Correction
	all := []Row{version(0, "both", 7), version(0, "old", 3)}
	before := c.open(c.spec)
	c.must(c.send(before, "old 1", all...))
	corrected := []Row{version(0, "both", once+2), version(0, "new", once+1), retraction(0, "old", once)}
	after := c.open(Successor(c.spec, c.spec.Stage))
	c.must(c.send(after, "new 1", corrected...))
	if c.Ranks {
		c.must(c.send(before, "old 2", all[0]))
	}
	all = append(all, corrected...)
	c.want(all...)
	undone := []Row{version(0, "both", twice+7), retraction(0, "new", twice), version(0, "old", twice+3)}
	c.must(c.send(before, "old 3", undone...))
	c.want(append(all, undone...)...)
	c.wantOneGeneration()
}

// wantOneGeneration checks that all rows name the generation that began the sink. Kafka's header has no tag.
func (c *contract) wantOneGeneration() {
	c.Helper()
	for _, r := range c.Read() {
		if id := hex.EncodeToString(c.spec.Generation[:]); strings.TrimSuffix(r.Generation, c.spec.Tag) != id {
			c.Fatalf("%+v does not name the generation %s%s", r, id, c.spec.Tag)
		}
	}
}
