package peer

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// The summaries of a shard grow with jobs times sources, so they travel in parts.

// cutStandings returns the first standings that have about ChunkBytes together, at least one, and the rest.
func cutStandings(list []*peerv1.Standing) (part, rest []*peerv1.Standing) {
	if len(list) < 2 {
		return list, nil
	}
	size := 0
	for i, m := range list {
		if size += proto.Size(m); size > ChunkBytes && i > 0 {
			return list[:i], list[i:]
		}
	}
	return list, nil
}

// sendRequest sends a request in as many messages as its standings take. The credit comes last, so that the server sends nothing
// before it knows what the puller has.
func sendRequest(stream grpc.BidiStreamingClient[peerv1.PullRequest, peerv1.PullResponse], m *peerv1.PullRequest) error {
	for {
		part, rest := cutStandings(m.Standings)
		if rest == nil {
			return stream.Send(m)
		}
		next := &peerv1.PullRequest{Standings: rest, Credit: m.Credit}
		m.Standings, m.Credit = part, 0
		if err := stream.Send(m); err != nil {
			return err
		}
		m = next
	}
}

// send sends a response. Most of a long list of standings goes ahead.
func (f *pullStream) send(m *peerv1.PullResponse) error {
	for {
		part, rest := cutStandings(m.Standings)
		if rest == nil {
			break
		}
		if err := f.stream.Send(&peerv1.PullResponse{Standings: part, MoreStandings: true}); err != nil {
			return err
		}
		m.Standings, f.bulkAt = rest, time.Now()
	}
	f.sent++
	return f.stream.Send(m)
}
