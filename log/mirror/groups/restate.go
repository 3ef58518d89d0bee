package groups

import (
	"context"
	"fmt"
	"time"
)

// crossing is where a group would leave the origin's upsert topic, and where it would continue in this region's. It may hold keys
// that only the origin has written, and miss their tombstones there. So once it has moved, the nodes restate those keys.
type crossing struct {
	From offsets `json:"from,omitempty"` // nil if nothing is to be restated
	To   offsets `json:"to,omitempty"`   // nil unless the mirror has committed them
}

// restate tells the nodes of a group that has moved here.
func (t *topic) restate(ctx context.Context, g *group, local commits, now time.Time) error {
	moved := g.active || local.own()
	to := g.To
	if to == nil { // it has kept its own offsets, so it has moved only if it rests in the origin
		moved = (g.active || !g.originLeads) && now.Sub(g.originMoved) > slack
		to = t.local.end
	}
	if g.From == nil || !moved {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := t.c.Nodes.Restate(ctx, t.Topic, g.Group, g.From, to); err != nil {
		return fmt.Errorf("group %s, topic %s: %w", g.Group, t.Topic, err)
	}
	g.crossing = crossing{}
	return nil
}
