package switching

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// One rule guards every switch: in the windows that change hands, the new generation holds all records that the old one holds.

// LackError refuses a switch that would lose history.
type LackError struct {
	Lack
	text string
}

func (e *LackError) Error() string { return e.text }

// lacks lists what a generation lacks of logs for which no region speaks in a switch.
func (v View) lacks(to *Generation, h catalog.Hold) []Lack {
	return lists.Filter(to.Lacks, func(l Lack) bool { return l.Gone() || slices.Contains(h.Without, l.Region) })
}

// spoils returns the end of the last window that would lose records by a Lack. That is crdt.MaxTime if all would, and crdt.MinTime if none.
func (v View) spoils(to *Generation, l Lack) int64 {
	end := int64(crdt.MaxTime)
	switch of := v.generation(l.Of); {
	case of == nil:
		return crdt.MinTime
	case l.Until >= catalog.NeverWhole:
	case !to.global() && !to.folds():
		end = to.lastWindowBefore(ThroughStages(to.Job, l.Until))
	case l.Until <= of.Start: // they count in none of its rows
		return crdt.MinTime
	}
	last := int64(crdt.MinTime)
	for after, upTo := range v.Lineage.Assignment().Stretches(l.Of) {
		if end > after {
			last = min(end, upTo)
		}
	}
	return last
}

// lastWindowBefore returns the end of the last window that an event before a time can count in. It may have been part of a session that
// begins within its gap.
func (g *Generation) lastWindowBefore(t int64) int64 {
	w := g.Job.Last().Window.Original()
	if w.Kind == keyspace.Session {
		return t + 2*w.Size
	}
	return w.EndOfLast(t - 1)
}

// unspoiledAfter returns the least boundary that avoids what a generation lacks for good, as far as any does.
func (v View) unspoiledAfter(to *Generation, h catalog.Hold) int64 {
	after := int64(crdt.MinTime)
	for _, l := range v.avoidable(to, h) {
		after = max(after, v.spoils(to, l))
	}
	return after
}

// avoidable lists what a generation lacks for good, if nobody has given it up, and it spoils only some windows.
func (v View) avoidable(to *Generation, h catalog.Hold) []Lack {
	return lists.Filter(v.lacks(to, h), func(l Lack) bool {
		return v.spoils(to, l) != crdt.MaxTime && l.Cause != Behind && !l.Coming && !slices.Contains(h.Drop, l.Region)
	})
}

// sparedWarnings says why a switch at the earliest boundary leaves windows that are still retained to an older generation.
func (v View) sparedWarnings(to *Generation, h catalog.Hold) (list []string) {
	if h.After != Earliest {
		return nil
	}
	kept := v.keptAfter(to, v.siblings(to, crdt.MinTime))
	var named []crdt.RegionID
	for _, l := range v.avoidable(to, h) {
		if v.spoils(to, l) > kept && !slices.Contains(named, l.Region) {
			named = append(named, l.Region)
			list = append(list, fmt.Sprintf("%s, so the windows with those records keep the rows of %s. To replace them too, and give the records up, "+
				"switch with --at earliest --drop-history %s", v.describe(to, l), v.generation(l.Of).Label(), l.Region))
		}
	}
	return list
}

// keepHistory fails with a *LackError if a switch would lose records that nobody has given up. It notes in the decision those that
// somebody has.
func (v View) keepHistory(d *Decision, to *Generation, h catalog.Hold, after int64) error {
	var dropped []crdt.RegionID
	lacks := v.lacks(to, h)
	slices.SortStableFunc(lacks, func(a, b Lack) int { return cmp.Compare(v.spoils(to, b), v.spoils(to, a)) })
	for _, l := range lacks {
		switch {
		case v.spoils(to, l) <= after, slices.Contains(dropped, l.Region):
		case slices.Contains(h.Drop, l.Region):
			dropped = append(dropped, l.Region)
			d.Lineage.Drop(l.Region, to.Generation)
			d.Warnings = append(d.Warnings, v.describe(to, l)+": they no longer count")
		case l.Cause == Behind && !slices.Contains(v.Standing, l.Region):
		case l.Coming:
			return &LackError{l, fmt.Sprintf("%s has yet to take over the records of %s", to.Label(), l.Log)}
		default:
			return &LackError{l, v.describe(to, l) + ": " + v.advise(to, l)}
		}
	}
	return nil
}

func (v View) describe(to *Generation, l Lack) string {
	what := "records"
	if l.Until >= catalog.NeverWhole {
		what = "rows of a table"
	}
	why := map[Cause]string{
		Sealed: "which was sealed", Removed: "whose region was removed", Trimmed: "which had lost them", Behind: "whose region is left out",
	}
	return fmt.Sprintf("%s lacks %s that %s has from the log %s, %s", to.Label(), what, v.generation(l.Of).Label(), l.Log, why[l.Cause])
}

func (v View) advise(to *Generation, l Lack) string {
	advice := "replay a file whose first stage is unchanged"
	if l.Cause == Behind {
		advice = fmt.Sprintf("switch when %s is back", l.Region)
	}
	if end := v.spoils(to, l); end != crdt.MaxTime && !to.global() {
		advice = "switch with --at " + timeText(v.commonFrom(to, end)) + ", which leaves their windows as they are"
	}
	return fmt.Sprintf("%s, or give them up with --drop-history %s", advice, l.Region)
}

// StandsIn lists those of some regions in whose logs a generation is as far behind as in an earlier View.
func (v View) StandsIn(regions []crdt.RegionID, id crdt.GenerationID, earlier View) []crdt.RegionID {
	return lists.Filter(regions, func(region crdt.RegionID) bool {
		return slices.ContainsFunc(v.generation(id).Lacks, func(l Lack) bool {
			return l.Region == region && slices.ContainsFunc(earlier.generation(id).Lacks, func(was Lack) bool {
				return was.Log == l.Log && was.Offset == l.Offset
			})
		})
	})
}
