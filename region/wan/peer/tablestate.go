package peer

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt/table"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/staging"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// Tables streams the values of all tables as one snapshot has them.
func (s *Server) Tables(req *peerv1.TablesRequest, stream grpc.ServerStreamingServer[peerv1.TablesChunk]) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.streams.Done()
	sh, err := s.admit(req.GetHello())
	if err != nil {
		return err
	}
	return router.Status(s.tables(sh, req, stream), s.address)
}

func (s *Server) tables(sh *Shard, req *peerv1.TablesRequest, stream grpc.ServerStreamingServer[peerv1.TablesChunk]) error {
	snap, err := sh.o.Replica.Snapshot()
	if err != nil {
		return err
	}
	t := snap.Tables()
	head := &peerv1.TablesHead{Marks: t.Tips.Append(nil), Floor: t.Floor, AppliedIndex: snap.Index}
	if req.Resumable && sh.keepsUploads() {
		head.Transfer = sh.startUpload(req.Hello.Region, tablesOf(snap))
		return stream.Send(&peerv1.TablesChunk{Head: head})
	}
	if err := stream.Send(&peerv1.TablesChunk{Head: head}); err != nil {
		return errors.Join(err, snap.Close())
	}
	if err := s.sendChunks(tablesOf(snap), func(chunk []byte) error { return stream.Send(&peerv1.TablesChunk{Chunk: chunk}) }); err != nil {
		return err
	}
	return stream.Send(&peerv1.TablesChunk{End: true})
}

// tablesOf returns the rows and sessions of all tables in chunks.
func tablesOf(snap *shard.Snapshot) chunkSource {
	return func(send func([]byte) error) error {
		err := snap.Tables().Rows(ChunkBytes, func(part []tables.Row) error { return send(shard.Encode(&tables.Chunk{Rows: part})) })
		if err == nil {
			err = snap.Tables().SessionParts(ChunkBytes, func(part []byte) error { return send(shard.Encode(&tables.Chunk{Sessions: part})) })
		}
		return errors.Join(err, snap.Close())
	}
}

// joinTables fetches all of a peer's tables, stages them through the shard's own log in a second copy, and adopts that.
func (p *puller) joinTables(ctx context.Context, conn *link) error {
	p.shard.joining.Lock()
	defer p.shard.joining.Unlock()
	streaming, cancel := context.WithCancel(ctx)
	defer cancel()
	return p.transfer(ctx, conn, originKey{}, func() (*download, error) {
		request := &peerv1.TablesRequest{Hello: p.shard.o.Hello(p.replica.Config().Shard), Resumable: true}
		stream, err := peerv1.NewPeerServiceClient(conn).Tables(streaming, request)
		if err != nil {
			return nil, fmt.Errorf("request the table state from the other region: %w", err)
		}
		first, err := receiveWithin(conn, stream, cancel, p.timing.Silence)
		if err != nil {
			return nil, fmt.Errorf("request the table state from the other region: %w", err)
		}
		head := first.Head
		if head == nil || head.Floor < 0 || head.Floor > maxMillis {
			return nil, fmt.Errorf("%w: the table state transfer has no valid header, so the transfer is abandoned. If this repeats, report a bug", ErrProtocol)
		}
		j := &tablesJoin{puller: p, floor: head.Floor}
		j.tips, err = table.DecodeTips(head.Marks)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		next := func() ([]byte, bool, error) {
			m, err := receiveWithin(conn, stream, cancel, p.timing.Silence)
			return m.GetChunk(), m.GetEnd(), err
		}
		j.staged, err = staging.Begin(ctx, p.replica.Propose, &tables.Stage{})
		return &download{stagedState: j, index: head.AppliedIndex, id: head.Transfer, next: next}, err
	})
}

// tablesJoin is the stagedState of the tables.
type tablesJoin struct {
	*puller
	floor  int64
	tips   table.Tips
	staged *staging.Copy
}

func (j *tablesJoin) add(ctx context.Context, encoded []byte) error {
	decoded, err := shard.Decode(encoded)
	chunk, ok := decoded.(*tables.Chunk)
	if err != nil || !ok {
		return errors.Join(fmt.Errorf("%w: a chunk of the table state transfer is malformed, so the transfer is abandoned. If this repeats, report a bug", ErrProtocol), err)
	}
	chunk.Copy, chunk.Number = j.staged.Number, j.staged.Chunks
	return j.addChunk(ctx, j.staged, chunk, len(encoded))
}

func (j *tablesJoin) installable(st *shard.State) bool {
	open := st.Tables().Staged
	return open != nil && open.Copy == j.staged.Number && !open.Adopted
}

func (j *tablesJoin) abandon(ctx context.Context) error {
	return j.staged.Abandon(ctx, &tables.Abandon{Copy: j.staged.Number})
}

func (j *tablesJoin) install(ctx context.Context) error {
	if err := j.staged.Switch(ctx, &tables.Adopt{Copy: j.staged.Number, Chunks: j.staged.Chunks, Floor: j.floor, Tips: j.tips}); err != nil {
		return err
	}
	j.logger.Info("took the state of tables", "chunks", j.staged.Chunks)
	return nil
}
