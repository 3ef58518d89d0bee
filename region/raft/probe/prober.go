package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
)

// Options says what a Prober works with.
type Options struct {
	Deployment, Region, Node string
	// Listen is the UDP address to listen at. Conn, where set, is used instead; the Prober owns it.
	Listen string
	Conn   net.PacketConn
	// Peers gives the other nodes of the region and the UDP addresses of their Probers. It may change from call to call.
	Peers func() map[string]string
	// Groups appends the state of this node's groups, at most MaxGroups.
	Groups func([]Candidacy) []Candidacy
	// DiskState, where set, tells what is free and what is kept free of this node's disk, in bytes, and whether it lacks room.
	DiskState func() (free, floor uint64, short bool)
	// Stalled reports whether this node's disk hangs.
	Stalled func() bool
	// Campaign has this node's group of a shard ask for votes. It is called by a goroutine of its own.
	Campaign func(shard uint32)
	// Lost, where set, is told once each time that a node is not heard of any more. It must not block.
	Lost func(node string)
	// Overloaded, where set, is told the Detector's Slack after each tick while there is any, and once when it ends. It must not block.
	Overloaded func(slack time.Duration)
	// Ticked, where set, is told how late each tick is. It must not block.
	Ticked func(late time.Duration)
	// Resolve returns the address behind a host:port of Peers; nil for what the system says.
	Resolve func(ctx context.Context, name string) (netip.AddrPort, error)
	// Sign puts this node's datagrams into envelopes.
	Sign bool
	// KeyOf, if set, asks another node for its Key, and only signed datagrams count. Without it envelopes are opened unchecked.
	KeyOf  func(ctx context.Context, node string) ([]byte, error)
	Timing Timing       // default: DefaultTiming
	Logger hclog.Logger // default: none
}

// Prober exchanges probes with the region's other nodes. Its methods may be called by any goroutine.
type Prober struct {
	o        Options
	conn     net.PacketConn
	identity uint64
	boot     uint64
	counts   counts
	disks    diskReports
	names    resolver
	key      []byte // the local one; nil if it does not sign
	keys     keys
	repeats  clock.LogLimiter

	reportedSlack time.Duration // of Run
	toldShort     bool          // of Run
	own           []Candidacy   // Run's buffer for this node's groups
	encoded       []byte        // Run's buffer for a packet
	decoded       []Candidacy   // read's buffer for those of another node

	mu struct {
		sync.Mutex
		detector *Detector
		partial  partialPartition
		dead     map[string]bool // as it was logged
		warned   map[string]bool // that nothing was ever heard of it
	}
}

// warnAfter is how long a Prober runs before it logs the nodes it has never heard.
const warnAfter = 10 * time.Second

// Open listens. Nothing is sent before Run.
func Open(o Options) (*Prober, error) {
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	if o.Timing == (Timing{}) {
		o.Timing = DefaultTiming()
	}
	p := &Prober{o: o, conn: o.Conn, identity: Identity(o.Deployment, o.Region), boot: rand.Uint64()}
	p.names.resolve = o.Resolve
	if o.Resolve == nil {
		p.names.resolve = resolve
	}
	p.names.peers, p.keys.of = map[string]*address{}, map[string]*peerKey{}
	if o.Sign {
		p.key = newKey()
	}
	if p.conn == nil {
		conn, err := net.ListenPacket("udp", o.Listen)
		if err != nil {
			return nil, fmt.Errorf("listen for health probes from other nodes: %w", err)
		}
		p.conn = conn
	}
	p.mu.detector = NewDetector(o.Node, o.Timing)
	p.mu.dead, p.mu.warned = map[string]bool{}, map[string]bool{}
	return p, nil
}

// Close ends Run's reading, and releases the address. It may be called twice.
func (p *Prober) Close() error {
	if err := p.conn.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("close probes: %w", err)
	}
	return nil
}

// Run sends and reads probes until ctx ends, and closes the Prober.
func (p *Prober) Run(ctx context.Context) {
	defer p.keys.running.Wait()
	var running sync.WaitGroup
	defer running.Wait()
	defer p.names.running.Wait()
	defer p.Close()
	running.Go(func() { p.read(ctx) })
	began := time.Now()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for sequence := uint64(1); ; sequence++ {
		wait := clock.Next(p.pause())
		due := time.Now().Add(wait)
		timer.Reset(wait)
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		if p.o.Ticked != nil {
			p.o.Ticked(time.Since(due))
		}
		for _, shard := range p.tick(ctx, sequence, began) {
			p.counts.campaigns.Add(1)
			running.Go(func() { p.o.Campaign(shard) })
		}
		p.reportSlack()
	}
}

func (p *Prober) pause() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.detector.Pause()
}

