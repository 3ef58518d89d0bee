package parts

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/archive"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/log/pulsar"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/topic"
	"github.com/watershed-db/watershed/processor/schemaregistry"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// errUnconnected says that no broker has accepted this node since it started.
var errUnconnected = errors.New("no Kafka broker of this node's region has responded since the node started; the node keeps retrying. If this persists, check the brokers and their addresses in the node's configuration")

// loginEvery is how often a node retries a refused login.
const loginEvery = 5 * time.Second

// cluster is the region's Kafka, or its Pulsar. It may not be available when the node starts.
type cluster struct {
	config  kafka.Config
	pulsar  *config.Pulsar          // if set, it counts instead of config
	skipped []string                // see pulsar.Client.Skippable
	schemas *schemaregistry.Catalog // the schema registry of its topics, or nil
	rejects *emit.Rejects
	archive string // the URL of its topics' archive, or ""
	region  crdt.RegionID
	memory  int64         // for fetched records; 0 for the default
	buffers budget.Memory // for what is read from Pulsar or the archive; may be nil
	logger  hclog.Logger
	every   time.Duration // pause between refused logins; 0 means loginEvery
	up      chan struct{} // closed when client and outlets are set
	ticks   tickWriter

	trialID   string      // a transactional id that no job uses
	transacts atomic.Bool // a writer with that id has been opened

	mu      sync.Mutex
	client  client
	cached  *kafka.Cached // nil for Pulsar
	shared  ownLog        // the client as sources read it
	own     ownLog        // that, with the archive if there is one
	files   *archive.Archive
	outlets *topic.Opener
	lastErr error // error of the last login or request; nil if it succeeded
}

// ownLog is the region's log as sources read it.
type ownLog interface {
	log.Cluster
	log.Seeker
}

// client is what Kafka's and Pulsar's have in common.
type client interface {
	ownLog
	coordinator.Counting
	Names(ctx context.Context) ([]string, error)
	Ping(ctx context.Context) error
	Close()
}

var _ coordinator.Archived = (*cluster)(nil)

// connect waits until the cluster answers and accepts this node: secrets may be corrected in the meantime. It is called once.
func (k *cluster) connect(ctx context.Context) error {
	every := cmp.Or(k.every, loginEvery)
	for {
		client, err := k.dial(ctx)
		if ctx.Err() != nil {
			if err == nil {
				client.Close()
			}
			return ctx.Err()
		}
		k.mu.Lock()
		k.lastErr = err
		if err == nil {
			k.client, k.shared, k.outlets = client, client, topic.NewOpener(client, k.logger)
			if c, ok := client.(*kafka.Client); ok {
				k.cached = kafka.NewCached(c, kafka.CacheConfig{Memory: k.memory})
				k.shared = k.cached
			}
			k.outlets.Rejects = k.rejects
			k.outlets.Registry, k.own = k.schemas, k.shared
			if k.files != nil {
				k.own = archive.NewLog(k.shared, k.files)
			}
		}
		k.mu.Unlock()
		if err == nil {
			close(k.up)
			return nil
		}
		k.logger.Error("this node can't log in to the region's "+cmp.Or(k.ReadOnly(), "Kafka")+": it serves what it has, and retries", "error", err, "in", every)
		if !clock.Sleep(ctx, every) {
			return ctx.Err()
		}
	}
}

// dial opens the archive, if there is one, and connects to the cluster. Without the archive, jobs would begin too late.
func (k *cluster) dial(ctx context.Context) (client, error) {
	if k.pulsar != nil {
		c, err := pulsar.Dial(ctx, PulsarConfig(k.pulsar), k.logger)
		if err != nil {
			return nil, err
		}
		c.Memory, c.Skippable = k.buffers, k.skipped
		return c, nil
	}
	if k.archive != "" && k.files == nil {
		files, err := archive.Open(ctx, k.archive, k.region)
		if err != nil {
			return nil, err
		}
		files.Memory = k.buffers
		k.mu.Lock()
		k.files = files
		k.mu.Unlock()
	}
	return kafka.Dial(ctx, k.config, k.logger)
}

// Held says what keeps this node from using its region's Kafka, if anything does.
func (k *cluster) Held() []string {
	_, err := k.now()
	if err == nil {
		k.mu.Lock()
		err = k.lastErr
		k.mu.Unlock()
	}
	if err == nil {
		return nil
	}
	return []string{"this node reads and sends nothing: " + strings.ReplaceAll(err.Error(), "\n", "; ")}
}

// await returns true when the cluster has accepted this node for the first time, false when ctx has ended.
func (k *cluster) await(ctx context.Context) bool { return clock.Await(ctx, k.up) == nil }

// Open implements emit.Opener. A node that has just started gets a moment to log in.
func (k *cluster) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	moment, cancel := context.WithTimeout(ctx, loginEvery)
	defer cancel()
	k.await(moment)
	if _, err := k.asKafka(); err != nil {
		return nil, err
	}
	return k.outlets.Open(ctx, spec)
}

// Read implements emit.Readable.
func (k *cluster) Read(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	if _, err := k.asKafka(); err != nil {
		return nil, err
	}
	return k.outlets.Read(ctx, spec)
}

// Fit implements emit.Fitter.
func (k *cluster) Fit(ctx context.Context, spec emit.Spec) error {
	if _, err := k.asKafka(); err != nil {
		return err
	}
	return k.outlets.Fit(ctx, spec)
}

