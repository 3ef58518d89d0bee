package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/limit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/staging"
)

// stateJoin is a state join of one origin on its way.
type stateJoin struct {
	*puller
	key  originKey
	head *peerv1.StateHead
	to   crdt.Frontier
}

// check reads the head, and fails if the state must not be installed.
func (j *stateJoin) check(have crdt.Frontier) (err error) {
	if j.head == nil {
		return fmt.Errorf("%w: the state transfer has no header, so the state is not installed. If this repeats, report a bug", ErrProtocol)
	}
	j.to, err = crdt.DecodeFrontier(j.head.Frontier)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	if n := len(j.head.Unconfirmed); n > 0 {
		src, err := crdt.DecodeSource(j.head.Unconfirmed[0])
		if err != nil {
			return fmt.Errorf("%w: the id of a partition in the state transfer can't be decoded, so the state is not installed. If this repeats, report a bug", ErrProtocol)
		}
		why := errProving
		if !j.head.Proving {
			why = fmt.Errorf("%.400s. If the topic no longer retains the records that this check needs, run: watershed region resync %s",
				cmp.Or(j.head.Why, "the other region runs a version of watershed that can't reread the topic to compare the records: upgrade it first"), j.shard.o.Self)
		}
		return fmt.Errorf("%w: %v at offset %d (%d partitions in total): %w", errUnconfirmed, src, have[src].Offset, n, why)
	}
	for src := range j.to {
		if src.Region != j.key.origin {
			return fmt.Errorf("%w: the state transfer for region %s includes partition %v of another region, so the state is not installed. If this repeats, report a bug", ErrProtocol, j.key.origin, src)
		}
	}
	return nil
}

// fill writes the cells of a stream into a copy of the origin.
func (j *stateJoin) fill(ctx context.Context, c *staging.Copy, next func() (*peerv1.StateChunk, error)) error {
	for {
		m, err := next()
		if err != nil {
			return fmt.Errorf("take state: %w", err)
		}
		if m.End {
			return nil
		}
		x, err := crdt.DecodeAdvance(m.Cells)
		if err != nil || x.Generation != j.key.generation || x.Origin != j.key.origin || len(x.Ranges) > 0 {
			return errors.Join(fmt.Errorf("%w: a state transfer chunk is malformed, or is not for the requested job and region. The state is not installed. If this repeats, report a bug", ErrProtocol), err)
		}
		if len(x.Deltas) == 0 { // the sender is at work
			continue
		}
		chunk := &shard.StageChunk{Generation: x.Generation, Origin: x.Origin, Copy: c.Number, Number: c.Chunks, Deltas: x.Deltas}
		if err := j.addChunk(ctx, c, chunk, len(m.Cells)); err != nil {
			return err
		}
	}
}

// install switches to the copy.
func (j *stateJoin) install(ctx context.Context, c *staging.Copy, have crdt.Frontier) error {
	install := &shard.Install{Chunks: c.Chunks, Install: crdt.Install{
		Generation: j.key.generation, Origin: j.key.origin, Copy: c.Number, To: j.to, Horizon: j.head.Horizon}}
	for _, src := range have.Sources() {
		install.Confirmed = append(install.Confirmed, shard.SourceMark{Source: src, Mark: have[src].Mark()})
	}
	if err := j.shard.awaitTimely(ctx, install); err != nil {
		return err
	}
	if err := c.Switch(ctx, install); err != nil {
		return err
	}
	j.logger.Info("took an origin's state", "generation", fmt.Sprintf("%x", j.key.generation), "origin", j.key.origin,
		"chunks", c.Chunks, "index", j.head.AppliedIndex)
	return nil
}

// chunkWithin bounds the tries of one chunk.
const chunkWithin = time.Minute

// addChunk adds a chunk of size bytes from the peer to a copy.
func (p *puller) addChunk(ctx context.Context, c *staging.Copy, chunk shard.Command, size int) error {
	err := p.shard.addChunk(ctx, c, chunk)
	if err == nil {
		p.joined.Add(uint64(size))
	}
	return err
}

// addChunk adds a chunk to a copy, and rests about as long as that took. It tries again while the shard is busy, or
// a long transfer would begin anew after every busy moment. A chunk that comes twice is a duplicate.
func (s *Shard) addChunk(ctx context.Context, c *staging.Copy, chunk shard.Command) error {
	start := time.Now()
	for {
		err := c.Add(ctx, chunk)
		if err == nil {
			break
		}
		busy := errors.Is(err, limit.ErrExhausted) || errors.Is(err, group.ErrUnavailable)
		if !busy || time.Since(start) >= chunkWithin || !clock.Sleep(ctx, s.o.Timing.FirstPause) {
			return err
		}
	}
	clock.Sleep(ctx, min(time.Since(start), s.o.Timing.JoinRest))
	return ctx.Err()
}

// abandon drops a copy. If that fails too, the next copy that is begun drops it, or the next leader.
func (p *puller) abandon(ctx context.Context, c *staging.Copy, command shard.Command) {
	if err := c.Abandon(ctx, command); err != nil {
		p.logger.Debug("a copy was not given up", "error", err)
	}
}
