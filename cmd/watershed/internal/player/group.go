package player

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

const (
	commitEvery = time.Second
	// sessionTimeout is how long a member that could not leave keeps the mirror from translating offsets back to its region.
	sessionTimeout = 10 * time.Second

	needsMirror = "check that its mirror runs, and has `offsets` in its configuration"
)

// group is an ordinary consumer group of one member, named after the upsert topic that it reads. When it moves, only its brokers change.
type group struct {
	topic    string
	clusters map[string]groupCluster // by region
	region   string                  // where the member runs; "" before it has started
	stop     func()                  // returns when the member reads no more
	members  sync.WaitGroup

	mu   sync.Mutex
	read *drill.Group
	err  error // of the member's last poll
}

// groupCluster is a region's Kafka.
type groupCluster struct {
	*kafka.Client
	options []kgo.Opt
	admin   *kadm.Client
}

// openGroup connects to the Kafka of each region. The caller closes the group.
func openGroup(ctx context.Context, t *Target, topic string) (*group, error) {
	g := &group{topic: topic, clusters: map[string]groupCluster{}, stop: func() {}, read: drill.NewGroup()}
	for _, region := range t.Place.Data() {
		cluster, err := dialGroupCluster(ctx, t.kafka[region])
		if err != nil {
			g.close()
			return nil, fmt.Errorf("region %s: %w", region, err)
		}
		g.clusters[region] = cluster
	}
	return g, nil
}

func dialGroupCluster(ctx context.Context, config kafka.Config) (c groupCluster, err error) {
	c.Client, err = kafka.Dial(ctx, config, hclog.NewNullLogger())
	if err != nil {
		return c, err
	}
	c.options, err = c.Options()
	if err == nil {
		c.admin, err = kadm.NewOptClient(c.options...)
	}
	if err != nil {
		c.Close()
	}
	return c, err
}

// consume starts the drill's consumer group in a step's region, or moves it there.
func (p *Player) consume(ctx context.Context, s drill.Step) (note string, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.Within)
	defer cancel()
	if p.group != nil {
		note = "moved from " + p.group.region
		return note, p.group.move(ctx, s.Target)
	}
	topic := p.o.GroupTopic
	if topic == "" {
		topic = p.load.stream.upserts
	}
	p.group, err = openGroup(ctx, p.target, topic)
	if err != nil {
		return "", err
	}
	return "", p.group.start(s.Target)
}

// move fails without offsets in the region, since the outcome would then depend only on a client's auto.offset.reset.
func (g *group) move(ctx context.Context, region string) error {
	committed, err := g.committed(ctx, region)
	if err != nil {
		return err
	}
	if len(committed[g.topic]) == 0 {
		return fmt.Errorf("the consumer group has no offsets in %s: %s, and put `wait: {until: translated}` before the fault", region, needsMirror)
	}
	g.stop()
	return g.start(region)
}

func (g *group) start(region string) error {
	member, err := kgo.NewClient(append([]kgo.Opt{
		kgo.ConsumerGroup(g.topic), kgo.ConsumeTopics(g.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.AutoCommitInterval(commitEvery), kgo.SessionTimeout(sessionTimeout),
		// A consumer that loses its region has no time for a last commit.
		kgo.OnPartitionsRevoked(func(context.Context, *kgo.Client, map[string][]int32) {}),
	}, g.clusters[region].options...)...)
	if err != nil {
		return fmt.Errorf("start a consumer in %s: %w", region, err)
	}
	g.region = region
	g.read.Enter(region)
	polling, cancel := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	g.stop = func() {
		cancel()
		<-stopped
	}
	g.members.Go(func() {
		g.poll(polling, member)
		close(stopped)
		member.Close() // hangs for a while if the region's Kafka does, so a move does not wait for it
	})
	return nil
}

func (g *group) poll(ctx context.Context, member *kgo.Client) {
	for ctx.Err() == nil {
		fetched := member.PollFetches(ctx)
		g.mu.Lock()
		if ctx.Err() == nil {
			g.err = fetched.Err()
		}
		for record := range fetched.RecordsAll() {
			g.read.Read(record.Key, record.Value)
		}
		g.mu.Unlock()
	}
}

// failure says why the member can't read, if it can't.
func (g *group) failure() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.err == nil {
		return nil
	}
	return fmt.Errorf("consumer group %s in %s: %w; the credentials in --config need Read on the groups drill-*", g.topic, g.region, g.err)
}