func (k *cluster) close() {
	k.ticks.close()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.cached != nil {
		k.cached.Close()
	}
	if k.client != nil {
		k.client.Close()
	}
	if k.files != nil {
		k.files.Close()
	}
}

// log returns the region's log as sources read it.
func (k *cluster) log() (ownLog, error) {
	if _, err := k.now(); err != nil {
		return nil, err
	}
	return k.own, nil // it was set together with the client
}

func (k *cluster) now() (client, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.client != nil:
		return k.client, nil
	case k.lastErr != nil:
		return nil, k.lastErr
	case k.pulsar != nil:
		return nil, errors.New("no Pulsar broker of this node's region has responded since the node started; the node keeps retrying. If this persists, check the brokers and their addresses in the node's configuration")
	}
	return nil, errUnconnected
}

// Describe implements coordinator.Logs.
func (k *cluster) Describe(ctx context.Context, topics ...string) (map[string]log.Topic, error) {
	client, err := k.now()
	if err != nil {
		return nil, err
	}
	return client.Describe(ctx, topics...)
}

// Cluster implements coordinator.Logs.
func (k *cluster) Cluster(ctx context.Context) (string, error) {
	if k.pulsar != nil { // the names of its clusters need not differ
		return "", nil
	}
	client, err := k.asKafka()
	if err != nil {
		return "", err
	}
	id, err := client.ClusterID(ctx)
	if embedded.Shared(id) {
		id = ""
	}
	return id, err
}

// Names implements coordinator.Logs.
func (k *cluster) Names(ctx context.Context) ([]string, error) {
	client, err := k.now()
	if err != nil {
		return nil, err
	}
	return client.Names(ctx)
}

// Seek implements log.Seeker.
func (k *cluster) Seek(ctx context.Context, topic string, t int64) (map[log.Partition]int64, error) {
	own, err := k.log()
	if err != nil {
		return nil, err
	}
	return own.Seek(ctx, topic, t)
}

var _ coordinator.Groups = (*cluster)(nil)

// Committed implements coordinator.Groups. Pulsar has no consumer groups.
func (k *cluster) Committed(ctx context.Context, group string) (map[log.Partition]int64, error) {
	if k.pulsar != nil {
		return nil, nil
	}
	client, err := k.asKafka()
	if err != nil {
		return nil, err
	}
	return client.Committed(ctx, group)
}

// Fetch is that of log.Cluster.
func (k *cluster) Fetch(ctx context.Context, p log.Partition, offset int64, maxBytes int32) ([]log.Record, int64, error) {
	own, err := k.log()
	if err != nil {
		return nil, 0, err
	}
	return own.Fetch(ctx, p, offset, maxBytes)
}

// Spans implements coordinator.Logs.
func (k *cluster) Spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	own, err := k.log()
	if err != nil {
		return nil, err
	}
	return own.Spans(ctx, topics...)
}

// Ends is that of log.Cluster.
func (k *cluster) Ends(ctx context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error) {
	own, err := k.log()
	if err != nil {
		return nil, err
	}
	return own.Ends(ctx, partitions...)
}

// WrittenEnds implements coordinator.Growing.
func (k *cluster) WrittenEnds(ctx context.Context, topics ...string) (map[log.Partition]int64, error) {
	if k.pulsar != nil {
		return nil, errors.ErrUnsupported
	}
	client, err := k.asKafka()
	if err != nil {
		return nil, err
	}
	return client.WrittenEnds(ctx, topics...)
}

// Partitions implements coordinator.Counting.
func (k *cluster) Partitions(ctx context.Context, topics ...string) (map[string]int32, error) {
	client, err := k.now()
	if err != nil {
		return nil, err
	}
	return client.Partitions(ctx, topics...)
}

// partitionsOf implements worker.Config.Partitions.
func (k *cluster) partitionsOf(ctx context.Context, origin crdt.RegionID, topics []string) (map[string]int32, error) {
	if origin == k.region {
		return k.Partitions(ctx, topics...)
	}
	copies := lists.Map(topics, func(topic string) string { return mirror.Topic(origin, topic) })
	inUse, err := k.partitionsInUse(ctx, copies)
	counts := map[string]int32{}
	for i, topic := range topics {
		counts[topic] = inUse[copies[i]]
	}
	return counts, err
}

// partitionsInUse is Partitions for a mirror's copies. An operator may have created one with spare partitions, to which no mirror has
// written. A mirror's first transaction writes to all others.
func (k *cluster) partitionsInUse(ctx context.Context, copies []string) (map[string]int32, error) {
	all, err := k.Partitions(ctx, copies...)
	if err != nil {
		return nil, err
	}
	ends, err := k.WrittenEnds(ctx, lists.SortedKeys(all)...)
	if err != nil {
		return all, nil // too many are safe, and one partition without a leader must not stop the others
	}
	counts := map[string]int32{}
	for p, end := range ends {
		if end > 0 {
			counts[p.Topic] = max(counts[p.Topic], p.Index+1)
		}
	}
	return counts, nil
}

// UnarchivedSpans implements coordinator.Archived.
func (k *cluster) UnarchivedSpans(ctx context.Context, topic string) (map[log.Partition]log.Span, error) {
	client, err := k.now()
	if err != nil {
		return nil, err
	}
	return client.Spans(ctx, topic)
}

// Archives implements coordinator.Archived.
func (k *cluster) Archives(ctx context.Context, topic string) bool {
	own, _ := k.log()
	archived, ok := own.(*archive.Log)
	return ok && archived.Archives(ctx, topic)
}
