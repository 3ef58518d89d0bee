package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/postgres"
)

// tryIt runs the commands of a sink's page as they are printed, with texts in place of its placeholders. It returns the last
// command, which the page's reader repeats until rows are there.
func tryIt(t *testing.T, page string, placeholders ...string) (d *deployment, last func() string) {
	t.Helper()
	r := openPage(t, page, "rides.sql")
	if python := os.Getenv("WATERSHED_PYTHON"); python != "" {
		placeholders = append(placeholders, "python3", python)
	}
	exports := ""
	for line := range strings.Lines(strings.NewReplacer(placeholders...).Replace(shellBlock.FindStringSubmatch(r.page)[1])) {
		switch {
		case strings.HasPrefix(line, "export "):
			exports += line
		case strings.HasPrefix(line, "watershed dev --data ./try"):
			d = devIn(t, r.dir, exports, strings.Fields(line)[4:]...)
		case strings.HasPrefix(line, "watershed "):
			shell(t, r.dir, r.env, exports+line)
		default:
			last = func() string { return shell(t, r.dir, r.env, exports+strings.TrimSpace(line)+" || true") }
		}
	}
	return d, last
}

// devIn runs dev in a folder, on its folder try, after some lines of a shell.
func devIn(t *testing.T, dir, before string, flags ...string) *deployment {
	t.Helper()
	d := &dev{deployment: &deployment{t: t}, dir: filepath.Join(dir, "try"), build: filepath.Join(dir, "dev.sh")}
	write := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, d.build) // a file that this process has open may be "busy" for exec
	write.Stdin = strings.NewReader(fmt.Sprintf("#!/bin/sh\ncd '%s'\n%s\nexec '%s' \"$@\"\n", dir, before, binary(t)))
	if err := write.Run(); err != nil {
		t.Fatal(err)
	}
	d.run(flags...)
	return d.deployment
}

// twoMinutes matches a table with the rides of the example's first two minutes.
var twoMinutes = regexp.MustCompile(`2026-06-01 \d\d:\d\d:00\S* +[|│] +35\b.*\n.*2026-06-01 \d\d:\d\d:00\S* +[|│] +52\b`)

func awaitTwoMinutes(t *testing.T, read func() string) {
	t.Helper()
	await(t, settleWithin, "the rides of two minutes", func() (bool, string) {
		said := read()
		return twoMinutes.MatchString(said), said
	})
}

// awaitShown waits until `job show` says something of the job rides.
func awaitShown(t *testing.T, d *deployment, words string) {
	t.Helper()
	await(t, settleWithin, "job show to say "+words, func() (bool, string) {
		said := string(must(t, append([]string{"job", "show", "rides"}, d.endpoint("local")...)...))
		return strings.Contains(said, words), said
	})
}

func TestThePostgresPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	server := postgres.Serve(t)
	if _, err := exec.LookPath("psql"); err != nil {
		leftout.Skip(t, "PostgreSQL", "psql is not installed")
	}
	server.Query(t, "CREATE TABLE rides (cell text)")
	d, read := tryIt(t, "guides/postgres.md", "postgres://USER:PASSWORD@HOST/DATABASE", server.DSN())
	awaitShown(t, d, "it lacks the column")
	server.Query(t, "DROP TABLE rides")
	awaitTwoMinutes(t, read)
}

func TestTheFilesPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	d, read := tryIt(t, "guides/files.md")
	typo := writeJob(t, strings.Replace(eventJob, "{global: true}", "{tumbling: 1m}\nemit: {sinks: [{files: {target: leak}}]}", 1))
	if r := watershed(t, nil, append([]string{"job", "apply", typo}, d.endpoint("local")...)...); !strings.Contains(string(r.stdout)+string(r.stderr), "use one of lake") {
		t.Errorf("nobody warns of a target that is not there: %s%s", r.stdout, r.stderr)
	}
	if said := read(); os.Getenv("WATERSHED_PYTHON") == "" && (strings.Contains(said, "No module named") || strings.Contains(said, "python3: not found")) {
		leftout.Skip(t, "DuckDB", "set WATERSHED_PYTHON to a Python that has it")
	}
	awaitTwoMinutes(t, read)
}

// The endpoint is down at first, and then refuses one row for good.
func TestTheWebhookPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	down, refused, rides := true, "", 0
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var row struct{ Rides int }
		mu.Lock()
		defer mu.Unlock()
		if down || json.Unmarshal(body, &row) != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if rides += row.Rides; refused == "" {
			refused = string(body)
			w.WriteHeader(http.StatusUnprocessableEntity)
		}
	}))
	t.Cleanup(endpoint.Close)
	d, _ := tryIt(t, "guides/webhook.md", "http://HOST:PORT", endpoint.URL)
	awaitShown(t, d, "the endpoint answers 503")
	mu.Lock()
	down = false
	mu.Unlock()
	await(t, settleWithin, "the rides of two minutes", func() (bool, string) {
		mu.Lock()
		defer mu.Unlock()
		return rides == 35+52, fmt.Sprint(rides)
	})
	newTraffic(t, d, nil).consume("local", settleWithin, "the dead letter", func(r *kgo.Record) (bool, string) {
		return string(r.Value) == refused && header(r, "attempts") != "", string(r.Value)
	}, "rides-undelivered")
	await(t, settleWithin, "the dead letter to be counted", func() (bool, string) {
		answer, err := http.Get("http://" + d.Regions["local"].HTTP[0] + "/metrics")
		if err != nil {
			return false, err.Error()
		}
		defer answer.Body.Close()
		page, _ := io.ReadAll(answer.Body)
		return regexp.MustCompile(`watershed_job_rejected_rows_total\{.*job_name="rides".*kind="webhook".*\} 1\n`).Match(page), "it is not"
	})
}
