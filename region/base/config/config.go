// Package config defines, reads and validates a node's configuration file. deploy/node.yaml describes every field.
package config

import (
	"cmp"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/log/kafkaconfig"
)

// Config is a node's configuration. Parse fills in the defaults that deploy/node.yaml names.
type Config struct {
	Deployment string   `yaml:"deployment"`
	Region     string   `yaml:"region"`
	Node       string   `yaml:"node,omitempty"` // or by Flags
	Data       string   `yaml:"data"`
	Shards     int      `yaml:"shards"`
	Regions    []Region `yaml:"regions"`
	Owner      string   `yaml:"owner,omitempty"` // of the shards, at first
	Nodes      []Node   `yaml:"nodes"`
	// Replication is how many nodes vote on each shard of a newly founded region (default 3, or fewer if there are fewer
	// nodes).
	Replication int `yaml:"replication,omitempty"`
	// Join says how the node joins its region. If it did not found the region, Nodes are those that it asks first.
	Join      Join       `yaml:"join,omitempty"`
	Advertise *Advertise `yaml:"advertise,omitempty"`
	// Zone is this node's zone. The node tells the region, whereas zones in Nodes count when the region is founded.
	Zone string `yaml:"zone,omitempty"`

	Listen Listen `yaml:"listen,omitempty"`
	HTTP   HTTP   `yaml:"http,omitempty"`
	SQL    SQL    `yaml:"sql,omitempty"`
	Kafka  Kafka  `yaml:"kafka,omitempty"` // not of a witness region
	// Pulsar is the region's log instead of Kafka.
	Pulsar *Pulsar `yaml:"pulsar,omitempty"`
	Worker Worker  `yaml:"worker,omitempty"`
	// Residency names the topics that only regional jobs may read here.
	Residency Residency `yaml:"residency,omitempty"`
	// SchemaRegistries know the schemas that Avro and Protobuf records name.
	SchemaRegistries []SchemaRegistry `yaml:"schema_registries,omitempty"`
	// Processors are the programs whose functions jobs may call.
	Processors []Processor `yaml:"processors,omitempty"`
	Targets    Targets     `yaml:"targets,omitempty"`
	// These two have no effect; see CheckEdition and CheckCompatibility.
	Edition       string `yaml:"edition,omitempty"`
	Compatibility string `yaml:"compatibility,omitempty"`

	// TLS secures the ports and the connections to other nodes, and Access says who may call.
	TLS    *Security `yaml:"tls,omitempty"`
	Access *Access   `yaml:"access,omitempty"`

	// Memory is the memory limit of the node's process; 0 for none. See memory.go.
	Memory Size  `yaml:"memory,omitempty"`
	Raft   Raft  `yaml:"raft,omitempty"`
	Store  Store `yaml:"store,omitempty"`
	Peers  Peers `yaml:"peers,omitempty"`
	// Ownership tunes how shards' owners are agreed on. It should be the same in all regions.
	Ownership Ownership `yaml:"ownership,omitempty"`
	// Checkpoints says where the region's checkpoints are stored. There are none if URL is empty.
	Checkpoints Checkpoints `yaml:"checkpoints,omitempty"`
	// Archive is where a mirror archives the region's topics. There is none if URL is empty.
	Archive   Archive   `yaml:"archive,omitempty"`
	Limits    Limits    `yaml:"limits,omitempty"`
	Autoscale Autoscale `yaml:"autoscale,omitempty"`
	Traces    Traces    `yaml:"traces,omitempty"`
	Log       Log       `yaml:"log,omitempty"`
}

// Region is a member region of the deployment.
type Region struct {
	Name   string `yaml:"name"`
	Member uint16 `yaml:"member"`
	// GRPC are addresses of the region's nodes as this node dials them. They are unused for this region.
	GRPC []string `yaml:"grpc,omitempty"`
	// Witness says that the region votes on who owns the shards and holds no data.
	Witness bool `yaml:"witness,omitempty"`
	// Added says that the region joined a running deployment, so its shards ask to be admitted.
	Added bool `yaml:"added,omitempty"`
}

