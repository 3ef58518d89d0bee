package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
)

// Bounds of a configuration.
const (
	MaxShards = 1024
	MaxNodes  = 64
	MaxWeight = 1000
	MaxName   = 63 // bytes of the deployment's and a node's name
)

// MinLogBytes is the least that a shard's log keeps.
const MinLogBytes Size = 64 << 10

// problem is a rule that a configuration breaks, and where.
type problem struct{ path, what, expected string }

// checker gathers problems.
type checker struct{ list []problem }

func (k *checker) refuse(broken bool, path, expected, format string, args ...any) {
	if broken {
		k.list = append(k.list, problem{path, fmt.Sprintf(format, args...), expected})
	}
}

// Validate returns every rule that c breaks, after defaults.
func (c Config) Validate() error {
	return errorOf(c.Defaults().problems())
}

func errorOf(problems []problem) error {
	return errors.Join(lists.Map(problems, func(p problem) error { return fmt.Errorf("%s %s; expected %s", p.path, p.what, p.expected) })...)
}

// problems lists the rules that a configuration with defaults breaks.
func (c Config) problems() []problem {
	k := &checker{}
	k.name("deployment", c.Deployment)
	k.refuse(c.Data == "", "data", "a folder", "is empty")
	between(k, "shards", c.Shards, 1, MaxShards)
	k.regions(c)
	k.nodes(c)
	k.optionalAddress("listen.raft", c.Listen.Raft)
	k.optionalAddress("listen.grpc", c.Listen.GRPC)
	k.optionalAddress("listen.http", c.Listen.HTTP)
	k.optionalAddress("listen.sql", c.Listen.SQL)
	k.http(c.HTTP)
	if !c.Witness() {
		k.cluster("", c.Kafka, c.Pulsar)
		k.refuse(c.Pulsar != nil && c.Archive.URL != "", "archive.url", "no archive together with pulsar", "is given, but only Kafka topics can be archived")
	}
	k.security(c.TLS, c.Access)
	k.exposure(c.TLS, c.Listen.ports()...)
	k.edition(c)
	k.residency(c.Residency)
	k.processors(c)
	k.schemaRegistries(c)
	k.targets(c.Targets)
	k.tuning(c)
	k.memory(c)
	k.checkpoints(c.Checkpoints)
	k.split(c.Checkpoints, c.Shards)
	if c.Archive.URL != "" {
		k.setting("archive.url", sinks.Location, c.Archive.URL)
	}
	k.autoscale(c.Autoscale)
	k.traces(c.Traces)
	k.limits(c.Limits, c.Store.MinFree)
	return k.list
}

func (k *checker) name(path, name string) {
	k.refuse(!isName(name, MaxName), path, fmt.Sprintf("1 to %d letters, digits, dots, dashes and underscores", MaxName), "is %q", name)
}

func (k *checker) regions(c Config) {
	k.refuse(len(c.Regions) == 0, "regions", "the deployment's regions, including this one", "is empty")
	names, members := map[string]bool{}, map[uint16]bool{}
	witnesses := 0
	for i, r := range c.Regions {
		at := fmt.Sprintf("regions[%d]", i)
		err := crdt.RegionID(r.Name).Validate()
		k.refuse(err != nil, at+".name", "a region's name: a-z, 0-9 and dashes", "is %q", r.Name)
		k.refuse(names[r.Name], at+".name", "each region once", "repeats %q", r.Name)
		k.refuse(r.Member == 0, at+".member", "1 to 65535, and a number that was never used before", "is 0")
		k.refuse(members[r.Member], at+".member", "a unique number for each region", "repeats %d", r.Member)
		names[r.Name], members[r.Member] = true, true
		k.refuse(r.Name != c.Region && len(r.GRPC) == 0, at, "grpc: [HOST:PORT, ...] of that region's nodes", "lacks \"grpc\"")
		if r.Witness {
			witnesses++
			k.refuse(witnesses > 1, at+".witness", "one witness", "is true for a second region")
			k.refuse(r.Name == c.Owner, "owner", "a region that holds data", "is %q, a witness", r.Name)
		}
		k.refuse(r.Added && r.Name == c.Owner, at+".added", "false: owner is a region that founded the deployment", "is true")
		k.addresses(at+".grpc", r.GRPC)
	}
	k.refuse(witnesses > 0 && len(c.Regions) < 3, "regions", "two regions with data in addition to a witness", "has %d entries", len(c.Regions))
	k.refuse(c.Witness() && c.Checkpoints.URL != "", "checkpoints.url", "nothing in a witness region", "is given")
	k.refuse(!names[c.Region], "region", "one of regions", "is %q", c.Region)
	k.refuse(!names[c.Owner], "owner", "one of regions", "is %q", c.Owner)
}

