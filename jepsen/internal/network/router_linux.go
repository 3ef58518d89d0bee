package network

import (
	"io"
	"net/netip"
	"sync"
)

// mtu is that of jumbo frames. Larger packets would cost less, but one would block a slow link for seconds.
const mtu = 9000

// A router carries IPv4 packets between the devices of hosts.
type router struct {
	life  *lifetime
	links *links

	mu      sync.Mutex
	devices map[netip.Addr]*device
	named   map[string]*device // by host
	// redirected are the devices of the TCP connections that have reached another host than the one that was meant, by caller and callee.
	redirected map[[2]netip.AddrPort]*device
	// flows are the TCP connections. One that ends unseen stays until its ports are used again.
	flows  map[flowKey]*flow
	tapped map[[2]netip.AddrPort]*tapped // by sender and receiver
}

type device struct {
	host string
	io.Writer
	address netip.Addr
}

// A flowKey is the two ends of a connection, the lesser first.
type flowKey struct{ a, b netip.AddrPort }

type flow struct {
	between  direction
	hung     *Impairment
	finished string // the host that has sent a FIN
}

func newRouter(life *lifetime, links *links) *router {
	return &router{
		life: life, links: links, devices: map[netip.Addr]*device{}, named: map[string]*device{}, redirected: map[[2]netip.AddrPort]*device{},
		flows: map[flowKey]*flow{}, tapped: map[[2]netip.AddrPort]*tapped{},
	}
}

// attach routes what a host's device sends, and what is sent to its address.
func (r *router) attach(host string, address netip.Addr, file io.ReadWriteCloser) {
	from := &device{host, file, address}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.devices[address], r.named[host] = from, from
	r.life.own(file)
	r.life.wg.Go(func() {
		buf := make([]byte, mtu)
		for {
			n, err := file.Read(buf)
			if err != nil {
				return
			}
			r.route(from, buf[:n])
		}
	})
}

func (r *router) route(from *device, p packet) {
	if !p.isIPv4() {
		return
	}
	from = translateAnswer(from, p)
	to := r.admit(from, p)
	if to == nil || !r.links.send(direction{from.host, to.host}, p, to.Writer) || !p.isTCP() {
		return
	}
	if p.flags()&rst != 0 {
		_, _ = to.Write(p) // never answer a reset with a reset
		return
	}
	r.mu.Lock()
	delete(r.flows, keyOf(p))
	r.mu.Unlock()
	back, onward := p.resets()
	_, _ = from.Write(back)
	_, _ = to.Write(onward)
}

// admit returns the device that p is for, or nil if there is none or p's connection hangs.
func (r *router) admit(from *device, p packet) *device {
	r.mu.Lock()
	defer r.mu.Unlock()
	to := r.receiverLocked(from, p)
	if to == nil || !p.isTCP() {
		return to
	}
	r.watchLocked(direction{from.host, to.host}, p)
	key, flags := keyOf(p), p.flags()
	switch f := r.flows[key]; {
	case flags&(syn|ack) == syn:
		delete(r.flows, key)
	case f == nil:
		if flags&syn != 0 {
			r.flows[key] = &flow{between: direction{from.host, to.host}}
		}
	case f.hung != nil:
		f.hung.hits.Add(1)
		return nil
	case flags&rst != 0, flags&fin != 0 && f.finished == to.host:
		delete(r.flows, key)
	case flags&fin != 0:
		f.finished = from.host
	}
	return to
}

func (r *router) hang(i *Impairment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range r.flows {
		if i.joins(f.between) {
			f.hung = i
		}
	}
}

func keyOf(p packet) flowKey {
	a, b := p.ends()
	if b.Compare(a) < 0 {
		a, b = b, a
	}
	return flowKey{a, b}
}
