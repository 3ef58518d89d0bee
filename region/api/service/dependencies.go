package service

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sqljob/project"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// addDependencies adds the views that a job reads, and those that read it.
func addDependencies(out *watershedv1.Job, st *shard.State, l catalog.Lineage) {
	reg, g := st.Catalog(), st.Generation(l.Serving().ID)
	if g == nil {
		return
	}
	if upstream, live := reg.LiveEntry(l.Upstream); live {
		warn(out, "it is still copying the state of "+reg.LineageOf(upstream).Job+", and may lack rows until every region has done so")
	} else if l.Copying() {
		warn(out, "the job whose state it was copying is lost, so it may lack rows: delete it, and apply it again")
	}
	out.Reads = readsOf(st, l)
	readers := lifecycle.ReadersOf(st, l.Job)
	if readers == nil {
		return
	}
	own := lifecycle.ViewOf(st, l.Job)
	for _, other := range readers {
		if reader := lifecycle.ViewOf(st, other.Job); slices.Contains(viewsRead(st, other, reader), l.Job) {
			out.ReadBy = append(out.ReadBy, &watershedv1.Dependency{Job: other.Job, State: dependencyState(reader, own)})
		}
	}
}

// readsOf returns the views that a job reads.
func readsOf(st *shard.State, l catalog.Lineage) []*watershedv1.Dependency {
	if g := st.Generation(l.Serving().ID); g == nil || g.Plan.Reads == nil {
		return nil
	}
	own := lifecycle.ViewOf(st, l.Job)
	return lists.Map(viewsRead(st, l, own), func(name string) *watershedv1.Dependency {
		return &watershedv1.Dependency{Job: name, State: dependencyState(own, lifecycle.ViewOf(st, name))}
	})
}

// viewsRead returns the views that a job reads itself. Without its SQL, these are all that its file lists.
func viewsRead(st *shard.State, l catalog.Lineage, own *project.View) []string {
	if own.IsDefined() {
		return own.Reads()
	}
	return st.Generation(l.Serving().ID).Plan.Reads
}

func dependencyState(reader, upstream *project.View) string {
	switch {
	case upstream == nil:
		return "deleted"
	case !reader.IsDefined() || !upstream.IsDefined():
		return "unknown"
	case reader.HasDefinitionOf(upstream):
		return "current"
	}
	return "changed"
}

// narrowReaders leaves out the readers of a job that are not the caller's.
func (g *grants) narrowReaders(j *watershedv1.Job) {
	j.ReadBy = lists.Filter(j.ReadBy, func(d *watershedv1.Dependency) bool { return g.seesJob(d.GetJob()) })
}
