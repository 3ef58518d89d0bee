package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// preface is the first frame of every connection between nodes. Version 3:
//
//	offset  size  what
//	0       4     "WSRP"; "WSTP" where files of snapshots are to follow
//	4       1     version
//	5       2     length of the rest, big-endian, at most maxPrefaceBody
//	7       4     shard, big-endian
//	11            deployment, region, the node that dials, the node that it wants: each one byte of length and as many bytes
//	end-4   4     CRC-32C of the above, big-endian
//
// The listener answers with one byte, a prefaceReply, before anything else is sent;
// refusedVersion is followed by its own version. All that follows travels in frames.
type preface struct {
	Deployment string
	Region     string
	Node       string // who dials
	Wanted     string // whom it wants
	Shard      uint32
	Kind       prefaceKind
}

// MaxName bounds the deployment, region and node names in bytes: they travel in the first frame of every connection.
const MaxName = 128

// Formats returns the version of connections, by name.
func Formats() map[string]int { return map[string]int{"raft connection": prefaceVersion} }

// prefaceKind says what follows the first frame.
type prefaceKind byte

const (
	prefaceRaft     prefaceKind = iota // Raft's own messages
	prefaceSnapshot                    // files of a snapshot
)

var prefaceMagics = [...]string{prefaceRaft: "WSRP", prefaceSnapshot: "WSTP"}

const (
	prefaceVersion = 3
	prefaceHeader  = 7
	maxPrefaceBody = 4 + 4*(1+MaxName) + 4
)

// prefaceReply is the listener's answer to a preface.
type prefaceReply byte

const (
	accepted prefaceReply = iota
	refusedVersion
	refusedFrame
	refusedDeployment
	refusedRegion
	refusedShard       // not served here, or not yet
	refusedNode        // the one who dials was removed from the region
	refusedCertificate // it is of another node than the first frame names; said over TLS only
	refusedAnotherNode // the one who dials wants another node: its address for that node is stale
	lastReply          = refusedAnotherNode
)

// String says why in a few words.
func (v prefaceReply) String() string {
	if v > lastReply {
		return fmt.Sprintf("admission %d", byte(v))
	}
	return [...]string{
		accepted:           "accepted",
		refusedVersion:     "another protocol version",
		refusedFrame:       "not a valid first frame",
		refusedDeployment:  "another deployment",
		refusedRegion:      "another region",
		refusedShard:       "shard is not served here",
		refusedNode:        "the node was removed from the region",
		refusedCertificate: "the certificate is of another node",
		refusedAnotherNode: "the address leads to another node",
	}[v]
}

var (
	errPreface        = errors.New("invalid handshake on the Raft port: the client may not be a Watershed node")
	errPrefaceVersion = errors.New("the other node uses a different version of the Raft transport protocol, so the connection is refused")
)

// names returns the names of a frame, in their order.
func (p *preface) names() []*string { return []*string{&p.Deployment, &p.Region, &p.Node, &p.Wanted} }

// appendTo appends the frame. The names must have at most MaxName bytes.
func (p preface) appendTo(dst []byte) []byte {
	start := len(dst)
	dst = append(dst, prefaceMagics[p.Kind]...)
	dst = append(dst, prefaceVersion)
	length := len(dst)
	dst = append(dst, 0, 0)
	dst = binary.BigEndian.AppendUint32(dst, p.Shard)
	for _, name := range p.names() {
		dst = append(dst, byte(len(*name)))
		dst = append(dst, *name...)
	}
	binary.BigEndian.PutUint16(dst[length:], uint16(len(dst)-length-2+4))
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[start:], codec.Castagnoli))
}

// readPreface reads one frame and not a byte more. What is wrong with the bytes is errPreface or errPrefaceVersion.
func readPreface(r io.Reader) (preface, error) {
	var header [prefaceHeader]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return preface{}, fmt.Errorf("read the Raft connection's handshake: %w", err)
	}
	kind := slices.Index(prefaceMagics[:], string(header[:4]))
	if kind < 0 {
		return preface{}, errPreface
	}
	if version := header[4]; version != prefaceVersion {
		return preface{}, fmt.Errorf("%w. Upgrade the node with the lower version: the other node uses Raft transport version %d, and this node uses version %d", errPrefaceVersion, version, prefaceVersion)
	}
	size := int(binary.BigEndian.Uint16(header[5:]))
	if size < 8 || size > maxPrefaceBody {
		return preface{}, errPreface
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return preface{}, fmt.Errorf("read the Raft connection's handshake: %w", err)
	}
	sum := crc32.Update(crc32.Checksum(header[:], codec.Castagnoli), codec.Castagnoli, body[:size-4])
	if sum != binary.BigEndian.Uint32(body[size-4:]) {
		return preface{}, errPreface
	}
	p := preface{Shard: binary.BigEndian.Uint32(body), Kind: prefaceKind(kind)}
	body = body[4 : size-4]
	for _, name := range p.names() {
		if len(body) == 0 || int(body[0]) > MaxName || len(body) < 1+int(body[0]) {
			return preface{}, errPreface
		}
		n := 1 + int(body[0])
		*name, body = string(body[1:n]), body[n:]
	}
	if len(body) != 0 {
		return preface{}, errPreface
	}
	return p, nil
}
