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

// recoverCrossing assumes a move of a group that already reads here when it is first seen. An earlier mirror may have stopped
// between committing its offsets and storing its record.
func (t *topic) recoverCrossing(g *group, local, origin commits) {
	if !g.unrecorded || origin == nil {
		return
	}
	g.unrecorded = false
	if t.Upsert && origin.own() && (g.active || local.own()) {
		g.From = origin.position(t.origin)
	}
}

// restate tells the nodes of a group that has moved here.
func (t *topic) restate(ctx context.Context, g *group, local commits, now time.Time) error {
	if g.To != nil && !g.knowsTo { // too high an offset only restates more keys
		g.To, g.knowsTo = local.position(t.local).atLeast(g.To), true
	}
	moved, to := g.active || local.own(), g.To
	if to == nil {
		// It has kept its own offsets, so a rest in the origin is the only sign of a move. The wait doubles, since two applications with
		// one name would give that sign for ever.
		moved = (g.active || !g.originLeads) && now.Sub(g.originMoved) > slack<<min(g.guesses, 10)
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
	if g.To == nil {
		g.guesses++
	}
	g.crossing = crossing{}
	return nil
}
