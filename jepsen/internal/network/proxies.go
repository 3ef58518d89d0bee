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
	// listeners are the hosts by the addresses that they listen on. A socket that is bound to one outlives its process in the
	// memory of a relay, so its host must be right even if that process has just been killed.
	listeners map[netip.AddrPort]string
	ports     ports[string]
}

func newProxies(life *lifetime, links *links) *proxies {
	return &proxies{
		life: life, links: links, streams: newStreams(life, links), hosts: map[int]string{}, listeners: map[netip.AddrPort]string{},
		ports: ports[string]{},
	}
}

func (p *proxies) addHost(string) error { return nil }

func (p *proxies) hang(i *Impairment) { p.streams.hang(i) }

func (p *proxies) addServer(name, target string) (string, error) {
	public, err := p.proxyTCP(name, target)
	return public.String(), err
}

func (p *proxies) proxyTCP(host, target string) (public netip.AddrPort, err error) {
	if public, err = reserve(); err != nil {
		return public, err
	}
	l, err := net.Listen("tcp4", public.String())
	if err != nil {
		return public, err
	}
	p.streams.serve(l, func(peer netip.AddrPort) (string, direction) {
		return p.route(direction{p.sender("tcp", peer, public), host}, target)
	})
	return public, nil
}

// route returns where a new connection or a datagram for a target really goes.
func (p *proxies) route(meant direction, target string) (string, direction) {
	d := p.links.current.Load().redirect(meant)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.ports.counterpart(meant.to, target, d.to), d
}

func (p *proxies) port(host string) (string, string, error) {
	listen, err := reserve()
	if err != nil {
		return "", "", err
	}
	public, err := p.proxyTCP(host, listen.String())
	if err != nil {
		return "", "", err
	}
	conn, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(public))
	if err != nil {
		return "", "", err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listeners[listen] = host
	p.ports[host] = append(p.ports[host], listen.String())
	sends := func(peer netip.AddrPort) direction { return direction{p.sender("udp", peer, public), host} }
	relayDatagrams(p.life, p.links, conn, sends, func(meant direction) (string, direction) { return p.route(meant, listen.String()) })
	return public.String(), listen.String(), nil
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
	host, hosts := p.listeners[peer], maps.Clone(p.hosts)
	p.mu.Unlock()
	if host == "" && len(hosts) > 0 {
		host = owner(protocol, peer, public, hosts)
	}
	return cmp.Or(host, Clients)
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
