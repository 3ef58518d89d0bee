package shard

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// What stays in the region stands before the crdt encoding of an Advance, which begins with neither of these signs.
const (
	expirySign  = 0
	arrivedSign = 0xff
)

func (c *Advance) AppendBody(b []byte) []byte {
	if c.Arrived != 0 {
		b = appendVarint(append(b, arrivedSign), c.Arrived)
	}
	if e := c.Expiry; e != nil {
		b = wire.AppendList(appendVarint(append(b, expirySign), e.Horizon), e.Records, func(n uint64, b []byte) []byte { return appendUvarint(b, n) })
	}
	return c.AppendTo(b)
}

func (c *Advance) ReadBody(r *catalog.Reader) {
	arrived := readArrived(r)
	e := readExpiry(r)
	a, err := crdt.DecodeAdvance(r.Rest())
	if r.Check(err); err != nil {
		return
	}
	if e != nil && len(e.Records) > 0 && len(e.Records) != len(a.Ranges) {
		r.Fail("expired records of %d sources in an Advance of %d", len(e.Records), len(a.Ranges))
	}
	c.Advance, c.Expiry = *a, e
	c.Arrived = arrived
}

func readArrived(r *catalog.Reader) int64 {
	if len(r.B) == 0 || r.B[0] != arrivedSign {
		return 0
	}
	r.Byte()
	return readArrival(r)
}

func readExpiry(r *catalog.Reader) *crdt.Expiry {
	if len(r.B) == 0 || r.B[0] != expirySign {
		return nil
	}
	r.Byte()
	e := &crdt.Expiry{Horizon: r.Varint()}
	for n := r.Count(catalog.MaxSources); n > 0 && r.Err == nil; n-- {
		e.Records = append(e.Records, r.Uvarint())
	}
	return e
}

// DecodeHead is Decode for a command that the shard has applied, but leaves out the Deltas of an Advance.
func DecodeHead(command []byte) (Command, error) {
	if KindOf(command) == KindAdvance {
		return advanceHead(readerOf(command[commandHead:]))
	}
	return Decode(command)
}

func advanceHead(r *catalog.Reader) (Command, error) {
	arrived := readArrived(r)
	expiry := readExpiry(r)
	a, err := crdt.DecodeAdvanceHead(r.Rest())
	if err != nil {
		return nil, err
	}
	a.Expiry, a.Arrived = expiry, arrived
	return &Advance{*a}, nil
}

// ForPeers returns a command of the log as other regions get it. An Advance loses its Expiry and Arrived, because they have horizons
// and clocks of their own.
func ForPeers(command []byte) []byte {
	if KindOf(command) != KindAdvance {
		return command
	}
	r := readerOf(command[commandHead:])
	if arrived, expiry := readArrived(r), readExpiry(r); arrived == 0 && expiry == nil {
		return command
	}
	if command[1] == format.Newest { // it has a cutover, which stays
		return AdvanceCommand(r.Rest())
	}
	return append([]byte{byte(KindAdvance), rules[KindAdvance].format}, r.Rest()...)
}

// expiredInFlight reports whether the horizon has passed a slot that the Advance's worker took for open. The worker has neither counted those
// records as expired nor written them to a side output.
func expiredInFlight(g *Generation, c *Advance) bool {
	if c.Expiry == nil || c.Expiry.Horizon >= g.Horizon {
		return false
	}
	if g.Plan.TTL > 0 {
		return slices.ContainsFunc(c.Deltas, func(d crdt.Delta) bool { return g.passed(d) && rows.ExpiryOf(g.Plan, d.Slot) > c.Expiry.Horizon })
	}
	i, _ := slices.BinarySearchFunc(c.Deltas, c.Expiry.Horizon+1, func(d crdt.Delta, t int64) int { return cmp.Compare(d.Slot.Time, t) })
	return i < len(c.Deltas) && c.Deltas[i].Slot.Time <= g.Horizon
}

// countExpired counts the expired records of an Advance that has moved its sources.
func (a *applier) countExpired(g *Generation, c *Advance) {
	if c.Expiry == nil { // only the cells tell, and they know no sources
		for i := 0; i < len(c.Deltas) && c.Deltas[i].Slot.Time <= g.Horizon; i++ {
			a.res.Expired += records(c.Deltas[i].Cell)
		}
		g.Expired += a.res.Expired
		return
	}
	for i, n := range c.Expiry.Records {
		if n == 0 {
			continue
		}
		st, _ := g.SourceState(c.Ranges[i].Source)
		st.Expired += n
		a.putSource(g, st)
		a.res.Expired += n
		g.Expired += n
	}
}