// Node is a node of this region: its name, and where the others reach it.
type Node struct {
	ID   string `yaml:"id"`
	Raft string `yaml:"raft"`
	GRPC string `yaml:"grpc"`
	HTTP string `yaml:"http"`
	// Zone is a failure domain, such as a rack. No two replicas of a shard share a zone while there are enough zones.
	Zone string `yaml:"zone,omitempty"`
	// Weight is the node's share of replicas and leaders (default 1).
	Weight int `yaml:"weight,omitempty"`
}

// Listen overrides the addresses that this node listens on, where they differ from those it is reached at.
type Listen struct {
	Raft string `yaml:"raft,omitempty"`
	GRPC string `yaml:"grpc,omitempty"`
	HTTP string `yaml:"http,omitempty"`
	// SQL is the port for PostgreSQL's clients. Without it there is none.
	SQL string `yaml:"sql,omitempty"`
}

// SQL says what the clients of the SQL port may do besides reading jobs and tables.
type SQL struct {
	// DDL lets them create and drop jobs, and read topics. It is off by default: a port that was opened for dashboards may be reachable by
	// more callers than the gRPC port is.
	DDL bool `yaml:"ddl,omitempty"`
}

// Kafka says how the region's brokers are reached. It holds names of secrets, never secrets.
type Kafka = kafkaconfig.Config

// Pulsar says how a namespace of the region's Pulsar is reached. Token is the name of a secret.
type Pulsar struct {
	URL      string `yaml:"url"`
	AdminURL string `yaml:"admin_url,omitempty"`
	Token    string `yaml:"token,omitempty"`
	TLS      *TLS   `yaml:"tls,omitempty"`
	// SkipReplicated lists the clusters whose geo-replicated messages a node skips, besides those that have a region's name.
	SkipReplicated []string `yaml:"skip_replicated,omitempty"`
}

// TLS names the files of a TLS connection.
type TLS = secure.Dialer

// SASL says how to log in. Password and token are names of secrets: env:NAME or file:PATH.
type SASL = kafkaconfig.SASL

// Worker bounds what the node's worker does.
type Worker struct {
	Memory Size `yaml:"memory,omitempty"`
	// FlushInterval is how long records gather. Zero leaves that to the worker.
	FlushInterval Duration `yaml:"flush_interval,omitempty"`
	// EmptyInterval is how often points that moved without a contribution are sent.
	EmptyInterval Duration `yaml:"empty_interval,omitempty"`
	// Tasks is how many tasks divide the sources of each job. Zero leaves that to the load.
	Tasks int `yaml:"tasks,omitempty"`
}

// Processor is a program with functions that jobs call.
type Processor struct {
	Command   []string          `yaml:"command"`
	Folder    string            `yaml:"folder,omitempty"`    // where it runs; "": the node's
	Processes int               `yaml:"processes,omitempty"` // 0: 1
	Memory    Size              `yaml:"memory,omitempty"`    // of each process; 0: no bound
	Env       map[string]string `yaml:"env,omitempty"`
	PassEnv   []string          `yaml:"pass_env,omitempty"` // names of the node's variables that it gets too
	Deadline  Duration          `yaml:"deadline,omitempty"` // of a batch; 0: 30s
}

// Raft tunes the region's Raft groups.
type Raft struct {
	Heartbeat Duration `yaml:"heartbeat,omitempty"` // 0: 3s
	Election  Duration `yaml:"election,omitempty"`
	Lease     Duration `yaml:"lease,omitempty"`
	Commit    Duration `yaml:"commit,omitempty"`
	Propose   Duration `yaml:"propose,omitempty"`
	// LogBytes is how much of a shard's Raft log is kept for followers and other regions.
	LogBytes Size `yaml:"log_bytes,omitempty"`
}

// Store bounds the memory and the disk of the shards' stores.
type Store struct {
	Cache Size `yaml:"cache,omitempty"` // of all shards together
	Table Size `yaml:"table,omitempty"` // of each shard
	// MinFree is the free disk space below which new writes are refused. 0 means 1 GiB, or a tenth of the disk if that is
	// less.
	MinFree Size `yaml:"min_free,omitempty"`
	// EraseAfter is how long deleted data may stay in a shard's files, and how long an entry may stay in its Raft log.
	EraseAfter Duration `yaml:"erase_after,omitempty"`
}

