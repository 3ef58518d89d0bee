package probe

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"
)

// Candidacy is the election state of one Raft group on one node.
type Candidacy struct {
	Shard     uint32
	Term      uint64 // the term the node is at
	LastTerm  uint64 // of the last entry of its log
	LastIndex uint64
	Voters    int    // of the group
	Votes     bool   // the node is a voter of the group
	Follows   bool   // the node may ask for votes: it does not lead; not in packets
	Leads     bool   // the node believes that it leads
	Asks      bool   // the node waits for votes at Term, and may still get them
	Leader    string // the member that leads, as far as the node knows
	Lost      bool   // the leader that the node knows, if any, does not serve: what Tick finds
}

// View is what a node has seen of another one that it has heard at some time. A node also lists itself.
type View struct {
	Node string
	Dead bool
}

// Packet is what a node tells the others. Its wire format, version 1: numbers are varints but for the fixed ones, which
// are big-endian; a name is one byte of length and as many bytes.
//
//	4 bytes   "WSPB"
//	1         version
//	8         identity of deployment and region
//	8         boot: differs from start to start
//	varint    sequence: rises while the node runs
//	1         1 where the node's disk has stalled, else 0
//	name      of the sender
//	varint    number of views; each a name and one byte, 1 for dead. The last may be the addressee, with a zero byte before
//	          its name
//	varint    number of candidacies; each shard, term, last term, last index, voters, flags, leader: 0 for none, 1 for the
//	          sender, else 2 + the place among the views. A sender that is named and does not lead asks for votes
//	4         CRC-32C of the above
type Packet struct {
	Identity uint64
	Boot     uint64
	Sequence uint64
	Stalled  bool
	Node     string
	To       string // the node that it is for; "" where the views have no room for it
	Views    []View
	Groups   []Candidacy
}

const (
	magic = "WSPB"
	// addressee begins the view that is Packet.To.
	addressee = "\x00"
	// Version is the format version of packets.
	Version = 1

	// MaxNodes and MaxGroups bound what a packet may name; MaxName bounds the bytes of a node's name.
	MaxNodes  = 256 // as many as a region can grow to
	MaxGroups = 1024
	MaxName   = 128
	// MaxPacket is more than the longest packet that Append makes from sane numbers, and less than a datagram holds.
	MaxPacket = 60 << 10
)

const (
	flagVotes = 1 << iota
	flagLeads
	flagLost
	flagsAll = flagVotes | flagLeads | flagLost
)

