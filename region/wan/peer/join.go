package peer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/staging"
)

var errUnconfirmed = errors.New("this region lags, and is waiting to copy the job's state from another region, which must first confirm that both have processed the same records")

// join fetches a peer's state of an origin, stages it through the shard's own log, and switches to it. It returns
// errUnconfirmed if that might replace one history with another. have holds the shard's points that matter.
// The peer is asked to confirm those in claimed.
func (p *puller) join(ctx context.Context, conn *link, key originKey, have, claimed crdt.Frontier) error {
	before := p.replica.State().Generation(key.generation)
	p.shard.joining.Lock()
	defer p.shard.joining.Unlock()
	if g := p.replica.State().Generation(key.generation); before == nil || g == nil || g.Copy(key.origin) != before.Copy(key.origin) {
		return nil // the job is gone, or another peer has brought the state meanwhile
	}
	j := &stateJoin{puller: p, key: key, have: have}
	streaming, cancel := context.WithCancel(ctx)
	defer cancel()
	return p.transfer(ctx, conn, key, func() (*download, error) {
		stream, err := peerv1.NewPeerServiceClient(conn).State(streaming, &peerv1.StateRequest{
			Hello: p.shard.o.Hello(p.replica.Config().Shard), Generation: key.generation[:], Group: string(key.origin),
			Have: crdt.AppendFrontier(nil, claimed), Resumable: true,
		})
		if err != nil {
			return nil, fmt.Errorf("request a state transfer from the other region: %w", err)
		}
		first, err := receiveWithin(conn, stream, cancel, p.timing.Silence+proveWithin)
		if err != nil {
			return nil, fmt.Errorf("request a state transfer from the other region: %w", err)
		}
		j.head = first.GetHead()
		if err := j.check(); err != nil {
			return nil, err
		}
		next := func() ([]byte, bool, error) {
			m, err := receiveWithin(conn, stream, cancel, joinPatience*p.timing.Silence)
			return m.GetCells(), m.GetEnd(), err
		}
		j.staged, err = staging.Begin(ctx, p.replica.Propose, &shard.StagingBegin{Generation: key.generation, Origin: key.origin})
		return &download{stagedState: j, key: key, index: j.head.AppliedIndex, id: j.head.Transfer, next: next}, err
	})
}

// stateJoin is the stagedState of one origin.
type stateJoin struct {
	*puller
	key      originKey
	head     *peerv1.StateHead
	have, to crdt.Frontier
	staged   *staging.Copy
}

// check reads the head, and fails if the state must not be installed.
func (j *stateJoin) check() (err error) {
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
				j.head.Why, j.shard.o.Self)
		}
		return fmt.Errorf("%w: %v at offset %d (%d partitions in total): %w", errUnconfirmed, src, j.have[src].Offset, n, why)
	}
	for src := range j.to {
		if src.Region != j.key.origin {
			return fmt.Errorf("%w: the state transfer for region %s includes partition %v of another region, so the state is not installed. If this repeats, report a bug", ErrProtocol, j.key.origin, src)
		}
	}
	return nil
}

func (j *stateJoin) add(ctx context.Context, cells []byte) error {
	x, err := crdt.DecodeAdvance(cells)
	if err != nil || x.Generation != j.key.generation || x.Origin != j.key.origin || len(x.Ranges) > 0 {
		return errors.Join(fmt.Errorf("%w: a state transfer chunk is malformed, or is not for the requested job and region. The state is not installed. If this repeats, report a bug", ErrProtocol), err)
	}
	if len(x.Deltas) == 0 { // the sender is at work
		return nil
	}
	chunk := &shard.StagingChunk{Generation: x.Generation, Origin: x.Origin, Copy: j.staged.Number, Number: j.staged.Chunks, Deltas: x.Deltas}
	return j.addChunk(ctx, j.staged, chunk, len(cells))
}

func (j *stateJoin) installable(st *shard.State) bool {
	g := st.Generation(j.key.generation)
	if g == nil {
		return false
	}
	for src, confirmed := range j.have {
		if now, _ := g.SourceState(src); now.Point.Mark() != confirmed.Mark() && now.Point.Mark() != j.to[src].Mark() {
			return false
		}
	}
	number, _, open := g.Staged(j.key.origin)
	return open && number == j.staged.Number
}

func (j *stateJoin) abandon(ctx context.Context) error {
	return j.staged.Abandon(ctx, &shard.StagingAbandon{Generation: j.key.generation, Origin: j.key.origin, Copy: j.staged.Number})
}

func (j *stateJoin) install(ctx context.Context) error {
	c, have := j.staged, j.have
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
	if err := ctx.Err(); err != nil {
		return err
	}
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
	return nil // also if ctx has ended: a resumed transfer would stage the chunk again, under the next number
}