// Limits bounds a node's concurrent work. Anything beyond a bound is refused with RESOURCE_EXHAUSTED.
type Limits struct {
	GRPC     int  `yaml:"grpc_connections,omitempty"`
	HTTP     int  `yaml:"http_connections,omitempty"`
	SQL      int  `yaml:"sql_connections,omitempty"`
	Calls    int  `yaml:"calls,omitempty"`     // unary ones under way
	Scans    int  `yaml:"scans,omitempty"`     // streams of rows under way
	Watchers int  `yaml:"watchers,omitempty"`  // streams of changes
	UnderWay Size `yaml:"proposals,omitempty"` // bytes of writes without an outcome, each shard
	Backlog  Size `yaml:"backlog,omitempty"`   // bytes of writes that are committed and not yet applied, each shard
	Jobs     int  `yaml:"jobs,omitempty"`      // that there may be
	// ReadPercent is the part of the cores that reads may take.
	ReadPercent int `yaml:"read_cpu_percent,omitempty"`
	// PeerQueue bounds the bytes queued for all other regions together.
	PeerQueue Size `yaml:"peer_queue,omitempty"`
	// KafkaTransactions bounds the commits of all Kafka sinks in a second.
	KafkaTransactions int `yaml:"kafka_transactions,omitempty"`
}

// The values of Peers.Compression.
const (
	Zstd          = "zstd"
	NoCompression = "none"
)

// Peers tunes what this region does with others.
type Peers struct {
	// UnreachableAfter is how long nothing is heard from a region before it counts as unreachable.
	UnreachableAfter Duration `yaml:"unreachable_after,omitempty"`
	// TakeoverAfter is how long a region counts as unreachable before this one continues with its sources, from copies of
	// their logs.
	TakeoverAfter Duration `yaml:"takeover_after,omitempty"`
	// BulkRate limits the bytes a second of backlogs and state that the node receives from other regions. 0 means no limit.
	BulkRate Size `yaml:"bulk_rate,omitempty"`
	// Fixed says that other regions are dialed only at their configured addresses, such as proxies, whatever addresses they
	// announce.
	Fixed bool `yaml:"fixed_addresses,omitempty"`
	// Compression is that of the connections that replicate between regions: Zstd, which is the default, or NoCompression.
	Compression string `yaml:"compression,omitempty"`
}

// Ownership holds the timing with which regions agree on the owner of each shard.
type Ownership struct {
	Lease      Duration `yaml:"lease,omitempty"`       // how long another region's promise binds it
	Margin     Duration `yaml:"margin,omitempty"`      // how much less of the lease the owner relies on
	ClaimAfter Duration `yaml:"claim_after,omitempty"` // how long an owner may be silent before another region claims
	Tick       Duration `yaml:"tick,omitempty"`        // how often leases are asked for
}

// Checkpoints are the region's copies of its state in an object store.
type Checkpoints struct {
	URL      string   `yaml:"url,omitempty"`      // s3://BUCKET/PREFIX?endpoint=http://HOST:PORT&region=NAME
	Interval Duration `yaml:"interval,omitempty"` // between the starts of two checkpoints
	Keep     int      `yaml:"keep,omitempty"`     // how many stay
	MaxAge   Duration `yaml:"max_age,omitempty"`  // how old one may get
	Rate     Size     `yaml:"rate,omitempty"`     // a node's uploads, in bytes a second; 0: no bound
	// Restore names the checkpoint that a node without data begins with: an id, a savepoint or latest.
	Restore string `yaml:"restore,omitempty"`
	// Split says into how many shards a restore divides each one of the checkpoint, and From where that checkpoint is. A prefix holds
	// checkpoints of one number of shards, so URL is a new one then.
	Split int    `yaml:"split,omitempty"`
	From  string `yaml:"from,omitempty"`
	// Alone is the operator's declaration that no other region is left, so the restored region owns its shards at once.
	Alone bool `yaml:"alone,omitempty"`
}

// Archive is the place of the region's topics as files, which is read wherever Kafka has deleted records.
type Archive struct {
	URL string `yaml:"url,omitempty"` // an absolute path, or as Checkpoints.URL
}

// Log says what is logged, and how.
type Log struct {
	Level  string `yaml:"level,omitempty"`  // trace, debug, info, warn or error
	Format string `yaml:"format,omitempty"` // text or json
}

