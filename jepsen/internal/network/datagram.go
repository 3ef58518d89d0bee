package network

import (
	"errors"
	"net"
	"net/netip"

	"github.com/watershed-db/watershed/internal/lists"
)

const (
	maxDatagram = 64 << 10
	// maxSenders is how many senders a relay remembers. One more replaces the oldest, whose answers are then lost.
	maxSenders = 64
)

// A sender is a socket that has sent to a relay, with the target of its datagrams.
type sender struct {
	at       netip.AddrPort
	meant    direction // by the address that it sends to
	sends    direction
	public   *net.UDPConn
	upstream net.Conn // one for each sender, so that answers find their way back
	release  func()
}

// Write sends an answer from the public address.
func (s *sender) Write(p []byte) (int, error) { return s.public.WriteToUDPAddrPort(p, s.at) }

// relayDatagrams relays what arrives at public, and the answers back. means tells between which hosts a sender's datagrams are meant
// to travel, and route where the next one goes.
func relayDatagrams(life *lifetime, links *links, public *net.UDPConn, means func(netip.AddrPort) direction, route func(meant direction) (string, direction)) {
	life.own(public)
	life.wg.Go(func() {
		var senders []*sender
		buf := make([]byte, maxDatagram)
		for life.ctx.Err() == nil {
			n, from, err := public.ReadFromUDPAddrPort(buf)
			if err != nil {
				continue
			}
			var meant direction
			if known, ok := lists.Find(senders, func(s *sender) bool { return s.at == from }); ok {
				meant = known.meant
			} else {
				meant = means(from)
			}
			target, sends := route(meant)
			s, ok := lists.Find(senders, func(s *sender) bool { return s.at == from && s.sends == sends })
			if !ok {
				upstream, err := net.Dial("udp4", target)
				if err != nil {
					continue
				}
				if len(senders) == maxSenders {
					senders[0].release()
					senders = senders[1:]
				}
				s = &sender{at: from, meant: meant, sends: sends, public: public, upstream: upstream, release: life.own(upstream)}
				life.wg.Go(func() { s.relayAnswers(links) })
				senders = append(senders, s)
			}
			links.send(s.sends, buf[:n], s.upstream)
		}
	})
}

func (s *sender) relayAnswers(links *links) {
	buf := make([]byte, maxDatagram)
	for {
		n, err := s.upstream.Read(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil { // any other error says that the target is not listening now
			links.send(s.sends.reverse(), buf[:n], s)
		}
	}
}