func (k *checker) nodes(c Config) {
	n := len(c.Nodes)
	k.refuse(n == 0 || n > MaxNodes, "nodes", fmt.Sprintf("1 to %d nodes of this region", MaxNodes), "has %d entries", n)
	ids, addresses := map[string]bool{}, map[string]bool{}
	for i, n := range c.Nodes {
		at := fmt.Sprintf("nodes[%d]", i)
		k.name(at+".id", n.ID)
		k.refuse(ids[n.ID], at+".id", "each node once", "repeats %q", n.ID)
		ids[n.ID] = true
		k.refuse(n.Weight < 0 || n.Weight > MaxWeight, at+".weight", fmt.Sprintf("1 to %d", MaxWeight), "is %d", n.Weight)
		k.refuse(len(n.Zone) > MaxName, at+".zone", fmt.Sprintf("at most %d bytes", MaxName), "is %q", n.Zone)
		for _, a := range [...]struct{ name, address string }{{"raft", n.Raft}, {"grpc", n.GRPC}, {"http", n.HTTP}} {
			k.refuse(!isAddress(a.address), at+"."+a.name, "HOST:PORT", "is %q", a.address)
			k.refuse(addresses[a.address], at+"."+a.name, "a unique address", "repeats %q", a.address)
			addresses[a.address] = true
		}
	}
	k.refuse(c.Replication != 1 && c.Replication != 3 && c.Replication != 5, "replication", "1, 3 or 5", "is %d", c.Replication)
	k.refuse(!c.Joins() && c.Replication > n, "replication", fmt.Sprintf("at most %d, the number of nodes", n), "is %d", c.Replication)
	k.self(c)
}

// ValidateKafka returns every rule that c breaks. It is for settings that come from flags: those of a file are checked with the file.
func ValidateKafka(c Kafka) error {
	k := &checker{}
	k.kafka("kafka", c)
	return errorOf(k.list)
}

func (k *checker) kafka(path string, c Kafka) {
	k.refuse(len(c.Brokers) == 0, path+".brokers", "at least one HOST:PORT", "is empty")
	for i, address := range c.Brokers {
		k.refuse(!isAddress(address) || address[0] == ':', fmt.Sprintf("%s.brokers[%d]", path, i), "HOST:PORT", "is %q", address)
	}
	if codecs := []string{"none", "snappy", "gzip", "lz4", "zstd"}; c.Compression != "" {
		k.refuse(!slices.Contains(codecs, c.Compression), path+".compression", strings.Join(codecs, " | "), "is %q", c.Compression)
	}
	if n := c.WriteConnections; n != 0 { // four leave a connection for other topics while one hangs
		k.refuse(n < 4 || n > 1024, path+".write_connections", "4 to 1024", "is %d", n)
	}
	if d := c.TransactionTimeout; d != 0 {
		k.refuse(d < 10*time.Second || d > time.Hour, path+".transaction_timeout", "10s to 1h", "is %s", d)
	}
	if c.TLS != nil {
		k.refuse((c.TLS.Cert == "") != (c.TLS.Key == ""), path+".tls", "cert and key, both or neither", "has one of cert and key")
	}
	if c.SASL != nil {
		k.login(path+".sasl", c.SASL, c.TLS != nil)
	}
}

