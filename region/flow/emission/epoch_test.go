package emission

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

const everyRegion = ", from: every-region"

// newFixedScript returns a world whose generations all have the fixed epoch.
func newFixedScript(t *testing.T) simScript {
	job := simJob{windows: []string{"{global: true, every: 1s}"}, emit: everyRegion, sink: ", early: false"}
	w := newSimWorld(t, job, takeovers, topics, 1)
	return simScript{w, w.regions[0], w.regions[1], w.versions[0], w.versions[1]}
}

// emitFrom gives a generation a file with the option, or without it, and takes its fixed epoch as the catalog does.
func (s simScript) emitFrom(r *simRegion, v *simVersion, option string) {
	r.must(&shard.UpdateGeneration{ID: v.id, File: []byte(strings.Replace(string(v.job.File), everyRegion, option, 1)), Meaning: v.job.Meaning()})
}

func wantEpoch(t *testing.T, sent []simSent, want election.Epoch) {
	t.Helper()
	if len(sent) == 0 || slices.ContainsFunc(sent, func(s simSent) bool { return s.rank.epoch != uint64(want) }) {
		t.Errorf("want rows under epoch %d, not%v", want, sent)
	}
}

func TestARegionThatHasNotHeardOfATakeoverOutranksOlderVersions(t *testing.T) {
	s := newFixedScript(t)
	s.half()
	s.takeOver()
	older := s.sentAlone(s.b)
	for s.a.take(s.v1, s.a) || s.b.take(s.v1, s.b) {
	}
	s.cut = false // records arrive, and the new epoch does not yet
	s.level(s.a, s.v1)
	last := compacted(s.sentAlone(s.a))
	if len(older) == 0 || s.a.State().Epoch() >= s.b.State().Epoch() {
		t.Fatalf("the new owner has sent %d rows, and its epoch is %v", len(older), s.b.State().Epoch())
	}
	for _, version := range older {
		if version.rank.compare(last[version.row].rank) > 0 {
			t.Errorf("%v outranks%v", version, last[version.row])
		}
	}
}

func TestAJobThatAnOwnerHasEmittedKeepsTheEpochsOfOwners(t *testing.T) {
	for name, change := range map[string]func(s simScript){
		"in place": func(s simScript) {
			s.emitFrom(s.b, s.v1, "")
			s.emitFrom(s.b, s.v1, everyRegion)
		},
		"as only its cursor says": func(s simScript) {
			c := cursor{Epoch: uint64(s.b.State().Epoch()), Member: s.b.State().Ownership().Incarnation}
			s.commits = append(s.commits, simCommit{region: s.b.name, by: s.v1.id, cursor: c.String()})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixedScript(t)
			s.flip()
			change(s)
			s.b.restart()
			s.half()
			wantEpoch(t, s.sentAlone(s.b), s.b.State().Epoch())
		})
	}
}

func TestTheFixedEpochRisesWhenAllRegionsAreRestored(t *testing.T) {
	v := newFixedScript(t).v1
	for _, regions := range [][]crdt.RegionID{{"a"}, {"a", "b"}} {
		fatal := func(err error) { t.Errorf("fatal: %v", err) }
		store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
		if err != nil {
			t.Fatal(err)
		}
		m := &machine{t: t}
		m.Machine, err = shard.Open(shard.Options{Store: store, Fatal: fatal, Config: shard.Config{Self: "a", Regions: regions, Shards: 1, Owner: true}})
		if err != nil {
			t.Fatal(err)
		}
		m.must(&shard.AddGeneration{ID: v.id, Name: v.name(), File: v.job.File, Meaning: v.job.Meaning(), Pinned: job.PinsOf(v.job)})
		before := m.State().Epoch()
		m.must(&ownedlog.Rejoin{Revision: m.State().Ownership().Revision, As: 4, Incarnation: 4, Alone: true})
		g := m.State().Generation(v.id).For("kafka")
		if got := rowEpoch(m.State(), g, 0); got <= before || got > m.State().Epoch() || !catalog.HasFixedEpoch(g.Pinned) {
			t.Errorf("with the regions %v, rows go under %v after %v, and the owner has %v", regions, got, before, m.State().Epoch())
		}
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestAfterANewerEpochEachClaimComparesTheCatalogFirst(t *testing.T) {
	s := newScript(t, "global", topics)
	newer := cursor{Epoch: uint64(s.a.State().Epoch()) + 1<<16, Member: s.a.State().Ownership().Incarnation}
	s.commits = append(s.commits, simCommit{region: s.a.name, by: s.v1.id, cursor: newer.String()})
	compared := 0
	s.a.e.c.AwaitCatalog = func(context.Context) error {
		compared++
		return nil
	}
	r := s.a.runners[s.v1.id]
	for i, want := range []struct {
		err      error
		compared int
	}{{ErrNewerEpoch, 0}, {errRenewed, 1}, {ErrNewerEpoch, 1}, {errRenewed, 2}} {
		st := s.a.State()
		if err := r.claim(t.Context(), st, r.in(st)); !errors.Is(err, want.err) || compared != want.compared {
			t.Fatalf("claim %d, after %d comparisons: %v", i, compared, err)
		}
	}
}
