package transport

import (
	"io"

	"github.com/hashicorp/raft"
)

// direct makes calls on a group's own connections. Each goes to the node that it names.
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
	return d.NetworkTransport.AppendEntries(id, d.endpointOf(id, target).key(), args, resp)
}

// RequestVote implements raft.Transport.
func (d direct) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return d.NetworkTransport.RequestVote(id, d.endpointOf(id, target).key(), args, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (d direct) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return d.NetworkTransport.RequestPreVote(id, d.endpointOf(id, target).key(), args, resp)
}

// InstallSnapshot implements raft.Transport.
func (d direct) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) error {
	return d.NetworkTransport.InstallSnapshot(id, d.endpointOf(id, target).key(), args, resp, data)
}

// TimeoutNow implements raft.Transport.
func (d direct) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return d.NetworkTransport.TimeoutNow(id, d.endpointOf(id, target).key(), args, resp)
}
