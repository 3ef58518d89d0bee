package workflow

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// surveyed is what region a says of its own jobs.
type surveyed struct{}

func (surveyed) OwnSurvey(context.Context, *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	return &peerv1.SurveyResponse{}, nil
}

func (surveyed) OwnProgress(context.Context, string) (*watershedv1.Progress, error) {
	return &watershedv1.Progress{CaughtUp: true}, nil
}

func (surveyed) CheckFit(context.Context, catalog.Lineage, crdt.GenerationID, bool) ([]string, error) {
	return nil, nil
}

func TestASwitchThatCannotBeMadeHoldsNothingAndSaysWhatToDo(t *testing.T) {
	w := newWorld(t, "b")
	enter := func(c shard.Command) {
		t.Helper()
		if result, err := w.Enter(t.Context(), c); err != nil || result.Code != shard.Applied {
			t.Fatalf("%T: %v, %v", c, result, err)
		}
	}
	application := func(name string, parse func(string, []byte) (*plan.Plan, error), file string) catalog.JobApply {
		t.Helper()
		j, err := parse(name, []byte(file))
		if err != nil {
			t.Fatal(err)
		}
		return catalog.JobApply{Name: name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)}
	}
	const file = "name: j\nsources: [{topic: in, format: json, time: {field: ts, unit: ms}, key: [k], aggregates: {n: count()}}]\nwindow: {tumbling: 1s}\n"
	enter(new(application("j", job.LoadJob, file)))
	enter(new(application("p", job.LoadPipe, "name: p\nfrom: {topic: in, format: json}\nprocess: {call: p.f, version: 1, takes: {k: text}, gives: {n: int}}\nto: {topic: out}\n")))
	l, _ := w.catalog().Lineage("j")
	l.Generations = append(l.Generations, catalog.Generation{Number: 2, Name: "j-v2", Rate: catalog.Unlimited, Start: crdt.MinTime})
	enter(&catalog.JobBegin{JobApplyTagged: catalog.JobApplyTagged{JobApply: application("j-v2", job.LoadJob, file)}, Lineage: l})
	w.play = func(string, proto.Message) (proto.Message, error) {
		return nil, status.Error(codes.Internal, "it fails")
	}
	entries := w.catalog().Position()
	for want, in := range map[string]*watershedv1.SwitchRequest{
		"there is no job x":                   {Name: "x", To: "x-v2"},
		"watershed job switch j --to j-v2":    {Name: "j-v2", To: "j-v2"},
		"p is a pipe":                         {Name: "p", To: "p-v2"},
		`no version "j-v3", only [j-v1 j-v2]`: {Name: "j", To: "j-v3"},
		"a switch needs either a generation":  {Name: "j"},
		"without a generation and a time":     {Name: "j", Undo: true, AfterMs: new(int64(5))},
		"nothing to undo":                     {Name: "j", Undo: true},
		"is negative":                         {Name: "j", To: "j-v2", KeepMs: new(int64(-1))},
		`"a" is not one of the other regions`: {Name: "j", To: "j-v2", Without: []string{"a"}},
		`"c" is not one of the other regions`: {Name: "j", To: "j-v2", Without: []string{"b", "c"}},
		"does not answer (it fails)":          {Name: "j", To: "j-v2"},
	} {
		if _, err := w.Switch(t.Context(), in); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v\nwant %s", in, err, want)
		}
	}
	if got := w.catalog().Position(); got != entries {
		t.Errorf("the catalog has %d more entries", got-entries)
	}
}
