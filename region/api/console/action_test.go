package console

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestEachActionShowsItsCommandAndMakesItsCallOnlyWhenPosted(t *testing.T) {
	for _, c := range []struct {
		address, command string
		in, out          proto.Message
		outcome          string
	}{
		{"flip?shard=3&to=ap-south", "owner flip --to ap-south --shard 3", &watershedv1.FlipRequest{Shard: 3, To: "ap-south"},
			&watershedv1.FlipResponse{}, "ap-south owns shard 3 now"},
		{"checkpoint", "checkpoint now", &watershedv1.CheckpointRequest{},
			&watershedv1.CheckpointResponse{Checkpoint: &watershedv1.Checkpoint{Id: 7, Bytes: 2048}}, "Checkpoint 7 is complete, and has 2 KiB"},
		{"drain?node=n1", "node drain n1", &watershedv1.DrainNodeRequest{Id: "n1"}, &watershedv1.NodeResponse{}, "n1 is draining"},
		{"readmit?node=n1", "node add n1", &watershedv1.AddNodeRequest{Id: "n1"}, &watershedv1.NodeResponse{}, "n1 takes replicas"},
		{"rebuild?node=n1", "shard rebuild --node n1", &watershedv1.RebuildRequest{Node: "n1"},
			&watershedv1.RebuildResponse{Shards: []uint32{0, 4}}, "2 replicas"},
		{"replay-write?id=3-2@1-17&changed=Replay+anyway", "conflicts replay 3-2@1-17 --anyway",
			&watershedv1.ReplayConflictRequest{Id: "3-2@1-17", Anyway: true}, &watershedv1.ReplayConflictResponse{Applied: true, Owner: "eu-west"}, "eu-west has applied"},
		{"discard-write?id=3-2@1-17&reason=it's+gone", `conflicts discard 3-2@1-17 --reason 'it'\''s gone'`,
			&watershedv1.DiscardConflictRequest{Id: "3-2@1-17", Reason: "it's gone"}, &watershedv1.DiscardConflictResponse{Missing: []string{"ap-south"}},
			"No answer came from ap-south"},
		{"seal?source=a/t/3", "source seal a/t/3", &watershedv1.SealSourceRequest{Source: "a/t/3"},
			&watershedv1.SealSourceResponse{Sources: []*watershedv1.SealedSource{{Source: "a/t/3", End: 9, Whole: 5}}}, "From offset 5 on"},
		{"resync?region=eu-west", "region resync eu-west", &watershedv1.ResyncRegionRequest{Region: "eu-west"},
			&watershedv1.ResyncRegionResponse{Shards: []uint32{1}}, "1 shard"},
	} {
		name, _, _ := strings.Cut(c.address, "?")
		f, method := newFake(t), strings.TrimPrefix(actions[name].method, "/watershed.v1.")
		f.answer(method, c.out)
		f.get(actionPath(c.address)).expect(t, http.StatusOK, "proposal", "watershed "+c.command+" --endpoint 10.0.0.1:7401")
		f.post(actionPath(c.address), nil).expect(t, http.StatusOK, "outcome", c.outcome)
		if got := f.called(method); len(got) != 1 || !proto.Equal(got[0], c.in) {
			t.Errorf("%s has called %s with %v, want once with %v", c.address, method, got, c.in)
		}
		f.fail(method, codes.FailedPrecondition, "not now")
		f.post(actionPath(c.address), nil).expect(t, http.StatusConflict, "problem", "not now")
	}
}

func TestButtonsAreOnlyForThoseWhoMayUseThem(t *testing.T) {
	f := newFake(t)
	f.show(troubled(8))
	var buttons []string
	for _, path := range deploymentPages {
		buttons = append(buttons, f.get(path).buttons()...)
	}
	for _, name := range []string{"flip", "checkpoint", "drain", "readmit", "rebuild", "replay-write", "discard-write", "seal", "resync"} {
		if !strings.Contains(strings.Join(buttons, " "), actionPath(name)) {
			t.Errorf("an operator has no button for %s", name)
		}
	}
	f.answer("OverviewService/Caller", &watershedv1.CallerResponse{Name: "dashboard", Role: "reader"})
	for _, path := range deploymentPages {
		if got := f.get(path).buttons(); len(got) > 0 {
			t.Errorf("%s shows a reader %v", path, got)
		}
	}
	for _, path := range buttons {
		f.post(path, nil).expect(t, http.StatusForbidden, "problem", "dashboard has the role reader")
	}
}

