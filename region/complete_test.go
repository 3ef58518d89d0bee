package region

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
)

func TestACompleteReadWaitsForEachRegionThatItNames(t *testing.T) {
	t.Parallel()
	regions := newClusters(t, 1, 2, "a", "b")
	a, b := regions[0], regions[1]
	id := a.apply(0, toyJob).GetJob().GetGeneration()
	cl := a.narrowClient(0)
	read := func(ctx context.Context, to, wait int64, regions ...string) (records uint64, err error) {
		scan, err := cl.Scan(ctx, &watershedv1.ScanRequest{Selection: &watershedv1.Selection{
			Job: "toy", Complete: &watershedv1.Completeness{ToMs: to, Regions: regions, WaitMs: wait},
		}})
		if err != nil {
			return 0, err
		}
		for scan.Next() {
			records += scan.Row().GetRevision()
		}
		return records, scan.Err()
	}
	refused := func(to int64, says string, regions ...string) {
		t.Helper()
		until(t, "a refusal that says "+says, func(ctx context.Context) error {
			records, err := read(ctx, to, 200, regions...)
			if err == nil {
				t.Fatalf("%d records are taken for all up to %d, although %s", records, to, says)
			}
			if !errors.Is(err, client.ErrIncomplete) || !strings.Contains(err.Error(), says) {
				return err
			}
			return nil
		})
	}
	answered := func(to int64, want uint64, regions ...string) {
		t.Helper()
		if records, err := read(t.Context(), to, 0, regions...); records != want || err != nil {
			t.Fatalf("up to %d in %v: %d records, %v; want %d", to, regions, records, err, want)
		}
	}
	for p := range int32(2) {
		a.feed(id, p).send(0, 2500, "x")
	}
	busy, quiet := b.feed(id, 0), b.feed(id, 1)
	busy.send(0, 2500, "y")
	quiet.send(0, 500, "y")
	b.logs.end.Store(6)
	refused(2000, "waiting for region b: source b/events/1 has the watermark 1970-01-01T00:00:00.5Z, and is not idle")

	idle := func() {
		for s := range keyspace.ShardID(2) {
			until(t, "an idle flag", func(ctx context.Context) error {
				flag := &shard.Idle{Generation: quiet.id, Sources: []shard.SourceMark{{Source: quiet.source, Mark: quiet.next.Mark()}}, Idle: true}
				if r, err := b.nodes[0].node.env.Router.Propose(ctx, s, flag); err != nil || !r.Code.Accepted() {
					return fmt.Errorf("%v, %v", r, err)
				}
				return nil
			})
		}
	}
	idle()
	answered(2000, 4)
	b.logs.end.Store(7) // a record that the idle flag knows nothing of
	refused(2000, "source b/events/1 is at offset 6 of 7")
	quiet.send(0, 600, "z")
	idle()
	answered(2000, 5, "b")
	refused(1<<50, "that time is in the future", "b")

	b.stop(0)
	refused(2000, "the region does not say where its logs end")
	answered(2000, 5, "a")
	answered(0, 5) // every source has passed that for good, so nobody is asked
	if _, err := read(t.Context(), 2000, 0, "c"); !strings.Contains(fmt.Sprint(err), `"c" is not a region that stores data`) {
		t.Errorf("a region that does not exist: %v", err)
	}
}
