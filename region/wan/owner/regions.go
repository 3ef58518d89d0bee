package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// askWithin bounds one question to a node of another region.
const askWithin = timing.OwnerRequest

// nodes yields a client of each node of another region, in the order to be tried.
func (x *Exchange) nodes(region crdt.RegionID) iter.Seq[peerv1.PeerServiceClient] {
	return func(yield func(peerv1.PeerServiceClient) bool) {
		for _, address := range x.o.Directory.Addresses(region) {
			if conn, err := x.o.Conn(string(region), address); err == nil && !yield(peerv1.NewPeerServiceClient(conn)) {
				return
			}
		}
	}
}

// hello is how this node introduces itself when it asks about a shard.
func (x *Exchange) hello(id keyspace.ShardID) *peerv1.Hello {
	hello := x.o.Hello(x.o.Self)
	hello.Shard = uint32(id)
	return hello
}

// Admission is an owner's response to a region that asks to be taken in.
type Admission struct {
	As     election.MemberID
	Stands election.Position // up to which the region's log is confirmed; 0 for nowhere
	Epoch  election.Epoch    // the owner's; 0 if it does not tell
}

// Join implements Regions: it asks one region after the other.
func (x *Exchange) Join(ctx context.Context, id keyspace.ShardID, instead election.MemberID, held []election.EntryID) (_ Admission, err error) {
	in := &peerv1.JoinRequest{Hello: x.hello(id), Instead: uint32(instead)}
	for _, m := range held {
		in.Held = append(in.Held, &peerv1.OwnMark{Epoch: uint64(m.Epoch), Position: uint64(m.Position)})
	}
	err = errors.New("this region can't join the election of the shard's owner region: no address of another region is known; check the region addresses in the configuration file")
	for _, region := range x.o.Directory.Regions() {
		for node := range x.nodes(region) {
			try, cancel := context.WithTimeout(ctx, askWithin)
			answer, e := node.Join(try, in)
			cancel()
			if e == nil && answer.GetMember() > 0 && answer.GetMember() < 1<<16 {
				return Admission{election.MemberID(answer.GetMember()), election.Position(answer.GetStands()), election.Epoch(answer.GetEpoch())}, nil
			}
			if err = cmp.Or(e, fmt.Errorf("protocol violation: region %s assigned this region the invalid member number %d for elections; expected 1 to 65535", region, answer.GetMember())); status.Code(err) != codes.Unavailable {
				break // the region has answered
			}
		}
	}
	return Admission{}, err
}

// State implements Regions.
func (x *Exchange) State(ctx context.Context, id keyspace.ShardID, from crdt.RegionID, at election.EntryID,
	take func(ownedtable.Digest, []byte) error,
) error {
	in := &peerv1.OwnStateRequest{Hello: x.hello(id), Epoch: uint64(at.Epoch), Position: uint64(at.Position)}
	err := fmt.Errorf("no node address is known for region %s: check the region addresses in the configuration file", from)
	for node := range x.nodes(from) {
		began := false
		err = receiveState(ctx, node, in, func(d ownedtable.Digest, rows []byte) error {
			began = true
			return take(d, rows)
		})
		if err == nil || began || ctx.Err() != nil {
			return err
		}
	}
	return err
}

func receiveState(ctx context.Context, node peerv1.PeerServiceClient, in *peerv1.OwnStateRequest, take func(ownedtable.Digest, []byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := node.OwnState(ctx, in)
	if err != nil {
		return err
	}
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if len(m.GetDigest()) != len(ownedtable.Digest{}) {
			return fmt.Errorf("corrupt state transfer from another region: the checksum has %d bytes, expected %d. The state is not installed, and the transfer is retried", len(m.GetDigest()), len(ownedtable.Digest{}))
		}
		if err := take(ownedtable.Digest(m.GetDigest()), m.GetRows()); err != nil {
			return err
		}
	}
}
