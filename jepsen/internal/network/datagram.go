package network

import (
	"errors"
	"net"
	"net/netip"
	"slices"
)

const (
	maxDatagram = 64 << 10
	// maxSenders is how many senders a relay remembers. One more replaces the oldest, whose answers are then lost.
	maxSenders = 64
)

// A sender is a socket that has sent to a relay.
type sender struct {
	at       netip.AddrPort
	sends    direction
	public   *net.UDPConn
	upstream *net.UDPConn // one for each sender, so that answers find their way back
	release  func()
}

// Write sends an answer from the public address.
func (s *sender) Write(p []byte) (int, error) { return s.public.WriteToUDPAddrPort(p, s.at) }

// relayDatagrams relays what arrives at public to target, and the answers back. sends tells between which hosts a sender's
// datagrams travel.
func relayDatagrams(life *lifetime, links *links, public *net.UDPConn, target netip.AddrPort, sends func(netip.AddrPort) direction) {
	life.own(public)
	life.wg.Go(func() {
		var senders []*sender
		buf := make([]byte, maxDatagram)
		for life.ctx.Err() == nil {
			n, from, err := public.ReadFromUDPAddrPort(buf)
			if err != nil {
				continue
			}
			at := slices.IndexFunc(senders, func(s *sender) bool { return s.at == from })
			if at < 0 {
				upstream, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(target))
				if err != nil {
					continue
				}
				if len(senders) == maxSenders {
					senders[0].release()
					senders = senders[1:]
				}
				s := &sender{at: from, sends: sends(from), public: public, upstream: upstream, release: life.own(upstream)}
				life.wg.Go(func() { s.relayAnswers(links) })
				at, senders = len(senders), append(senders, s)
			}
			links.send(senders[at].sends, buf[:n], senders[at].upstream)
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
