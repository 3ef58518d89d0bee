package region

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// endOfStream returns what ends a stream.
func endOfStream[M any](stream grpc.ServerStreamingClient[M], err error) error {
	for err == nil {
		_, err = stream.Recv()
	}
	return err
}

// No region asks for any of this by itself, so only this test shows that the guarantee does not rest on that.
func TestARegionRefusesOthersTheStateOfARegionalJob(t *testing.T) {
	t.Parallel()
	regions := newClusters(t, 1, 1, "eu", "us")
	eu, ctx := regions[0], t.Context()
	const global = toyJob + "emit: {sinks: [{kafka: {topic: out}}]}\n"
	id := eu.apply(0, global+"scope: region\n").GetJob().GetGeneration()
	eu.feed(id, 0).send(0, 1000, "anke")

	peer, hello, none := peerv1.NewPeerServiceClient(eu.conn(0)), workflow.HelloOf(eu.config, "us"), crdt.AppendFrontier(nil, nil)
	digest, err := peer.Digest(ctx)
	if err != nil {
		t.Fatal(err)
	}
	_ = digest.Send(&peerv1.DigestRequest{Hello: hello, Generation: id, Origin: "eu"}) // Recv has the status
	_ = digest.CloseSend()
	hopped, _ := router.Hop(ctx)
	for method, err := range map[string]error{
		"State":   endOfStream(peer.State(ctx, &peerv1.StateRequest{Hello: hello, Generation: id, Group: "eu", Have: none})),
		"Recall":  endOfStream(peer.Recall(ctx, &peerv1.RecallRequest{Hello: hello, Generation: id})),
		"Account": endOfStream(peer.Account(ctx, &peerv1.AccountRequest{Hello: hello, Generation: id, At: none})),
		"Sink":    endOfStream(peer.Sink(ctx, &peerv1.SinkRequest{Hello: hello, Generation: id, Outlet: "kafka"})),
		"Digest":  endOfStream[peerv1.DigestResponse](digest, nil),
		"Recount": endOfStream(watershedv1.NewAuditServiceClient(eu.conn(0)).Recount(hopped, &watershedv1.AuditRequest{Name: "toy"})),
	} {
		if !strings.Contains(fmt.Sprint(err), shard.ErrRegional.Error()) {
			t.Errorf("%s: %v", method, err)
		}
	}

	shown, err := watershedv1.NewJobServiceClient(eu.conn(0)).Show(hopped, &watershedv1.ShowJobRequest{Name: "toy"})
	if err != nil || shown.GetJob().GetSources()[0].GetPoint().GetLast() != nil {
		t.Errorf("Show has the hash of a record: %v, %v", shown, err)
	}

	shards := eu.nodes[0].node.env.Router
	g := shards.State(0).Generation(crdt.GenerationID(id))
	if res, err := shards.Propose(ctx, 0, &shard.UpdateGeneration{ID: g.ID, File: []byte(global), Meaning: g.Meaning}); res.Code != shard.Refused {
		t.Errorf("a global file for the generation: %v, %v", res, err)
	}
	if err := pullsNothing(ctx, peer, hello, shards.State(0).Index); err != nil {
		t.Error(err)
	}
}

// pullsNothing pulls a shard's log up to an index, and fails if that brings a command or a summary.
func pullsNothing(ctx context.Context, peer peerv1.PeerServiceClient, hello *peerv1.Hello, index uint64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := peer.Pull(ctx)
	if err != nil {
		return err
	}
	for summed := false; ; {
		sent := stream.Send(&peerv1.PullRequest{Hello: hello, Credit: 1 << 10})
		m, err := stream.Recv()
		summed = summed || m.GetStandingsIndex() > 0
		switch {
		case sent != nil || err != nil:
			return errors.Join(sent, err)
		case len(m.Entries) > 0 || len(m.Standings) > 0:
			return fmt.Errorf("a puller gets %v", m)
		case summed && m.Applied >= index:
			return nil
		}
	}
}