func (k *checker) login(path string, s *SASL, encrypted bool) {
	const byPassword, byToken, byRole = "plain | scram-sha-256 | scram-sha-512", "oauthbearer", "aws-msk-iam"
	secret := func(name string, value log.Secret) {
		// The message must not repeat what may be the secret itself.
		k.refuse(value.Validate() != nil, path+name, "env:NAME or file:PATH", "is not the name of a secret")
	}
	spare := func(given bool, name, of string) {
		k.refuse(given, path+name, "no such field with mechanism: "+s.Mechanism, "applies only to %s", of)
	}
	switch s.Mechanism {
	case "plain", "scram-sha-256", "scram-sha-512":
		k.refuse(s.User == "", path+".user", "a user", "is empty")
		secret(".password", s.Password)
	case byToken:
		if s.Client == nil {
			secret(".token", s.Token)
			break
		}
		k.refuse(s.Token != "", path+".token", "one of token and client", "is set together with client")
		k.oauthClient(path+".client", s.Client)
	case byRole:
		k.refuse(!encrypted, path, "kafka.tls as well, at least as tls: {}", "has mechanism aws-msk-iam, which brokers accept only over TLS")
	default:
		k.refuse(true, path+".mechanism", strings.Join([]string{byPassword, byToken, byRole}, " | "), "is %q", s.Mechanism)
		return
	}
	if s.Mechanism == byToken || s.Mechanism == byRole {
		spare(s.User != "", ".user", byPassword)
		spare(s.Password != "", ".password", byPassword)
	}
	if s.Mechanism != byToken {
		spare(s.Token != "", ".token", byToken)
		spare(len(s.Extensions) > 0, ".extensions", byToken)
		spare(s.Client != nil, ".client", byToken)
	}
	spare(s.Role != "" && s.Mechanism != byRole, ".role", byRole)
	k.refuse(s.Role != "" && !strings.HasPrefix(s.Role, "arn:"), path+".role", "such as arn:aws:iam::123456789012:role/watershed", "is %q", s.Role)
}

