package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
)

const (
	// uploadWindow bounds the bytes of a state transfer that its receiver has not acknowledged, give or take a chunk.
	uploadWindow = 2 << 20
	// pieceBytes is the most that one message of a transfer carries, and so the most that a broken stream wastes.
	pieceBytes = 32 << 10
	// lengthBytes is the size of the length before each chunk.
	lengthBytes = 4
)

var errTransferGone = status.Error(codes.NotFound, "the state transfer can't be resumed: it was interrupted for too long, or the shard has another leader. It starts again automatically")

// chunkSource passes the chunks of one snapshot to send, one at a time, and then closes the snapshot. It must be called once.
type chunkSource func(send func(chunk []byte) error) error

// upload is the sending end of a state transfer. It outlives the streams that carry it, and keeps all bytes that the receiver has not
// acknowledged. So a resumed transfer reads nothing twice, and does not depend on how a second reading would be cut into chunks.
type upload struct {
	id     uint64
	ctx    context.Context // ends when the upload is dropped
	cancel context.CancelFunc
	held   *budget.Account

	mu      sync.Mutex
	from    uint64 // the offset of pending
	pending []byte // only appended to, so readers may share it
	end     error  // what follows pending: nil for more, io.EOF for nothing
	changed clock.Signal
	streams int
	used    clock.Signal // streams has changed
}

// keepsUploads reports whether Run has begun. Its end releases the snapshots of uploads, which closing the replica waits for.
func (s *Shard) keepsUploads() bool { return s.deposed() != nil }

// startUpload begins a transfer to a region, and returns its id. It drops that region's previous one.
func (s *Shard) startUpload(region string, source chunkSource) uint64 {
	u := &upload{id: rand.Uint64() | 1, held: budget.Open(s.o.Memory)}
	u.ctx, u.cancel = context.WithCancel(context.Background())
	if previous, ok := s.uploads.Swap(region, u); ok {
		previous.(*upload).cancel()
	}
	deposed := s.deposed()
	go func() { u.finish(source(u.write)) }()
	go func() {
		u.awaitDisuse(s.o.Timing.Resume, deposed)
		u.cancel()
		s.uploads.CompareAndDelete(region, u)
		u.held.Close()
	}()
	return u.id
}

// awaitDisuse returns when no stream reads the upload, and none is expected any more. deposed is nil if the node does not lead.
func (u *upload) awaitDisuse(keep time.Duration, deposed <-chan struct{}) {
	for deposed != nil && u.ctx.Err() == nil {
		u.mu.Lock()
		streams, used := u.streams, u.used.Next()
		u.mu.Unlock()
		if streams > 0 {
			_ = clock.Await(u.ctx, used) // the loop checks the context
			continue
		}
		select {
		case <-used:
		case <-u.ctx.Done():
		case <-deposed:
			return
		case <-time.After(keep):
			return
		}
	}
}

func (u *upload) addStreams(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.streams += n
	u.used.Send()
}

// awaitLocked waits until a condition holds. It releases the lock meanwhile.
func (u *upload) awaitLocked(ctx context.Context, holds func() bool) error {
	for ctx.Err() == nil && !holds() {
		changed := u.changed.Next()
		u.mu.Unlock()
		_ = clock.Await(ctx, changed) // the loop checks the context
		u.mu.Lock()
	}
	return ctx.Err()
}

// write appends a chunk, once the window has room.
func (u *upload) write(chunk []byte) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.awaitLocked(u.ctx, func() bool { return len(u.pending) < uploadWindow }) != nil {
		return errTransferGone
	}
	u.pending = append(binary.BigEndian.AppendUint32(u.pending, uint32(len(chunk))), chunk...)
	u.held.Add(lengthBytes + len(chunk))
	u.changed.Send()
	return nil
}

// finish records how the source has ended.
func (u *upload) finish(err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.end = io.EOF
	if err != nil {
		u.end = status.Errorf(codes.Aborted, "read the state for a transfer: %v", err)
	}
	u.changed.Send()
}

// read returns the piece at an offset, or io.EOF after the last.
func (u *upload) read(ctx context.Context, offset uint64) ([]byte, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if err := u.awaitLocked(ctx, func() bool { return offset != u.written() || u.end != nil }); err != nil {
		return nil, err
	}
	switch {
	case offset < u.from || offset > u.written():
		return nil, errTransferGone
	case offset == u.written():
		return nil, u.end
	}
	rest := u.pending[offset-u.from:]
	return rest[:min(len(rest), pieceBytes)], nil
}

func (u *upload) written() uint64 { return u.from + uint64(len(u.pending)) }

// acknowledge frees the bytes before an offset.
func (u *upload) acknowledge(offset uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if offset <= u.from || offset > u.written() {
		return
	}
	u.held.Add(-int(offset - u.from))
	u.pending, u.from = u.pending[offset-u.from:], offset
	if len(u.pending) == 0 {
		u.pending = nil
	}
	u.changed.Send()
}

// Transfer streams the chunks of a transfer that State or Tables has begun, from an offset on.
func (s *Server) Transfer(stream grpc.BidiStreamingServer[peerv1.TransferRequest, peerv1.TransferResponse]) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.streams.Done()
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	sh, err := s.admit(first.GetHello())
	if err != nil {
		return err
	}
	found, _ := sh.uploads.Load(first.Hello.Region)
	u, ok := found.(*upload)
	if !ok || u.id != first.Transfer {
		return errTransferGone
	}
	u.addStreams(1)
	defer u.addStreams(-1)
	hungUp := make(chan struct{})
	go func() { // ends with the stream
		defer close(hungUp)
		for m := first; m != nil; m, _ = stream.Recv() {
			u.acknowledge(m.Offset)
		}
	}()
	if err := s.sendPieces(u, first.Offset, stream); err != nil {
		return router.Status(err, s.address)
	}
	select { // on a slow link the last pieces are on their way for long, and may yet be lost
	case <-hungUp:
	case <-s.quit:
	}
	return nil
}

func (s *Server) sendPieces(u *upload, offset uint64, stream grpc.BidiStreamingServer[peerv1.TransferRequest, peerv1.TransferResponse]) error {
	for !clock.Closed(s.quit) {
		piece, err := u.read(stream.Context(), offset)
		if errors.Is(err, io.EOF) {
			return stream.Send(&peerv1.TransferResponse{End: true})
		}
		if err != nil {
			return err
		}
		if err := stream.Send(&peerv1.TransferResponse{Piece: piece}); err != nil {
			return err
		}
		offset += uint64(len(piece))
	}
	return errStopping
}
