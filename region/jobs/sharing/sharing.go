// Package sharing decides which sinks the generations of a job share, and whether a job file fits those that it would share. It
// compares files only. What a target can take is its driver's to say: see emit.Fitter.
package sharing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Files is a job's Lineage with the files of its generations.
type Files struct {
	catalog.Lineage
	// Of returns a generation's file, or nil if it is not known.
	Of func(crdt.GenerationID) *plan.Plan
}

// In returns a Lineage with the files that the state of shard 0 has.
func In(st *shard.State, l catalog.Lineage) Files {
	return Files{l, func(id crdt.GenerationID) *plan.Plan {
		if g := st.Generation(id); g != nil {
			return g.Plan
		}
		g, _ := l.Generation(id) // the catalog has it before the shard is told
		e, _ := st.Catalog().Job(g.Name)
		j, _ := job.Load(e.Name, e.File, e.Pinned)
		return j
	}}
}

// outletsOf returns the outlets of a file that generations can share.
func outletsOf(j *plan.Plan) []string {
	if j.Needs().Owner {
		return j.FoldOutlets()
	}
	return j.Emit.Outlets()
}

// targets returns what an outlet of a file writes to, sorted: nothing if the file has no such outlet.
func targets(j *plan.Plan, outlet string) []string {
	if outlet == plan.RefusalsOutlet && slices.Contains(outletsOf(j), outlet) {
		return []string{j.SideOutputs.Invalid}
	}
	return slices.Sorted(slices.Values(lists.Map(j.Emit.SinksOf(outlet), sinks.Sink.Target)))
}

// meeting lists the generations other than self that write to a target of an outlet of a file. The one that serves comes first.
func (f Files) meeting(self crdt.GenerationID, j *plan.Plan, outlet string) (list []catalog.Generation) {
	mine := targets(j, outlet)
	for _, g := range slices.Backward(f.Generations) {
		if g.ID == self || g.ID == (crdt.GenerationID{}) {
			continue
		}
		other := f.Of(g.ID)
		if other == nil || !slices.ContainsFunc(targets(other, outlet), func(t string) bool { return slices.Contains(mine, t) }) {
			continue
		}
		if list = append(list, g); g.ID == f.Serving().ID {
			list[0], list[len(list)-1] = g, list[0]
		}
	}
	return list
}

// Replay returns the Lineage's Sinks once a generation with a number has begun with a file: it shares each sink that another generation
// writes to. The Lineage may list the new generation already, without an ID.
func (f Files) Replay(number uint32, j *plan.Plan) ([]catalog.Sink, error) {
	all := slices.Clone(f.Sinks)
	for _, outlet := range outletsOf(j) {
		met := f.meeting(crdt.GenerationID{}, j, outlet)
		if len(met) == 0 {
			continue
		}
		if theirs := targets(f.Of(met[0].ID), outlet); !slices.Equal(theirs, targets(j, outlet)) {
			return nil, fmt.Errorf("the job's new version shares a sink topic with version %s, so both must have the same sink topics. Either name exactly those (%s) in the new version, or share none of them. Once the job has switched to the new version, `watershed job apply` can add and remove topics",
				met[0].Label(), strings.Join(theirs, ", "))
		}
		i := slices.IndexFunc(all, func(s catalog.Sink) bool { return s.Outlet == outlet && slices.Contains(s.Writers, met[0].Number) })
		if i < 0 {
			i, all = len(all), append(all, catalog.Sink{Outlet: outlet, Began: met[0].ID, Writers: []uint32{met[0].Number}})
		}
		if err := allWrite(all[i], outlet, met); err != nil {
			return nil, err
		}
		all[i].Writers = append(slices.Clip(all[i].Writers), number)
	}
	return all, nil
}

// allWrite fails unless each of some generations is one of a sink's writers.
func allWrite(sink catalog.Sink, outlet string, list []catalog.Generation) error {
	for _, g := range list {
		if !slices.Contains(sink.Writers, g.Number) {
			return fmt.Errorf("version %[1]s of the job already writes to the sink %[2]s, and can't share the sink with this version: delete %[1]s first, or choose another sink", g.Label(), outlet)
		}
	}
	return nil
}

// Apply fails if a file would make a live generation write to another's sink without sharing it. Both would send the same windows.
func (f Files) Apply(id crdt.GenerationID, j *plan.Plan) error {
	for _, outlet := range outletsOf(j) {
		sink, _ := f.Sink(id, outlet)
		if err := allWrite(sink, outlet, f.meeting(id, j, outlet)); err != nil {
			return err
		}
	}
	return nil
}

// SinkSiblings returns the public last stages of the other generations that write to the sink of a generation's outlet.
func (f Files) SinkSiblings(id crdt.GenerationID, outlet string) (stages []*plan.Stage) {
	sink, _ := f.Sink(id, outlet)
	for _, g := range f.Generations {
		if g.ID == id || !slices.Contains(sink.Writers, g.Number) {
			continue
		}
		if other := f.Of(g.ID); other != nil && slices.Contains(outletsOf(other), outlet) {
			stages = append(stages, other.Last().Public())
		}
	}
	return stages
}

