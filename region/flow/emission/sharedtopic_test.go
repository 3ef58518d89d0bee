package emission

import (
	"context"
	"errors"
	"testing"

	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestNothingIsAppendedWhileTheCursorShowsAChangeThatASilentRegionMayHave(t *testing.T) {
	b := newOnceTopic(t, appendOnlyJobs["a select"])
	restart := func(comparison error) {
		b.elect()
		b.runner.e.c.AwaitCatalog = func(context.Context) error { return comparison }
	}
	restart(errSilent)
	b.put("a", 100, 0, 7, 1)
	b.want("in a region that is only cut off", "1")

	switched := b.runner.cursor
	switched.Lineage = catalog.GenerationOf(1<<20, 1)
	b.cursor = switched.String()
	restart(errSilent)
	b.put("a", 101, 0, 7, 2)
	if err := b.work(); !errors.Is(err, errOutdatedJob) || len(b.committed) > 0 {
		t.Fatalf("the topic has got %d rows, and the runner says %v", len(b.committed), err)
	}
	restart(nil)
	b.put("a", 5000, 2, 0, 0) // the repair waits for the end of the slice
	b.setIdle("b")
	b.want("when no region has the change", "2")
}
