package shard

import (
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/state/outbox"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// For returns the generation as one of its outlets sees it: with that outlet's Outbox. It is nil if g is, or the job has no such
// outlet.
func (g *Generation) For(outlet string) *Generation {
	if g == nil || outlet == job.KafkaKind && !g.hasKafka() {
		return nil
	}
	if outlet == job.KafkaKind {
		return g
	}
	box := g.named(outlet)
	if box == nil {
		return nil
	}
	view := *g
	view.Outbox = *box
	return &view
}

// named returns the outbox of an outlet other than Kafka, nil for none.
func (g *Generation) named(outlet string) *outbox.State {
	for i := range g.outlets {
		if g.outlets[i].Outlet == outlet {
			return &g.outlets[i]
		}
	}
	return nil
}

func (g *Generation) hasKafka() bool {
	return slices.ContainsFunc(g.Job.Emit.Sinks, func(s job.Sink) bool { return s.Kind() == job.KafkaKind })
}

// Outboxes yields the job's outlets by name, each with its outbox.
func (g *Generation) Outboxes() iter.Seq2[string, *outbox.State] {
	return func(yield func(string, *outbox.State) bool) {
		if g.hasKafka() && !yield(job.KafkaKind, &g.Outbox) {
			return
		}
		for i := range g.outlets {
			if !yield(g.outlets[i].Outlet, &g.outlets[i]) {
				return
			}
		}
	}
}

// Sent returns the window end up to which every sink has all rows.
func (g *Generation) Sent() int64 {
	sent := int64(crdt.MaxTime)
	for _, box := range g.Outboxes() {
		if sent = min(sent, box.Sent()); mutant.On("outlet-behind-loses-windows") {
			break
		}
	}
	return sent
}

// Shown returns the window end up to which anyone may have sent rows to any sink.
func (g *Generation) Shown() int64 {
	shown := g.Outbox.Shown
	for i := range g.outlets {
		shown = max(shown, g.outlets[i].Shown)
	}
	return shown
}

// Pending returns the number of dirty rows in all outboxes.
func (g *Generation) Pending() int {
	n := g.Outbox.Pending
	for i := range g.outlets {
		n += g.outlets[i].Pending
	}
	return n
}

// outboxes yields this command's Step on each outbox of an edited generation. Kafka's is always among them: without a Kafka sink
// it does not emit.
func (a *applier) outboxes(g *Generation) iter.Seq[*outbox.Step] {
	return func(yield func(*outbox.Step) bool) {
		if !yield(a.outbox(g, &g.Outbox)) {
			return
		}
		for i := range g.outlets {
			if !yield(a.outbox(g, &g.outlets[i])) {
				return
			}
		}
	}
}

// rewind schedules every row above the horizon to be sent again, to every sink.
func (a *applier) rewind(g *Generation) {
	for box := range a.outboxes(g) {
		box.Rewind(g.Horizon)
	}
}

// fitOutlets gives an edited generation an outbox for each named outlet of its job, and drops those of others. A new outlet gets
// all windows that the shard holds.
func (a *applier) fitOutlets(g *Generation) {
	names := slices.DeleteFunc(g.Job.Emit.Outlets(), func(name string) bool { return name == job.KafkaKind })
	for _, box := range g.outlets {
		if !slices.Contains(names, box.Outlet) {
			a.Clear(keyspace.PrefixRange(box.Key(g.ID)))
		}
	}
	var fitted []outbox.State
	for _, name := range names {
		if box := g.named(name); box != nil {
			fitted = append(fitted, *box)
		} else {
			fitted = append(fitted, outbox.NewFor(name, a.index))
		}
	}
	g.outlets = fitted
}

// onOutlet applies a command to the outbox of an outlet, "" for Kafka's.
func (a *applier) onOutlet(outlet string, c outbox.Command) {
	g := a.st.generations[c.Of()]
	if g == nil {
		a.unknown()
		return
	}
	box := func(g *Generation) *outbox.State {
		if outlet == "" {
			return &g.Outbox
		}
		return g.named(outlet)
	}
	if box(g) == nil {
		a.end(Refused, "the job has no sink %s", outlet)
		return
	}
	next := *box(g)
	s := a.outbox(g, &next)
	a.end(Applied, "")
	if s.Apply(c); s.Changed {
		g = a.edit(g.ID)
		*box(g), g.Watermark, g.Partial = next, s.Watermark, s.PartialWatermark
	}
}

// outletDirtyRow loads a stored dirty row of a named outlet.
func (l *loader) outletDirtyRow(name, value *registry.Reader) {
	g, hash := l.of(name), name.Take16()
	for i := range g.outlets {
		if g.outlets[i].Hash() == hash {
			g.outlets[i].Load(name, value)
			return
		}
	}
	name.Fail("of no outlet")
}
