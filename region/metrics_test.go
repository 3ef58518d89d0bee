package region

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/crdt"
)

// gather returns what a node shows, all pages together.
func (n *Node) gather(t *testing.T) []*dto.MetricFamily {
	t.Helper()
	families, err := prometheus.Gatherers{n.metrics.Node, n.metrics.Shards}.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families
}

// sum adds a metric up over all series of nodes that have the labels given, as NAME=VALUE.
func sum(t *testing.T, clusters []*cluster, name string, labels ...string) (total float64, series int) {
	t.Helper()
	for _, c := range clusters {
		for _, r := range c.nodes {
			for _, f := range r.node.gather(t) {
				if f.GetName() != name {
					continue
				}
				for _, m := range f.GetMetric() {
					has := map[string]bool{}
					for _, l := range m.GetLabel() {
						has[l.GetName()+"="+l.GetValue()] = true
					}
					if slices.ContainsFunc(labels, func(l string) bool { return !has[l] }) {
						continue
					}
					total += m.GetGauge().GetValue() + m.GetCounter().GetValue()
					series++
				}
			}
		}
	}
	return total, series
}

// documented returns the metrics in the first column of the manual's tables.
func documented(t *testing.T) map[string]bool {
	t.Helper()
	text, err := os.ReadFile("../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if cells := strings.Split(line, "|"); len(cells) > 3 {
			for _, found := range regexp.MustCompile("`(watershed_[a-z_]+)`").FindAllStringSubmatch(cells[1], -1) {
				names[found[1]] = true
			}
		}
	}
	return names
}

// TestEveryMetricIsDocumented holds docs/reference/metrics.md to what nodes print: what the sources name, and what a node of two
// regions has.
func TestEveryMetricIsDocumented(t *testing.T) {
	t.Parallel()
	listed := documented(t)
	there := map[string]bool{}
	literal := regexp.MustCompile(`"(watershed_[a-z_]*[a-z])"`)
	for _, dir := range []string{".", "../processor", "../log", "../cmd"} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, found := range literal.FindAllStringSubmatch(string(source), -1) {
				there[found[1]] = true
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	clusters := newClusters(t, 1, 1, "a", "b")
	c := clusters[0]
	applied := c.apply(0, toyJob)
	c.feed(applied.Job.Generation, 0).send(0, 500, "x")
	families := c.nodes[0].node.gather(t)
	for _, f := range families {
		if strings.HasPrefix(f.GetName(), "watershed_") {
			there[f.GetName()] = true
		}
	}
	delete(there, "watershed_processor") // a package of Python
	delete(there, "watershed_cursors")   // tables in PostgreSQL
	delete(there, "watershed_deferred")
	delete(there, "watershed_rejected")
	delete(there, "watershed_unlogged")
	for name := range there {
		if !listed[name] {
			t.Errorf("%s is not in docs/reference/metrics.md", name)
		}
	}
	there["watershed_peer_refused_total"] = true // named in parts, and there only at times
	for name := range listed {
		if !there[name] {
			t.Errorf("%s is in docs/reference/metrics.md and nowhere else", name)
		}
	}
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v, %v", problems, err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if slices.Contains([]string{"job", "region", "node"}, l.GetName()) {
					t.Errorf("%s has the scraper's label %s", f.GetName(), l.GetName())
				}
			}
		}
	}
}

// Whoever leads, and however many replicas and regions have a record: it is counted once.
func TestMetricsCountEachRecordOnceAcrossReplicasAndRegions(t *testing.T) {
	t.Parallel()
	clusters := newClusters(t, 3, 2, "a", "b")
	applied := clusters[0].apply(0, toyJob)
	const name = "watershed_job_records_total"
	if n, series := sum(t, clusters[:1], name, "job_name=toy"); n != 0 || series == 0 {
		t.Errorf("%v in %d series before any record: a rate needs a first value", n, series)
	}
	a, b := clusters[0].feed(applied.Job.Generation, 0), clusters[1].feed(applied.Job.Generation, 0)
	a.send(0, 500, "x", "y", "z")
	b.send(0, 500, "x")
	leader, _ := clusters[0].leader()
	clusters[0].nodes[leader].node.local.Get(0).StepDown()
	a.send(0, 600, "x", "y")
	if n, _ := sum(t, clusters, name, "job_name=toy", "outcome=counted"); n != 6 {
		t.Errorf("6 records are counted as %v", n)
	}
	until(t, "the other region has all", func(ctx context.Context) error {
		for i, r := range clusters[1].nodes {
			var taken uint64
			for _, g := range r.node.local.Get(0).State().Generations() {
				for at := range g.Sources("a") {
					taken += at.Point.Counts[crdt.Counted]
				}
			}
			if taken != 5 {
				return fmt.Errorf("its replica %d has %d records of the first region", i, taken)
			}
		}
		return nil
	})
	if n, _ := sum(t, clusters, name, "job_name=toy"); n != 6 {
		t.Errorf("6 records are counted as %v when the regions have exchanged them", n)
	}
}
