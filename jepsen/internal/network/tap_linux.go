package network

import (
	"bytes"
	"encoding/binary"
	"net/netip"
)

// tapped puts the segments of one direction of a connection in order.
type tapped struct {
	see   func([]byte)
	next  uint32            // the sequence number of the first byte that was not seen
	early map[uint32][]byte // a device's queue may drop a segment before the router has it
}

// watchLocked shows a TCP segment to the tap.
func (r *router) watchLocked(d direction, p packet) {
	from, to := p.ends()
	key, tcp := [2]netip.AddrPort{from, to}, p.payload()
	sequence := binary.BigEndian.Uint32(tcp[4:])
	if p.flags()&syn != 0 {
		if see := r.links.watcher(d); see != nil {
			r.tapped[key] = &tapped{see: see, next: sequence + 1, early: map[uint32][]byte{}}
		}
	} else if t := r.tapped[key]; t != nil {
		t.add(sequence, tcp[min(int(tcp[12]>>4)*4, len(tcp)):])
	}
}

func (t *tapped) add(sequence uint32, data []byte) {
	if len(data) > len(t.early[sequence]) {
		t.early[sequence] = bytes.Clone(data)
	}
	for moved := true; moved; {
		moved = false
		for at, segment := range t.early {
			seen := int(int32(t.next - at))
			if seen < 0 {
				continue
			}
			delete(t.early, at)
			if seen < len(segment) {
				t.see(segment[seen:])
				t.next = at + uint32(len(segment))
				moved = true
			}
		}
	}
}
