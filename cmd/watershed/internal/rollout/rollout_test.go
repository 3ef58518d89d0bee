package rollout

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
)

// running is a deployment whose region eu keeps the topic old.
type running struct{}

func (running) Topology(context.Context) (*watershedv1.TopologyResponse, error) {
	return &watershedv1.TopologyResponse{Deployment: "shop", Regions: []*watershedv1.Region{{Name: "eu", ResidentTopics: []string{"old"}}}}, nil
}

func (running) ListGenerations(context.Context) ([]*watershedv1.Job, error) {
	job := func(name, state, topic, more string) *watershedv1.Job {
		return &watershedv1.Job{Name: name, State: state, File: fmt.Appendf(nil,
			"name: j\nsources: [{topic: %s, format: json, time: ts, key: [k], aggregates: {n: count()}}]\nwindow: {tumbling: 1s}\n%s", topic, more)}
	}
	return []*watershedv1.Job{
		job("global", "running", "orders", ""), job("global-v1", "retired", "orders", ""), job("global-v3", "replaying", "orders", ""),
		job("paused", "paused", "orders", ""), job("forbidden", "running", "old", ""), job("other", "running", "views", ""),
		job("regional", "running", "orders", "scope: region"),
		job("exported", "running", "orders", "scope: region\nemit: {sinks: [{files: {target: lake}}]}"),
		job("newer", "running", "orders", "unknown: field"),
	}, nil
}

func (running) ListPipes(context.Context) ([]*watershedv1.Job, error) {
	return []*watershedv1.Job{{Name: "pipe", State: "running", File: []byte("name: pipe\nscope: region\nfrom: {topic: orders, format: json}\nselect: {k: k}\nto: {topic: out}")}}, nil
}

func TestOnlyJobsThatWouldStopFailTheCheck(t *testing.T) {
	file := config.Config{
		Deployment: "shop", Region: "eu", Residency: config.Residency{Topics: []string{"old", "orders"}},
		Targets: config.Targets{"files": {{Name: "lake", Settings: map[string]string{"region": "us"}}}},
	}
	impact, err := Check(t.Context(), running{}, file, file)
	names := func(sentences []string) []string {
		return lists.Map(sentences, func(s string) string { return strings.Fields(s)[0] })
	}
	if got := fmt.Sprint(names(impact.Stopped), names(impact.Notes), err); got != "[global global-v3 exported newer pipe] [paused forbidden] <nil>" {
		t.Errorf("%s: %q", got, impact)
	}
	for _, topics := range [][]string{{"old"}, nil} {
		same := config.Config{Deployment: "shop", Region: "eu", Residency: config.Residency{Topics: topics}}
		if impact, err := Check(t.Context(), running{}, same); err != nil || impact.Err() != nil || !strings.Contains(fmt.Sprint(impact.Notes), "newer is not checked") {
			t.Errorf("with the topics %v: %q, %v", topics, impact, err)
		}
	}
	file.Deployment = "rides"
	if _, err := Check(t.Context(), running{}, file); err == nil {
		t.Error("the jobs of another deployment are taken for an answer")
	}
}
