package probe

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// resolveEach is how often a name is resolved again, and resolveWithin is how long that may take.
	resolveEach   = 10 * time.Second
	resolveWithin = 5 * time.Second
	// resolveDoubted replaces resolveEach while a node does not hear this one: its address may have changed.
	resolveDoubted = time.Second
)

// resolver keeps the addresses of peers. A name server may be slow or silent, and a probe that waits for it comes too late: names are
// resolved beside the probes, which go to the last known address until another one is known.
type resolver struct {
	resolve func(ctx context.Context, name string) (netip.AddrPort, error)
	running sync.WaitGroup

	mu    sync.Mutex
	peers map[string]*address
}

// address is where a peer is.
type address struct {
	name     string
	at       netip.AddrPort // not valid before the first one is known
	resolved time.Time      // when the last lookup ended
	doubted  bool           // since then
	asked    bool           // it is being resolved
}

// of returns the address of a node whose name is given, and has the name resolved if that is due. It does not wait, and the lookup
// ends with ctx.
func (n *resolver) of(ctx context.Context, now time.Time, node, name string) netip.AddrPort {
	if at, err := netip.ParseAddrPort(name); err == nil {
		return at
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	a := n.peers[node]
	if a == nil {
		a = &address{}
		n.peers[node] = a
	}
	if !a.asked && (a.name != name || a.due(now)) {
		a.asked = true
		n.running.Go(func() { n.lookup(ctx, a, name) })
	}
	return a.at
}

func (a *address) due(now time.Time) bool {
	age := now.Sub(a.resolved)
	return age > resolveEach || a.doubted && age > resolveDoubted
}

// doubt has a node's name resolved again soon.
func (n *resolver) doubt(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if a := n.peers[node]; a != nil {
		a.doubted = true
	}
}

// lookup resolves a name for a peer.
func (n *resolver) lookup(ctx context.Context, a *address, name string) {
	ctx, cancel := context.WithTimeout(ctx, resolveWithin)
	defer cancel()
	at, err := n.resolve(ctx, name)
	n.mu.Lock()
	defer n.mu.Unlock()
	a.asked, a.name, a.resolved, a.doubted = false, name, time.Now(), false
	if err == nil {
		a.at = at
	}
}

// forget drops the nodes that keep does not name.
func (n *resolver) forget(keep func(node string) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for node := range n.peers {
		if !keep(node) {
			delete(n.peers, node)
		}
	}
}

// resolve asks the system for the address behind host:port, an IPv4 one if there is any.
func resolve(ctx context.Context, name string) (netip.AddrPort, error) {
	host, service, err := net.SplitHostPort(name)
	if err != nil {
		return netip.AddrPort{}, err
	}
	port, err := net.DefaultResolver.LookupPort(ctx, "udp", service)
	if err != nil {
		return netip.AddrPort{}, err
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return netip.AddrPort{}, err
	}
	best := found[0].Unmap()
	for _, ip := range found {
		if ip = ip.Unmap(); ip.Is4() && !best.Is4() {
			best = ip
		}
	}
	return netip.AddrPortFrom(best, uint16(port)), nil
}
