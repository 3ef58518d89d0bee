package peer

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/mutant"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// cells streams the cells of an origin in chunks, and the end.
func (s *Server) cells(sh *Shard, snap *shard.Snapshot, g *shard.Generation, region crdt.RegionID,
	stream grpc.ServerStreamingServer[peerv1.StateChunk]) error {
	out := &cellSender{stream: stream, quit: s.quit, chunk: crdt.Advance{Generation: g.ID, Origin: region}}
	empty := out.chunk.AppendTo(nil)
	stop := sync.OnceFunc(clock.Beside(stream.Context(), func(ctx context.Context) { // merging a large cell takes longer than the receiver waits
		for clock.Sleep(ctx, sh.o.Timing.Heartbeat) && !mutant.On("silent-while-merging") {
			if out.send(empty) != nil {
				return // the next chunk fails too
			}
		}
	}))
	defer stop()
	err := snap.Slots(g, region, crdt.MinTime, crdt.MaxTime, out.add)
	out.flush()
	if err = errors.Join(err, out.failed); err != nil {
		return err
	}
	stop()
	return stream.Send(&peerv1.StateChunk{End: true})
}

// cellSender packs cells into chunks of about chunkBytes. Only send is safe for concurrent use.
type cellSender struct {
	quit   chan struct{}
	chunk  crdt.Advance
	size   int // of chunk
	failed error

	mu     sync.Mutex
	stream grpc.ServerStreamingServer[peerv1.StateChunk]
}

// add takes a cell, and reports whether more may follow. A large cell travels in pieces, which the receiver's store adds up. Each
// has a chunk of its own, since a chunk names a slot once.
func (c *cellSender) add(slot crdt.Slot, cell []byte) bool {
	if len(cell) <= chunkBytes || mutant.On("cell-sent-whole") {
		return c.put(slot, cell)
	}
	err := crdt.SplitCell(cell, chunkBytes, func(piece []byte) bool { return c.flush() && c.put(slot, piece) })
	c.failed = errors.Join(c.failed, err)
	return c.flush()
}

func (c *cellSender) put(slot crdt.Slot, cell []byte) bool {
	slot.Key = bytes.Clone(slot.Key)
	c.chunk.Deltas = append(c.chunk.Deltas, crdt.Delta{Slot: slot, Cell: bytes.Clone(cell)})
	c.size += len(slot.Key) + len(cell) + 16
	return c.size < chunkBytes || c.flush()
}

// flush sends the chunk, if it holds anything.
func (c *cellSender) flush() bool {
	if c.failed == nil && len(c.chunk.Deltas) > 0 {
		c.failed = c.send(c.chunk.AppendTo(nil))
	}
	c.chunk.Deltas, c.size = c.chunk.Deltas[:0], 0
	return c.failed == nil
}

func (c *cellSender) send(chunk []byte) error {
	if clock.Closed(c.quit) {
		return errStopping
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stream.Send(&peerv1.StateChunk{Cells: chunk})
}