// Defaults returns c with the fields that were not given filled in.
func (c Config) Defaults() Config {
	or(&c.Worker.EmptyInterval, Duration(time.Second))
	or(&c.Raft.Commit, Duration(time.Second))
	or(&c.Raft.Propose, Duration(10*time.Second))
	or(&c.Raft.LogBytes, 64<<20)
	or(&c.Store.EraseAfter, Duration(7*24*time.Hour))
	if c.Witness() {
		or(&c.Store.Cache, 1<<20)
		or(&c.Store.Table, 64<<10)
	}
	c.fitMemory()
	or(&c.Limits.GRPC, 20_000)
	or(&c.Limits.HTTP, 256)
	or(&c.Limits.SQL, 256)
	or(&c.Limits.KafkaTransactions, 200)
	or(&c.Limits.Calls, 4096)
	or(&c.Limits.Scans, 128)
	or(&c.Limits.ReadPercent, 50)
	or(&c.Limits.Watchers, 20_000)
	or(&c.Limits.Jobs, 1000)
	or(&c.Peers.UnreachableAfter, Duration(timing.Unreachable))
	or(&c.Peers.TakeoverAfter, Duration(30*time.Second))
	or(&c.Ownership.Lease, Duration(timing.Lease))
	or(&c.Ownership.Margin, c.Ownership.Lease/50)
	or(&c.Ownership.ClaimAfter, c.Ownership.Lease+c.Ownership.Lease/5)
	or(&c.Ownership.Tick, c.Ownership.Lease/5)
	or(&c.Checkpoints.Interval, Duration(15*time.Second))
	or(&c.Checkpoints.Keep, 40)
	or(&c.Checkpoints.MaxAge, Duration(24*time.Hour))
	or(&c.Log.Level, "info")
	or(&c.Log.Format, "text")
	if c.Pulsar == nil {
		or(&c.Kafka.ClientID, "watershed")
	}
	if len(c.Nodes) < 3 {
		or(&c.Replication, 1)
	}
	or(&c.Replication, 3)
	if c.Owner == "" && len(c.Regions) > 0 {
		c.Owner = c.Regions[0].Name
	}
	if self, ok := c.Self(); ok {
		or(&c.Listen.Raft, self.Raft)
		or(&c.Listen.GRPC, self.GRPC)
		or(&c.Listen.HTTP, self.HTTP)
	}
	return c
}

func or[T comparable](field *T, fallback T) { *field = cmp.Or(*field, fallback) }

// Self returns the entry of this node.
func (c Config) Self() (Node, bool) {
	n, listed := lists.Find(c.Nodes, func(n Node) bool { return n.ID == c.Node })
	if !listed && c.Advertise != nil {
		return c.Advertise.of(c.Node), true
	}
	return n, listed
}

// Member returns a region of the deployment by its name.
func (c Config) Member(name string) (Region, bool) {
	return lists.Find(c.Regions, func(r Region) bool { return r.Name == name })
}

// Others lists all regions except the local one, in the order of the file.
func (c Config) Others() []Region {
	return slices.DeleteFunc(slices.Clone(c.Regions), func(r Region) bool { return r.Name == c.Region })
}

// Witness reports whether this region is a witness.
func (c Config) Witness() bool {
	self, _ := c.Member(c.Region)
	return self.Witness
}

// Witnesses lists the other regions that are witnesses.
func (c Config) Witnesses() (out []crdt.RegionID) {
	for _, r := range c.Others() {
		if r.Witness {
			out = append(out, crdt.RegionID(r.Name))
		}
	}
	return out
}

// RegionID returns this region.
func (c Config) RegionID() crdt.RegionID { return crdt.RegionID(c.Region) }

// RegionIDs lists the regions that the deployment was founded with and that hold data, plus this one, sorted.
func (c Config) RegionIDs() []crdt.RegionID {
	out := make([]crdt.RegionID, 0, len(c.Regions))
	for _, r := range c.Regions {
		if !r.Witness && !r.Added || r.Name == c.Region {
			out = append(out, crdt.RegionID(r.Name))
		}
	}
	slices.Sort(out)
	return out
}
