// Package network links the processes of a test, and breaks the link between any two of them.
//
// In a simulation its mode is Memory, and no socket is made. For real processes it has two modes. With Namespaces each host has a network namespace, and this process routes their IP packets, so the
// kernel's own TCP meets each fault. With Proxies everything stays on 127.0.0.1, which needs no right and works off Linux. A
// proxy ends TCP on both sides, so it can only imitate what lost packets do:
//
//   - A dial succeeds at once, and the connection then hangs or is reset. It never times out and is never refused.
//   - The kernel answers TCP keepalives, so only the program's own pings find a silent connection.
//   - Where one direction drops, the other keeps flowing. Real TCP soon stalls there for want of acknowledgements.
//   - What a process sends is taken for the clients' if it closes its socket before the proxy has seen who owns it.
package network

import (
	"errors"
	"fmt"
	"os/exec"
	"sync"

	"github.com/watershed-db/watershed/jepsen/child"
)

// Mode is how a network carries traffic.
type Mode string

// The modes.
const (
	Namespaces Mode = "network namespaces"
	Proxies    Mode = "proxies on loopback"
	Memory     Mode = "simulated"
)

// Clients is the host that the calling process is.
const Clients = "clients"

// A carrier is what differs between the modes. Network makes one call of it at a time.
type carrier interface {
	addHost(name string) error
	addServer(name, target string) (public string, err error)
	port(host string) (public, listen string, err error)
	start(host string, cmd *exec.Cmd) (*child.Process, error)
	// hang silences the TCP connections that i covers now.
	hang(i *Impairment)
}

// Network is a set of hosts and the links between them. It is safe for concurrent use.
type Network struct {
	mode  Mode
	life  *lifetime
	links *links

	mu      sync.Mutex
	carrier carrier
	names   map[string]bool
}

// New returns a network whose only host is Clients. The seed decides the random part of each fault.
//
// Namespaces needs Linux, /dev/net/tun, and a caller that has CAP_NET_ADMIN and CAP_SYS_ADMIN in a network namespace with no
// route and no interface up but loopback. It brings loopback up there even if it fails later, so that Proxies can take over.
func New(mode Mode, seed uint64) (*Network, error) {
	life := newLifetime()
	n := &Network{mode: mode, life: life, links: newLinks(life, seed), names: map[string]bool{Clients: true}}
	var err error
	switch mode {
	case Namespaces:
		n.carrier, err = newNamespaces(life, n.links)
	case Proxies:
		n.carrier = newProxies(life, n.links)
	case Memory:
		n.carrier = useMemory(n.links)
	default:
		err = errors.New("no such mode")
	}
	if err != nil {
		n.Close()
		return nil, fmt.Errorf("%s: %w", mode, err)
	}
	return n, nil
}

// Mode returns how the network carries traffic.
func (n *Network) Mode() Mode { return n.mode }

// Close releases every socket, device and goroutine. The hosts' processes are the caller's to stop.
func (n *Network) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.life.end()
}

// AddHost adds a host that runs processes.
func (n *Network) AddHost(name string) (*Host, error) {
	if err := n.add(name, func() error { return n.carrier.addHost(name) }); err != nil {
		return nil, err
	}
	return &Host{network: n, name: name}, nil
}

// AddServer makes a host of a TCP server that listens on 127.0.0.1 beside the caller, or will. It returns the address at which
// every host reaches the server. Connections that the server dials count as those of Clients.
func (n *Network) AddServer(name, target string) (public string, err error) {
	err = n.add(name, func() error {
		public, err = n.carrier.addServer(name, target)
		return err
	})
	return public, err
}

// AddServerPort is AddServer for another port of a server.
func (n *Network) AddServerPort(name, target string) (public string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.carrier.addServer(name, target)
}

func (n *Network) add(name string, add func() error) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.names[name] {
		return fmt.Errorf("the network has a host %q already", name)
	}
	if err := add(); err != nil {
		return fmt.Errorf("add host %q: %w", name, err)
	}
	n.names[name] = true
	return nil
}

// Impair applies l to everything that a host of from sends to another host of to, also if the host is added later.
//
// Impairments compose: delays add up, each loses its own share, and Drop goes before Reset.
func (n *Network) Impair(from, to []string, l Link) *Impairment {
	i := n.links.impair(from, to, l)
	if l.Hang {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.carrier.hang(i)
	}
	return i
}

// Host is a machine of the network.
type Host struct {
	network *Network
	name    string
}

// Port reserves a TCP and UDP port. Every host reaches it at public, once a process of this host listens on listen.
func (h *Host) Port() (public, listen string, err error) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	return h.network.carrier.port(h.name)
}

// Start starts a process on the host. The children of that process belong to the host too.
func (h *Host) Start(cmd *exec.Cmd) (*child.Process, error) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	return h.network.carrier.start(h.name, cmd)
}
