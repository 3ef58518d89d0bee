package peer

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// TestNewerIsRefused: a region that speaks a later version is refused, and the message says both.
func TestNewerIsRefused(t *testing.T) {
	id := &Identity{Deployment: "d", Self: "a", Shards: 1, Members: []Member{{Region: "a", Number: 1}, {Region: "b", Number: 2}}}
	other := &Identity{Deployment: "d", Self: "b", Shards: 1, Members: id.Members}
	h := other.Hello(0)
	if reason, text := id.check(h); reason != "" {
		t.Fatalf("refused: %s", text)
	}
	h.Version = raisedVersion + 1
	reason, text := id.check(h)
	if want := fmt.Sprintf("protocol version %d, this is %d", raisedVersion+1, Version); reason != "version" || text != want {
		t.Errorf("%s: %s", reason, text)
	}
}

func TestARaisedRegionExchangesNothingWithAnOlderRelease(t *testing.T) {
	members := []Member{{Region: "a", Number: 1}, {Region: "b", Number: 2}}
	in := func(self crdt.RegionID, inForce uint32) *Identity {
		return &Identity{Deployment: "d", Self: self, Shards: 1, Members: members, Format: func() uint32 { return inForce }}
	}
	older := &peerv1.Hello{Deployment: "d", Region: "b", Member: 2, Shards: 1, Version: 1}
	if reason, text := in("a", format.Newest).check(older); reason != "format" || !strings.Contains(text, "nodes of b run the newer release") {
		t.Errorf("after the raise, the older release gets %q: %s", reason, text)
	}
	if _, text := in("a", format.Previous).check(older); text != "" || in("a", format.Previous).Hello(0).Version != older.Version {
		t.Errorf("before the raise, one refuses the other: %s", text)
	}
	beside := in("a", format.Previous)
	beside.Older = func(crdt.RegionID) bool { return true }
	if reason, _ := beside.check(older); reason != "format" {
		t.Errorf("a release that lacks the previous format gets %q", reason)
	}
	itsRefusal := status.Errorf(codes.PermissionDenied, "protocol version %d, this is 1", in("a", format.Newest).Hello(0).Version)
	if !refusesRaised(itsRefusal) {
		t.Errorf("the older release would not refuse a raised region: %v", itsRefusal)
	}
	for _, formats := range [][2]uint32{{format.Newest, format.Previous}, {format.Previous, format.Newest}} {
		if _, text := in("a", formats[0]).check(in("b", formats[1]).Hello(0)); text != "" {
			t.Errorf("between the formats %d of this build: %s", formats, text)
		}
	}
}
