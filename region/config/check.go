package config

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/checkpoint/objects"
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
	var errs []error
	for _, p := range c.Defaults().problems() {
		errs = append(errs, fmt.Errorf("%s %s; expected %s", p.path, p.what, p.expected))
	}
	return errors.Join(errs...)
}

// problems lists the rules that a configuration with defaults breaks.
func (c Config) problems() []problem {
	k := &checker{}
	k.name("deployment", c.Deployment)
	k.refuse(c.Data == "", "data", "a folder", "is empty")
	k.refuse(c.Shards < 1 || c.Shards > MaxShards, "shards", fmt.Sprintf("1 to %d", MaxShards), "is %d", c.Shards)
	k.regions(c)
	k.nodes(c)
	for _, l := range [...]struct{ path, address string }{
		{"listen.raft", c.Listen.Raft}, {"listen.grpc", c.Listen.GRPC}, {"listen.http", c.Listen.HTTP},
	} {
		k.refuse(l.address != "" && !isAddress(l.address), l.path, "HOST:PORT", "is %q", l.address)
	}
	if !c.Witness() {
		k.kafka("kafka", c.Kafka)
	}
	k.security(c.TLS, c.Access)
	k.processors(c)
	k.schemaRegistries(c)
	k.targets(c.Targets)
	k.tuning(c)
	k.memory(c)
	k.checkpoints(c.Checkpoints)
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
		k.refuse(names[r.Name], at+".name", "each region once", "is %q again", r.Name)
		k.refuse(r.Member == 0, at+".member", "1 to 65535, never given twice", "is 0")
		k.refuse(members[r.Member], at+".member", "a number of its own for each region", "is %d again", r.Member)
		names[r.Name], members[r.Member] = true, true
		k.refuse(r.Name != c.Region && len(r.GRPC) == 0, at, "grpc: [HOST:PORT, ...] of that region's nodes", "lacks \"grpc\"")
		if r.Witness {
			witnesses++
			k.refuse(witnesses > 1, at+".witness", "one witness", "is true again")
			k.refuse(r.Name == c.Owner, "owner", "a region that holds data", "is %q, a witness", r.Name)
		}
		k.refuse(r.Added && r.Name == c.Owner, at+".added", "false: owner is a region that founded the deployment", "is true")
		for j, a := range r.GRPC {
			k.refuse(!isAddress(a), fmt.Sprintf("%s.grpc[%d]", at, j), "HOST:PORT", "is %q", a)
		}
	}
	k.refuse(witnesses > 0 && len(c.Regions) < 3, "regions", "two regions that hold data beside a witness", "has %d entries", len(c.Regions))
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
		k.refuse(ids[n.ID], at+".id", "each node once", "is %q again", n.ID)
		ids[n.ID] = true
		k.refuse(n.Weight < 0 || n.Weight > MaxWeight, at+".weight", fmt.Sprintf("1 to %d", MaxWeight), "is %d", n.Weight)
		k.refuse(len(n.Zone) > MaxName, at+".zone", fmt.Sprintf("at most %d bytes", MaxName), "is %q", n.Zone)
		for _, a := range [...]struct{ name, address string }{{"raft", n.Raft}, {"grpc", n.GRPC}, {"http", n.HTTP}} {
			k.refuse(!isAddress(a.address), at+"."+a.name, "HOST:PORT", "is %q", a.address)
			k.refuse(addresses[a.address], at+"."+a.name, "an address of its own", "is %q again", a.address)
			addresses[a.address] = true
		}
	}
	k.refuse(c.Replication != 1 && c.Replication != 3 && c.Replication != 5, "replication", "1, 3 or 5", "is %d", c.Replication)
	k.refuse(!c.Joins() && c.Replication > n, "replication", fmt.Sprintf("at most %d, the number of nodes", n), "is %d", c.Replication)
	k.self(c)
}

