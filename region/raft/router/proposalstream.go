package router

import (
	"context"
	"errors"
	"slices"
	"sync"

	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/clock"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

const (
	// maxStreamCommand bounds a command in a stream, and maxStreamMessage the commands of one message. A larger command would keep
	// those of other shards waiting.
	maxStreamCommand, maxStreamMessage = 32 << 10, 64
)

// errStreamEnded says that a stream has ended without an answer. The command may have arrived.
var errStreamEnded = errors.New("the connection to the shard's leader ended without a response, so the write may or may not have been applied. No action is needed: the write is sent again automatically")

// proposalStreams are a router's streams of proposals, one to each node. The commands of a clock.Burst travel in one message, which costs
// far less than a call for each.
type proposalStreams struct {
	mu sync.Mutex
	to map[*grpc.ClientConn]*proposalStream
}

// proposalStream is one stream. It ends with its connection at the latest.
type proposalStream struct {
	due   chan struct{} // signalled when what is queued is to be sent
	ended chan struct{}

	mu struct {
		sync.Mutex
		last    uint64
		queued  []*regionv1.Proposal
		urgent  bool                                     // one of them is
		waiting map[uint64]chan *regionv1.ProposalAnswer // by id
	}
}

// of returns the stream on a connection.
func (ls *proposalStreams) of(conn *grpc.ClientConn, deployment string) *proposalStream {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l, ok := ls.to[conn]; ok {
		return l
	}
	l := &proposalStream{due: make(chan struct{}, 1), ended: make(chan struct{})}
	l.mu.waiting = map[uint64]chan *regionv1.ProposalAnswer{}
	if ls.to == nil {
		ls.to = map[*grpc.ClientConn]*proposalStream{}
	}
	ls.to[conn] = l
	go func() {
		defer close(l.ended)
		l.run(conn, deployment)
		ls.mu.Lock()
		defer ls.mu.Unlock()
		delete(ls.to, conn)
	}()
	return l
}

// run opens the stream, and hands over answers until it ends.
func (l *proposalStream) run(conn *grpc.ClientConn, deployment string) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stream, err := regionv1.NewShardServiceClient(conn).ProposeMany(ctx)
	if err != nil {
		return
	}
	go func() {
		defer cancel() // Recv need not fail after Send has: gRPC opens a stream again that its connection had not begun
		l.write(ctx, stream, deployment)
	}()
	for {
		m, err := stream.Recv()
		if err != nil {
			return
		}
		l.mu.Lock()
		for _, a := range m.GetAnswers() {
			if to := l.mu.waiting[a.GetId()]; to != nil {
				to <- a
				delete(l.mu.waiting, a.GetId())
			}
		}
		l.mu.Unlock()
	}
}

// write sends what is queued until the stream ends.
func (l *proposalStream) write(ctx context.Context, stream regionv1.ShardService_ProposeManyClient, deployment string) {
	for {
		select {
		case <-l.due:
		case <-ctx.Done():
			return
		}
		l.mu.Lock()
		queued, urgent := l.mu.queued, l.mu.urgent
		l.mu.queued, l.mu.urgent = nil, false
		l.mu.Unlock()
		for some := range slices.Chunk(queued, maxStreamMessage) {
			if stream.Send(&regionv1.ProposeManyRequest{Deployment: deployment, Proposals: some, Urgent: urgent}) != nil {
				return
			}
		}
	}
}

// propose sends a command with the others of its burst. Its errors are those of a call of Propose, and errStreamEnded.
func (l *proposalStream) propose(ctx context.Context, burst *clock.Burst, shard uint32, command []byte) (*regionv1.Result, error) {
	answer := make(chan *regionv1.ProposalAnswer, 1)
	l.mu.Lock()
	l.mu.last++
	p := &regionv1.Proposal{Id: l.mu.last, Shard: shard, Command: command}
	l.mu.queued, l.mu.waiting[p.Id] = append(l.mu.queued, p), answer
	l.mu.urgent = l.mu.urgent || burst.Urgent
	l.mu.Unlock()
	burst.Arrive(func() { clock.Wake(l.due) })
	select {
	case a := <-answer:
		if a.GetResult() != nil {
			return a.GetResult(), nil
		}
		failed := new(spb.Status)
		if proto.Unmarshal(a.GetStatus(), failed) != nil || failed.GetCode() == int32(codes.OK) {
			return nil, status.Error(codes.Internal, "internal error: the leader's response to a Raft proposal has neither a result nor an error")
		}
		return nil, status.ErrorProto(failed)
	case <-l.ended:
		return nil, errStreamEnded
	case <-ctx.Done():
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.mu.waiting, p.Id)
		l.mu.queued = slices.DeleteFunc(l.mu.queued, func(q *regionv1.Proposal) bool { return q == p })
		return nil, status.FromContextError(ctx.Err()).Err()
	}
}

// proposeAt proposes a command at another node: in its stream if the command is small and part of a burst, else in a call of its own.
func (r *Router) proposeAt(ctx context.Context, there *grpc.ClientConn, shard uint32, command []byte, doubt *Ambiguity) (*regionv1.Result, error) {
	if burst := clock.BurstOf(ctx); burst == nil || len(command) > maxStreamCommand {
		burst.Arrive(nil)
	} else if result, err := r.streams.of(there, r.o.Deployment).propose(ctx, burst, shard, command); !errors.Is(err, errStreamEnded) {
		return result, doubt.Record(err)
	} else {
		doubt.may = true // a call says best what is wrong with the node
	}
	answer, err := regionv1.NewShardServiceClient(there).Propose(ctx, &regionv1.ProposeRequest{
		Deployment: r.o.Deployment, Shard: shard, Command: command,
	})
	return answer.GetResult(), doubt.Record(err)
}
