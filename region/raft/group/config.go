package group

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/overload"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

// Member is one node of a region as its Raft groups know it. A node whose disk was lost has forgotten its votes, and could
// vote twice; admission.go says how it comes back.
type Member struct {
	ID      string // names the node, at most MaxName bytes
	Address string // host:port of its Raft listener, as the other members dial it
}

// MaxName bounds the deployment, region and node names in bytes: they travel in the first frame of every connection.
const MaxName = transport.MaxName

// Config describes a node's Host. Zero fields take the defaults that their comments name.
type Config struct {
	Dir        string // folder of the node's Raft state: locked while open, made when missing
	Deployment string // connections from another deployment are refused
	Region     string // connections from another region are refused
	NodeID     string // which of Members this node is
	// Members are the nodes of the region that are known from the start, this one among them; the groups' own members are
	// in their logs. Host.Learn tells of more, and of other addresses.
	Members []Member
	// Listen is the address to listen on (default: this node's address in Members).
	Listen string
	// Listener, where set, is used instead of Listen. The Host owns it from Open on, also when Open fails.
	Listener net.Listener
	// Guard, if set, wraps the listener. A certificate that comes through it must be that of the node that the first frame
	// names.
	Guard func(net.Listener) net.Listener
	// Identity secures the connections that this node dials; nil for plain text.
	Identity *secure.Identity

	// Side, if set, serves a connection that another node has dialled through a Port.
	Side func(net.Conn)

	// Expelled, if set, is called once when a node of the region says that this one was removed from it.
	Expelled func()

	// Starts, if set, lets the node find out that it runs on an old copy of its disk, and tell other nodes the same.
	Starts StartCounter

	Logger hclog.Logger // default: none
	// Fatal is called with failures after which this process's log can't be trusted: a write or fsync that fails or hangs.
	// It must end the process and not return. If it does return, as in tests, every later write to the node's stores fails
	// with the first error, and Raft may panic. Required.
	Fatal func(error)

	// HeartbeatTimeout is how long a follower waits for its leader before it asks for votes (default 3 s). The only voter
	// waits for nobody. A short timeout is expensive: a leader sends heartbeats ten times as often, for every group.
	// Whoever finds out sooner that a leader is lost calls Campaign.
	HeartbeatTimeout time.Duration
	// ElectionTimeout is how long a candidate waits for votes; at least HeartbeatTimeout, which is the default.
	ElectionTimeout time.Duration
	// LeaderLeaseTimeout is how long a leader leads without hearing from a majority; at most HeartbeatTimeout, and at least
	// a quarter of it, since heartbeats come no more often than every fifth (default half of it).
	LeaderLeaseTimeout time.Duration
	// Slack, if set, lengthens those three (see Host.ApplySlack), and the waits for connections.
	Slack *overload.Slack
	// CommitTimeout is how long the leader of an idle group waits before it repeats its commit index (default 1 s). It has
	// told it before, at most half a second after the last entry.
	CommitTimeout time.Duration
	// TransportTimeout bounds one remote call (default 5 s); a snapshot gets it once per 256 KiB.
	TransportTimeout time.Duration
	// ProposeTimeout bounds Propose, Linearizable and a check of leadership where their context does not (default 10 s).
	ProposeTimeout time.Duration
	// LeaderWait is how long a call waits while no leader is known (default 200 ms): long enough to transfer leadership, or to elect a
	// member that knows that the leader is gone. Then the answer names the leader, and the caller need not ask one node after the other.
	LeaderWait time.Duration
	// StallTimeout is how long one call of the log and stable stores may take before the node gives up its leaderships, until
	// the call returns (default 1 s).
	StallTimeout time.Duration
	// StoreTimeout is how long one may take before the disk counts as hung, which is Fatal (default 10 s).
	StoreTimeout time.Duration

	// SnapshotEntries and SnapshotBytes say how much may be applied before the next snapshot (defaults 8,192 and 64 MiB).
	// Each group varies them by up to a quarter, so that groups are not all due together. They bound what is replayed after
	// a crash.
	SnapshotEntries uint64
	SnapshotBytes   uint64
	// TrailingEntries, TrailingBytes and TrailingAge say how much of the log is kept, whichever is less, for followers
	// and for peers in other regions (defaults: any number, 64 MiB, and a week).
	TrailingEntries uint64
	TrailingBytes   uint64
	TrailingAge     time.Duration
	// SnapshotRate bounds the bytes a second of snapshots that the node sends to lagging members; 0 is no bound.
	SnapshotRate int64
	// RetainBytes bounds what the log keeps beyond TrailingBytes for members that are being sent a snapshot, or have just had
	// one (default 512 MiB).
	RetainBytes uint64
	// MaxCommand bounds one command in bytes (default 16 MiB).
	MaxCommand int
	// MaxUnderWay bounds the bytes of commands that were proposed here and have no outcome yet, by group (default 64 MiB).
	MaxUnderWay int64

	// MaxBacklog bounds the bytes of entries that are committed and not yet applied here, by group (default 64 MiB).
	MaxBacklog int64

	// LogMemory is the size of the log store's cache, and of each of its tables in memory (default 16 MiB).
	LogMemory int64
	// Memory, if set, is charged for what MaxUnderWay and MaxBacklog bound.
	Memory budget.Memory

	logFS     vfs.FS        // of the log store; nil for the disk. Tests have it fail.
	tidyEvery time.Duration // how often a group looks for waste on its disk (default 10 s)
}

