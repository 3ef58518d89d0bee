package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// KindAbsent is the kind of Absent.
const KindAbsent Kind = 170

// Absence names the sources that a generation's partial watermark leaves out. It has no say in the full watermark, so a wrong one
// costs partial rows, and never a wrong complete one.
type Absence struct {
	Regions []crdt.RegionID // with all their sources, declared or not; sorted
	Sources []crdt.Source   // of other regions; sorted
	// Sinks says that sinks get partial windows even if the job's file does not ask for them.
	Sinks bool
	// Excused says that even the sinks which wait by themselves get them, since an operator has declared those regions away.
	Excused bool
}

// Empty reports whether no source is left out.
func (x Absence) Empty() bool { return len(x.Regions) == 0 && len(x.Sources) == 0 }

// Has reports whether a source is left out.
func (x Absence) Has(s crdt.Source) bool {
	_, found := slices.BinarySearchFunc(x.Sources, s, crdt.CompareSources)
	return found || slices.Contains(x.Regions, s.Region)
}

// Origins returns the regions of which any source is left out, sorted.
func (x Absence) Origins() []crdt.RegionID {
	list := slices.Clone(x.Regions)
	for _, s := range x.Sources {
		if !slices.Contains(list, s.Region) {
			list = append(list, s.Region)
		}
	}
	slices.Sort(list)
	return list
}

// Equal reports whether both say the same.
func (x Absence) Equal(o Absence) bool {
	return x.Sinks == o.Sinks && x.Excused == o.Excused && slices.Equal(x.Regions, o.Regions) && slices.Equal(x.Sources, o.Sources)
}

// The bits of an Absence's last byte.
const sinksFlag, excusedFlag = 1, 2

func (x Absence) appendTo(b []byte) []byte {
	b = catalog.AppendRegions(b, x.Regions)
	b = wire.AppendList(b, x.Sources, func(s crdt.Source, b []byte) []byte { return crdt.AppendSource(b, s) })
	return append(b, wire.Flag(x.Sinks, sinksFlag)|wire.Flag(x.Excused, excusedFlag))
}

func readAbsence(r *catalog.Reader) Absence {
	x := Absence{
		Regions: r.Regions(),
		Sources: wire.List(&r.Reader, catalog.MaxSources, r.Source, crdt.CompareSources),
	}
	flags := r.UvarintTo(sinksFlag | excusedFlag)
	x.Sinks, x.Excused = flags&sinksFlag != 0, flags&excusedFlag != 0
	return x
}

// Absent replaces the Absence of a generation.
type Absent struct {
	Generation crdt.GenerationID
	Absence    Absence
}

func (c *Absent) AppendBody(b []byte) []byte {
	return c.Absence.appendTo(append(b, c.Generation[:]...))
}

func (c *Absent) ReadBody(r *catalog.Reader) {
	c.Generation = r.Take16()
	c.Absence = readAbsence(r)
}

func absenceKey(id crdt.GenerationID) []byte { return name(nameAbsence, id[:]) }

func (a *applier) absent(c *Absent) {
	switch g := a.st.generations[c.Generation]; {
	case g == nil:
		a.unknown()
	case g.Absence.Equal(c.Absence):
		a.end(Duplicate, "")
	default:
		g = a.edit(g.ID)
		g.Absence = c.Absence
		a.Set(absenceKey(g.ID), c.Absence.appendTo([]byte{catalog.RecordVersion}))
		a.tick(g)
		a.end(Applied, "")
	}
}

func (l *loader) absence(name, value *catalog.Reader) {
	value.RecordVersion()
	l.of(name).Absence = readAbsence(value)
}

// Without reports whether the partial watermark leaves out a whole region.
func (g *Generation) Without(region crdt.RegionID) bool {
	return slices.Contains(g.Excluded, region) || slices.Contains(g.Absence.Regions, region)
}

// AbsentSources counts the sources of a region that are left out.
func (g *Generation) AbsentSources(region crdt.RegionID) int {
	if g.Without(region) {
		return g.sourcesOf(region).times().all
	}
	return lists.Count(g.Absence.Sources, func(s crdt.Source) bool { return s.Region == region })
}

// leastPresent is leastActive for the sources that are not left out.
func (g *Generation) leastPresent(region crdt.RegionID, away bool) (least int64, active bool) {
	if g.Without(region) {
		return 0, false
	}
	if g.AbsentSources(region) == 0 {
		return g.leastActive(region, away)
	}
	least = crdt.MaxTime
	for st := range g.Sources(region) {
		if !st.Timeless() && (away || !st.Idle) && !g.Absence.Has(st.Source) {
			least = min(least, st.Point.Watermark)
			active = true
		}
	}
	return least, active
}

// TimeIn returns how far event time has come in a region: the least watermark of its sources that count, or the greatest if all are
// idle. It is crdt.MinTime if the region is left out.
func (g *Generation) TimeIn(region crdt.RegionID) int64 {
	if least, active := g.leastPresent(region, false); active {
		return least
	}
	if t := g.sourcesOf(region).times(); g.AbsentSources(region) < t.all {
		return t.most
	}
	return crdt.MinTime
}

// Trails reports whether an active source of a region is behind any other source by more than some milliseconds of event time.
func (g *Generation) Trails(region crdt.RegionID, by int64) bool {
	least, active := g.leastActive(region, false)
	for _, origin := range g.origins {
		if active && g.Declared(region) && Behind(least, origin.sources.times().most, by) {
			return true
		}
	}
	return false
}

// Behind reports whether a watermark is more than some milliseconds below another. The watermark of a source that has ended is no time.
func Behind(watermark, other, by int64) bool {
	return other != crdt.MaxTime && watermark < saturatingSub(other, by)
}

// SendsPartial reports whether sinks get partial windows. Feeders always do.
func (g *Generation) SendsPartial() bool { return g.Plan.Emit.Partial || g.Absence.Sinks }

// TakesPartial is SendsPartial for the view of one sink.
func (g *StageView) TakesPartial() bool {
	return (g.SendsPartial() && !g.Delivery.Waits) || g.Absence.Excused || g.Delivery.Early || g.Delivery.SkipsAbsent
}

// Closed returns the time up to which the stage's windows are due for sinks.
func (g *StageView) Closed() int64 {
	if g.SendsPartial() {
		return g.Partial
	}
	return g.Watermark
}

// HoldsPartial reports whether rows of partial windows have gone into a global stage. It can't tell them from the others.
func (g *StageView) HoldsPartial() bool {
	return g.Spec.Window.Kind == keyspace.Global && g.fedTo(g.Number()).incomplete
}

// FeedsPartial reports whether a Feed of the stage's windows up to to has closed ones that sources were left out of.
func (g *StageView) FeedsPartial(to int64) bool {
	if g.Spec.Window.Kind == keyspace.Global {
		return g.HoldsPartial()
	}
	return min(to, g.lastClosed()) > g.Watermark
}

// lastClosed returns the time up to which the partial watermark has closed the stage's windows.
func (g *StageView) lastClosed() int64 {
	if g.Spec.Window.Kind == keyspace.Session {
		return g.Partial
	}
	return g.Spec.Window.LastEnd(g.Partial)
}
