package network

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// The sizes of headers without options.
const ipHeader, tcpHeader, udpHeader = 20, 20, 8

// The flags of a TCP segment.
const fin, syn, rst, ack = 0x01, 0x02, 0x04, 0x10

// A packet is an IP packet (RFC 791), which may hold a TCP segment (RFC 9293).
type packet []byte

func (p packet) isIPv4() bool            { return len(p) >= ipHeader && p[0]>>4 == 4 }
func (p packet) source() netip.Addr      { return netip.AddrFrom4([4]byte(p[12:16])) }
func (p packet) destination() netip.Addr { return netip.AddrFrom4([4]byte(p[16:20])) }
func (p packet) payload() []byte         { return p[min(int(p[0]&0x0f)*4, len(p)):] }

func (p packet) isTCP() bool { return p[9] == unix.IPPROTO_TCP && len(p.payload()) >= tcpHeader }
func (p packet) flags() byte { return p.payload()[13] }

func (p packet) ends() (from, to netip.AddrPort) {
	return netip.AddrPortFrom(p.source(), binary.BigEndian.Uint16(p.payload())),
		netip.AddrPortFrom(p.destination(), binary.BigEndian.Uint16(p.payload()[2:]))
}

// readdress replaces p's addresses, and adjusts the checksums that cover them (RFC 1624).
func (p packet) readdress(source, destination netip.Addr) {
	const fragmentOffset = 0x1fff
	addresses := slices.Concat(source.AsSlice(), destination.AsSlice())
	adjust := func(field []byte) {
		old := uint32(^binary.BigEndian.Uint16(field)) + uint32(checksum(0, p[12:20]))
		binary.BigEndian.PutUint16(field, cmp.Or(checksum(old, addresses), 0xffff)) // to UDP, 0 means none
	}
	adjust(p[10:])
	switch first := binary.BigEndian.Uint16(p[6:])&fragmentOffset == 0; {
	case first && p.isTCP():
		adjust(p.payload()[16:])
	case first && p[9] == unix.IPPROTO_UDP && len(p.payload()) >= udpHeader:
		adjust(p.payload()[6:])
	}
	copy(p[12:], addresses)
}

// resets returns the segments that end p's connection at its sender and at its receiver. Each bears the sequence number that its
// end expects next, or acknowledges its SYN, since a kernel ignores any other.
func (p packet) resets() (back, onward packet) {
	from, to := p.ends()
	sequence, acknowledged := binary.BigEndian.Uint32(p.payload()[4:]), binary.BigEndian.Uint32(p.payload()[8:])
	return segment(to, from, acknowledged, sequence+1, rst|ack), segment(from, to, sequence, acknowledged, rst|ack)
}

// segment returns a TCP segment without data.
func segment(from, to netip.AddrPort, sequence, acknowledged uint32, flags byte) packet {
	p := make(packet, ipHeader+tcpHeader)
	p[0], p[3], p[8], p[9] = 4<<4|ipHeader/4, ipHeader+tcpHeader, 64, unix.IPPROTO_TCP
	copy(p[12:], from.Addr().AsSlice())
	copy(p[16:], to.Addr().AsSlice())
	binary.BigEndian.PutUint16(p[10:], checksum(0, p[:ipHeader]))
	tcp := p.payload()
	binary.BigEndian.PutUint16(tcp, from.Port())
	binary.BigEndian.PutUint16(tcp[2:], to.Port())
	binary.BigEndian.PutUint32(tcp[4:], sequence)
	binary.BigEndian.PutUint32(tcp[8:], acknowledged)
	tcp[12], tcp[13] = tcpHeader/4<<4, flags
	// TCP's sum also covers the protocol, the length and the two addresses, which stand right before the segment.
	binary.BigEndian.PutUint16(tcp[16:], checksum(unix.IPPROTO_TCP+tcpHeader, p[12:]))
	return p
}

// checksum returns the Internet checksum (RFC 1071) of sum and an even number of bytes.
func checksum(sum uint32, b []byte) uint16 {
	for ; len(b) > 0; b = b[2:] {
		sum += uint32(binary.BigEndian.Uint16(b))
	}
	for sum>>16 != 0 {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
