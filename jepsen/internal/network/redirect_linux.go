package network

import (
	"bytes"
	"cmp"
	"net/netip"
)

// The router plays Link.LeadsTo by translating addresses. It works with packets as the caller sees them, and translates them at the
// device of the host that they really reach. That host sees an alias of the caller, which also names the host that was meant: so its answers
// pass the router even if it is the caller itself, and need no state.

// aliasOf returns the alias. Hosts differ only in the last byte of their addresses, and their third one is 0.
func aliasOf(caller, meant netip.Addr) netip.Addr {
	a := caller.As4()
	a[2] = meant.As4()[3]
	return netip.AddrFrom4(a)
}

// parseAlias is the reverse of aliasOf. ok is false for the address of a host.
func parseAlias(alias netip.Addr) (caller, meant netip.Addr, ok bool) {
	a := alias.As4()
	return netip.AddrFrom4([4]byte{a[0], a[1], 0, a[3]}), netip.AddrFrom4([4]byte{a[0], a[1], 0, a[2]}), a[2] != 0
}

// standIn writes packets that are meant for another host to a device.
type standIn struct{ *device }

func (s standIn) Write(b []byte) (int, error) {
	p := packet(bytes.Clone(b))
	p.readdress(aliasOf(p.source(), p.destination()), s.address)
	return s.device.Write(p)
}

func (d *device) asStandIn() *device { return &device{host: d.host, Writer: standIn{d}} }

// translateAnswer makes a packet for an alias one from the host that was meant, and returns its sender as the caller sees it.
func translateAnswer(from *device, p packet) *device {
	caller, meant, ok := parseAlias(p.destination())
	if !ok {
		return from
	}
	p.readdress(meant, caller)
	return from.asStandIn()
}

// receiverLocked returns the device that p reaches, or nil.
func (r *router) receiverLocked(from *device, p packet) *device {
	meant := r.devices[p.destination()]
	if _, answers := from.Writer.(standIn); meant == nil || answers {
		return meant
	}
	if p.isTCP() && p.flags()&(syn|ack) != syn {
		return cmp.Or(r.redirected[endsOf(p)], meant)
	}
	to := meant
	if d := r.links.current.Load().redirect(direction{from.host, meant.host}); d.to != meant.host {
		to = r.named[d.to].asStandIn()
	}
	if p.isTCP() {
		delete(r.redirected, endsOf(p))
		if to != meant {
			r.redirected[endsOf(p)] = to
		}
	}
	return to
}

func endsOf(p packet) [2]netip.AddrPort {
	from, to := p.ends()
	return [2]netip.AddrPort{from, to}
}