func TestAnActionWithAWrongOrMissingParameterDoesNothing(t *testing.T) {
	f := newFake(t)
	for address, code := range map[string]int{
		"flip": 400, "flip?to=arbiter": 400, "flip?to=ap-south&shard=": 404, "flip?to=ap-south&shard=8": 404, "discard-write?id=1&reason=+": 400,
		"replay-write": 404,
	} {
		f.post(actionPath(address), nil).expect(t, code, "problem")
	}
	f.post(actionPath("flip"), url.Values{"to": {"ap-south"}, "more": {strings.Repeat("x", maxForm)}}).expect(t, 400, "problem", "limit is 4 MiB")
	if got := f.called("ClusterService/Flip"); len(got) > 0 {
		t.Errorf("flipped %v", got)
	}
}

func TestAFlipOfAllShardsSkipsThoseThatAreThereAndStopsAtAFailure(t *testing.T) {
	f := newFake(t)
	f.show(healthy(100))
	f.post(actionPath("flip?to=eu-west"), nil).expect(t, http.StatusOK, "outcome", "Flipped 0 shards")
	f.answer("ClusterService/Flip", &watershedv1.FlipResponse{})
	f.post(actionPath("flip?to=ap-south"), nil).expect(t, http.StatusOK, "outcome", "Flipped 100 shards")
	f.handle("ClusterService/Flip", func(proto.Message) (proto.Message, error) {
		return nil, status.Error(codes.Unavailable, "ap-south is silent")
	})
	f.post(actionPath("flip?to=ap-south"), nil).expect(t, http.StatusServiceUnavailable, "problem", "Flipped 0 shards, and then stopped", "is silent")
	if failed := len(f.called("ClusterService/Flip")) - 100; failed > flipsAtOnce {
		t.Errorf("went on for %d shards", failed)
	}
}

func TestAFlipToAnIsolatedOwnerSaysThatItMayHaveBeenReplaced(t *testing.T) {
	f := newFake(t)
	f.show(healthy(2))
	f.answer("ClusterService/Ownership", &watershedv1.OwnershipResponse{Regions: []*watershedv1.ShardOwnership{
		{Region: "eu-west", Owner: "eu-west", Standing: "owning"}, {Region: "ap-south", Note: "cannot be reached"},
	}})
	f.post(actionPath("flip?to=eu-west"), nil).expect(t, http.StatusOK, "outcome", "Skipped 2 shards whose last known owner is eu-west")
}

func TestAFlipAfterWhichRowsWouldWaitIsRefused(t *testing.T) {
	f := newFake(t)
	f.answer("OverviewService/Readiness", &watershedv1.ReadinessResponse{Regions: []*watershedv1.RegionReadiness{
		{Region: "ap-south", Obstacles: []*watershedv1.Obstacle{{Text: "It lacks the lake.", BlocksFlip: true}}},
	}})
	f.post(actionPath("flip?to=ap-south"), nil).expect(t, http.StatusConflict, "problem", "It lacks the lake.", "--skip-check")
	if n := len(f.called("ClusterService/Flip")); n > 0 {
		t.Errorf("%d shards were flipped", n)
	}
}

func TestAFlipBetweenUnequalStatesIsNoSuccess(t *testing.T) {
	f := newFake(t)
	f.answer("ClusterService/Flip", &watershedv1.FlipResponse{Certificate: &watershedv1.FlipCertificate{
		Given: &watershedv1.HeldState{Rows: 2}, Taken: &watershedv1.HeldState{Rows: 1}}})
	f.post(actionPath("flip?to=ap-south&shard=1"), nil).expect(t, http.StatusServiceUnavailable, "problem", "the old owner had 2 rows, and the new owner has 1 row")
}

func TestARefusalInsideAnAnswerIsNoSuccess(t *testing.T) {
	f := newFake(t)
	f.answer("ClusterService/ReplayConflict", &watershedv1.ReplayConflictResponse{Verdict: "the row has changed"})
	f.post(actionPath("replay-write?id=3-2@1-17"), nil).expect(t, http.StatusConflict, "problem", "the row has changed")
	f.answer("ClusterService/SealSource", &watershedv1.SealSourceResponse{Sources: []*watershedv1.SealedSource{{Problem: "it is being read"}}})
	f.post(actionPath("seal?source=a/t/3"), nil).expect(t, http.StatusConflict, "problem", "it is being read")
}