func (k *checker) tuning(c Config) {
	duration := func(path string, d Duration, low, top time.Duration) {
		if d != 0 || !strings.HasPrefix(path, "raft.") && path != "worker.flush_interval" { // Raft and the worker have defaults of their own
			between(k, path, d.D(), low, top)
		}
	}
	duration("worker.flush_interval", c.Worker.FlushInterval, time.Millisecond, 10*time.Second)
	duration("worker.empty_interval", c.Worker.EmptyInterval, 10*time.Millisecond, time.Minute)
	duration("raft.heartbeat", c.Raft.Heartbeat, 10*time.Millisecond, time.Minute)
	duration("raft.election", c.Raft.Election, 10*time.Millisecond, time.Minute)
	duration("raft.lease", c.Raft.Lease, 5*time.Millisecond, time.Minute)
	duration("raft.commit", c.Raft.Commit, 5*time.Millisecond, time.Minute)
	duration("raft.propose", c.Raft.Propose, 100*time.Millisecond, time.Minute)
	duration("peers.unreachable_after", c.Peers.UnreachableAfter, 100*time.Millisecond, time.Hour)
	duration("peers.takeover_after", c.Peers.TakeoverAfter, 100*time.Millisecond, 24*time.Hour)
	duration("ownership.lease", c.Ownership.Lease, 100*time.Millisecond, 2*time.Minute)
	duration("ownership.margin", c.Ownership.Margin, time.Millisecond, time.Minute)
	duration("ownership.claim_after", c.Ownership.ClaimAfter, 100*time.Millisecond, 10*time.Minute)
	duration("ownership.tick", c.Ownership.Tick, 10*time.Millisecond, time.Minute)
	duration("checkpoints.interval", c.Checkpoints.Interval, 100*time.Millisecond, 24*time.Hour)
	duration("checkpoints.max_age", c.Checkpoints.MaxAge, time.Minute, 10*366*24*time.Hour)
	duration("store.erase_after", c.Store.EraseAfter, time.Minute, 10*366*24*time.Hour)
	between(k, "worker.tasks", c.Worker.Tasks, 0, 1024)
	between(k, "worker.memory", c.Worker.Memory, 16<<20, 1<<40)
	between(k, "store.cache", c.Store.Cache, 1<<20, maxCache)
	between(k, "store.table", c.Store.Table, 64<<10, 1<<30)
	if c.Peers.BulkRate != 0 {
		between(k, "peers.bulk_rate", c.Peers.BulkRate, 128<<10, 1<<40)
	}
	between(k, "raft.log_bytes", c.Raft.LogBytes, MinLogBytes, 1<<40)
	k.refuse(!slices.Contains([]string{"", Zstd, NoCompression}, c.Peers.Compression), "peers.compression", "zstd | none", "is %q", c.Peers.Compression)
	o := c.Ownership
	k.refuse(o.Margin > o.Lease/2, "ownership.margin", "half of ownership.lease or less", "is %s", o.Margin)
	k.refuse(o.ClaimAfter < o.Lease, "ownership.claim_after", "ownership.lease or more", "is %s", o.ClaimAfter)
	k.refuse(o.Tick > o.Lease/3, "ownership.tick", "a third of ownership.lease or less", "is %s", o.Tick)
	r := c.Raft
	k.refuse(r.Election != 0 && r.Heartbeat != 0 && r.Election < r.Heartbeat, "raft.election", "raft.heartbeat or more",
		"is %s", r.Election)
	k.refuse(r.Lease != 0 && r.Heartbeat != 0 && r.Lease < r.Heartbeat/4, "raft.lease", "a quarter of raft.heartbeat or more", "is %s", r.Lease)
	k.refuse(r.Lease != 0 && r.Heartbeat != 0 && r.Lease > r.Heartbeat, "raft.lease", "raft.heartbeat or less", "is %s", r.Lease)
	k.log(c.Log)
}

func (k *checker) processors(c Config) {
	k.refuse(c.Witness() && len(c.Processors) > 0, "processors", "nothing in a witness region", "is given")
	for i, p := range c.Processors {
		at := fmt.Sprintf("processors[%d]", i)
		k.refuse(len(p.Command) == 0 || p.Command[0] == "", at+".command", "a program and its arguments: [python3, -m, watershed_processor, zones.py]", "is empty")
		k.refuse(p.Processes < 0 || p.Processes > maxProcesses, at+".processes", fmt.Sprintf("1 to %d", maxProcesses), "is %d", p.Processes)
		k.refuse(p.Memory != 0 && p.Memory < 16<<20, at+".memory", "16MiB or more", "is %s", p.Memory)
		k.refuse(p.Deadline != 0 && (p.Deadline.D() < 100*time.Millisecond || p.Deadline.D() > time.Hour), at+".deadline", "100ms to 1h", "is %s", p.Deadline)
		for name := range p.Env {
			k.refuse(name == "" || strings.ContainsAny(name, "=\x00"), at+".env", "names without =", "has %q", name)
		}
		for _, name := range p.PassEnv {
			k.refuse(name == "" || strings.ContainsAny(name, "=\x00"), at+".pass_env", "names without values", "has an entry that is empty or has =")
		}
	}
}

// maxProcesses bounds the processes of one processor.
const maxProcesses = 256

func (k *checker) log(c Log) {
	levels := []string{"trace", "debug", "info", "warn", "error"}
	k.refuse(!slices.Contains(levels, c.Level), "log.level", strings.Join(levels, " | "), "is %q", c.Level)
	k.refuse(c.Format != "text" && c.Format != "json", "log.format", "text | json", "is %q", c.Format)
}

