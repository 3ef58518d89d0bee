package switching

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Conversion says what some copies of shards have of an origin's converted state.
type Conversion struct {
	Origin    crdt.RegionID
	Shards    []uint32 // of which a copy has that state, or can still make it; sorted
	Continued bool     // a copy has records from after the cutover
	Failures  uint64   // see catalog.Copier
}

// Conversions returns those of a generation in one shard.
func Conversions(st *shard.State, config *shard.Config, g *shard.Generation) (all []Conversion) {
	h := st.Inheritance(g)
	for _, copier := range h.Copiers {
		c := Conversion{Origin: copier.Origin, Failures: g.ConversionFailures(copier.Origin)}
		// The origin's workers don't wait for such a shard, so its cutover must stay.
		reads := c.Origin == config.Self && copier.By == config.Self && !copier.Lost && g.Declared(c.Origin) && !st.AwaitsState(g, c.Origin)
		if reads || g.HasConverted(c.Origin) || st.Copies(config.Self, g, c.Origin) {
			c.Shards = []uint32{uint32(config.Shard)}
		}
		for at := range g.Sources(c.Origin) {
			if !at.Unread() && at.Point.Offset > h.CutoverOf(at.Source) && h.Converts(int(at.Source.Input)) {
				c.Continued = true
			}
		}
		all = append(all, c)
	}
	return all
}

func mergeConversions(a, b []Conversion) []Conversion {
	merged := slices.Clone(a)
	for _, c := range b {
		i := slices.IndexFunc(merged, func(other Conversion) bool { return other.Origin == c.Origin })
		if i < 0 {
			merged = append(merged, c)
			continue
		}
		shards := slices.Concat(merged[i].Shards, c.Shards)
		slices.Sort(shards)
		merged[i] = Conversion{c.Origin, slices.Compact(shards), merged[i].Continued || c.Continued, merged[i].Failures + c.Failures}
	}
	return merged
}

// ConversionOf returns that of an origin, or the zero one.
func (a Extent) ConversionOf(origin crdt.RegionID) Conversion {
	c, _ := lists.Find(a.Conversions, func(c Conversion) bool { return c.Origin == origin })
	return c
}

// Recover returns the next Copier of an origin whose converted state may have been lost in a restore. The View must be of all
// regions. processor/inherit/DESIGN.md says why it takes two steps.
func (v View) Recover(id crdt.GenerationID, origin crdt.RegionID) catalog.Copier {
	c := v.Lineage.InheritanceOf(id).CopierOf(origin)
	g, _ := lists.Find(v.Generations, func(g Generation) bool { return g.ID == id })
	hasOriginal := v.Lineage.HasOriginal(id)
	inherited := slices.ContainsFunc(v.Generations, func(next Generation) bool { return next.CopyOf == id && next.ConversionOf(origin).Continued })
	switch left := g.ConversionOf(origin); {
	case !c.Done && !c.Lost:
	case len(left.Shards) == len(g.Shards.Trackers()):
		c.Done, c.Lost = true, false
	case left.Continued || inherited || !hasOriginal:
		c.Done, c.Lost = true, true
	case c.Done:
		c.Done, c.Lost = false, true
	default:
		c = catalog.Copier{Origin: origin, By: origin}
	}
	return c
}

// LostState says that a generation lacks state that can't be converted again, and what to do. Otherwise it returns "".
func LostState(l catalog.Lineage, id crdt.GenerationID) string {
	c, lost := lists.Find(l.InheritanceOf(id).Copiers, func(c catalog.Copier) bool { return c.Done && c.Lost })
	if !lost {
		return ""
	}
	g, _ := l.Generation(id)
	remedy := fmt.Sprintf("run `watershed job delete %s`, and apply the file again", g.Label())
	switch original, kept := l.Generation(g.CopyOf); {
	case l.Serving().ID != id:
	case g.Number == 1:
		remedy = "delete the job, and apply it again for a new copy of the view that it reads"
	case kept:
		remedy = fmt.Sprintf("switch back to %s, %s", original.Label(), remedy)
	default:
		remedy = "restore a checkpoint that has it, or apply the file under another name, which discards the history that the topics have lost"
	}
	return fmt.Sprintf("%s lacks the state of region %s, since region %s has lost the only copy: %s", g.Label(), c.Origin, c.By, remedy)
}

// ConversionWarnings says what a generation's converted state lacks.
func ConversionWarnings(l catalog.Lineage, id crdt.GenerationID) (warnings []string) {
	if lost := LostState(l, id); lost != "" {
		warnings = append(warnings, lost)
	}
	var failures uint64
	for _, c := range l.InheritanceOf(id).Copiers {
		failures += c.Failures
	}
	if g, _ := l.Generation(id); failures > 0 {
		warnings = append(warnings, fmt.Sprintf("an expression of %s has failed on stored records (%d in its copy): such events don't count, and such "+
			"values of a table are null. To keep them, correct the query, and change the previous version instead", g.Label(), failures))
	}
	return warnings
}