// withDefaults returns a copy whose zero fields are filled in.
func (c Config) withDefaults() Config {
	c.Members = slices.Clone(c.Members)
	c.Logger = cmp.Or(c.Logger, hclog.NewNullLogger())
	or(&c.HeartbeatTimeout, 3*time.Second)
	or(&c.ElectionTimeout, c.HeartbeatTimeout)
	or(&c.LeaderLeaseTimeout, c.HeartbeatTimeout/2)
	or(&c.CommitTimeout, time.Second)
	or(&c.TransportTimeout, 5*time.Second)
	or(&c.ProposeTimeout, 10*time.Second)
	or(&c.LeaderWait, 200*time.Millisecond)
	or(&c.StoreTimeout, 10*time.Second)
	or(&c.StallTimeout, min(c.StoreTimeout, time.Second))
	or(&c.SnapshotEntries, 8<<10)
	or(&c.SnapshotBytes, 64<<20)
	or(&c.TrailingEntries, math.MaxUint64)
	or(&c.TrailingBytes, 64<<20)
	or(&c.TrailingAge, 7*24*time.Hour)
	or(&c.tidyEvery, 10*time.Second)
	or(&c.RetainBytes, 512<<20)
	or(&c.MaxCommand, 16<<20)
	or(&c.MaxUnderWay, 64<<20)
	or(&c.MaxBacklog, 64<<20)
	self, _ := c.member(c.NodeID)
	or(&c.Listen, self.Address)
	return c
}

func or[T comparable](field *T, fallback T) { *field = cmp.Or(*field, fallback) }

// Validate reports every rule the configuration breaks, after defaults are filled in.
func (c Config) Validate() error {
	c = c.withDefaults()
	var errs []error
	refuse := func(broken bool, format string, args ...any) {
		if broken {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	refuse(c.Dir == "", "Dir: must be set")
	refuse(c.Fatal == nil, "Fatal: must be set")
	for _, name := range [...]struct{ field, value string }{
		{"Deployment", c.Deployment}, {"Region", c.Region}, {"NodeID", c.NodeID},
	} {
		refuse(name.value == "" || len(name.value) > MaxName, "%s: %q must have 1 to %d bytes", name.field, name.value, MaxName)
	}
	_, ok := c.member(c.NodeID)
	refuse(!ok, "NodeID: %q is none of Members", c.NodeID)
	seen := make(map[string]string)
	for i, m := range c.Members {
		refuse(m.ID == "" || len(m.ID) > MaxName, "Members[%d].ID: %q must have 1 to %d bytes", i, m.ID, MaxName)
		_, _, err := net.SplitHostPort(m.Address)
		refuse(err != nil, "Members[%d].Address: %q is not host:port", i, m.Address)
		for _, key := range [...]string{"id " + m.ID, "address " + m.Address} {
			refuse(seen[key] != "", "Members[%d]: %s is given twice", i, key)
			seen[key] = m.ID
		}
	}
	for _, d := range [...]struct {
		field string
		value time.Duration
	}{
		{"HeartbeatTimeout", c.HeartbeatTimeout}, {"ElectionTimeout", c.ElectionTimeout},
		{"LeaderLeaseTimeout", c.LeaderLeaseTimeout}, {"CommitTimeout", c.CommitTimeout},
		{"TransportTimeout", c.TransportTimeout}, {"ProposeTimeout", c.ProposeTimeout}, {"StoreTimeout", c.StoreTimeout},
		{"StallTimeout", c.StallTimeout},
	} {
		refuse(d.value < 5*time.Millisecond, "%s: %v must be at least 5ms", d.field, d.value)
	}
	refuse(c.ElectionTimeout < c.HeartbeatTimeout, "ElectionTimeout: %v must be at least HeartbeatTimeout, %v",
		c.ElectionTimeout, c.HeartbeatTimeout)
	refuse(c.LeaderLeaseTimeout > c.HeartbeatTimeout, "LeaderLeaseTimeout: %v must be at most HeartbeatTimeout, %v",
		c.LeaderLeaseTimeout, c.HeartbeatTimeout)
	refuse(c.StallTimeout > c.StoreTimeout, "StallTimeout: %v must be at most StoreTimeout, %v", c.StallTimeout, c.StoreTimeout)
	refuse(c.LeaderLeaseTimeout < c.HeartbeatTimeout/4, "LeaderLeaseTimeout: %v must be at least a quarter of HeartbeatTimeout, "+
		"%v: heartbeats come no more often than every fifth", c.LeaderLeaseTimeout, c.HeartbeatTimeout)
	refuse(c.MaxCommand < 0 || c.MaxCommand > 1<<30, "MaxCommand: %d must be 1 to %d", c.MaxCommand, 1<<30)
	refuse(c.MaxUnderWay < 0, "MaxUnderWay: %d must not be negative", c.MaxUnderWay)
	refuse(c.MaxBacklog < 0, "MaxBacklog: %d must not be negative", c.MaxBacklog)
	if len(errs) > 0 {
		return fmt.Errorf("group config: %w", errors.Join(errs...))
	}
	return nil
}

func (c Config) member(id string) (Member, bool) {
	return lists.Find(c.Members, func(m Member) bool { return m.ID == id })
}