func (k *checker) checkpoints(c Checkpoints) {
	if c.URL != "" {
		_, err := objects.ParseLocation(c.URL)
		// The message must not repeat what may hold a secret.
		k.refuse(err != nil, "checkpoints.url", "s3://BUCKET/PREFIX?endpoint=http://HOST:PORT&region=NAME, without credentials",
			"is not a valid checkpoint location: %v", err)
	}
	between(k, "checkpoints.keep", c.Keep, 1, maxKept)
	k.refuse(c.Rate != 0 && c.Rate < 64<<10, "checkpoints.rate", "64KiB or more per second, or 0B for no limit", "is %s", c.Rate)
	k.refuse(c.Restore != "" && c.URL == "", "checkpoints.restore", "checkpoints.url as well", "is set without checkpoints.url")
}

// split checks the settings of a restore that divides shards.
func (k *checker) split(c Checkpoints, shards int) {
	if c.Split == 0 {
		k.refuse(c.From != "", "checkpoints.from", "checkpoints.split as well", "is set without checkpoints.split")
		return
	}
	k.refuse(c.Split < 2 || shards%c.Split != 0, "checkpoints.split", "2 or more, with shards that many times those of the checkpoint",
		"is %d, with %d shards", c.Split, shards)
	const want = "the location of the checkpoint to split, and a new prefix in checkpoints.url"
	if c.From == "" {
		k.refuse(true, "checkpoints.from", want, "is missing")
		return
	}
	from, err := objects.ParseLocation(c.From)
	k.refuse(err != nil, "checkpoints.from", want, "is not a valid checkpoint location: %v", err)
	to, _ := objects.ParseLocation(c.URL)
	k.refuse(err == nil && from == to, "checkpoints.from", want, "is the same as checkpoints.url")
}

// maxKept bounds how many checkpoints stay.
const maxKept = 10_000

func isAddress(s string) bool {
	_, port, err := net.SplitHostPort(s)
	return err == nil && port != ""
}

func (k *checker) limits(l Limits, minFree Size) {
	between(k, "limits.grpc_connections", l.GRPC, 1, 1<<20)
	between(k, "limits.http_connections", l.HTTP, 1, 1<<20)
	between(k, "limits.sql_connections", l.SQL, 1, 1<<20)
	between(k, "limits.kafka_transactions", l.KafkaTransactions, 1, 1<<20)
	between(k, "limits.calls", l.Calls, 1, 1<<20)
	between(k, "limits.scans", l.Scans, 1, 1<<20)
	between(k, "limits.read_cpu_percent", l.ReadPercent, 1, 100)
	between(k, "limits.watchers", l.Watchers, 1, 1<<20)
	between(k, "limits.jobs", l.Jobs, 1, 1<<20)
	between(k, "limits.backlog", l.Backlog, 16<<20, 1<<30) // this and the next hold at least the largest command
	between(k, "limits.peer_queue", l.PeerQueue, 16<<20, 1<<30)
	between(k, "limits.proposals", l.UnderWay, 1<<20, 1<<30)
	between(k, "store.min_free", minFree, 0, 1<<50)
}

// isName reports whether s has 1 to most letters, digits, dots, dashes and underscores.
func isName(s string, most int) bool { return len(s) <= most && nameLetters.MatchString(s) }

var nameLetters = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)

// between refuses a value outside low to top, both included.
func between[T cmp.Ordered](k *checker, path string, value, low, top T) {
	k.refuse(value < low || value > top, path, fmt.Sprintf("%v to %v", low, top), "is %v", value)
}

func (k *checker) optionalAddress(path, address string) {
	k.refuse(address != "" && !isAddress(address), path, "HOST:PORT", "is %q", address)
}

func (k *checker) addresses(path string, list []string) {
	for i, address := range list {
		k.refuse(!isAddress(address), fmt.Sprintf("%s[%d]", path, i), "HOST:PORT", "is %q", address)
	}
}
