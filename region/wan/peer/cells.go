package peer

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/region/shard"
)

// cellsOf returns the cells of an origin in chunks.
func cellsOf(sh *Shard, snap *shard.Snapshot, g *shard.Generation, region crdt.RegionID) chunkSource {
	return func(sendEncoded func([]byte) error) error {
		var sending sync.Mutex
		send := func(chunk *crdt.Advance) error {
			sending.Lock()
			defer sending.Unlock()
			return sendEncoded(chunk.AppendTo(nil))
		}
		empty := crdt.Advance{Generation: g.ID, Origin: region}
		stop := clock.Beside(context.Background(), func(ctx context.Context) { // merging a large cell takes longer than the receiver waits
			for clock.Sleep(ctx, sh.o.Timing.Heartbeat) {
				if send(&empty) != nil {
					return // the next chunk fails too
				}
			}
		})
		defer stop()
		err := (&chunker{chunk: empty, send: send}).all(snap, g, region)
		return errors.Join(err, snap.Close())
	}
}

// chunker packs cells into chunks of about ChunkBytes.
type chunker struct {
	chunk  crdt.Advance
	send   func(*crdt.Advance) error // keeps nothing of the chunk's list
	size   int                       // of chunk
	failed error

	conversion *inherit.Conversion // nil if cells stay as they are
}

// all sends all cells of an origin.
func (c *chunker) all(snap *shard.Snapshot, g *shard.Generation, region crdt.RegionID) error {
	err := snap.Walk(g.Current(region), crdt.MinTime, crdt.MaxTime, func(it *keyspace.Iter) bool {
		cell, parts := it.CellInParts()
		return c.add(it.Slot(), cell) && (parts == nil || c.addParts(it.Slot(), parts))
	})
	if err == nil {
		err = c.addWaiting(snap, g, region, func(crdt.Slot) bool { return true })
	}
	return errors.Join(err, c.failed)
}

// addWaiting sends what is left, and then the wanted cells of a consistent job's inbox. The receiver adds them up with the others.
func (c *chunker) addWaiting(snap *shard.Snapshot, g *shard.Generation, region crdt.RegionID, wanted func(crdt.Slot) bool) error {
	if !c.flush() {
		return nil
	}
	return snap.Waiting(g, region, func(deltas []crdt.Delta) bool {
		return lists.All(deltas, func(d crdt.Delta) bool { return !wanted(d.Slot) || c.add(d.Slot, d.Cell) }) && c.flush()
	})
}

// add takes a cell, and reports whether more may follow.
func (c *chunker) add(slot crdt.Slot, cell []byte) bool {
	if c.conversion == nil {
		return c.addPieces(slot, cell)
	}
	converted, err := c.conversion.Append(nil, slot, cell)
	c.failed = errors.Join(c.failed, err)
	return err == nil && lists.All(converted, func(d crdt.Delta) bool { return c.addPieces(d.Slot, d.Cell) })
}

// addPieces is add after the conversion. A large cell travels in pieces, which the receiver's store adds up. Each
// has a chunk of its own, since a chunk names a slot once.
func (c *chunker) addPieces(slot crdt.Slot, cell []byte) bool {
	if len(cell) <= ChunkBytes {
		return c.put(slot, cell)
	}
	err := crdt.SplitCell(cell, ChunkBytes, func(piece []byte) bool { return c.flush() && c.put(slot, piece) })
	c.failed = errors.Join(c.failed, err)
	return c.flush()
}

// addParts is add for the parts of a slot's sets. Small parts share a chunk.
func (c *chunker) addParts(slot crdt.Slot, parts crdt.Parts) bool {
	var sum *crdt.Cell
	for part := 0; part < crdt.SetParts && c.flush(); part++ {
		cell, err := parts(part)
		switch {
		case cell == nil || err != nil:
		case sum == nil:
			sum, err = crdt.DecodeCell(cell)
		default:
			err = sum.MergeEncoded(cell)
		}
		c.failed = err
		if err == nil && sum != nil && (sum.Size() >= ChunkBytes/2 || part == crdt.SetParts-1) {
			c.add(slot, sum.AppendTo(nil))
			sum = nil
		}
	}
	return c.failed == nil
}

func (c *chunker) put(slot crdt.Slot, cell []byte) bool {
	slot.Key = bytes.Clone(slot.Key)
	c.chunk.Deltas = append(c.chunk.Deltas, crdt.Delta{Slot: slot, Cell: bytes.Clone(cell)})
	c.size += len(slot.Key) + len(cell) + 16
	return c.size < ChunkBytes || c.flush()
}

// flush sends the chunk, if it holds anything.
func (c *chunker) flush() bool {
	if c.failed == nil && c.conversion != nil {
		c.chunk.Deltas, c.failed = inherit.InOrder(c.chunk.Deltas)
	}
	if c.failed == nil && len(c.chunk.Deltas) > 0 {
		c.failed = c.send(&c.chunk)
	}
	c.chunk.Deltas, c.size = c.chunk.Deltas[:0], 0
	return c.failed == nil
}
