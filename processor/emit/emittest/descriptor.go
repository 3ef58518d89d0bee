package emittest

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
)

// descriptor checks what the core believes of a sink against the sink's job and its driver. That a kind is Transactional is shown
// by rowsAndCursor.
func descriptor(c *contract) {
	sink, stage := c.spec.Sinks[0], c.spec.Stage
	traits, outlet := sinks.TraitsOf(sink), sinks.OutletOf(sink)
	if sink.Target() == "" || !slices.Equal(stage.Plan.Emit.Outlets(), []string{outlet}) {
		c.Errorf("the sink has the target %q, and the job the outlets %q", sink.Target(), stage.Plan.Emit.Outlets())
	}
	if sinks.Exposes(outlet) == c.kind.Transactional {
		c.Errorf("outlet %q exposes rows: %t, and its kind is transactional: %t", outlet, sinks.Exposes(outlet), c.kind.Transactional)
	}
	if traits.TakesFold && c.kind.ForFolds == "" {
		c.Error("the sink takes a fold's rows, and messages don't offer its kind")
	}
	if checker, ok := c.Opener().(emit.Checker); ok {
		c.must(checker.Check(sink))
	} else if len(c.kind.Settings) > 0 {
		c.Error("the opener is no emit.Checker, so nobody is warned of a target that the node lacks")
	}
	var kept time.Duration
	if o, ok := c.open(c.spec).(emit.MinInterval); ok {
		kept = o.MinInterval()
	}
	if said := time.Duration(traits.MinInterval) * time.Millisecond; kept != said {
		c.Errorf("the outlet wants %s between batches, and the sink's traits say %s", kept, said)
	}
}
