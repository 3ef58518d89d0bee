package region

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// flip has a shard handed to a region, by way of this one.
func (c *cluster) flip(shard int, to string) *watershedv1.FlipResponse {
	c.t.Helper()
	var out *watershedv1.FlipResponse
	until(c.t, fmt.Sprintf("flip shard %d to %s", shard, to), func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		out, err = watershedv1.NewClusterServiceClient(c.conn(0)).Flip(ctx, &watershedv1.FlipRequest{Shard: uint32(shard), To: to})
		return err
	})
	return out
}

// force makes this region the owner of a shard.
func (c *cluster) force(shard int) *watershedv1.ForceResponse {
	c.t.Helper()
	var out *watershedv1.ForceResponse
	until(c.t, fmt.Sprintf("force shard %d to %s", shard, c.config.Region), func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		out, err = watershedv1.NewClusterServiceClient(c.conn(0)).Force(ctx, &watershedv1.ForceRequest{Shard: uint32(shard), To: c.config.Region})
		return err
	})
	return out
}

// owns waits until every region takes one for the owner of a shard, and that one may answer.
func owns(t *testing.T, at *cluster, shard int, owner string, regions ...string) {
	t.Helper()
	until(t, fmt.Sprintf("%s owns shard %d", owner, shard), func(ctx context.Context) error {
		answer, err := watershedv1.NewClusterServiceClient(at.conn(0)).Ownership(ctx, &watershedv1.OwnershipRequest{Shard: uint32(shard)})
		if err != nil {
			return err
		}
		for _, v := range answer.GetRegions() {
			if slices.Contains(regions, v.GetRegion()) && (v.GetOwner() != owner || v.GetServes() != (v.GetRegion() == owner)) {
				return fmt.Errorf("%v", v)
			}
		}
		return nil
	})
}

// A shard goes from one region to the other and back, by way of either. Both agree on who owns it, and on what they hold.
func TestAFlipThereAndBackLeavesRegionsAgreedOnOwnerAndState(t *testing.T) {
	t.Parallel()
	regions := newClusters(t, 2, 2, "a", "b")
	a, b := regions[0], regions[1]
	owns(t, a, 0, "a", "a", "b")
	owns(t, b, 1, "a", "a", "b")
	for i, to := range []string{"b", "a", "b"} {
		out := regions[i%2].flip(0, to)
		if out.GetFrom() == to || out.GetEpoch() <= out.GetFromEpoch() {
			t.Fatalf("flip %d: %v", i, out)
		}
		if c := out.GetCertificate(); !c.GetEqual() || len(c.GetGiven().GetDigest()) == 0 || c.GetNote() != "" {
			t.Errorf("flip %d: %v", i, c)
		}
		t.Logf("flip %d took %d ms", i, out.GetPauseUs()/1000)
		owns(t, a, 0, to, "a", "b")
	}
	owns(t, a, 1, "a", "a", "b")
	for _, at := range regions { // who flips all shards skips the one that is there already, whichever region is asked
		_, err := watershedv1.NewClusterServiceClient(at.conn(0)).Flip(t.Context(), &watershedv1.FlipRequest{To: "b"})
		if status.Code(err) != codes.FailedPrecondition || !client.IsOwner(err) {
			t.Errorf("flip to the owner itself, asked of %s: %v", at.config.Region, err)
		}
	}
}

// What is meant to be entered while shard 0 goes to and fro is taken by whoever owns it, at the first try, and stays.
func TestTheCatalogIsHandedOver(t *testing.T) {
	t.Parallel()
	regions, _ := newPair(t, 1, func(*Options) {})
	a := regions[0]
	a.apply(0, toyJob)
	var entering sync.WaitGroup
	entered := make(chan struct{})
	for _, c := range regions {
		client := watershedv1.NewJobServiceClient(c.conn(0))
		entering.Go(func() {
			for n := range 12 {
				file := strings.Replace(toyJob, "name: toy", fmt.Sprintf("name: %s%d", c.config.Region, n), 1)
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				_, err := client.Apply(ctx, &watershedv1.ApplyJobRequest{File: []byte(file)})
				cancel()
				if err != nil {
					t.Errorf("job %d by way of %s: %v", n, c.config.Region, err)
				}
			}
		})
	}
	go func() { entering.Wait(); close(entered) }()
	flips := 0
	for more := true; more; flips++ {
		a.flip(0, []string{"b", "a"}[flips%2])
		select {
		case <-entered:
			more = false
		default:
		}
	}
	t.Logf("%d flips", flips)
	for _, c := range regions {
		until(t, "the jobs in "+c.config.Region, func(context.Context) error {
			if n := c.nodes[0].node.local.Get(0).State().Catalog().Live(); n != 25 {
				return fmt.Errorf("%d jobs", n)
			}
			return nil
		})
	}
}

// A region is lost before the other has taken a job that it had acknowledged. When it is back the job is in both.
func TestALostOwnersLastJobEndsUpInBothRegions(t *testing.T) {
	t.Parallel()
	regions, _ := newPair(t, 2, func(*Options) {})
	a, b := regions[0], regions[1]
	named := func(name string) string { return strings.Replace(toyJob, "name: toy", "name: "+name, 1) }
	a.apply(0, named("first"))
	jobs := func(want ...string) {
		t.Helper()
		for _, c := range regions {
			until(t, fmt.Sprintf("%v in %s", want, c.config.Region), func(context.Context) error {
				for _, r := range c.nodes[0].node.local.All() {
					var has []string
					for _, g := range r.State().Generations() {
						has = append(has, g.Name)
					}
					if slices.Sort(has); !slices.Equal(has, want) {
						return fmt.Errorf("shard %d has %v", r.Shard(), has)
					}
				}
				return nil
			})
		}
	}
	jobs("first")
	for _, x := range []struct {
		lost, next string
		want       []string
	}{
		{"kept", "", []string{"first", "kept"}},
		{"lost", "next", []string{"first", "kept", "lost", "next"}},
	} {
		b.stop(0)
		a.apply(0, named(x.lost))
		a.stop(0)
		b.start(0, Listeners{})
		b.force(0)
		if x.next != "" {
			b.apply(0, named(x.next))
		}
		a.start(0, Listeners{})
		jobs(x.want...)
		b.flip(0, "a")
		owns(t, a, 0, "a", "a", "b")
	}
}

// TestAWitnessKeepsTheFirstMembers: the owner is lost with its disks before its witness has taken a command, and both regions that are
// left get its new number at once. The witness continues with the members that the deployment began with, and elects the other region. Shard 0
// has notes on the region's nodes from the start, the next one has nothing.
func TestAWitnessKeepsTheFirstMembers(t *testing.T) {
	t.Parallel()
	regions := newClustersWith(t, 1, 2, func(o *Options) {
		o.Config.Regions = slices.Clone(o.Config.Regions)
		o.Config.Regions[2].Witness = true
	}, "a", "b", "w")
	a, b, w := regions[0], regions[1], regions[2]
	owns(t, b, 1, "a", "a", "b", "w")
	members := slices.Clone(a.config.Regions)
	members[0].Member = 4
	w.stop(0)
	a.stop(0)
	b.stop(0)
	for _, c := range []*cluster{b, w} {
		c.config.Regions = members
		c.start(0, Listeners{})
	}
	owns(t, b, 1, "b", "b", "w")
}
