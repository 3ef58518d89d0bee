package backfill

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Record makes a new generation begin in the ways of its inputs. It returns the Inheritance for the catalog, and whether it needs one.
// self decides, and regions are those that run the job.
func (c Change) Record(inputs []Input, g *catalog.Generation, self crdt.RegionID, regions []crdt.RegionID, now int64) (h catalog.Inheritance, needed bool) {
	reg := c.State.Catalog()
	before := reg.Inheritance(c.Serving.ID)
	h.At = now
	for i, in := range inputs {
		if !in.Way.Inherits() {
			h.Inputs = append(h.Inputs, catalog.InheritedInput{From: plan.NoInput})
			if in.Way == Replay && (in.loss.what == "" || in.loss.sufficiency == TooLittle) {
				h.Starts = h.Starts.Max(in.loss.starts)
			}
			continue
		}
		g.CopyOf = c.Serving.ID
		if !in.Source.Table {
			g.Start = reg.Generation(c.Serving.ID).Start
		}
		// A UDF can't be called for a predecessor, so its input is taken only if it is identical.
		converted := in.Source.Process == nil && (in.Fit != inherit.Identical || c.OldRules || before.Converts(in.From))
		h.Inputs = append(h.Inputs, catalog.InheritedInput{From: in.From, Converted: converted})
		h.Additions = append(h.Additions, in.additions(i, before)...)
	}
	h.Additions = h.Additions[max(len(h.Additions)-catalog.MaxAdditions, 0):]
	if slices.ContainsFunc(h.Inputs, func(in catalog.InheritedInput) bool { return in.Converted }) {
		h.Copiers = c.copiers(h, self, regions)
	}
	return h, g.CopyOf == c.Serving.ID || len(h.Starts) > 0
}

// additions returns the input's own, after those of earlier changes that it still computes.
func (in Input) additions(index int, before catalog.Inheritance) (all []catalog.Addition) {
	for _, a := range before.DatedAdditions() {
		if a.Input != in.From {
			continue
		}
		for _, item := range in.Successors(a.Item) {
			all = append(all, catalog.Addition{Input: index, Item: item, What: a.What, Since: a.Since, Cutover: a.Cutover})
		}
	}
	for _, a := range in.Additions {
		what := strings.ToValidUTF8(a.What[:min(len(a.What), catalog.MaxWhat)], "")
		all = append(all, catalog.Addition{Input: index, Item: a.Item, What: what})
	}
	return all
}

// addedSince returns since when an input has each item that a change has added.
func addedSince(h catalog.Inheritance, input int) map[int]int64 {
	since := map[int]int64{}
	for _, a := range h.DatedAdditions() {
		if a.Input == input {
			since[a.Item] = max(since[a.Item], a.Since)
		}
	}
	return since
}

// copiers lets each region convert its own state, and the deciding one that of the regions which are away or removed.
func (c Change) copiers(h catalog.Inheritance, self crdt.RegionID, regions []crdt.RegionID) (all []catalog.Copier) {
	origins := slices.Concat(regions, c.Serving.Origins())
	slices.Sort(origins)
	for _, origin := range slices.Compact(origins) {
		hasState := slices.ContainsFunc(c.Serving.SourceStates(origin), func(at shard.SourceState) bool {
			return !at.Unread() && slices.Contains(h.From(c.Job), int(at.Source.Input))
		})
		switch {
		case hasState && (c.State.Missed(origin) || slices.Contains(c.Without, origin)):
			all = append(all, catalog.Copier{Origin: origin, By: self})
		case slices.Contains(regions, origin):
			all = append(all, catalog.Copier{Origin: origin, By: origin})
		}
	}
	return all
}
