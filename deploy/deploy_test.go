// Package deploy holds what a deployment is set up and watched with to the rest of the project.
package deploy

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// anchor returns how a title is linked to.
func anchor(title string) string {
	return strings.ReplaceAll(regexp.MustCompile(`[^a-z0-9 _-]`).ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

func TestEachAlertHasItsSectionOfTheRunbook(t *testing.T) {
	sections := map[string]bool{}
	for _, found := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(read(t, "../docs/runbook.md"), -1) {
		sections[anchor(found[1])] = true
	}
	alerts := strings.Split(read(t, "prometheus/alerts.yaml"), "- alert: ")[1:]
	if len(alerts) < 10 {
		t.Errorf("%d alerts", len(alerts))
	}
	for _, a := range alerts {
		name, _, _ := strings.Cut(a, "\n")
		found := regexp.MustCompile(`runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#(\S+)`).FindStringSubmatch(a)
		if found == nil || !sections[found[1]] {
			t.Errorf("%s has no section in the runbook: %q", name, found)
		}
		if found != nil && !regexp.MustCompile("`"+name+"`.*\\(#"+found[1]+"\\)").MatchString(read(t, "../docs/runbook.md")) {
			t.Errorf("the runbook's index does not lead from %s to #%s", name, found[1])
		}
		if !strings.Contains(read(t, "prometheus/alerts_test.yaml"), "alertname: "+name+"\n") {
			t.Errorf("%s is not tested", name)
		}
	}
}

func TestAlertsAndDashboardUseOnlyDocumentedMetrics(t *testing.T) {
	metric := regexp.MustCompile(`watershed_[a-z_]+`)
	known := metric.FindAllString(read(t, "../docs/reference/metrics.md"), -1)
	for _, name := range []string{"prometheus/alerts.yaml", "grafana/watershed.json", "helm/watershed/templates/autoscaler.yaml"} {
		for _, m := range metric.FindAllString(read(t, name), -1) {
			if !slices.Contains(known, strings.TrimSuffix(m, "_bucket")) {
				t.Errorf("%s: %s is not in docs/reference/metrics.md", name, m)
			}
		}
	}
}

func TestTheUnitLetsProcessorsRunAndEndAlone(t *testing.T) {
	lines := strings.Split(read(t, "watershed.service"), "\n")
	for line, want := range map[string]bool{"MemoryDenyWriteExecute=yes": false, "OOMPolicy=continue": true, "KillMode=mixed": true, "SystemCallErrorNumber=EPERM": true} {
		if slices.Contains(lines, line) != want {
			t.Errorf("it has %s: %t", line, !want)
		}
	}
}
