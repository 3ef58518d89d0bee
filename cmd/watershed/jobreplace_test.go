package main

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// replayingNode answers like a node whose job surge has been switched once, and has a replay that is behind.
type replayingNode struct {
	watershedv1.UnimplementedLifecycleServiceServer
	*fakeNode
	caughtUp bool   // its replay is not behind, but a switch to it is refused
	shown    func() // called when a replay is shown; may be nil

	mu       sync.Mutex
	asked    []string // the files of the replays that commands have asked for; dry runs are left out
	switches []string
}

var replayingLineage = &watershedv1.Lineage{
	Job: "surge",
	Generations: []*watershedv1.Generation{
		{Name: "surge-v1", Id: []byte{1}, State: "retired", Rate: new(int64), KeepUntilMs: 7_200_123},
		{Name: "surge-v2", Id: []byte{2}, State: "running", StartMs: new(int64(30_000))},
		{Name: "surge-v3", Id: []byte{3}, State: "replaying", Rate: new(int64(500)), StartMs: new(int64(60_000))},
	},
	Timeline: []*watershedv1.Segment{{AfterMs: math.MinInt64, Generation: "surge-v1"}, {AfterMs: 60_000, Generation: "surge-v2"}},
}

func (n *replayingNode) serve(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	watershedv1.RegisterJobServiceServer(s, n)
	watershedv1.RegisterLifecycleServiceServer(s, n)
	watershedv1.RegisterOverviewServiceServer(s, fakeOverview{})
	var serving sync.WaitGroup
	serving.Go(func() { _ = s.Serve(l) }) // it ends with Stop
	t.Cleanup(func() { s.Stop(); serving.Wait() })
	return l.Addr().String()
}

func (n *replayingNode) Show(_ context.Context, in *watershedv1.ShowJobRequest) (*watershedv1.ShowJobResponse, error) {
	j := &watershedv1.Job{Name: in.GetName(), Generation: []byte{2}, State: "running", Lineage: replayingLineage}
	if in.GetName() == "surge-v3" {
		j.Generation, j.State, j.Warnings = []byte{3}, "replaying", []string{"topic tips does not exist"}
		j.Progress = &watershedv1.Progress{RecordsLeft: 9000, Rate: 500, TimeLeftMs: new(int64(90_000)), Behind: []string{"us-east"}, WholeFromMs: new(int64(90_000))}
		if n.shown != nil {
			n.shown()
		}
	}
	if in.GetName() == "tips-v2" || (n.caughtUp && in.GetName() == "surge-v3") {
		j.State = "replaying"
		j.Progress = &watershedv1.Progress{CaughtUp: true}
	}
	return &watershedv1.ShowJobResponse{Job: j}, nil
}

func (n *replayingNode) List(ctx context.Context, _ *watershedv1.ListJobsRequest) (*watershedv1.ListJobsResponse, error) {
	shown, err := n.Show(ctx, &watershedv1.ShowJobRequest{Name: "surge"})
	return &watershedv1.ListJobsResponse{Jobs: []*watershedv1.Job{shown.GetJob()}}, err
}

func (n *replayingNode) Replay(_ context.Context, in *watershedv1.ReplayRequest) (*watershedv1.ReplayResponse, error) {
	if n.mu.Lock(); !in.GetDryRun() {
		n.asked = append(n.asked, in.GetFileName())
	}
	n.mu.Unlock()
	if strings.Contains(string(in.GetFile()), "name: tips\n") || in.GetName() == "tips" {
		tips := &watershedv1.Lineage{Job: "tips", Generations: []*watershedv1.Generation{{Name: "tips-v2", Id: []byte{2}}}}
		return &watershedv1.ReplayResponse{Lineage: tips, Generation: "tips-v2"}, nil
	}
	switch strings.TrimSpace(string(in.GetFile())) {
	case "surge":
		return nil, status.Error(codes.NotFound, "there is no job")
	case "same":
		return &watershedv1.ReplayResponse{Lineage: &watershedv1.Lineage{Job: "same"}, Updates: []string{"retention"}}, nil
	case "bad":
		return nil, status.Error(codes.InvalidArgument, "bad.yaml:1:1: no job")
	}
	return &watershedv1.ReplayResponse{Lineage: replayingLineage, Generation: "surge-v3", Begun: true, Changes: []string{"window"}, Records: new(int64(12_000))}, nil
}

func (n *replayingNode) Validate(ctx context.Context, in *watershedv1.ValidateJobRequest) (*watershedv1.ValidateJobResponse, error) {
	out, err := n.fakeNode.Validate(ctx, in)
	for range in.GetTogether() {
		out.Results = append(out.Results, &watershedv1.ValidateJobResponse{})
	}
	return out, err
}

