package switching

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/sharing"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// SwitchesByOffset reports whether the files of a generation and of the serving one allow a cutover.
func (v View) SwitchesByOffset(to crdt.GenerationID) bool {
	return plan.SwitchesByOffset(v.serving().Job, v.generation(to).Job)
}

func namesNoTime(h catalog.Hold) bool {
	return h.After == catalog.NextWindow || h.After == catalog.LastCutover
}

// decideByOffset is Decide for a switch that gives a generation the records from a cutover on. It needs no history.
func (v View) decideByOffset(d Decision, h catalog.Hold, now int64) (Decision, error) {
	to, old := v.generation(h.To), v.serving()
	d.Changed = true
	d.Correction = h.After == catalog.LastCutover
	if d.Correction {
		d.Lineage.Assign(v.Lineage.Assignment().SinceLastCutover(to.ID))
	} else {
		d.Lineage.Assign(v.Lineage.Assignment().CutOver(v.cutoverTo(to)))
	}
	if err := v.fits(to, d.Correction); err != nil {
		return d, err
	}
	if !v.undoes(h) {
		d.Lineage.Undo = v.undoTo(old)
	}
	d.Warnings, d.Collision = cutoverWarnings(old, to, h), collision(old.Job, to.Job)
	v.replace(&d.Lineage, to, []*Generation{old}, now+h.Keep)
	return d, checkSize(d.Lineage)
}

// cutoverTo returns the first cutover beyond all records whose rows may have been sent. A generation that has served before has passed
// over what it has read since, so its offsets count too.
func (v View) cutoverTo(to *Generation) catalog.Cutover {
	c := catalog.Cutover{Generation: to.ID, Until: crdt.MinTime, Held: v.Lineage.At}
	c.SameNames = maps.Equal(v.serving().Job.Provenance(), to.Job.Provenance())
	for _, g := range v.Generations {
		if v.Lineage.Timeline.Serves(g.ID) || (g.ID == to.ID && g.KeepUntil != 0) {
			events := g.Job.Provenance()
			c.Offsets = c.Offsets.Max(lists.Filter(g.Read, func(at catalog.LogOffset) bool { return events.Has(at.Log.Topic) }))
			c.Until = max(c.Until, g.Newest)
		}
	}
	return c
}

// undoTo returns the switch that goes back to a generation. If a sink can't take back the rows that it gets meanwhile, that is another cutover.
func (v View) undoTo(old *Generation) catalog.Segment {
	if sharing.SharesAppends(v.Lineage, old.ID, old.Job) || v.fits(old, true) != nil {
		return catalog.Segment{After: catalog.NextWindow, Generation: old.ID}
	}
	return catalog.Segment{After: catalog.LastCutover, Generation: old.ID}
}

func cutoverWarnings(old, to *Generation, h catalog.Hold) (list []string) {
	if len(h.Without) > 0 {
		appends := "keep the rows that they get meanwhile"
		if !namesAlike(old.Job, to.Job) {
			appends = "may then get those records a second time, since the change affects the rows' ids"
		}
		list = append(list, fmt.Sprintf("%s may serve %s until it is back. Its append topics %s; other sinks are corrected",
			strings.Join(lists.Strings(h.Without), ", "), old.Label(), appends))
	}
	if old.Rate == 0 && to.KeepUntil != 0 && h.After == catalog.NextWindow {
		list = append(list, fmt.Sprintf("%s is paused, and may have yet to read records from before the cutover: watershed job resume %[1]s", old.Label()))
	}
	if to.Start > old.Start && to.Job.Start.Kind == plan.Earliest {
		list = append(list, fmt.Sprintf("%s filters out records with an event time before %s, also those that arrive later: to keep them, replay the job without --from",
			to.Label(), timeText(to.Start)))
	}
	return list
}

// namesAlike reports whether the keys and sources of two generations give a record's row the same name.
func namesAlike(old, next *plan.Plan) bool {
	now := next.Provenance()
	for route, topic := range old.Provenance() {
		if now.Has(topic) && now[route] != topic {
			return false
		}
	}
	return slices.Equal(old.Last().Key, next.Last().Key)
}

// collision returns the Collision of a cutover.
func collision(old, next *plan.Plan) string {
	was, is := renumbered(old, next)
	if was == "" || sharing.OnlyAppends(next) {
		return ""
	}
	return fmt.Sprintf("topic %s takes the place of %s among the job's sources: a record with the partition, offset and event time of an earlier one "+
		"gets the same row id, and replaces that row in a sink. To avoid that, keep %[2]s in its place, and list new topics last", is, was)
}

// renumbered returns two topics whose rows are named alike in two generations, or nothing.
func renumbered(old, next *plan.Plan) (was, is string) {
	before, now := old.Provenance(), next.Provenance()
	for _, route := range lists.SortedKeys(before) {
		if topic, kept := now[route]; kept && topic != before[route] {
			return before[route], topic
		}
	}
	return "", ""
}

// byRecord reports whether one generation is stateless, and the other at most looks rows up.
func byRecord(a, b *Generation) bool {
	looksUp := func(s *plan.Stage) bool {
		return s.Selection() != nil && (s.Join() == nil || s.Join().Kind == plan.Lookup)
	}
	return (a.Job.Last().Stateless || b.Job.Last().Stateless) && lists.All(slices.Concat(a.Job.Stages, b.Job.Stages), looksUp)
}

// owesRecords reports whether a replaced generation has to read on to a cutover.
func (g *Generation) owesRecords() bool { return g.Short && !g.StoppedForGood() }

// final returns the end of the last window in which a replaced generation's rows can't change. Later records are not its own if it has
// ended at a cutover, so it need not wait for quiet partitions.
func (v View) final(g *Generation) int64 {
	if g.Job.Last().Stateless && !v.Lineage.Timeline.Serves(g.ID) {
		return g.Watermark
	}
	return g.Final
}
