package main

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// switchingNode switches at the time that it is asked for, or else at 60 s. Its generations lag for some calls.
type switchingNode struct {
	watershedv1.UnimplementedLifecycleServiceServer
	lags atomic.Int32
}

func (n *switchingNode) Switch(_ context.Context, in *watershedv1.SwitchRequest) (*watershedv1.SwitchResponse, error) {
	if n.lags.Add(-1) >= 0 {
		st, err := status.New(codes.FailedPrecondition, "surge-v1 is 5 records behind: switch when it has caught up").
			WithDetails(&watershedv1.ErrorDetail{Reason: "lags", State: "surge-v1 is 5 records behind"})
		if err != nil {
			return nil, err
		}
		return nil, st.Err()
	}
	out := &watershedv1.SwitchResponse{AfterMs: 60_000, Changed: true, Missing: in.GetWithout(),
		Lineage: &watershedv1.Lineage{Timeline: []*watershedv1.Segment{{Generation: "surge-v2"}}}}
	if in.AfterMs != nil {
		out.AfterMs, out.Correction = in.GetAfterMs(), true
	}
	return out, nil
}

func TestJobSwitchPrintsTheBoundaryAndOnlyAnUndoWaits(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	node, s := &switchingNode{}, grpc.NewServer()
	watershedv1.RegisterLifecycleServiceServer(s, node)
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	for _, c := range []struct {
		args string
		lags int32
		code int
		says string
	}{
		{"--to surge-v2 --output table --without eu", 0, 0, "surge switched surge-v2 after 1970-01-01T00:01:00Z eu"},
		{"--to surge-v2 --output table --at earliest", 0, 0, "surge corrected surge-v2 all none"},
		{"--to surge-v2 --at 2026-01-31T12:00:00Z", 0, 0, `"to":"surge-v2","after":"2026-01-31T12:00:00Z","changed":true,"correction":true,"missing":[]`},
		{"--to surge-v2", 1, 1, "5 records behind: switch when it has caught up"},
		{"--undo", 1, 0, "waiting: surge-v1 is 5 records behind"},
		{"", 0, 2, "needs either --to GENERATION or --undo"},
		{"--undo --at earliest", 0, 2, "use --to with --at"},
		{"--to surge-v2 --at soon", 0, 2, "want next, earliest, a time"},
		{"--to surge-v2 --keep -1s", 0, 2, "want 0s or more"},
	} {
		node.lags.Store(c.lags)
		stdout, stderr, code := watershed(t, strings.Fields("job switch surge --endpoint "+l.Addr().String()+" "+c.args)...)
		if said := strings.Join(strings.Fields(string(stdout)+stderr), " "); code != c.code || !strings.Contains(said, c.says) {
			t.Errorf("%s: status %d: %s", c.args, code, said)
		}
	}
}
