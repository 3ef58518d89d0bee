package absence

import (
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/logwatch"
)

// awayNote is the note of shard 0 that lists the regions which an operator has declared away. Each region keeps its own, so it
// takes no quorum.
const awayNote = "away"

// laggingSuffix marks a second entry for a region that was declared away while its sources were being read. Such a declaration also
// leaves out sources that trail in event time. Others must not: a region whose producers always trail would stay away for ever.
const laggingSuffix = ":lagging"

func lagging(id crdt.RegionID) crdt.RegionID { return id + laggingSuffix }

// Away returns the regions that are declared away, sorted. first is a state of shard 0.
func Away(first *shard.State) []crdt.RegionID {
	return lists.Filter(Declarations(first), func(id crdt.RegionID) bool { return !strings.HasSuffix(string(id), laggingSuffix) })
}

// Declarations is Away with the entries that have laggingSuffix.
func Declarations(first *shard.State) []crdt.RegionID {
	names := strings.Fields(string(first.Note(awayNote).Value))
	return lists.Map(names, func(name string) crdt.RegionID { return crdt.RegionID(name) })
}

// Declare returns the command that declares a region away. missed is what Missed says of it.
func Declare(first *shard.State, id crdt.RegionID, missed bool) *shard.Note {
	list := append(Declarations(first), id)
	forItsLag := func(g *shard.Generation) bool {
		return g.Plan.Emit.MaxLag > 0 && !g.Without(id) && g.AbsentSources(id) > 0
	}
	if !missed || slices.ContainsFunc(first.Generations(), forItsLag) {
		list = append(list, lagging(id))
	}
	return setAway(first, list)
}

// setAway returns the command that replaces the Declarations. It is refused if they have changed since first.
func setAway(first *shard.State, regions []crdt.RegionID) *shard.Note {
	names := lists.Strings(regions)
	slices.Sort(names)
	value := strings.Join(slices.Compact(names), " ")
	return &shard.Note{Name: awayNote, Revision: first.Note(awayNote).Revision, Value: []byte(value)}
}

// Without returns the regions of which a shard leaves any source out, sorted.
func Without(st *shard.State) (list []crdt.RegionID) {
	for _, g := range st.Generations() {
		list = append(list, g.Absence.Origins()...)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Missed reports whether a region has an outage, or has yet to catch up after one. logs is its Report.
func Missed(now time.Time, st *shard.State, id crdt.RegionID, logs logwatch.Report) bool {
	for _, since := range logs.Silent {
		if now.Sub(since) >= logwatch.Noticed {
			return true
		}
	}
	return slices.Contains(st.Unreachable, id) || slices.Contains(Without(st), id)
}

// stillAway returns the regions that are declared away, here or elsewhere, and are missed here. So a declaration reaches every
// region that needs it, and ends with the outage.
func (s *observation) stillAway() (list []crdt.RegionID) {
	declared := slices.Clone(s.away)
	for _, r := range s.regions {
		declared = append(declared, r.logs.Away...)
	}
	for _, r := range s.regions {
		if !slices.Contains(declared, r.Region) {
			continue
		}
		switch missed := Missed(s.now, s.state, r.Region, r.logs); {
		case slices.Contains(declared, lagging(r.Region)) && (missed || lags(s.state, r.Region)):
			list = append(list, r.Region, lagging(r.Region))
		case missed:
			list = append(list, r.Region)
		}
	}
	slices.Sort(list)
	return list
}
