package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const witness = "witness"

// twoRegions is a deployment of two regions, each with its Kafka, and a witness.
type twoRegions struct {
	nodes, shards        int
	delay                time.Duration
	embedded, killsKafka bool

	dev     *deployment
	brokers []*kafka.Broker
	folder  string // of the brokers
	sides   []*side

	databases []*database
}

// side is one of the two regions.
type side struct {
	deployment
	producer *kgo.Client
	dead     atomic.Bool // its producers die with it
}

// start starts everything. Call stop even if it fails.
func (t *twoRegions) start(ctx context.Context, watershed string) (err error) {
	names := []string{region, far}
	more := []string{"--regions", far, "--witness", witness, "--delay", t.delay.String()}
	for _, db := range t.databases {
		more = append(more, "--target", db.target())
	}
	t.folder, err = os.MkdirTemp("", "bench-kafka")
	if err != nil {
		return err
	}
	for _, name := range names {
		if t.embedded {
			break
		}
		b, err := kafka.Start(ctx, kafka.Options{DataDir: filepath.Join(t.folder, name)})
		if err != nil {
			return err
		}
		t.brokers = append(t.brokers, b)
		more = append(more, "--kafka", name+"="+b.Addr())
	}
	t.dev, err = deployOn(ctx, watershed, t.nodes, t.shards, more...)
	if err != nil {
		return err
	}
	for _, name := range names {
		s := &side{deployment: deployment{watershed: watershed, dir: t.dev.dir, region: name}}
		if _, err := s.endpoints(); err != nil {
			return err
		}
		s.producer, err = producer(s.kafka)
		if err != nil {
			return err
		}
		t.sides = append(t.sides, s)
		s.client, err = client.New(s.grpc, client.WithPatience(time.Minute))
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *twoRegions) stop() {
	for _, s := range t.sides {
		s.producer.Close()
		s.halt()
	}
	if t.dev != nil {
		t.dev.stop()
	}
	for _, db := range t.databases {
		db.stop()
	}
	for _, b := range t.brokers {
		b.Kill()
	}
	_ = os.RemoveAll(t.folder) // temporary
}

func (t *twoRegions) makeTopics(ctx context.Context, topics ...string) error {
	return workload.Each(len(t.sides), func(i int) error { return t.sides[i].makeTopicsOf(ctx, surgePartitions, topics...) })
}

// awaitTakeover waits until a region says that it owns all shards.
func (t *twoRegions) awaitTakeover(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	s := t.sides[i]
	return workload.Await(ctx, "wait until "+s.region+" has taken over", func() (bool, error) {
		topology, err := s.client.Topology(ctx)
		own, _ := lists.Find(topology.GetRegions(), func(r *watershedv1.Region) bool { return r.GetName() == s.region })
		owned := 0
		for _, shard := range own.GetShards() {
			if shard.GetOwner() == s.region {
				owned++
			}
		}
		return owned == t.shards, err
	})
}

// soleOwner returns the region that owns all shards, and fails unless the other could take them over. A busy machine may have moved
// some: it flips those to the owner of the first.
func (t *twoRegions) soleOwner(ctx context.Context) (int, error) {
	c, owners := t.sides[0].client, make([]string, t.shards)
	lags := func(m *watershedv1.OwnershipMember) bool { return m.GetJoining() || m.GetBehind() }
	err := workload.Each(t.shards, func(shard int) error {
		answer, err := c.Ownership(ctx, uint32(shard))
		for _, view := range answer.GetRegions() {
			owners[shard] = cmp.Or(owners[shard], view.GetOwner())
			if view.GetOwner() == "" || view.GetOwner() != owners[shard] || slices.ContainsFunc(view.GetMembers(), lags) {
				return fmt.Errorf("shard %d is not settled in %s", shard, view.GetRegion())
			}
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	if shard := slices.IndexFunc(owners, func(owner string) bool { return owner != owners[0] }); shard >= 0 {
		_, err := c.Flip(ctx, uint32(shard), owners[0])
		return 0, cmp.Or(err, fmt.Errorf("shard %d had another owner", shard))
	}
	return slices.IndexFunc(t.sides, func(s *side) bool { return s.region == owners[0] }), nil
}
