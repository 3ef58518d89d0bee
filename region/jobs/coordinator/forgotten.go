package coordinator

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

var errNoReports = errors.New("the other regions have not reported yet")

// withForgotten replaces first points by those that this region decided before it was started from older disks or a checkpoint. Its logs
// may begin later now, and a source with two beginnings stops in every region.
func (c *Coordinator) withForgotten(ctx context.Context, g *shard.Generation, decided []catalog.Decided) ([]catalog.Decided, error) {
	var doubtful []crdt.Source
	for _, d := range decided {
		if d.Point.Offset > 0 { // no earlier decision can have been lower than 0
			doubtful = append(doubtful, d.Source)
		}
	}
	if len(doubtful) == 0 || g.Regional() {
		return decided, nil
	}
	holders, ok := c.o.Holders(g.ID, doubtful)
	if !ok {
		return nil, errNoReports
	}
	if len(holders) == 0 {
		return decided, nil
	}
	first, err := c.o.FirstPointsIn(ctx, holders, g.ID)
	if err != nil {
		return nil, err
	}
	for i, d := range decided {
		if point, known := first[d.Source]; known {
			decided[i].Point = point
		}
	}
	return decided, nil
}
