package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// stagedState is a copy in the shard that a state transfer fills: of an origin, or of the tables.
type stagedState interface {
	// add stages the next chunk. If it fails, it may be called again with the same chunk.
	add(ctx context.Context, chunk []byte) error
	install(ctx context.Context) error
	// abandon drops the copy. If that fails, upkeep does it.
	abandon(ctx context.Context) error
	// installable reports whether the copy is still open, and the shard has not moved in a way that rules it out.
	installable(st *shard.State) bool
}

// download is the receiving end of a state transfer. Shard.joining guards it.
type download struct {
	stagedState
	key   originKey // zero for the tables
	index uint64    // of the snapshot, in the peer's log
	id    uint64    // 0 if the transfer can't be resumed
	// next returns the chunks of a transfer without an id. They follow its head on the same stream.
	next func() (chunk []byte, end bool, err error)

	offset      uint64 // bytes that have come
	unstaged    []byte // the last of them
	interrupted time.Time
}

// downloads holds a shard's interrupted state transfers, by peer. Shard.joining guards it.
type downloads map[crdt.RegionID]*download

// expire forgets the downloads that were interrupted before a time. Upkeep then drops their copies.
func (all downloads) expire(before time.Time) {
	for region, d := range all {
		if d.interrupted.Before(before) {
			delete(all, region)
		}
	}
}

var errInterrupted = errors.New("the state transfer was interrupted, and resumes when the sending region is reachable")

// transfer takes a state from the peer. It first finishes the peer's interrupted transfer, of whichever state, and calls begin
// unless that was the one. The caller holds Shard.joining.
func (p *puller) transfer(ctx context.Context, conn *link, key originKey, begin func() (*download, error)) error {
	all := p.shard.downloads
	if d := all[p.peer.Region]; d != nil {
		err := p.resume(ctx, conn, d)
		if errors.Is(err, errInterrupted) || err == nil && d.key == key {
			return err
		}
		if err != nil {
			p.logger.Warn("a state transfer can't be resumed, and starts again", "bytes", d.offset, "reason", err)
		}
	}
	for region, d := range all { // a new copy would drop that one, and two peers could go on undoing each other's work
		if d.key == key && time.Since(d.interrupted) < 2*p.timing.Again {
			return fmt.Errorf("region %s is sending the same state: %w", region, errInterrupted)
		}
	}
	d, err := begin()
	if err != nil {
		return err
	}
	return p.complete(ctx, conn, d)
}

func (p *puller) resume(ctx context.Context, conn *link, d *download) error {
	delete(p.shard.downloads, p.peer.Region)
	if !d.installable(p.replica.State()) {
		return errors.Join(errors.New("the shard has got other data of the same origin meanwhile"), d.abandon(ctx))
	}
	p.logger.Info("resuming a state transfer", "bytes", d.offset)
	if err := p.complete(ctx, conn, d); err != nil {
		return err
	}
	p.pullAgainAfter(d.index)
	return nil
}

// complete fetches the rest of a download, and installs it. It keeps one that is interrupted, and abandons one that fails otherwise.
func (p *puller) complete(ctx context.Context, conn *link, d *download) (err error) {
	before := d.offset
	if d.id == 0 {
		err = d.stageStream(ctx)
	} else {
		err = p.fetch(ctx, conn, d)
	}
	if err == nil {
		err = d.install(ctx)
	}
	if err != nil && d.id != 0 && ctx.Err() != nil { // the session has ended
		err = errInterrupted
	}
	switch {
	case errors.Is(err, errInterrupted):
		if d.offset > before || d.interrupted.IsZero() { // attempts that bring nothing don't keep it alive
			d.interrupted = time.Now()
		}
		p.shard.downloads[p.peer.Region] = d
	case err != nil:
		if err := d.abandon(ctx); err != nil {
			p.logger.Debug("a copy was not given up", "error", err)
		}
	}
	return err
}

// fetch stages the chunks from the download's offset to its end.
func (p *puller) fetch(ctx context.Context, conn *link, d *download) error {
	streaming, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := peerv1.NewPeerServiceClient(conn).Transfer(streaming)
	if err != nil {
		return streamFailed(err)
	}
	request := &peerv1.TransferRequest{Hello: p.shard.o.Hello(p.replica.Config().Shard), Transfer: d.id, Offset: d.offset}
	for {
		_ = stream.Send(request) // Recv has the status
		if err := d.stageReceived(ctx); err != nil {
			return err
		}
		m, err := receiveWithin(conn, stream, cancel, joinPatience*p.timing.Silence)
		switch {
		case err != nil:
			return streamFailed(err)
		case m.End && len(d.unstaged) > 0:
			return fmt.Errorf("%w: the state transfer ends within a chunk, so the state is not installed. If this repeats, report a bug", ErrProtocol)
		case m.End:
			return nil
		}
		d.unstaged = append(d.unstaged, m.Piece...)
		d.offset += uint64(len(m.Piece))
		request = &peerv1.TransferRequest{Offset: d.offset}
	}
}

// streamFailed returns errInterrupted, unless the peer has refused to go on.
func streamFailed(err error) error {
	switch status.Code(err) {
	case codes.NotFound, codes.Aborted, codes.PermissionDenied:
	default:
		return fmt.Errorf("%w: %w", errInterrupted, err)
	}
	return fmt.Errorf("take state: %w", err)
}

// stageReceived stages the chunks that have come whole.
func (d *download) stageReceived(ctx context.Context) error {
	for len(d.unstaged) >= lengthBytes {
		size, rest := binary.BigEndian.Uint32(d.unstaged), d.unstaged[lengthBytes:]
		if size > router.MaxMessage {
			return fmt.Errorf("%w: a chunk of the state transfer has %d bytes, and the limit is %d. If this repeats, report a bug", ErrProtocol, size, router.MaxMessage)
		}
		if len(rest) < int(size) {
			return nil
		}
		if err := d.add(ctx, rest[:size:size]); err != nil {
			return err
		}
		d.unstaged = rest[size:]
	}
	return nil
}

// stageStream stages the chunks of a transfer that can't be resumed.
func (d *download) stageStream(ctx context.Context) error {
	for {
		chunk, end, err := d.next()
		if err != nil {
			return fmt.Errorf("take state: %w", err)
		}
		if end {
			return nil
		}
		if err := d.add(ctx, chunk); err != nil {
			return err
		}
	}
}
