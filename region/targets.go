package region

import (
	"context"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/residency"
)

// rules returns the rules of residency that are in force.
func (n *Node) rules() residency.Rules {
	if n.o.Parts.InForce == nil {
		return residency.OfConfig(&n.o.Config)
	}
	return residency.OfConfig(n.o.Parts.InForce())
}

// allRegions returns what all regions report of themselves, with their rules.
func (n *Node) allRegions(ctx context.Context) []*watershedv1.Region { return n.server.AllRegions(ctx) }

// checkSink returns why the parts can't write to a sink, as far as they know without calling anybody.
func (p Parts) checkSink(sink sinks.Sink) error {
	if c, ok := p.Sinks.(emit.Checker); ok {
		return c.Check(sink)
	}
	return nil
}

// fitSink asks whether a shared sink can take a job's rows.
func (p Parts) fitSink(ctx context.Context, spec emit.Spec) error {
	if f, ok := p.Sinks.(emit.Fitter); ok {
		return f.Fit(ctx, spec)
	}
	return nil
}

// trySink returns why the parts could not write to a sink.
func (p Parts) trySink(ctx context.Context, spec emit.Spec) error {
	if t, ok := p.Sinks.(emit.Trier); ok {
		return t.Try(ctx, spec)
	}
	return p.checkSink(spec.Sinks[0])
}

// placeOf returns where a sink's target is, or "" if the parts don't know.
func (p Parts) placeOf(sink sinks.Sink) string {
	if l, ok := p.Sinks.(emit.Locator); ok {
		return l.Place(sink)
	}
	return ""
}
