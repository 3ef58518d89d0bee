package audit

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/wan/digest"
	"github.com/watershed-db/watershed/region/wan/peer"
)

const (
	// openWithin bounds the first answer of a region, over all its nodes.
	openWithin = 6 * time.Second
	// answerWithin bounds each later one. A page may have to merge a large cell.
	answerWithin = 30 * time.Second
)

// source answers the requests of one stream of PeerService.Digest.
type source interface {
	ask(context.Context, *peerv1.DigestRequest) (*peerv1.DigestResponse, error)
	close()
}

// partCopy is one region's copy of a part, as a snapshot in this node or in another. It must be closed.
type partCopy struct {
	source
	region  crdt.RegionID
	holder  string // region/node
	head    digest.Head
	settled int64         // of a later stage; see peerv1.DigestResponse
	inParts bool          // it can digest large sets part by part
	reading time.Duration // that its pages have taken
}

// openHere opens the copy that a replica of this node holds.
func (a *Auditor) openHere(ctx context.Context, r *replica.Replica, p part) (*partCopy, error) {
	s, err := a.snapshotOf(r, p.id, p.edge, p.origin)
	if err != nil {
		return nil, err
	}
	return a.open(ctx, s, a.region.RegionID(), p)
}

// openLeader opens the copy that the shard's leader in a region holds, which queries and sinks read.
func (a *Auditor) openLeader(ctx context.Context, region crdt.RegionID, p part) (c *partCopy, err error) {
	there := func(try context.Context, conn grpc.ClientConnInterface) error {
		ctx, cancel := context.WithCancel(peer.WithForwarding(ctx, p.shard))
		return begin(try, cancel, func() error {
			stream, err := peerv1.NewPeerServiceClient(conn).Digest(ctx)
			if err == nil {
				c, err = a.open(ctx, &remote{stream, cancel}, region, p)
			}
			return err
		})
	}
	try, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	if region != a.region.RegionID() {
		err = a.region.Calls.AtRegion(try, string(region), there)
		return c, err
	}
	err = a.router.AtLeader(try, p.shard, func(try context.Context, here *replica.Replica, conn *grpc.ClientConn) (err error) {
		if here == nil {
			return there(try, conn)
		}
		c, err = a.openHere(ctx, here, p)
		return err
	})
	return c, err
}

// begin calls open, which begins a stream that outlives try. It cancels the stream if open fails, or if try ends first.
func begin(try context.Context, cancel context.CancelFunc, open func() error) error {
	inTime := context.AfterFunc(try, cancel)
	err := open()
	if !inTime() {
		err = status.Error(codes.DeadlineExceeded, "timed out waiting for a node to respond to the audit request: check that the nodes are running, and run the audit again")
	}
	if err != nil {
		cancel()
	}
	return err
}

func (a *Auditor) open(ctx context.Context, s source, region crdt.RegionID, p part) (*partCopy, error) {
	hello := workflow.HelloOf(a.region.Config, a.region.Region)
	hello.Shard = uint32(p.shard)
	c := &partCopy{source: s, region: region}
	if err := c.askHead(ctx, &peerv1.DigestRequest{Hello: hello, Generation: p.id[:], Origin: string(p.origin), Stage: uint32(p.edge)}); err != nil {
		s.close()
		return nil, err
	}
	return c, nil
}

var errMalformed = errors.New("a node sent a malformed response to an audit request: run the audit again, and report a bug if this recurs")

func (c *partCopy) askHead(ctx context.Context, in *peerv1.DigestRequest) error {
	out, err := c.ask(ctx, in)
	if err != nil {
		return err
	}
	points, e1 := crdt.DecodeFrontier(out.GetPoints())
	passed, e2 := crdt.DecodeFrontier(out.GetPassed())
	if e1 != nil || e2 != nil || len(out.GetMeaning()) != len(c.head.Meaning) {
		return errMalformed
	}
	c.holder, c.settled, c.inParts = string(c.region)+"/"+out.GetNode(), out.GetSettled(), out.GetInParts()
	c.head = digest.Head{Meaning: [32]byte(out.GetMeaning()), Horizon: out.GetHorizon(), Points: points, Passed: passed}
	return nil
}

// meet tells the copy another one's points. It moves there if it can, and else says which of them it has passed.
func (c *partCopy) meet(ctx context.Context, theirs crdt.Frontier) error {
	return c.askHead(ctx, &peerv1.DigestRequest{Meet: crdt.AppendFrontier(nil, theirs)})
}

// pages returns the copy's cells for digest.Compare. inParts must be the same for both copies.
func (c *partCopy) pages(ctx context.Context, inParts bool) digest.Copy {
	return func(r digest.Range, limit int) (digest.Page, error) {
		in := &peerv1.DigestPage{Above: r.Above, Through: r.Through, Cells: uint32(limit), InParts: inParts}
		if r.After != nil {
			in.After = toSlot(*r.After)
		}
		began := time.Now()
		out, err := c.ask(ctx, &peerv1.DigestRequest{Page: in})
		c.reading += time.Since(began)
		if err == nil && len(out.GetSum()) != len(crdt.Hash{}) {
			err = errMalformed
		}
		if err != nil {
			return digest.Page{}, err
		}
		return digest.Page{Sum: crdt.Hash(out.GetSum()), Cells: int(out.GetCells()), Bytes: int64(out.GetBytes()),
			Last: fromSlot(out.GetLast()), More: out.GetMore(), Value: out.GetValue()}, ctx.Err()
	}
}

// remote is a snapshot in another node.
type remote struct {
	stream grpc.BidiStreamingClient[peerv1.DigestRequest, peerv1.DigestResponse]
	cancel context.CancelFunc
}

func (r *remote) ask(_ context.Context, in *peerv1.DigestRequest) (*peerv1.DigestResponse, error) {
	defer time.AfterFunc(answerWithin, r.cancel).Stop()
	if err := r.stream.Send(in); err != nil && !errors.Is(err, io.EOF) { // after EOF, Recv has the status
		return nil, err
	}
	return r.stream.Recv()
}

// close ends the stream in order, so that the other node does not count it as failed. That takes a round trip, which nobody waits for.
func (r *remote) close() {
	go func() {
		defer r.cancel()
		defer time.AfterFunc(openWithin, r.cancel).Stop()
		if r.stream.CloseSend() == nil {
			_, _ = r.stream.Recv()
		}
	}()
}