func (n *replayingNode) Switch(_ context.Context, in *watershedv1.SwitchRequest) (*watershedv1.SwitchResponse, error) {
	if in.GetName() == "surge" {
		return nil, status.Error(codes.FailedPrecondition, "rows would be missed")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.switches = append(n.switches, fmt.Sprintf("%s undo=%t", in.GetName(), in.GetUndo()))
	return &watershedv1.SwitchResponse{Changed: true}, nil
}

func replaceFiles(t *testing.T) {
	t.Chdir(files(t, map[string]string{"surge.yaml": "surge\n", "same.yaml": "same\n", "bad.yaml": "bad\n", "other.yaml": "other\n"}))
}

func TestTheCommandsOfAReplayPrintTheirRecordedOutput(t *testing.T) {
	endpoint := (&replayingNode{fakeNode: &fakeNode{}}).serve(t)
	replaceFiles(t)
	var all bytes.Buffer
	for _, command := range []string{
		"job replay surge --job other.yaml", "job list", "job show surge", "job apply surge.yaml --dry-run", "job apply same.yaml --dry-run",
		"job apply other.yaml --dry-run", "job apply same.yaml --replace",
	} {
		for _, f := range []string{"jsonl", "table"} {
			out, stderr, status := watershed(t, append(strings.Fields(command), "--output", f, "--endpoint", endpoint)...)
			fmt.Fprintf(&all, "$ watershed %s --output %s\n%s--- standard error\n%s--- status %d\n\n", command, f, out, stderr, status)
		}
	}
	golden(t, "replay", all.Bytes())
}

func TestReplaceBeginsNothingIfAFileOrAFlagIsWrong(t *testing.T) {
	n := &replayingNode{fakeNode: &fakeNode{}}
	endpoint := n.serve(t)
	replaceFiles(t)
	for command, want := range map[string]string{
		"other.yaml bad.yaml --replace":         "1 watershed: nothing was applied: bad.yaml:1:1: no job",
		"other.yaml other.yaml --replace":       "1 watershed: nothing was applied: other.yaml: job surge is already defined in an earlier file",
		"other.yaml --at earliest":              "2 watershed: --at needs --replace",
		"other.yaml --replace --at soon":        `2 watershed: --at "soon"`,
		"other.yaml --replace --from then":      `2 watershed: --from "then"`,
		"other.yaml --replace --rate 0":         "2 watershed: --rate 0",
		"other.yaml same.yaml --replace --as x": "2 watershed: --as names one generation",
	} {
		_, stderr, status := watershed(t, append(strings.Fields("job apply "+command), "--endpoint", endpoint)...)
		if got := fmt.Sprint(status, " ", stderr); !strings.HasPrefix(got, want) || len(n.asked) > 0 {
			t.Errorf("%s: %s; replays: %v", command, got, n.asked)
		}
	}
}

func TestAnInterruptedReplaceSaysThatTheReplayGoesOn(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	endpoint := (&replayingNode{fakeNode: &fakeNode{}, shown: interrupt}).serve(t)
	replaceFiles(t)
	var out, stderr bytes.Buffer
	if status := execute(ctx, []string{"job", "apply", "other.yaml", "--replace", "--endpoint", endpoint}, &out, &stderr); status == 0 ||
		!strings.Contains(stderr.String(), "surge-v3 goes on: run the command again to continue") {
		t.Errorf("status %d: %s", status, &stderr)
	}
}

const twoViews = `CREATE SOURCE rides (tip INT) WITH (format = 'json');
	CREATE MATERIALIZED VIEW tips AS SELECT sum(tip) AS n FROM rides; CREATE MATERIALIZED VIEW surge AS SELECT count(*) AS n FROM rides`

func TestReplaceSwitchesNoJobOfAFileWhileOneIsBehind(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	endpoint := (&replayingNode{fakeNode: &fakeNode{}, shown: interrupt}).serve(t)
	t.Chdir(files(t, map[string]string{"two.sql": twoViews}))
	var out, stderr bytes.Buffer
	execute(ctx, []string{"job", "apply", "two.sql", "--replace", "--endpoint", endpoint}, &out, &stderr)
	if !strings.Contains(stderr.String(), "tips-v2 goes on") || !strings.Contains(stderr.String(), "surge-v3 goes on") {
		t.Error(&stderr)
	}
}

func TestReplaceSwitchesTheJobsOfAFileBackIfOneIsRefused(t *testing.T) {
	n := &replayingNode{fakeNode: &fakeNode{}, caughtUp: true}
	t.Chdir(files(t, map[string]string{"two.sql": twoViews}))
	_, stderr, _ := watershed(t, "job", "apply", "two.sql", "--replace", "--endpoint", n.serve(t))
	if fmt.Sprint(n.switches) != "[tips undo=false tips undo=true]" || !strings.Contains(stderr, "replaced: none; still reprocessing their input: surge-v3.") {
		t.Errorf("%v: %s", n.switches, stderr)
	}
}

func TestReplaySwitchesOnlyIfAsked(t *testing.T) {
	for command, want := range map[string]string{
		"tips":                        "0 []",
		"tips --switch --at earliest": "0 [tips undo=false]",
		"surge --switch":              "1 []", // the node refuses
		"tips --at earliest":          "2 []",
		"tips --switch --at soon":     "2 []",
	} {
		n := &replayingNode{fakeNode: &fakeNode{}, caughtUp: true}
		_, stderr, status := watershed(t, append(strings.Fields("job replay "+command), "--endpoint", n.serve(t))...)
		if got := fmt.Sprint(status, " ", n.switches); got != want {
			t.Errorf("%s: %s, want %s: %s", command, got, want, stderr)
		}
	}
}
