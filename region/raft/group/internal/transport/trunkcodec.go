package transport

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// After its first frame, a trunk carries batches of calls one way and answers the other way. Numbers are big-endian.
//
//	batch:  4 bytes: the length of the rest, 1 to trunkKind.maxBatch; then calls, each with 4 bytes of length before it
//	call:    4 id; 4 shard; 1 Raft's protocol version; 8 each: term, previous index, previous term, commit index;
//	         the leader's id, and its address in Raft's two fields; then the entries, as the log store has them.
//	         Each of these has 4 bytes of length before it.
//	answer:  4 id; 1 flags; 8 each: term, last index, incarnation
const (
	batchHead  = 4
	callHead   = 4 + 4 + 1 + 4*8
	answerSize = 4 + 1 + 3*8
)

// Flags of an answer.
const (
	answerSuccess   = 1 << iota // see raft.AppendEntriesResponse
	answerNoBackoff             // likewise
	answerNone                  // the group did not answer: it does not run there, or has too many calls
)

// trunkCall is an AppendEntries on a trunk.
type trunkCall struct {
	id, shard uint32
	args      *raft.AppendEntriesRequest
}

// trunkAnswer is the answer to one.
type trunkAnswer struct {
	id          uint32
	none        bool
	incarnation uint64 // differs each time that the group is started
	resp        raft.AppendEntriesResponse
}

// callSize returns the bytes that a call takes in a batch.
func callSize(args *raft.AppendEntriesRequest) int {
	size := 4 + callHead + 3*4 + len(args.ID) + len(args.Addr) + len(*leaderField(args))
	for _, e := range args.Entries {
		size += 4 + codec.EntrySize(e)
	}
	return size
}

//lint:ignore SA1019 Raft still fills it in
func leaderField(args *raft.AppendEntriesRequest) *[]byte { return &args.Leader }

func (c trunkCall) appendTo(b []byte) []byte {
	a := c.args
	for _, n := range [...]uint32{uint32(callSize(a) - 4), c.id, c.shard} {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	b = append(b, byte(a.ProtocolVersion))
	for _, n := range [...]uint64{a.Term, a.PrevLogEntry, a.PrevLogTerm, a.LeaderCommitIndex} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	for _, name := range [...][]byte{a.ID, a.Addr, *leaderField(a)} {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(name))), name...)
	}
	for _, e := range a.Entries {
		size := codec.EntrySize(e)
		b = binary.BigEndian.AppendUint32(b, uint32(size))
		b = slices.Grow(b, size)[:len(b)+size]
		codec.PutEntry(b[len(b)-size:], e)
	}
	return b
}

var errBatch = fmt.Errorf("%w batch of Raft messages from another node", codec.ErrCorrupt)

// cutSized splits off bytes that have their length before them.
func cutSized(b []byte) (first, rest []byte, ok bool) {
	if len(b) < 4 || uint64(binary.BigEndian.Uint32(b)) > uint64(len(b)-4) {
		return nil, nil, false
	}
	end := 4 + int(binary.BigEndian.Uint32(b))
	return b[4:end:end], b[end:], true
}

// readLength reads a length of 1 to most.
func readLength(r io.Reader, most int) (int, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, err
	}
	size := int64(binary.BigEndian.Uint32(head[:]))
	if size == 0 || size > int64(most) {
		return 0, errBatch
	}
	return int(size), nil
}

// readBatch reads the calls of a batch of up to most bytes. Each call gets memory of its own, since its group keeps the entries.
func readBatch(r io.Reader, most int) (calls []trunkCall, err error) {
	left, err := readLength(r, most)
	if err != nil {
		return nil, err
	}
	for left > 0 {
		size, err := readLength(r, left-4)
		if err != nil {
			return nil, codec.NoEOF(err)
		}
		raw := make([]byte, size)
		if _, err := io.ReadFull(r, raw); err != nil {
			return nil, codec.NoEOF(err)
		}
		c, err := decodeCall(raw)
		if err != nil {
			return nil, err
		}
		calls = append(calls, c)
		left -= 4 + size
	}
	return calls, nil
}

// decodeCall returns a call that shares b's bytes.
func decodeCall(b []byte) (c trunkCall, err error) {
	if len(b) < callHead {
		return c, errBatch
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64(b[9+8*i:]) }
	var names [3][]byte
	rest, ok := b[callHead:], false
	for i := range names {
		if names[i], rest, ok = cutSized(rest); !ok {
			return c, errBatch
		}
	}
	a := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersion(b[8]), ID: names[0], Addr: names[1]},
		Term:      number(0), PrevLogEntry: number(1), PrevLogTerm: number(2), LeaderCommitIndex: number(3),
	}
	*leaderField(a) = names[2]
	for len(rest) > 0 {
		var value []byte
		value, rest, _ = cutSized(rest)
		e := &raft.Log{Index: a.PrevLogEntry + 1 + uint64(len(a.Entries))}
		if err := codec.DecodeEntry(value, e); err != nil {
			return c, err
		}
		a.Entries = append(a.Entries, e)
	}
	return trunkCall{id: binary.BigEndian.Uint32(b), shard: binary.BigEndian.Uint32(b[4:]), args: a}, nil
}

func (a trunkAnswer) appendTo(b []byte) []byte {
	var flags byte
	if a.resp.Success {
		flags |= answerSuccess
	}
	if a.resp.NoRetryBackoff {
		flags |= answerNoBackoff
	}
	if a.none {
		flags |= answerNone
	}
	b = append(binary.BigEndian.AppendUint32(b, a.id), flags)
	for _, n := range [...]uint64{a.resp.Term, a.resp.LastLog, a.incarnation} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func decodeAnswer(b *[answerSize]byte) trunkAnswer {
	flags := b[4]
	return trunkAnswer{
		id: binary.BigEndian.Uint32(b[:]), none: flags&answerNone != 0, incarnation: binary.BigEndian.Uint64(b[21:]),
		resp: raft.AppendEntriesResponse{
			Success: flags&answerSuccess != 0, NoRetryBackoff: flags&answerNoBackoff != 0,
			Term: binary.BigEndian.Uint64(b[5:]), LastLog: binary.BigEndian.Uint64(b[13:]),
		},
	}
}