func (k *checker) kafka(path string, c Kafka) {
	k.refuse(len(c.Brokers) == 0, path+".brokers", "at least one HOST:PORT", "is empty")
	for i, b := range c.Brokers {
		k.refuse(!isAddress(b), fmt.Sprintf("%s.brokers[%d]", path, i), "HOST:PORT", "is %q", b)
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
	secret := func(name, value string) {
		// The message must not repeat what may be the secret itself.
		k.refuse(!namesSecret(value), path+name, "env:NAME or file:PATH", "is not the name of a secret")
	}
	spare := func(given bool, name, of string) {
		k.refuse(given, path+name, "no such field with mechanism: "+s.Mechanism, "is for %s", of)
	}
	switch s.Mechanism {
	case "plain", "scram-sha-256", "scram-sha-512":
		k.refuse(s.User == "", path+".user", "a user", "is empty")
		secret(".password", s.Password)
	case byToken:
		secret(".token", s.Token)
	case byRole:
		k.refuse(!encrypted, path, "kafka.tls beside it, if only as tls: {}", "has mechanism aws-msk-iam, which brokers accept only over TLS")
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
	}
}

func (k *checker) tuning(c Config) {
	for _, d := range [...]struct {
		path     string
		value    Duration
		low, top time.Duration
	}{
		{"worker.flush_interval", c.Worker.FlushInterval, time.Millisecond, 10 * time.Second},
		{"worker.empty_interval", c.Worker.EmptyInterval, 10 * time.Millisecond, time.Minute},
		{"raft.heartbeat", c.Raft.Heartbeat, 10 * time.Millisecond, time.Minute},
		{"raft.election", c.Raft.Election, 10 * time.Millisecond, time.Minute},
		{"raft.lease", c.Raft.Lease, 5 * time.Millisecond, time.Minute},
		{"raft.commit", c.Raft.Commit, 5 * time.Millisecond, time.Minute},
		{"raft.propose", c.Raft.Propose, 100 * time.Millisecond, time.Minute},
		{"peers.unreachable_after", c.Peers.UnreachableAfter, 100 * time.Millisecond, time.Hour},
		{"peers.takeover_after", c.Peers.TakeoverAfter, 100 * time.Millisecond, 24 * time.Hour},
		{"ownership.lease", c.Ownership.Lease, 100 * time.Millisecond, 2 * time.Minute},
		{"ownership.margin", c.Ownership.Margin, time.Millisecond, time.Minute},
		{"ownership.claim_after", c.Ownership.ClaimAfter, 100 * time.Millisecond, 10 * time.Minute},
		{"ownership.tick", c.Ownership.Tick, 10 * time.Millisecond, time.Minute},
		{"checkpoints.interval", c.Checkpoints.Interval, 100 * time.Millisecond, 24 * time.Hour},
		{"checkpoints.max_age", c.Checkpoints.MaxAge, time.Minute, 10 * 366 * 24 * time.Hour},
	} {
		unset := d.value == 0 && strings.HasPrefix(d.path, "raft.")
		k.refuse(!unset && (d.value.D() < d.low || d.value.D() > d.top), d.path, fmt.Sprintf("%s to %s", d.low, d.top),
			"is %s", d.value)
	}
	for _, s := range [...]struct {
		path     string
		value    Size
		low, top Size
	}{
		{"worker.memory", c.Worker.Memory, 16 << 20, 1 << 40}, {"store.cache", c.Store.Cache, 1 << 20, 1 << 40},
		{"store.table", c.Store.Table, 64 << 10, 1 << 30}, {"raft.log_bytes", c.Raft.LogBytes, MinLogBytes, 1 << 40},
	} {
		k.refuse(s.value < s.low || s.value > s.top, s.path, fmt.Sprintf("%s to %s", s.low, s.top), "is %s", s.value)
	}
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
			"is not the place of checkpoints: %v", err)
	}
	k.refuse(c.Keep < 1 || c.Keep > maxKept, "checkpoints.keep", fmt.Sprintf("1 to %d", maxKept), "is %d", c.Keep)
	k.refuse(c.Rate != 0 && c.Rate < 64<<10, "checkpoints.rate", "64KiB or more a second, or 0B for no bound", "is %s", c.Rate)
	k.refuse(c.Restore != "" && c.URL == "", "checkpoints.restore", "checkpoints.url as well", "is given without it")
}

// maxKept bounds how many checkpoints stay.
const maxKept = 10_000

func isAddress(s string) bool {
	_, port, err := net.SplitHostPort(s)
	return err == nil && port != ""
}

func (k *checker) limits(l Limits, minFree Size) {
	for _, x := range [...]struct {
		name string
		n    int
	}{
		{"grpc_connections", l.GRPC}, {"http_connections", l.HTTP}, {"calls", l.Calls}, {"scans", l.Scans},
		{"watchers", l.Watchers}, {"jobs", l.Jobs},
	} {
		k.refuse(x.n < 1 || x.n > 1<<20, "limits."+x.name, "1 to 1048576", "is %d", x.n)
	}
	for _, x := range [...]struct {
		field string
		value Size
	}{{"limits.backlog", l.Backlog}, {"limits.peer_queue", l.PeerQueue}} { // at least the maximum size of a command
		k.refuse(x.value < 16<<20 || x.value > 1<<30, x.field, "16MiB to 1GiB", "is %v", x.value)
	}
	k.refuse(l.UnderWay < 1<<20 || l.UnderWay > 1<<30, "limits.proposals", "1MiB to 1GiB", "is %v", l.UnderWay)
	k.refuse(minFree < 0 || minFree > 1<<50, "store.min_free", "0B to 1048576GiB", "is %v", minFree)
}

// isName reports whether s has 1 to most letters, digits, dots, dashes and underscores.
func isName(s string, most int) bool { return len(s) <= most && nameLetters.MatchString(s) }

var nameLetters = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)
