package peer

import (
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	// minFetch and maxFetch bound the bytes that one Fetch asks for.
	minFetch, maxFetch = 2 * pieceBytes, router.StreamWindow
	// maxFetched bounds its commands.
	maxFetched = 1 << 13
)

// Fetch streams commands that Pull has announced. It keeps nothing between calls, so the next leader can continue.
func (s *Server) Fetch(req *peerv1.FetchRequest, stream grpc.ServerStreamingServer[peerv1.FetchResponse]) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.streams.Done()
	sh, err := s.admit(req.GetHello())
	if err != nil {
		return err
	}
	key, has, err := decodeFetch(req)
	if err != nil {
		return s.refused.note("protocol", fmt.Sprintf("region %s: %v", req.Hello.Region, err))
	}
	f := &fetchStream{server: s, stream: stream, key: key, left: int(min(req.Limit, maxFetch)),
		log: &schedule{replica: sh.o.Replica, self: s.id.Self, reported: has, packs: true}}
	return router.Status(f.run(req.Indexes, int(req.Offset)), s.address)
}

// decodeFetch returns a request's flow, and what the caller has of it.
func decodeFetch(req *peerv1.FetchRequest) (flowKey, *peerSummaries, error) {
	if len(req.Indexes) > maxFetched {
		return flowKey{}, nil, fmt.Errorf("it asks for %d commands at once, exceeding the limit of %d", len(req.Indexes), maxFetched)
	}
	has := newPeerSummaries()
	key, err := decodeFlow(req.Flow)
	if err == nil && len(req.Have) > 0 {
		var points crdt.Frontier
		points, err = crdt.DecodeFrontier(req.Have)
		has.told[key.generation] = &Summary{Points: PointsOf(points)}
	}
	return key, has, errors.Join(err, has.takeTips(req.Marks, 0, tableHead{}))
}

// fetchStream serves one Fetch.
type fetchStream struct {
	server *Server
	stream grpc.ServerStreamingServer[peerv1.FetchResponse]
	log    *schedule // only reads and packs
	key    flowKey
	left   int // bytes

	pieces []*peerv1.Piece // of the next message
	size   int
}

// run sends the commands at some indexes, the first one from an offset on.
func (f *fetchStream) run(indexes []uint64, offset int) error {
	entries, err := peerEntriesAt(f.log.replica, indexes)
	if err != nil {
		return err
	}
	for i := 0; i < len(entries) && f.left > 0; i++ {
		if err := f.send(entries[i], offset); err != nil {
			return err
		}
		offset = 0
	}
	return f.flush()
}

// peerEntriesAt returns the peer entry of each index, with the kind 0 if there is none. A command without one must not leave the region.
func peerEntriesAt(r Replica, indexes []uint64) (entries []shard.PeerEntry, err error) {
	var snap *shard.Snapshot
	for _, index := range indexes {
		after := max(index, 1) - 1
		list, _, ok := r.LatestPeerEntries(after, 1)
		if !ok {
			if snap == nil {
				if snap, err = r.Snapshot(); err != nil {
					return nil, err
				}
				defer snap.Close()
			}
			if list, _, err = snap.PeerEntriesAfter(after, 1); err != nil {
				return nil, err
			}
		}
		if len(list) == 0 || list[0].Index != index {
			list = []shard.PeerEntry{{Index: index}}
		}
		entries = append(entries, list[0])
	}
	return entries, nil
}

// send sends one command from an offset on, as far as the limit allows.
func (f *fetchStream) send(out shard.PeerEntry, offset int) (err error) {
	var raw []byte
	var head commandHead
	if travels(out) {
		if raw, head, err = f.log.read(out); err != nil {
			return err
		}
	}
	leftOut := &peerv1.Piece{Entry: &peerv1.Entry{Index: out.Index}}
	if raw == nil || head.flow() != f.key || f.log.reported.has(head) {
		return f.add(leftOut)
	}
	e := &peerv1.Entry{Index: out.Index, Command: shard.ForPeers(raw)}
	if offset >= len(e.Command) {
		return f.add(leftOut)
	}
	if offset == 0 {
		f.server.entries.Add(1)
		if f.log.pack(e, raw, len(head.to)); len(e.Ranges) > 0 || len(e.Command) <= pieceBytes {
			return f.add(&peerv1.Piece{Entry: e})
		}
	}
	for rest := e.Command[offset:]; len(rest) > 0 && f.left > 0 && err == nil; {
		n := min(len(rest), pieceBytes)
		p := &peerv1.Piece{Entry: &peerv1.Entry{Index: out.Index, Command: rest[:n]}, More: n < len(rest)}
		if !p.More {
			p.Sum = xxh3.Hash(e.Command)
		}
		rest, err = rest[n:], f.add(p)
	}
	return err
}

func (f *fetchStream) add(p *peerv1.Piece) error {
	cost := int(costOf(p.Entry))
	f.pieces, f.size, f.left = append(f.pieces, p), f.size+cost, f.left-cost
	if f.size < pieceBytes {
		return nil
	}
	return f.flush()
}

func (f *fetchStream) flush() error {
	if len(f.pieces) == 0 {
		return nil
	}
	m := &peerv1.FetchResponse{Pieces: f.pieces}
	f.server.bytes.Add(uint64(f.size))
	f.pieces, f.size = nil, 0
	return f.stream.Send(m)
}
