package bounded

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/bounded/internal/spill"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
)

// graph takes the rows of each stage to those that read it, one stage after the other.
type graph struct {
	*Run
	plan   *plan.Plan
	stores []*spill.Store // by stage; nil where the run's rows don't need it
}

// fill returns the slots of the run's own stage.
func (r *Run) fill(ctx context.Context) (rows.Stream, error) {
	own := r.cfg.Stage
	g := &graph{Run: r, plan: own.Plan}
	g.open(own.Number)
	slots := r.living(g.plan, r.shard.Slots())
	if g.plan.First().Prefix != "" {
		if err := g.deal(ctx, slots); err != nil {
			return nil, r.explain(g.plan.Stages[0], err)
		}
		slots = nil
	}
	for k := 0; ; k++ {
		if g.stores[k] == nil {
			continue
		}
		if k > 0 || slots == nil {
			slots = slotsOf(ctx, g.stores[k])
		}
		if k == own.Number {
			return slots, nil
		}
		if err := g.relay(ctx, k, slots); err != nil {
			return nil, r.explain(g.plan.Stages[k], err)
		}
	}
}

// open makes the stores of a stage, and of all that its rows are made of.
func (g *graph) open(last int) {
	limits := g.budget.limits
	if !lists.All(g.plan.Stages, (*plan.Stage).Chained) { // any number of them may be filled at once
		limits.Held = max(limits.Held/len(g.plan.Stages), 1)
	}
	g.stores = make([]*spill.Store, len(g.plan.Stages))
	g.stores[last] = spill.New(limits)
	for _, e := range slices.Backward(g.plan.Edges()) {
		if g.stores[e.To] != nil {
			g.stores[e.From] = spill.New(limits)
		}
	}
}

// deal gives each stage the slots of its own topics.
func (g *graph) deal(ctx context.Context, from rows.Stream) error {
	all, err := g.storeOf(ctx, from)
	if err != nil {
		return err
	}
	defer all.Close()
	walk := g.watch(ctx, all.Walk(ctx))
	for walk.Next() {
		slot := walk.Slot()
		stage, key := g.plan.CutPrefix(slot.Key)
		if stage == nil || g.stores[stage.Number] == nil {
			continue
		}
		slot.Key = key
		if err := g.stores[stage.Number].Put(ctx, slot, walk.Cell()); err != nil {
			return err
		}
	}
	return walk.Err()
}

// relay gives the rows of a stage to all that read it.
func (g *graph) relay(ctx context.Context, number int, slots rows.Stream) error {
	from := g.plan.Stages[number]
	edges := lists.Filter(g.plan.Readers(number), func(e plan.Edge) bool { return g.stores[e.To] != nil })
	relays := lists.Map(edges, g.newRelay)
	drain := func() error {
		for i, e := range edges {
			if err := g.stores[e.To].Add(ctx, relays[i].Drain(0)); err != nil {
				return g.explain(g.plan.Stages[e.To], err)
			}
		}
		return nil
	}
	pending := 0
	err := g.rowsOf(ctx, from, slots, func(row *rows.Row) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		size := 0
		for _, relay := range relays {
			relay.Add(row)
			size += relay.Size()
		}
		pending++
		if size < g.cfg.FlushBytes && pending != g.cfg.FlushRecords {
			return nil
		}
		pending = 0
		return drain()
	})
	if err != nil {
		return err
	}
	return drain()
}

func (g *graph) newRelay(e plan.Edge) *relay.Relay {
	relay := relay.New(g.plan, e, 0, 1)
	relay.MaxSession = g.plan.MaxSession
	relay.OnlyAdds()
	relay.LeftOut = func(row *rows.Row, why string) {
		g.leaveOut(LeftOut{Outcome: crdt.Invalid.String(), Reason: why}, g.plan.Stages[e.To], g.plan.Stages[e.From], row.Key, row.End)
	}
	relay.Withheld = func(w rows.Withheld) { g.withhold(g.plan.Stages[e.From], w) }
	return relay
}
