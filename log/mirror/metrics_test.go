package mirror

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
)

// Metrics and health page list regions that could not be reached yet, and no others.
func TestUnreachedRegionsShowInMetricsAndHealth(t *testing.T) {
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	runs, _ := a.mirrorTo(t, b, nil)
	waits := New(Config{From: NewCluster("ap-south"), To: "eu-west", Logger: hclog.NewNullLogger()})
	all := Mirrors{runs, waits}
	await(t, "the other to run", func() bool { return runs.waits() == nil })
	page := httptest.NewRecorder()
	all.ServeHTTP(page, nil)
	if body := page.Body.String(); !strings.Contains(body, "ap-south") || strings.Contains(body, "us-east") {
		t.Errorf("health page: %s", body)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(all)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	waiting := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			l := m.GetLabel()[0]
			if f.GetName() == "watershed_mirror_waiting" && l.GetName() == "region" || f.GetName() == "watershed_mirror_unanswered" && l.GetName() == "origin" {
				waiting[l.GetName()+" "+l.GetValue()] = m.GetGauge().GetValue()
			}
		}
	}
	for _, as := range []string{"region ", "origin "} { // as released, and as it is
		if len(waiting) != 4 || waiting[as+"ap-south"] != 1 || waiting[as+"us-east"] != 0 {
			t.Errorf("waiting: %v", waiting)
		}
	}
}

// A topic that can't be copied from the start lags for as long as the mirror runs.
func TestATopicThatNeverCaughtUpLagsSinceTheMirrorStarted(t *testing.T) {
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	m, _ := a.mirrorTo(t, b, nil, "missing")
	await(t, "the topic to be tried", func() bool { return len(m.Status()) == 1 })
	if _, behind := m.Status()[0].Lag(time.Now().Add(time.Hour)); behind < time.Hour {
		t.Errorf("an hour later it is %s behind", behind)
	}
}
