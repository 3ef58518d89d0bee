package peer_test

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/peer/peertest"
	"github.com/watershed-db/watershed/region/shard"
)

// Region a owns the registry, on old disks. It has forgotten an entry that b has, and added another at that position.
func TestRegistriesThatOldDisksHavePartedConvergeOnTheOwners(t *testing.T) {
	const own = 1<<16 | 1
	for name, forgotten := range map[string]uint64{
		"under its own epoch":              own,
		"under a lower provisional epoch":  registry.Provisional(own, 1),
		"under a higher provisional epoch": registry.Provisional(own, 9),
	} {
		t.Run(name, func(t *testing.T) {
			w := peertest.New(t, peertest.Options{}, "a", "b")
			a, b, j := w.Region("a"), w.Region("b"), peertest.NewJob(t, 1, peertest.File())
			apply := func(epoch uint64, name string) *registry.JobApply {
				return &registry.JobApply{Epoch: epoch, Name: name, File: j.Add.File, Meaning: j.Add.Meaning}
			}
			has := func(r *peertest.Region, names ...string) bool {
				return slices.Equal(names, lists.Map(r.Replica.State().Registry().Jobs(), func(e registry.Entry) string { return e.Name }))
			}
			a.Must(apply(own, "first"))
			w.Await("the first job in b", func() bool { return has(b, "first") })

			w.Between("a", "b", (*peertest.Proxy).Cut)
			lost, err := apply(forgotten, "forgotten").Entry(b.Replica.State().Registry(), registry.Deployment{})
			if err != nil {
				t.Fatal(err)
			}
			a.Must(apply(registry.Provisional(own, 5), "new"))
			b.Must(&shard.RegistryCopy{Entries: []registry.Entry{lost}})
			w.Between("a", "b", (*peertest.Proxy).Heal)
			w.Await("the owner's jobs in both", func() bool { return has(a, "first", "new") && has(b, "first", "new") })

			a.Must(apply(a.Replica.State().Registry().EpochFor(own), "next"))
			w.Await("the next job in b", func() bool { return has(b, "first", "new", "next") })
		})
	}
}