// tick decides, tells the others how things stand, and returns the shards to campaign for.
func (p *Prober) tick(ctx context.Context, sequence uint64, began time.Time) []uint32 {
	peers, stalled := p.o.Peers(), p.o.Stalled()
	own := p.own[:0]
	if len(peers) > 0 { // else there is nobody to tell, and no other leader to lose
		own = p.o.Groups(own)
	}
	p.own = own
	names := lists.SortedKeys(peers)
	there := func(node string) bool { return peers[node] != "" }
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	d := p.mu.detector
	d.Forget(there)
	p.names.forget(there)
	p.keys.forget(there)
	at := map[string]netip.AddrPort{}
	campaign := d.Tick(now, own, stalled, rand.Float64())
	packet := Packet{
		Identity: p.identity, Boot: p.boot, Sequence: sequence, Stalled: stalled, Node: p.o.Node,
		Views: p.views(now, names), Groups: own,
	}
	for _, name := range names {
		if !d.Hears(now, name) {
			p.names.doubt(name)
		}
		packet.To = name
		p.encoded = packet.Append(p.encoded[:0])
		at[name] = p.names.of(ctx, now, name, peers[name])
		p.send(sign(p.key, p.encoded), at[name])
		p.report(now, name, now.Sub(began))
	}
	p.notePartialPartition(now, packet.Views)
	p.counts.late.Store(d.Late())
	p.sendDiskReport(sequence, at)
	p.disks.forget(now, there)
	return campaign
}

// views leaves out a node that seems dead only because its new key is not known yet. Nodes learn that key at different times, which would
// look like a partial partition. The caller holds p.mu.
func (p *Prober) views(now time.Time, nodes []string) []View {
	return slices.DeleteFunc(p.mu.detector.Views(now, nodes), func(v View) bool { return v.Dead && p.keys.awaits(now, v.Node) })
}

// send sends to one peer, if its address is known. What is lost on the way is not sent again.
func (p *Prober) send(raw []byte, at netip.AddrPort) {
	if !at.IsValid() {
		p.counts.unsent.Add(1)
		return
	}
	if _, err := p.conn.WriteTo(raw, net.UDPAddrFromAddrPort(at)); err != nil {
		p.counts.unsent.Add(1)
		return
	}
	p.counts.sent.Add(1)
}

// report logs what has changed with a peer.
func (p *Prober) report(now time.Time, node string, running time.Duration) {
	dead := p.mu.detector.Dead(now, node)
	switch {
	case dead && !p.mu.dead[node]:
		p.o.Logger.Warn("a node is not heard of any more", "node", node)
		if p.o.Lost != nil {
			p.o.Lost(node)
		}
	case !dead && p.mu.dead[node]:
		p.o.Logger.Info("a node is heard of again", "node", node)
	}
	p.mu.dead[node] = dead
	if running > warnAfter && !p.mu.warned[node] && !p.mu.detector.Known(node) {
		p.mu.warned[node] = true
		p.o.Logger.Warn("no probe of a node was ever heard: if it runs, datagrams to its Raft port or from it are blocked, "+
			"and its failover waits for Raft's heartbeat timeout", "node", node)
	}
}

// read receives datagrams until the connection is closed.
func (p *Prober) read(ctx context.Context) {
	buf := make([]byte, envelopeHeader+MaxPacket+1)
	for {
		n, _, err := p.conn.ReadFrom(buf)
		if errors.Is(err, net.ErrClosed) || ctx.Err() != nil {
			return
		}
		if err != nil {
			continue // such as a port that nothing listens at, which some systems tell the sender
		}
		switch err := p.take(ctx, buf[:n]); {
		case errors.Is(err, errUnsigned):
			p.counts.unsigned.Add(1)
		case errors.Is(err, ErrVersion):
			p.counts.versions.Add(1)
		case errors.Is(err, errStranger):
			p.counts.strangers.Add(1)
		case errors.Is(err, errMisdirected):
			p.counts.misdirected.Add(1)
		case err != nil:
			p.counts.broken.Add(1)
		}
	}
}

var (
	errStranger    = errors.New("a health probe packet was ignored: the sender is not a node of this region")
	errMisdirected = errors.New("a health probe packet was ignored: it is for another node")
)

// take handles a datagram of any kind.
func (p *Prober) take(ctx context.Context, raw []byte) error {
	raw, mac, err := parseSigned(raw)
	switch {
	case err != nil:
		return err
	case isDiskReport(raw):
		return p.receiveDiskReport(ctx, raw, mac)
	}
	return p.receive(ctx, raw, mac)
}

// receive handles a datagram that is a Packet.
func (p *Prober) receive(ctx context.Context, raw, mac []byte) error {
	packet, err := Decode(raw, p.decoded)
	if err != nil {
		return err
	}
	p.decoded = packet.Groups
	if packet.Identity == p.identity && packet.To != "" && packet.To != p.o.Node {
		if p.repeats.Due("") {
			p.o.Logger.Warn("refused a probe for another node: its sender has a stale address of that node", "from", packet.Node, "wants", packet.To)
		}
		return errMisdirected
	}
	if packet.Identity != p.identity || p.o.Peers()[packet.Node] == "" {
		return errStranger
	}
	if err := p.verify(ctx, packet.Node, raw, mac); err != nil {
		return err
	}
	p.counts.heard.Add(1)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.detector.Heard(time.Now(), packet)
	return nil
}

// Dead reports whether a node was heard once but has been silent for a while. A node that was never heard is unknown, not
// dead.
func (p *Prober) Dead(node string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.detector.Dead(time.Now(), node)
}

// Leader returns the other node that leads a shard and is alive, or ""; see Detector.Leader.
func (p *Prober) Leader(shard uint32) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.detector.Leader(time.Now(), shard)
}