var (
	// ErrPacket says that the bytes are not a packet.
	ErrPacket = errors.New("malformed health probe packet")
	// ErrVersion says that a packet is of a version that this build does not read.
	ErrVersion = errors.New("another node sent a health probe packet of an unsupported version")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Identity distinguishes the probes of one region from those of others.
func Identity(deployment, region string) uint64 {
	return xxh3.HashString(fmt.Sprintf("%d %s %s", len(deployment), deployment, region))
}

// Append appends the packet's bytes. It leaves out a leader that is not among the views.
func (p *Packet) Append(dst []byte) []byte {
	start := len(dst)
	dst = append(append(dst, magic...), Version)
	dst = binary.BigEndian.AppendUint64(dst, p.Identity)
	dst = binary.BigEndian.AppendUint64(dst, p.Boot)
	dst = binary.AppendUvarint(dst, p.Sequence)
	dst = append(dst, asByte(p.Stalled))
	dst = appendName(dst, p.Node)
	addressed := p.To != "" && len(p.To) < MaxName && len(p.Views) < MaxNodes
	dst = binary.AppendUvarint(dst, uint64(len(p.Views))+uint64(asByte(addressed)))
	for _, v := range p.Views {
		dst = append(appendName(dst, v.Node), asByte(v.Dead))
	}
	if addressed {
		dst = append(appendName(dst, addressee+p.To), 0)
	}
	dst = binary.AppendUvarint(dst, uint64(len(p.Groups)))
	for i := range p.Groups {
		g := &p.Groups[i]
		for _, n := range [...]uint64{uint64(g.Shard), g.Term, g.LastTerm, g.LastIndex, uint64(g.Voters)} {
			dst = binary.AppendUvarint(dst, n)
		}
		dst = append(dst, asByte(g.Votes)*flagVotes|asByte(g.Leads)*flagLeads|asByte(g.Lost)*flagLost)
		leader := g.Leader
		if g.Asks {
			leader = p.Node
		}
		dst = binary.AppendUvarint(dst, p.place(leader))
	}
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

func (p *Packet) place(leader string) uint64 {
	switch leader {
	case "":
		return 0
	case p.Node:
		return 1
	}
	for i, v := range p.Views {
		if v.Node == leader {
			return uint64(i) + 2
		}
	}
	return 0
}

func asByte(b bool) byte {
	if b {
		return 1
	}
	return 0
}

func appendName(dst []byte, name string) []byte {
	return append(append(dst, byte(len(name))), name...)
}

// Decode reads a whole datagram. Its errors are ErrPacket and ErrVersion, which says both versions.
// The packet's Groups reuse the memory of buffer, which may be nil.
func Decode(raw []byte, buffer []Candidacy) (Packet, error) {
	const fixed = len(magic) + 1
	if len(raw) < fixed+4 || len(raw) > MaxPacket || string(raw[:len(magic)]) != magic {
		return Packet{}, ErrPacket
	}
	if v := raw[len(magic)]; v != Version {
		return Packet{}, fmt.Errorf("%w: the health probe has version %d, and this build supports %d. The packet is ignored; check that all nodes run the same version of watershed", ErrVersion, v, Version)
	}
	body, sum := raw[:len(raw)-4], binary.BigEndian.Uint32(raw[len(raw)-4:])
	if crc32.Checksum(body, castagnoli) != sum {
		return Packet{}, fmt.Errorf("%w: checksum", ErrPacket)
	}
	d := decoder{rest: body[fixed:]}
	p := Packet{Identity: d.fixed(), Boot: d.fixed(), Sequence: d.number(1<<64 - 1), Stalled: d.byte(1) == 1, Node: d.name()}
	for range d.number(MaxNodes) {
		v := View{Node: d.name(), Dead: d.byte(1) == 1}
		if to, ok := strings.CutPrefix(v.Node, addressee); ok && to != "" {
			p.To = to
		} else {
			p.Views = append(p.Views, v)
		}
	}
	groups := d.number(MaxGroups)
	p.Groups = slices.Grow(buffer[:0], min(int(groups), len(d.rest)/7)) // a candidacy takes 7 bytes or more
	for range groups {
		p.Groups = append(p.Groups, d.candidacy(&p))
	}
	if d.bad || len(d.rest) != 0 || p.Node == "" {
		return Packet{}, ErrPacket
	}
	return p, nil
}

// decoder reads from rest; once something was wrong it is bad for good, and gives zeros.
type decoder struct {
	rest []byte
	bad  bool
}

func (d *decoder) take(n int) []byte {
	if d.bad || len(d.rest) < n {
		d.bad, d.rest = true, nil
		return make([]byte, n)
	}
	taken := d.rest[:n]
	d.rest = d.rest[n:]
	return taken
}

func (d *decoder) fixed() uint64 { return binary.BigEndian.Uint64(d.take(8)) }

func (d *decoder) byte(most byte) byte {
	b := d.take(1)[0]
	d.bad = d.bad || b > most
	return b
}

func (d *decoder) number(most uint64) uint64 {
	n, size := binary.Uvarint(d.rest)
	if d.bad || size <= 0 || n > most {
		d.bad = true
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) name() string {
	n := int(d.byte(MaxName))
	if d.bad {
		return ""
	}
	return string(d.take(n))
}

func (d *decoder) candidacy(p *Packet) Candidacy {
	const all = 1<<64 - 1
	g := Candidacy{
		Shard: uint32(d.number(1<<32 - 1)), Term: d.number(all), LastTerm: d.number(all), LastIndex: d.number(all),
		Voters: int(d.number(MaxNodes)),
	}
	flags := d.byte(flagsAll)
	g.Votes, g.Leads, g.Lost = flags&flagVotes != 0, flags&flagLeads != 0, flags&flagLost != 0
	switch place := d.number(uint64(len(p.Views)) + 1); {
	case place == 1 && !g.Leads:
		g.Asks = true
	case place == 1:
		g.Leader = p.Node
	case place > 1:
		g.Leader = p.Views[place-2].Node
	}
	return g
}