// SharesAppends reports whether a generation with a file shares a sink that can take no row back.
func SharesAppends(l catalog.Lineage, id crdt.GenerationID, j *plan.Plan) bool {
	return slices.ContainsFunc(j.Emit.Sinks, func(s sinks.Sink) bool {
		_, shared := l.Sink(id, sinks.OutletOf(s))
		return shared && sinks.Appends(s)
	})
}

// OnlyAppends reports whether no sink of a file replaces rows.
func OnlyAppends(j *plan.Plan) bool { return lists.All(j.Emit.Sinks, sinks.Appends) }

// Misfits says why a generation's file does not fit the sinks that it shares. A correction asks for more.
func (f Files) Misfits(id crdt.GenerationID, j *plan.Plan, correction bool) (list []string) {
	for _, outlet := range j.Emit.Outlets() {
		for _, other := range f.SinkSiblings(id, outlet) {
			if why := misfit(j, other.Plan, outlet, correction); why != "" {
				list = append(list, fmt.Sprintf("the sink %s %s", outlet, why))
				break
			}
		}
	}
	return list
}

func misfit(j, other *plan.Plan, outlet string, correction bool) string {
	if mine, theirs := rowsOf(j), rowsOf(other); mine != theirs {
		return fmt.Sprintf("has rows of %s, and the file gives rows of %s: name another target", theirs, mine)
	}
	appends := lists.All(j.Emit.SinksOf(outlet), sinks.Appends) // their rows have neither a shard nor sweeps
	if staged := j.Revises(); staged != other.Revises() && !appends {
		return "would get rows of a job with stages or a join, and of one without: only the first have a shard, and sweeps; name another target. " +
			"A ttl counts as a stage here, and so does the retention of a table"
	}
	for _, sink := range j.Emit.SinksOf(outlet) {
		if why := Rekeyed(sink, j, other); why != "" {
			return why
		}
	}
	sink := j.Emit.SinksOf(outlet)[0]
	if why := sinks.Misfit(sink, other.Emit.SinksOf(outlet)[0], j.Last().Public().Key, other.Last().Public().Key); why != "" {
		return why
	}
	instead := "switch at next, or name another target"
	if j.Last().Window.Kind == keyspace.Global { // it has no next window
		instead = "name another target"
	}
	if correction && !slices.Equal(j.Last().KeyColumns(), other.Last().KeyColumns()) {
		return fmt.Sprintf("has rows with the key (%s), which a generation with the key (%s) can't retract: %s", keyOf(other), keyOf(j), instead)
	}
	if correction && j.Last().Keys().Placed != other.Last().Keys().Placed {
		return "has rows that another " + plan.KeepOrder + " would move to other shards, which can't retract them: " + instead
	}
	return ""
}

// Rekeyed is sinks.Rekeyed for a sink of a file, and those of another file.
func Rekeyed(sink sinks.Sink, j, other *plan.Plan) string {
	mine, theirs := j.Last().Window, other.Last().Window
	sameZone := mine.Zone.String() == theirs.Zone.String()
	mine.Zone = theirs.Zone
	for _, before := range other.Emit.Sinks {
		if why := sinks.Rekeyed(sink, before, sameZone && mine == theirs); why != "" {
			return why
		}
		if sink.Kind() == before.Kind() && sink.Target() == before.Target() {
			if why := cmp.Or(remasked(sink, j, other), unquoted(sink, before, j, other)); why != "" {
				return why
			}
		}
		// The order of its members chooses a row's shard, and the records of two shards have no order.
		flat := sinks.TraitsOf(sink).Flat
		if flat != nil && flat.Upsert && sink.Target() == before.Target() && !slices.Equal(j.Last().KeyColumns(), other.Last().KeyColumns()) {
			return fmt.Sprintf("has rows with the key (%s), not (%s): keep its order and its types, or name another target", keyOf(other), keyOf(j))
		}
	}
	return ""
}

// rowsOf names the kind of a job's rows. Rows of different kinds have no timeline in common.
func rowsOf(j *plan.Plan) string {
	switch {
	case j.Needs().Owner:
		return "a fold"
	case j.Last().Window.Kind == keyspace.Global:
		return "a global window"
	}
	return "windows"
}

func keyOf(j *plan.Plan) string {
	return strings.Join(lists.Map(j.Last().KeyColumns(), func(c plan.RowColumn) string { return c.Name + " " + c.Type.String() }), ", ")
}

// Aliases lists the sinks of a generation's file that spell another generation's table or path differently. They would not be shared,
// and both would write there. place is that of plan.Plan.Overlaps.
func (f Files) Aliases(id crdt.GenerationID, j *plan.Plan, place func(sinks.Sink) string) (list []string) {
	for _, g := range f.Generations {
		if g.ID == id || f.Of(g.ID) == nil {
			continue
		}
		for _, mine := range j.Emit.Sinks {
			for _, theirs := range f.Of(g.ID).Emit.Sinks {
				if sinks.OutletOf(mine) != sinks.OutletOf(theirs) && sinks.OverlapOf(mine, theirs, place).Text != "" {
					list = append(list, fmt.Sprintf("the sink %s overlaps %s of %s: spell both alike to share it, or name another target",
						sinks.OutletOf(mine), sinks.OutletOf(theirs), g.Label()))
				}
			}
		}
	}
	return list
}
