package mirror

import (
	"net/http/httptest"
	"strings"
	"testing"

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
			if l := m.GetLabel()[0]; f.GetName() == "watershed_mirror_unanswered" && l.GetName() == "origin" {
				waiting[l.GetValue()] = m.GetGauge().GetValue()
			}
		}
	}
	if len(waiting) != 2 || waiting["ap-south"] != 1 || waiting["us-east"] != 0 {
		t.Errorf("waiting: %v", waiting)
	}
}
