package transport

import (
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// direct makes calls on a group's own connections. Each goes to the node that it names, and only that node's response counts.
// A node of an older build takes connections that are meant for others, but its responses have its name. It may act on such a call:
// whatever a leader or a candidate tells one member is true for all.
type direct struct {
	*raft.NetworkTransport
	stream *stream
}

// endpointOf returns where a node is now. target is where the group's configuration has it.
func (d direct) endpointOf(id raft.ServerID, target raft.ServerAddress) endpoint {
	return endpoint{id, d.stream.listener.addresses.Address(string(id), string(target))}
}

// EncodePeer returns a node's current address, for the header of a message.
func (d direct) EncodePeer(id raft.ServerID, target raft.ServerAddress) []byte {
	return []byte(d.endpointOf(id, target).address)
}

// DecodePeer returns the address in the header of a message, also after nameCandidate.
func (direct) DecodePeer(b []byte) raft.ServerAddress {
	return raft.ServerAddress(parseEndpoint(raft.ServerAddress(b)).address)
}

// nameCandidate adds the candidate's name to its address in a request for a vote. Raft remembers a vote by that field, and grants it
// again to whoever has the same. Two nodes do, if one has the former address of another that has not learned of its own move yet.
func nameCandidate(rpc raft.RPC) {
	if args, ok := rpc.Command.(*raft.RequestVoteRequest); ok && len(args.ID) > 0 && len(args.Addr) > 0 {
		args.Addr = []byte(endpoint{raft.ServerID(args.ID), string(args.Addr)}.key())
	}
}

// AppendEntries implements raft.Transport.
func (d direct) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	to := d.endpointOf(id, target)
	return checked(d, to, resp, d.NetworkTransport.AppendEntries(id, to.key(), args, resp))
}

// RequestVote implements raft.Transport.
func (d direct) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	to := d.endpointOf(id, target)
	return checked(d, to, resp, d.NetworkTransport.RequestVote(id, to.key(), args, resp))
}

// RequestPreVote implements raft.WithPreVote.
func (d direct) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	to := d.endpointOf(id, target)
	return checked(d, to, resp, d.NetworkTransport.RequestPreVote(id, to.key(), args, resp))
}

// InstallSnapshot implements raft.Transport.
func (d direct) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) error {
	to := d.endpointOf(id, target)
	return checked(d, to, resp, d.NetworkTransport.InstallSnapshot(id, to.key(), args, resp, data))
}

// TimeoutNow implements raft.Transport. Its response has no name, and counts for nothing.
func (d direct) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return d.NetworkTransport.TimeoutNow(id, d.endpointOf(id, target).key(), args, resp)
}

// checked returns the error of a call. If another node has responded, it erases the response and fails as a refused dial does.
func checked[R any, P interface {
	*R
	raft.WithRPCHeader
}](d direct, to endpoint, resp P, err error) error {
	if wrong := d.checkResponder(to, resp.GetRPCHeader()); wrong != nil {
		*resp = *new(R)
		return wrong
	}
	return err
}

// checkResponder fails if a response names another node than the wanted one. It then closes the connections that may lead there.
func (d direct) checkResponder(to endpoint, header raft.RPCHeader) error {
	if len(header.ID) == 0 || string(header.ID) == string(to.node) {
		return nil
	}
	err := fmt.Errorf("%w: %.64q has responded", errAnotherNode, header.ID)
	l := d.stream.listener
	l.refused[refusedAnotherNode].Add(1)
	l.noteStale(to, err)
	d.stream.disconnect(to, time.Now().Add(time.Nanosecond)) // also one of this very moment
	return &dialError{address: to.address, err: err}
}
