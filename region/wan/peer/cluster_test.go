package peer_test

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/wan/peer"
)

func TestARegionOnTheSameKafkaGetsNoRecords(t *testing.T) {
	r, j := lonely(t, peer.Timing{})
	h := hello()
	h.Kafka = "one"
	early := ask(t, r, &peerv1.PullRequest{Hello: h})
	if _, err := early.Recv(); err != nil {
		t.Fatalf("while the server's cluster is unknown: %v", err)
	}

	r.ID.Cluster.Set("one")
	var err error
	for err == nil {
		_, err = early.Recv()
	}
	if status.Code(err) == codes.DeadlineExceeded {
		t.Errorf("the stream has outlived the id that it had compared: %v", err)
	}
	if _, err = ask(t, r, &peerv1.PullRequest{Hello: h}).Recv(); status.Code(err) != codes.PermissionDenied || !strings.Contains(err.Error(), "same Kafka cluster (one)") {
		t.Errorf("Pull: %v", err)
	}
	state, err := client(t, r).State(t.Context(), &peerv1.StateRequest{Hello: h, Generation: j.ID[:], Group: "a"})
	if err == nil {
		_, err = state.Recv()
	}
	if status.Code(err) != codes.PermissionDenied {
		t.Errorf("State: %v", err)
	}
	if got := r.ID.Cluster.Sharers(); !slices.Equal(got, []crdt.RegionID{"b"}) {
		t.Errorf("the cluster is shared with %q", got)
	}

	h.Kafka = "two"
	if _, err := ask(t, r, &peerv1.PullRequest{Hello: h}).Recv(); err != nil || len(r.ID.Cluster.Sharers()) > 0 {
		t.Errorf("with a cluster of its own: %v, shared with %q", err, r.ID.Cluster.Sharers())
	}
}
