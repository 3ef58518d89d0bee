package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/s3"
)

// prometheusEnv names the folder with the programs prometheus and promtool, where they are not in the path.
const prometheusEnv = "WATERSHED_PROMETHEUS"

// prometheusProgram returns where a program of Prometheus is. The test is skipped where it isn't there.
func prometheusProgram(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(filepath.Join(os.Getenv(prometheusEnv), name))
	if err != nil {
		leftout.Skip(t, "Prometheus", err)
	}
	return path
}

// This test plays the alerts' own tests.
func TestTheAlertRulesPassTheirOwnTests(t *testing.T) {
	long.Test(t, "promtool plays hours of samples")
	promtool := prometheusProgram(t, "promtool")
	for _, args := range [][]string{{"check", "config", "prometheus.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		cmd := exec.Command(promtool, args...)
		cmd.Dir = "../../deploy/prometheus"
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, out)
		}
	}
}

// alerts is deploy/prometheus/alerts.yaml.
type alerts struct {
	Groups []struct {
		Rules []struct {
			Alert       string            `yaml:"alert"`
			Expr        string            `yaml:"expr"`
			Annotations map[string]string `yaml:"annotations"`
		} `yaml:"rules"`
	} `yaml:"groups"`
}

// dashboard is deploy/grafana/watershed.json.
type dashboard struct {
	Panels []struct {
		Title   string `json:"title"`
		Targets []struct {
			Expr string `json:"expr"`
		} `json:"targets"`
	} `json:"panels"`
}

// monitoring is a Prometheus that scrapes a deployment.
type monitoring struct {
	t       *testing.T
	address string
}

const watchedJob = `name: watched
sources:
  - topic: events
    format: json
    time: {field: ts, unit: ms}
    idle_after: 1h
    key: {who: who}
    aggregates: {n: count()}
window: {tumbling: 1s}
emit: {from: owner, sinks: [{kafka: {topic: rows}}]}
`

const watchedClock = `CREATE SOURCE events (who TEXT, ts TIMESTAMPTZ, WATERMARK FOR ts AS ts) WITH (format = 'json', time.unit = 'ms');
CREATE MATERIALIZED VIEW recent AS SELECT count(*) AS n FROM events WHERE ts > now() - INTERVAL '1 hour';`

