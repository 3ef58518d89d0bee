package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

var (
	// commandName matches what only names a command.
	commandName = regexp.MustCompile(`^watershed (run|dev|source seal)$`)
	// exampleFile matches a page's files, by the extension of their names.
	exampleFile = map[string]*regexp.Regexp{".yaml": yamlExample, ".sql": sqlBlock}
)

// reference is a page of the manual whose commands are run as they are printed, in a clean folder.
type reference struct {
	t    *testing.T
	dir  string
	env  []string
	page string
}

// openPage makes the folder: it holds the examples and, under the name that the commands give it, the page's first file of that kind.
func openPage(t *testing.T, page, example string, env ...string) *reference {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	r := &reference{t: t, dir: t.TempDir(), env: append(shellEnvironment(t), env...), page: string(text)}
	if err := os.Symlink(filepath.Join(root, "examples"), filepath.Join(r.dir, "examples")); err != nil {
		t.Fatal(err)
	}
	if example != "" {
		r.file(example, exampleFile[filepath.Ext(example)].FindStringSubmatch(r.page)[1])
	}
	return r
}

func (r *reference) file(name, text string) {
	r.t.Helper()
	if err := os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

// run runs the page's commands in order and returns what each said. It skips a command for which special returns true: special has run it.
func (r *reference) run(special func(line string) bool) map[string]string {
	r.t.Helper()
	said, commands := map[string]string{}, printed(r.page)
	if len(commands) == 0 {
		r.t.Error("the page has no commands")
	}
	for _, line := range commands {
		switch {
		case special != nil && special(line):
		case commandName.MatchString(line):
			shell(r.t, r.dir, r.env, line+" --help")
		default:
			said[line] = shell(r.t, r.dir, r.env, line)
		}
	}
	return said
}

// The examples of both pages are a job and a table, and their commands work on them.
func TestTheJobsAndTablesPagesRunAsPrinted(t *testing.T) {
	t.Parallel()
	jobs := openPage(t, "reference/job-file.md", "job.yaml")
	jobs.file("requests.jsonl", `{"ts":1709629200000,"fare":3.5,"lat":40.74,"lon":-73.98}`+"\n")
	jobs.file("pings.csv", "ts;driver_id;lat;lon\n2024-03-05 10:00:05;d1;40,74;-73,98\n")
	described := func(line string) bool { // by a program that needs no package of Python
		if line != "watershed processor describe zones.py" {
			return false
		}
		if said := must(t, "processor", "describe", "go run ../../examples/processors/zones"); !strings.Contains(string(said), "call: zones.zone") {
			t.Errorf("%s: %s", line, said)
		}
		return true
	}
	if rows := jobs.run(described)["watershed run --job job.yaml --input ride-requests=requests.jsonl --input driver-pings=pings.csv"]; !strings.Contains(rows, `"surge":1`) {
		t.Errorf("the job's rows: %s", rows)
	}
	d := startDev(t, filepath.Join(t.TempDir(), "try"), "--nodes", "1", "--shards", "2", "--job", "../../examples/surge/surge.yaml")
	endpoint := "WATERSHED_ENDPOINT=" + d.Regions[east].GRPC[0]
	watershed(t, nil, append([]string{"job", "apply", "../../examples/formats/registry.sql"}, d.endpoint(east)...)...).refused(t, 1, "has no schema registry")
	openPage(t, "reference/tables.md", "table.yaml", endpoint).run(nil)
	if tables := d.tables(east); !strings.Contains(tables, "drivers:owned") {
		t.Errorf("the tables are %s", tables)
	}
	openPage(t, "guides/sinks.md", "", endpoint).run(func(line string) bool {
		if line != "watershed job show JOB" && line != "watershed explain JOB" {
			return strings.Contains(line, "--endpoint E") // askInstead plays these
		}
		must(t, append(strings.Fields(strings.Replace(line, "JOB", "surge", 1))[1:], d.endpoint(east)...)...)
		return true
	})
}

// This test follows the page: a flip, a region that stands still, a force, and the region that comes back.
func TestTheOwnershipPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	d := startDev(t, filepath.Join(t.TempDir(), "try"), "--regions", "us-east,eu-west", "--nodes", "1", "--shards", "2") // as it says
	r := openPage(t, "operations/ownership.md", "", "WATERSHED_ENDPOINT="+d.Regions[west].GRPC[0])
	forced := 0
	signal := func(s syscall.Signal) {
		if err := syscall.Kill(d.Regions[east].PIDs[0], s); err != nil {
			t.Fatal(err)
		}
	}
	said := r.run(func(line string) bool {
		if !strings.HasPrefix(line, "watershed owner force") {
			return strings.HasPrefix(line, "watershed dev --regions")
		}
		if forced++; forced > 1 {
			return true // the transcript has it again
		}
		mustFlip(t, append([]string{"--to", east, "--all"}, d.endpoint(west)...)...)
		signal(syscall.SIGSTOP)
		defer signal(syscall.SIGCONT)
		await(t, settleWithin, "the region to be forced", func() (bool, string) {
			out := shell(t, r.dir, r.env, "echo eu-west | "+line+" 2>&1 || echo refused")
			return !strings.Contains(out, "refused"), out
		})
		return true
	})
	if forced == 0 || len(said) < 2 {
		t.Errorf("%d forces, and %q", forced, said)
	}
	await(t, settleWithin, "the region to come back", func() (bool, string) {
		now := shell(t, r.dir, r.env, "watershed owner show --output table")
		return strings.Count(now, "eu-west=2, us-east=3") == 4, now
	})
}

// This test plays the drills that the page plays.
func TestTheDrillsOfTheDrillsPagePass(t *testing.T) {
	t.Parallel()
	r := openPage(t, "operations/drills.md", "")
	for line, said := range r.run(nil) {
		if !strings.Contains(said, "passed") && !strings.Contains(said, `"ok":true,"started"`) {
			t.Errorf("%s: %s", line, said)
		}
	}
	if page, err := os.ReadFile(filepath.Join(r.dir, "drill.html")); err != nil || !strings.Contains(string(page), "<svg") {
		t.Errorf("the drill's page: %v", err)
	}
}
