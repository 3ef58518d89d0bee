package network

import (
	"io"
	"net/netip"
	"testing"
)

var endA, endB = netip.MustParseAddrPort("10.77.0.2:40000"), netip.MustParseAddrPort("10.77.0.3:7000")

// connected returns a router that has seen a connect to b.
func connected(t *testing.T) (r *router, a, b *device) {
	life := newLifetime()
	t.Cleanup(life.end)
	r, a, b = newRouter(life, newLinks(life, 1)), &device{"a", io.Discard, endA.Addr()}, &device{"b", io.Discard, endB.Addr()}
	r.devices[endA.Addr()], r.devices[endB.Addr()] = a, b
	r.route(a, segment(endA, endB, 0, 0, syn))
	r.route(b, segment(endB, endA, 0, 1, syn|ack))
	return r, a, b
}

func TestASoundLinkAllocatesNothing(t *testing.T) {
	r, a, _ := connected(t)
	r.links.impair([]string{"b"}, []string{"a"}, Link{Drop: true})
	p := segment(endA, endB, 1, 1, ack)
	if n := testing.AllocsPerRun(100, func() { r.route(a, p) }); n != 0 {
		t.Errorf("%v allocations for each packet", n)
	}
}

func TestTheRouterForgetsAConnectionThatBothEndsHaveClosed(t *testing.T) {
	r, a, b := connected(t)
	r.route(a, segment(endA, endB, 1, 1, fin|ack))
	r.route(a, segment(endA, endB, 1, 1, fin|ack))
	if len(r.flows) != 1 {
		t.Error("a half-closed connection is forgotten")
	}
	r.route(b, segment(endB, endA, 1, 2, fin|ack))
	if len(r.flows) != 0 {
		t.Error("a closed connection is kept")
	}
}

func TestANewConnectionOnThePortsOfAHungOneWorks(t *testing.T) {
	r, a, _ := connected(t)
	r.hang(r.links.impair([]string{"b"}, []string{"a"}, Link{Hang: true}))
	data := segment(endA, endB, 1, 1, ack)
	if r.admit(a, data) != nil {
		t.Error("a packet of the hung connection passes")
	}
	if r.admit(a, segment(endA, endB, 0, 0, syn)) == nil || r.admit(a, data) == nil {
		t.Error("the new connection hangs")
	}
}