// This test has every expression of the alerts and of the dashboard find series in what a deployment shows.
func TestEveryAlertAndDashboardQueryFindsSeries(t *testing.T) {
	program := prometheusProgram(t, "prometheus")
	binary(t)
	_, proxy := s3.Serve(t)
	dir := t.TempDir()
	job := filepath.Join(dir, "watched.yaml")
	if err := os.WriteFile(job, []byte(watchedJob), 0o600); err != nil {
		t.Fatal(err)
	}
	d := startDev(t, filepath.Join(dir, "dev"), "--tls", "--nodes", "3", "--shards", "2", "--partitions", "1", "--job", job, "--checkpoints", proxy.Place("watched"))
	w := &monitoring{t, freeAddress(t)}
	mirror := freeAddress(t)
	newArchiver(t, d.Regions[east].Kafka[0], "events", t.TempDir(), "http: "+mirror).start(binary(t))
	w.start(program, d, mirror, dir)
	events := filepath.Join(dir, "events.jsonl")
	var lines strings.Builder
	for i := range 50 {
		fmt.Fprintf(&lines, "{\"ts\":%d,\"who\":\"u%d\"}\n", time.Now().Add(time.Duration(i-50)*time.Second).UnixMilli(), i)
	}
	if err := os.WriteFile(events, []byte(lines.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, region := range []string{east, west} {
		must(t, "produce", region+"/events", events, "--data", d.dir)
	}
	w.records(100)
	// Only a job that calls now() has the metric of clocks.
	recent := filepath.Join(dir, "recent.sql")
	noError(t, os.WriteFile(recent, []byte(watchedClock), 0o600))
	runClient(t, []string{"WATERSHED_ACCESS=" + filepath.Join(d.dir, "access")}, binary(t), append([]string{"job", "apply", recent}, d.endpoint(east)...)...)
	w.alerts()
	w.dashboard()
}

// start runs Prometheus as deploy/prometheus says, on the nodes of a deployment and on a mirror.
func (w *monitoring) start(program string, d *dev, mirror, dir string) {
	w.t.Helper()
	text, err := os.ReadFile("../../deploy/prometheus/prometheus.yaml")
	if err != nil {
		w.t.Fatal(err)
	}
	var config map[string]any
	if err := yaml.Unmarshal(text, &config); err != nil {
		w.t.Fatal(err)
	}
	var targets []map[string]any
	for name, r := range d.Regions {
		targets = append(targets, map[string]any{"targets": r.HTTP, "labels": map[string]string{"region": name}})
	}
	scrape := config["scrape_configs"].([]any)[0].(map[string]any)
	scrape["static_configs"], scrape["scheme"] = targets, "https"
	scrape["tls_config"] = map[string]string{"ca_file": filepath.Join(d.dir, "access", "ca.crt")}
	scrape["authorization"] = map[string]string{"credentials_file": filepath.Join(d.dir, "access", "token")}
	config["scrape_configs"].([]any)[1].(map[string]any)["static_configs"] = []map[string]any{{"targets": []string{mirror}, "labels": map[string]string{"region": east}}}
	config["global"] = map[string]string{"scrape_interval": "1s", "evaluation_interval": "1s"}
	rules, err := filepath.Abs("../../deploy/prometheus/alerts.yaml")
	if err != nil {
		w.t.Fatal(err)
	}
	config["rule_files"] = []string{rules}
	if text, err = yaml.Marshal(config); err != nil {
		w.t.Fatal(err)
	}
	file := filepath.Join(dir, "prometheus.yaml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		w.t.Fatal(err)
	}
	cmd := exec.Command(program, "--config.file", file, "--storage.tsdb.path", filepath.Join(dir, "tsdb"), "--web.listen-address", w.address,
		"--log.level", "warn")
	said := new(child.Tail)
	cmd.Stdout, cmd.Stderr = said, said
	p, err := child.Start(cmd)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() {
		if !p.Stop(stopWithin) {
			w.t.Errorf("Prometheus did not stop: %s", said)
		}
	})
}

// ask returns the labels and value of each series that an expression finds.
func (w *monitoring) ask(expr string) (found []series, err error) {
	answer, err := http.Get("http://" + w.address + "/api/v1/query?query=" + url.QueryEscape(expr))
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	var out struct {
		Error string `json:"error"`
		Data  struct {
			Type   string          `json:"resultType"`
			Result json.RawMessage `json:"result"`
		} `json:"data"`
	}
	text, err := io.ReadAll(answer.Body)
	if err == nil {
		err = json.Unmarshal(text, &out)
	}
	switch {
	case err != nil:
		return nil, err
	case out.Error != "":
		return nil, fmt.Errorf("%s", out.Error)
	case out.Data.Type == "scalar":
		return []series{{}}, nil
	}
	return found, json.Unmarshal(out.Data.Result, &found)
}

type series struct {
	Metric map[string]string `json:"metric"`
	Value  [2]any            `json:"value"`
}

// finds waits until an expression finds something that has the labels given.
func (w *monitoring) finds(what, expr string, labels ...string) {
	w.t.Helper()
	await(w.t, settleWithin, fmt.Sprintf("series of %s: %s", what, expr), func() (bool, string) {
		found, err := w.ask(expr)
		if err != nil || len(found) == 0 {
			return false, fmt.Sprint(err)
		}
		for _, l := range labels {
			if found[0].Metric[l] == "" {
				return false, fmt.Sprintf("%v lack the label %s", found, l)
			}
		}
		return true, ""
	})
}

// records waits until so many records are counted over all regions and nodes.
func (w *monitoring) records(n int) {
	w.t.Helper()
	await(w.t, settleWithin, "the sum of all records", func() (bool, string) {
		found, err := w.ask("sum(watershed_job_records_total)")
		return err == nil && len(found) == 1 && found[0].Value[1] == fmt.Sprint(n), fmt.Sprint(found, err)
	})
}

var (
	comparison = regexp.MustCompile(` (?:==|<|>|and) `)
	usedLabel  = regexp.MustCompile(`\$labels\.(\w+)`)
	// absent matches the metrics that have no series while all is well, and those of programs that don't run here.
	absent = regexp.MustCompile(`watershed_(audit_differing|capture_|job_autoscale_state|job_rejected_rows_total|pipe_rejected_rows_total|schema_changes|sink_repairs_owed|mirror_|iceberg_)`)
)

// alerts looks at both sides of each comparison, as most alerts find nothing where all is well.
func (w *monitoring) alerts() {
	w.t.Helper()
	text, err := os.ReadFile("../../deploy/prometheus/alerts.yaml")
	if err != nil {
		w.t.Fatal(err)
	}
	var all alerts
	if err := yaml.Unmarshal(text, &all); err != nil {
		w.t.Fatal(err)
	}
	n := 0
	for _, g := range all.Groups {
		for _, r := range g.Rules {
			if n++; absent.MatchString(r.Expr) {
				continue
			}
			var labels []string
			for _, found := range usedLabel.FindAllStringSubmatch(r.Annotations["summary"], -1) {
				labels = append(labels, found[1])
			}
			for i, side := range comparison.Split(r.Expr, -1) {
				if i > 0 {
					labels = nil
				}
				w.finds(r.Alert, side, labels...)
			}
		}
	}
	if n < 10 {
		w.t.Errorf("%d alerts", n)
	}
	firing, err := w.ask(`ALERTS{alertstate="firing"}`)
	if err != nil || len(firing) > 0 {
		w.t.Errorf("where all is well there fires %v, %v", firing, err)
	}
}

func (w *monitoring) dashboard() {
	w.t.Helper()
	text, err := os.ReadFile("../../deploy/grafana/watershed.json")
	if err != nil {
		w.t.Fatal(err)
	}
	var all dashboard
	if err := json.Unmarshal(text, &all); err != nil {
		w.t.Fatal(err)
	}
	n := 0
	chosen := strings.NewReplacer("$job_name", ".*", "$job", ".*", "$region", ".*", "$__rate_interval", "1m")
	for _, p := range all.Panels {
		for _, target := range p.Targets {
			n++
			w.finds(p.Title, chosen.Replace(target.Expr))
		}
	}
	if n < 20 {
		w.t.Errorf("%d expressions", n)
	}
}
