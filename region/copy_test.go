package region

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// These regions have no workers, so the new generation has only what it copies, and what the test sends it.
func TestAChangedHavingNeedsNoLog(t *testing.T) {
	t.Parallel()
	regions := newClustersWith(t, 1, 2, func(*Options) {}, "a", "b")
	first := regions[0].apply(0, toyJob).GetJob().GetGeneration()
	a, b := regions[0].feed(first, 0), regions[1].feed(first, 0)
	a.send(0, 500, "x", "x", "y")
	b.send(0, 500, "y", "z")
	replay, err := regions[1].beginReplay(&watershedv1.ReplayRequest{File: []byte(strings.Replace(toyJob, "n > 0", "n > 1", 1))})
	if err != nil || !replay.GetCopies() {
		t.Fatalf("%v, %v", replay, err)
	}
	second := &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy-v2"}}
	for _, c := range regions {
		c.expect(0, second, []string{"1000 x n=2 s=4 r=2 false", "1000 y n=2 s=4 r=2 false"})
	}
	copy(a.id[:], replay.GetLineage().GetGenerations()[1].GetId())
	a.send(0, 600, "z") // it continues at the original's point
	for _, c := range regions {
		c.expect(0, second, []string{"1000 x n=2 s=4 r=2 false", "1000 y n=2 s=4 r=2 false", "1000 z n=2 s=4 r=2 false"})
	}
}

func TestARegionConvertsItsStateAgainIfItIsLost(t *testing.T) {
	t.Parallel()
	t.Run("by another region", func(t *testing.T) { convertsAgain(t, "a") })
	t.Run("by itself", func(t *testing.T) { convertsAgain(t, "b") })
}

// convertsAgain gives the catalog what a restore of the copier leaves: a cutover in b's log, and no state that belongs to it.
func convertsAgain(t *testing.T, copier crdt.RegionID) {
	regions := newClustersWith(t, 1, 2, func(o *Options) { o.Parts.Logs.(*fakeLogs).partitions.Store(1) }, "a", "b")
	first := regions[0].apply(0, toyJob).GetJob().GetGeneration()
	b := regions[1].feed(first, 0)
	b.send(0, 500, "x", "y")
	lostAt := catalog.Offsets{{Log: b.source, Offset: b.next.Offset}}
	b.send(0, 600, "x", "y", "z")
	want := []string{"1000 x n=2 s=4 r=2 false", "1000 y n=2 s=4 r=2 false", "1000 z n=1 s=2 r=1 false"}
	regions[0].expect(0, &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy"}}, want)

	// The filter fails on z.
	changed, err := job.LoadEither("toy", []byte(strings.Replace(toyJob, "key:", "where: 'k != \"z\" || int(k) > 0'\n    key:", 1)))
	if err != nil {
		t.Fatal(err)
	}
	owner := regions[0].nodes[0].node
	until(t, "the change", func(ctx context.Context) error {
		_, err := owner.server.Workflows.SwapLineage(ctx, "toy", func(l *catalog.Lineage, _ *catalog.Generation) (catalog.Command, error) {
			l.Generations = append(l.Generations, catalog.Generation{Number: 2, Name: "toy-v2", Start: crdt.MinTime, Rate: catalog.Unlimited, CopyOf: b.id})
			l.Inheritances = []catalog.Inheritance{{Inputs: []catalog.InheritedInput{{Converted: true}}, Cutover: lostAt,
				Copiers: []catalog.Copier{{Origin: "a", By: "a"}, {Origin: "b", By: copier, Done: true}}}}
			begin := &catalog.JobBegin{Lineage: *l}
			begin.JobApply = catalog.JobApply{Name: "toy-v2", File: changed.File, Meaning: changed.Meaning(), Pinned: job.PinsOf(changed)}
			return begin, nil
		})
		return err
	})
	for _, c := range regions {
		c.expect(0, &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy-v2"}}, want[:2])
	}
	until(t, "the new cutover, and the warning about z", func(ctx context.Context) error {
		l, _ := owner.env.Router.State(0).Catalog().Lineage("toy")
		shown, err := watershedv1.NewJobServiceClient(regions[0].conn(0)).Show(ctx, &watershedv1.ShowJobRequest{Name: "toy-v2"})
		warnings := strings.Join(shown.GetJob().GetWarnings(), "; ")
		if err == nil && (l.Inheritances[0].CutoverOf(b.source) != b.next.Offset || !strings.Contains(warnings, "failed on stored records (1 ")) {
			err = fmt.Errorf("%+v, with the warnings %q", l.Inheritances[0], warnings)
		}
		return err
	})
}