func (g *group) committed(ctx context.Context, region string) (kadm.OffsetResponses, error) {
	committed, err := g.clusters[region].admin.FetchOffsets(ctx, g.topic)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	}
	if err = cmp.Or(err, committed.Error()); err != nil {
		return nil, fmt.Errorf("fetch the offsets of consumer group %s in %s: %w", g.topic, region, err)
	}
	return committed, nil
}

// ends returns the last stable offsets of a region's topic.
func (g *group) ends(ctx context.Context, region string) (map[int32]kadm.ListedOffset, error) {
	ends, err := g.clusters[region].admin.ListCommittedOffsets(ctx, g.topic)
	if err = cmp.Or(err, ends.Error()); err != nil {
		return nil, fmt.Errorf("list the offsets of topic %s in %s: %w", g.topic, region, err)
	}
	return ends[g.topic], nil
}

// awaitTranslation waits until the group could move to any other region without repeating what that region's topic has now.
func (g *group) awaitTranslation(ctx context.Context) error {
	for region := range g.clusters {
		if region == g.region {
			continue
		}
		ends, err := g.ends(ctx, region)
		if err != nil {
			return err
		}
		err = workload.Await(ctx, "wait until translated", func() (bool, error) {
			err := cmp.Or(g.failure(), g.reached(ctx, region, ends))
			return err == nil, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// reached returns an error unless the group's offsets in a region have reached some ends.
func (g *group) reached(ctx context.Context, region string, ends map[int32]kadm.ListedOffset) error {
	committed, err := g.committed(ctx, region)
	if err != nil {
		return err
	}
	for partition, end := range ends {
		// The last offset is a transaction marker, which nobody has to consume.
		if offset, ok := committed.Lookup(g.topic, partition); !ok || offset.At < end.Offset-1 {
			return fmt.Errorf("the consumer group's offsets in %s are missing or lag: %s", region, needsMirror)
		}
	}
	return nil
}

// GroupResult waits until the drill's consumer group has all rows of its topic, or ctx ends, and returns what it has got. Call it when
// the job's results no longer change. The result is nil if no step has started the group.
func (p *Player) GroupResult(ctx context.Context) (result *drill.GroupResult, err error) {
	g := p.group
	if g == nil || g.region == "" {
		return nil, nil
	}
	topic, next := drill.Copy{}, map[int32]int64{}
	err = workload.Await(ctx, "read topic "+g.topic, func() (bool, error) {
		if err := g.readTopic(ctx, topic, next); err != nil {
			return false, err
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		result = new(g.read.Compare(topic))
		return result.Lost == 0, nil
	})
	if err != nil && result != nil {
		err = g.failure() // the result counts what is missing
	}
	return result, err
}

// readTopic applies the records of the member's topic from the offsets in next to its end, and advances next.
func (g *group) readTopic(ctx context.Context, to drill.Copy, next map[int32]int64) error {
	ends, err := g.ends(ctx, g.region)
	if err != nil {
		return err
	}
	for partition, end := range ends {
		for next[partition] < end.Offset {
			records, after, err := g.clusters[g.region].Fetch(ctx, log.Partition{Topic: g.topic, Index: partition}, next[partition], fetchBytes)
			if err != nil {
				return err
			}
			for i := range records {
				to.Apply(records[i].Key, records[i].Value)
			}
			next[partition] = after
		}
	}
	return nil
}

// close stops the member. Kafka removes the group once its topic is deleted.
func (g *group) close() {
	if g == nil {
		return
	}
	g.stop()
	g.members.Wait()
	for _, cluster := range g.clusters {
		cluster.admin.Close()
		cluster.Close()
	}
	clear(g.clusters)
}
