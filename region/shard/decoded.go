package shard

import (
	"bytes"
	"sync"
)

const (
	// keptDecoded is how many decoded Advances a Machine keeps.
	keptDecoded = 8
	// maxDecoded bounds the encoding of each. In a larger one, decoding is a small part of the work.
	maxDecoded = 8 << 10
)

// decodedAdvances keeps the latest results of Decode. A leader needs each Advance when it is proposed, when it is applied, and for
// each region that pulls it. It is safe for concurrent use.
type decodedAdvances struct {
	mu   sync.Mutex
	ring [keptDecoded]struct {
		raw     []byte
		advance *Advance
	}
	newest int
}

func (d *decodedAdvances) add(raw []byte, x *Advance) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.newest = (d.newest + 1) % keptDecoded
	d.ring[d.newest].raw, d.ring[d.newest].advance = raw, x
}

// find returns the Advance that has exactly this encoding, or nil.
func (d *decodedAdvances) find(raw []byte) *Advance {
	d.mu.Lock()
	defer d.mu.Unlock()
	for age := range keptDecoded {
		if kept := &d.ring[(d.newest+keptDecoded-age)%keptDecoded]; bytes.Equal(kept.raw, raw) {
			return kept.advance
		}
	}
	return nil
}

// findOr returns the kept Advance with an encoding, or else what decode makes of it.
func (d *decodedAdvances) findOr(decode func([]byte) (Command, error), raw []byte) (Command, error) {
	if x := d.find(raw); x != nil {
		return x, nil
	}
	return decode(raw)
}

// Decode is the function Decode for a command that is on its way through this shard. Later calls and Apply may use the same result, so
// neither it nor raw may ever be changed.
func (m *Machine) Decode(raw []byte) (Command, error) {
	if x := m.decoded.find(raw); x != nil {
		return x, nil
	}
	c, err := Decode(raw)
	if x, ok := c.(*Advance); ok && len(raw) <= maxDecoded {
		m.decoded.add(raw, x)
	}
	return c, err
}

// DecodeHead is like the function DecodeHead, but may return a result of Machine.Decode.
func (m *Machine) DecodeHead(raw []byte) (Command, error) { return m.decoded.findOr(DecodeHead, raw) }
