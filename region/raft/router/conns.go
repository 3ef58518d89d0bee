package router

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"github.com/watershed-db/watershed/region/base/overload"
)

// MaxMessage bounds one gRPC message between nodes in bytes: a command of group.Config.MaxCommand plus its envelope.
const MaxMessage = 17 << 20

// StreamWindow and ConnWindow are how many bytes may be in flight, unread, on one stream and on one connection. They are
// fixed because, to adapt them, gRPC would answer nearly every message with a ping, which doubles the system calls, and the
// wake-ups, of a small call.
const (
	StreamWindow = 4 << 20
	ConnWindow   = 16 << 20
)

// A region's round trip is measured by the latest roundTripsKept connections that opened within roundTripsSpan of the last one. Older
// measurements are dropped, since a route can get longer.
const roundTripsKept, roundTripsSpan = 8, time.Minute

// roundTrip is one measurement.
type roundTrip struct {
	at   time.Time
	took time.Duration
}

// DialOptions are those of every connection between nodes of a deployment: bounded messages, fixed windows, a short back-off, the
// protocol version, and keepalives that detect a silently lost node. They bypass HTTPS_PROXY, which is meant for the object store.
func DialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithNoProxy(),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MaxMessage), grpc.MaxCallSendMsgSize(MaxMessage)),
		grpc.WithStaticStreamWindowSize(StreamWindow), grpc.WithStaticConnWindowSize(ConnWindow),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: time.Second,
		}),
		grpc.WithChainUnaryInterceptor(versionOfCall), grpc.WithChainStreamInterceptor(versionOfStream),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second}),
	}
}

// SecurityOptions returns the options by which a connection makes sure that a node of a region is at its other end.
type SecurityOptions func(region string) []grpc.DialOption

// Conns keeps one connection to each Target, made at first use. It is safe for concurrent use.
type Conns struct {
	options    []grpc.DialOption
	deployment string
	region     string          // the local one
	securing   SecurityOptions // nil for plain text
	logger     hclog.Logger
	slack      *overload.Slack

	mu struct {
		sync.Mutex
		open   map[Target]*grpc.ClientConn
		wires  map[string]map[*trackedConn]struct{} // by address
		trips  map[string][]roundTrip               // the latest round trips, by region
		closed bool
	}
}

// NewConns returns an empty set whose connections are made with options, by default DialOptions.
func NewConns(options ...grpc.DialOption) *Conns {
	if len(options) == 0 {
		options = DialOptions()
	}
	c := &Conns{options: slices.Clone(options), logger: hclog.NewNullLogger()}
	c.mu.open, c.mu.wires = make(map[Target]*grpc.ClientConn), make(map[string]map[*trackedConn]struct{})
	c.mu.trips = make(map[string][]roundTrip)
	return c
}

// Secure names the deployment and this region, and how connections are secured. It is called before the first use, and returns c.
func (c *Conns) Secure(deployment, region string, securing SecurityOptions) *Conns {
	c.deployment, c.region, c.securing = deployment, region, securing
	return c
}

// LogTo says where connections that hang or lead elsewhere are reported. It is called before the first use, and returns c.
func (c *Conns) LogTo(logger hclog.Logger) *Conns {
	c.logger = logger
	return c
}

// WithSlack lengthens the wait for a connection that seems to hang. It is called before the first use, and returns c.
func (c *Conns) WithSlack(slack *overload.Slack) *Conns {
	c.slack = slack
	return c
}

// To returns the connection to a node of this region, which is expected at an address. It does not wait for it to connect. Its calls
// reach no other node. A caller that knows only the address gives no name.
func (c *Conns) To(node, address string) (*grpc.ClientConn, error) {
	return c.to(Target{c.deployment, c.region, node, address})
}

// ToRegion is To for a node of any region, or its load balancer.
func (c *Conns) ToRegion(region, address string) (*grpc.ClientConn, error) {
	return c.to(Target{Deployment: c.deployment, Region: region, Address: address})
}

func (c *Conns) to(target Target) (*grpc.ClientConn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn := c.mu.open[target]; conn != nil {
		return conn, nil
	}
	if c.mu.closed {
		return nil, errors.New("the connections to other nodes are closed: this node is stopping")
	}
	conn, err := c.newClient(target)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", target.Address, err)
	}
	c.mu.open[target] = conn
	return conn, nil
}

func (c *Conns) newClient(target Target) (*grpc.ClientConn, error) {
	options := c.options
	if c.securing != nil {
		options = slices.Concat(options, c.securing(target.Region))
	}
	if target.Region == c.region {
		return (&channel{conns: c, address: target.Address, options: options, verifier: newVerifier(target, false, c.logger)}).open()
	}
	measured := func(took time.Duration) { c.RecordRoundTrip(target.Region, took) }
	return DialRegion(target, options, c.logger, nil, measured)
}

// RecordRoundTrip records how long a new connection to another region has waited for its first bytes. The connections of c are recorded
// too, but they last, so they alone would never correct the measurement of a node that was busy.
func (c *Conns) RecordRoundTrip(region string, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	trips := slices.DeleteFunc(c.mu.trips[region], func(t roundTrip) bool { return time.Since(t.at) > roundTripsSpan })
	trips = append(trips, roundTrip{time.Now(), took})
	c.mu.trips[region] = trips[max(0, len(trips)-roundTripsKept):]
}

// RoundTrip returns the round trip to another region, or 0 if it is unknown. A busy node makes it seem longer, so the shortest of the
// latest measurements counts.
func (c *Conns) RoundTrip(region string) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if trips := c.mu.trips[region]; len(trips) > 0 {
		return slices.MinFunc(trips, func(a, b roundTrip) int { return cmp.Compare(a.took, b.took) }).took
	}
	return 0
}

// ShortestTry returns the least time that a call to a node of another region should be given. The node may need a round trip of its own,
// as for a write that a quorum of regions must store.
func (c *Conns) ShortestTry(region string) time.Duration { return c.RoundTrip(region) * 5 / 2 }

// Break ends the TCP connections to a node of this region: calls in progress there fail as UNAVAILABLE at once, instead of waiting for
// keepalives to time out. Later calls connect again.
func (c *Conns) Break(address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for w := range c.mu.wires[address] {
		w.watchdog.Stop()
		w.Conn.Close()
	}
	delete(c.mu.wires, address)
}

// Forget closes the connection to an address, if there is one. Calls in progress fail.
func (c *Conns) Forget(address string) {
	c.mu.Lock()
	var forgotten []*grpc.ClientConn
	for target, conn := range c.mu.open {
		if target.Address == address {
			forgotten = append(forgotten, conn)
			delete(c.mu.open, target)
		}
	}
	c.mu.Unlock()
	for _, conn := range forgotten {
		conn.Close() // which closes wires, and those need the lock
	}
}

// Close closes all connections. Calls in progress fail.
func (c *Conns) Close() error {
	c.mu.Lock()
	c.mu.closed = true
	open := c.mu.open
	c.mu.open = nil
	c.mu.Unlock()
	var errs []error
	for _, conn := range open {
		errs = append(errs, conn.Close()) // which closes wires, and those need the lock
	}
	return errors.Join(errs...)
}
