package network

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"os/exec"
	"sync"

	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

// proxies is the carrier whose public addresses are proxies on 127.0.0.1. All hosts dial the same address, so a proxy finds the
// sender by the process that owns the socket.
type proxies struct {
	life    *lifetime
	links   *links
	streams *streams

	mu    sync.Mutex
	hosts map[int]string // by the id of each running process that start has started
}

func newProxies(life *lifetime, links *links) *proxies {
	return &proxies{life: life, links: links, streams: newStreams(life, links), hosts: map[int]string{}}
}

func (p *proxies) addHost(string) error { return nil }

func (p *proxies) hang(i *Impairment) { p.streams.hang(i) }

func (p *proxies) addServer(name, target string) (string, error) {
	public, err := reserve()
	if err != nil {
		return "", err
	}
	_, err = p.streams.listen(public, target, func(peer netip.AddrPort) direction {
		return direction{p.sender("tcp", peer, public), name}
	})
	return public.String(), err
}

func (p *proxies) port(host string) (string, string, error) {
	listen, err := reserve()
	if err != nil {
		return "", "", err
	}
	public, err := p.addServer(host, listen.String())
	if err != nil {
		return "", "", err
	}
	at := netip.MustParseAddrPort(public)
	conn, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(at))
	if err != nil {
		return "", "", err
	}
	relayDatagrams(p.life, p.links, conn, listen, func(peer netip.AddrPort) direction {
		return direction{p.sender("udp", peer, at), host}
	})
	return public, listen.String(), nil
}

func (p *proxies) start(host string, cmd *exec.Cmd) (*child.Process, error) {
	p.mu.Lock() // sender waits, since the process may dial before its id is known
	defer p.mu.Unlock()
	process, err := child.Start(cmd)
	if err != nil {
		return nil, err
	}
	pid := cmd.Process.Pid
	p.hosts[pid] = host
	p.life.wg.Go(func() {
		select {
		case <-process.Done():
		case <-p.life.ctx.Done():
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.hosts, pid)
	})
	return process, nil
}

// sender returns the host that owns the socket which sends from peer to public.
func (p *proxies) sender(protocol string, peer, public netip.AddrPort) string {
	p.mu.Lock()
	hosts := maps.Clone(p.hosts)
	p.mu.Unlock()
	if len(hosts) == 0 {
		return Clients
	}
	return cmp.Or(owner(protocol, peer, public, hosts), Clients)
}

// hostOf returns the host of a process or of its nearest ancestor that has one, or "".
func hostOf(pid int, hosts map[int]string, parent func(pid int) int) string {
	for ; pid > 1; pid = parent(pid) {
		if host, ok := hosts[pid]; ok {
			return host
		}
	}
	return ""
}

func reserve() (netip.AddrPort, error) {
	p, err := port.Reserve()
	if err != nil {
		return netip.AddrPort{}, err
	}
	return netip.ParseAddrPort(port.Address(p))
}
