package group

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/lists"
)

// allowMissedPromotion lets this member vote for a candidate whose promotion it has not received yet.
//
// The library rejects a candidate that is a non-voter in the local configuration. A promotion can commit without this member, though.
// If the leader then dies, the promoted member may be the only one whose log can win, and a live majority elects nobody.
// The library uses a request's ID only for that check, and records the vote by the field of the candidate's address. So the request gets a voter's ID.
func (g *Group) allowMissedPromotion(rpc raft.RPC) {
	switch args := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		args.ID = g.logEnd().candidateID(args.ID, args.LastLogTerm, args.LastLogIndex)
	case *raft.RequestPreVoteRequest:
		args.ID = g.logEnd().candidateID(args.ID, args.LastLogTerm, args.LastLogIndex)
	}
}

// candidateID returns a voter's ID for a non-voter whose log is newer than this one, and otherwise id.
func (e logEnd) candidateID(id []byte, lastTerm, lastIndex uint64) []byte {
	newer := lastTerm > e.term || lastTerm == e.term && lastIndex > e.index
	nonvoter := slices.ContainsFunc(e.servers, func(s raft.Server) bool { return s.ID == raft.ServerID(id) && s.Suffrage == raft.Nonvoter })
	voter, found := lists.Find(e.servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter })
	if newer && nonvoter && found {
		return []byte(voter.ID)
	}
	return id
}
