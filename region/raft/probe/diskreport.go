package probe

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// DiskReport is what a node tells the others of its disk, in a datagram of its own beside the probes. Its wire format, version 1:
// numbers are varints but for the fixed ones, which are big-endian; a name is one byte of length and as many bytes.
//
//	4 bytes   "WSPR"
//	1         version
//	8         identity of deployment and region
//	8         boot: differs from start to start
//	varint    sequence: rises while the node runs
//	name      of the sender
//	varint    bytes that are free
//	varint    bytes that are kept free
//	1         1 where the node takes no new writes for want of room, else 0
//	4         CRC-32C of the above
type DiskReport struct {
	Identity    uint64
	Boot        uint64
	Sequence    uint64
	Node        string
	Free, Floor uint64
	Short       bool
}

const (
	roomMagic = "WSPR"
	// DiskReportVersion is the format version of DiskReports.
	DiskReportVersion = 1
	// diskReportEach is how many probes apart a DiskReport is sent, where nothing has changed.
	diskReportEach = 10
	// diskReportFor is how long a DiskReport stays valid. A silent node's disk no longer matters.
	diskReportFor = 5 * time.Second
)

// Append appends the DiskReport's bytes.
func (r *DiskReport) Append(dst []byte) []byte {
	start := len(dst)
	dst = append(append(dst, roomMagic...), DiskReportVersion)
	dst = binary.BigEndian.AppendUint64(dst, r.Identity)
	dst = binary.BigEndian.AppendUint64(dst, r.Boot)
	dst = binary.AppendUvarint(dst, r.Sequence)
	dst = appendName(dst, r.Node)
	dst = binary.AppendUvarint(dst, r.Free)
	dst = binary.AppendUvarint(dst, r.Floor)
	dst = append(dst, asByte(r.Short))
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

// isDiskReport reports whether a datagram is a DiskReport rather than a Packet.
func isDiskReport(raw []byte) bool {
	return len(raw) >= len(roomMagic) && string(raw[:len(roomMagic)]) == roomMagic
}

// DecodeDiskReport reads a whole datagram. Its errors are ErrPacket and ErrVersion, which says both versions.
func DecodeDiskReport(raw []byte) (DiskReport, error) {
	const fixed = len(roomMagic) + 1
	if len(raw) < fixed+4 || !isDiskReport(raw) {
		return DiskReport{}, ErrPacket
	}
	if v := raw[len(roomMagic)]; v != DiskReportVersion {
		return DiskReport{}, fmt.Errorf("%w: the disk report has version %d, and this build supports %d. The packet is ignored; check that all nodes run the same version of watershed", ErrVersion, v, DiskReportVersion)
	}
	body, sum := raw[:len(raw)-4], binary.BigEndian.Uint32(raw[len(raw)-4:])
	if crc32.Checksum(body, castagnoli) != sum {
		return DiskReport{}, fmt.Errorf("%w: checksum", ErrPacket)
	}
	const all = 1<<64 - 1
	d := decoder{rest: body[fixed:]}
	r := DiskReport{
		Identity: d.fixed(), Boot: d.fixed(), Sequence: d.number(all), Node: d.name(), Free: d.number(all), Floor: d.number(all),
		Short: d.byte(1) == 1,
	}
	if d.bad || len(d.rest) != 0 || r.Node == "" {
		return DiskReport{}, ErrPacket
	}
	return r, nil
}

// diskReports is what was heard of the disks of other nodes. It is safe for concurrent use.
type diskReports struct {
	shorts atomic.Int64 // entries of heard that are short

	mu    sync.Mutex
	heard map[string]receivedReport
}

type receivedReport struct {
	DiskReport
	at time.Time
}

// note takes a DiskReport of another node. One that was overtaken by a later one of the same start is dropped.
func (r *diskReports) note(now time.Time, x DiskReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if was, ok := r.heard[x.Node]; ok && was.Boot == x.Boot && x.Sequence <= was.Sequence || !ok && len(r.heard) >= MaxNodes {
		return
	}
	if r.heard == nil {
		r.heard = map[string]receivedReport{}
	}
	r.heard[x.Node] = receivedReport{x, now}
	r.countLocked()
}

// forget drops what keep does not name, and what is too old.
func (r *diskReports) forget(now time.Time, keep func(node string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.heard, func(node string, x receivedReport) bool { return !keep(node) || now.Sub(x.at) > diskReportFor })
	r.countLocked()
}

func (r *diskReports) countLocked() {
	n := int64(0)
	for _, x := range r.heard {
		if x.Short {
			n++
		}
	}
	r.shorts.Store(n)
}

// list returns what is known of every other node.
func (r *diskReports) list() map[string]DiskReport {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[string]DiskReport, len(r.heard))
	for node, x := range r.heard {
		out[node] = x.DiskReport
	}
	return out
}

// LowOnDisk returns the nodes that have told lately that they lack room on their disks; nil if none has. It costs nothing
// then.
func (p *Prober) LowOnDisk() map[string]DiskReport {
	if p.disks.shorts.Load() == 0 {
		return nil
	}
	out := p.disks.list()
	maps.DeleteFunc(out, func(_ string, r DiskReport) bool { return !r.Short })
	return out
}

// sendDiskReport tells the others of this node's disk, now and then and whenever it falls short or no longer does.
func (p *Prober) sendDiskReport(sequence uint64, peers map[string]netip.AddrPort) {
	if p.o.DiskState == nil {
		return
	}
	r := DiskReport{Identity: p.identity, Boot: p.boot, Sequence: sequence, Node: p.o.Node}
	r.Free, r.Floor, r.Short = p.o.DiskState()
	if r.Short == p.toldShort && sequence%diskReportEach != 1 {
		return
	}
	p.toldShort = r.Short
	raw := sign(p.key, r.Append(nil))
	for _, at := range peers {
		if at.IsValid() {
			_, _ = p.conn.WriteTo(raw, net.UDPAddrFromAddrPort(at)) // or the next one
		}
	}
}

// receiveDiskReport handles a datagram that is a DiskReport.
func (p *Prober) receiveDiskReport(ctx context.Context, raw, mac []byte) error {
	r, err := DecodeDiskReport(raw)
	if err == nil && (r.Identity != p.identity || p.o.Peers()[r.Node] == "") {
		err = errStranger
	}
	if err == nil {
		err = p.verify(ctx, r.Node, raw, mac)
	}
	if err == nil {
		p.disks.note(time.Now(), r)
	}
	return err
}
