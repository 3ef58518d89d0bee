package lifecycle

import (
	"context"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Ref is what a name means: a job, for which its serving generation stands, or one generation.
type Ref struct {
	Lineage    catalog.Lineage
	Generation catalog.Generation
	Entry      catalog.Entry // the generation's
	Only       bool          // the name means this generation alone
}

// RefTo looks up the name of a job, of a pipe or of a generation.
func RefTo(r *catalog.Catalog, name string) (Ref, bool) {
	l, only, ok := r.Resolve(name)
	switch {
	case !ok:
		return Ref{}, false
	case only != nil:
		return NewRef(r, l, *only, true), true
	}
	return NewRef(r, l, l.Serving(), false), true
}

// NewRef returns the Ref of one generation of a Lineage.
func NewRef(r *catalog.Catalog, l catalog.Lineage, g catalog.Generation, only bool) Ref {
	e, _ := r.Job(g.Name)
	return Ref{l, g, e, only}
}

// RefsOf lists all jobs and pipes by name. With others it adds the generations that do not serve.
func RefsOf(r *catalog.Catalog, others bool) (list []Ref) {
	for _, l := range r.Lineages() {
		for _, g := range l.Generations {
			if serves := g.ID == l.Serving().ID; serves || others {
				list = append(list, NewRef(r, l, g, !serves))
			}
		}
	}
	slices.SortFunc(list, func(a, b Ref) int { return strings.Compare(a.Name(), b.Name()) })
	return list
}

// FindJob is RefTo for a name that this node may have yet to hear of.
func (c Call) FindJob(ctx context.Context, name string) (ref Ref, err error) {
	err = c.o.Catalog.Find(ctx, c.Kind(), name, func(st *shard.State) (ok bool) {
		ref, ok = RefTo(st.Catalog(), name)
		return ok
	})
	return ref, err
}

// Plain reports whether the job has its first generation alone. NAME-v1 is then no name that its user has seen.
func (r Ref) Plain() bool { return len(r.Lineage.Generations) == 1 && r.Generation.Number == 1 }

// IsPipe reports whether it is a pipe.
func (r Ref) IsPipe() bool { return job.PinsAPipe(r.Entry.Pinned) }

// Name returns the name of the job, or that of the generation if the Ref means only that.
func (r Ref) Name() string {
	if r.Only {
		return r.Generation.Label()
	}
	return r.Lineage.Job
}
