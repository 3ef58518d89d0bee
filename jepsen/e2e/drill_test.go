package e2e

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/watershed-db/watershed/jepsen/child"
)

// writeDrill writes a drill's file.
func writeDrill(t testing.TB, steps, expect string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "drill.yaml")
	if err := os.WriteFile(file, []byte("name: short\nsteps:\n"+steps+"expect: "+expect+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// untimedDrill copies an example without its bounds on time, which would measure the load on the machine. The drill still
// waits for each condition in its steps, and checks all writes and rows.
func untimedDrill(t testing.TB, example string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../examples/drills", example))
	if err != nil {
		t.Fatal(err)
	}
	bounds := regexp.MustCompile(`\b(recover|rto): \w+, |, complete: \w+`)
	file := filepath.Join(t.TempDir(), example)
	if err := os.WriteFile(file, bounds.ReplaceAll(text, nil), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// A running deployment is drilled through its API, and with a hand over its processes and links; what can't hold is told, and
// what an interrupt leaves broken is mended.
func TestADrillReportsWhatFailsAndMendsWhatItBroke(t *testing.T) {
	t.Parallel()
	d := startDev(t, filepath.Join(t.TempDir(), "deployment"), "--regions", east+","+west, "--nodes", "1", "--shards", "2")
	flip := writeDrill(t, "  - load: {values: quorum, counters: true, events: true}\n  - wait: {until: written}\n  - flip: "+west+"\n  - wait: {until: written}\n",
		"{lost: 0, doubled: 0, divergence: 0}")
	if r := watershed(t, nil, append([]string{"drill", "run", flip, "--output", "table"}, d.endpoint(east)...)...); r.status != 0 ||
		!strings.Contains(string(r.stdout), "short: passed") || !strings.Contains(string(r.stdout), "RTO of results") ||
		!strings.Contains(string(r.stdout), "2 shards from "+east) {
		t.Errorf("status %d:\n%s%s", r.status, r.stdout, r.stderr)
	}
	watershed(t, nil, append([]string{"drill", "run", "../../examples/drills/region-loss.yaml"}, d.endpoint(east)...)...).
		refused(t, 2, ":9:5: kill "+west+": no API can do this", "commands.kill")
	idle := writeDrill(t, "  - flip: "+west+"\n", "{}")
	if r := watershed(t, nil, "drill", "run", idle, "--data", d.dir); r.status != 1 || !strings.Contains(string(r.stderr), "did nothing") {
		t.Errorf("status %d:\n%s%s", r.status, r.stdout, r.stderr)
	}

	folder := t.TempDir()
	report, page := filepath.Join(folder, "r.json"), filepath.Join(folder, "r.html")
	hang := writeDrill(t, "  - load: {values: region}\n  - wait: {until: written}\n  - pause: "+west+"\n  - wait: 300ms\n  - resume: "+west+"\n  - wait: {until: written}\n",
		"{recover: 100ms}")
	r := watershed(t, nil, "drill", "run", hang, "--data", d.dir, "--output", "table", "--json", report, "--page", page)
	if r.status != 1 || !strings.Contains(string(r.stderr), "time to recover") {
		t.Errorf("status %d:\n%s%s", r.status, r.stdout, r.stderr)
	}
	var said struct {
		OK       bool
		Timeline []struct{ Acknowledged []int }
	}
	text, err := os.ReadFile(report)
	if err == nil {
		err = json.Unmarshal(text, &said)
	}
	if err != nil || said.OK || len(said.Timeline) != 2 {
		t.Errorf("%v: %s", err, text)
	}
	if text, err := os.ReadFile(page); err != nil || !bytes.Contains(text, []byte("<svg")) {
		t.Errorf("%v: %s", err, text)
	}
	d.interruptDrill()
}

func TestADrillBlocksTheOwnerWhichHandsOverByItself(t *testing.T) {
	t.Parallel()
	r := watershed(t, nil, "drill", "run", untimedDrill(t, "sick-region.yaml"), "--output", "table")
	if r.status != 0 || !strings.Contains(string(r.stdout), "sick-region: passed") || !strings.Contains(string(r.stdout), "4 shards from "+west) {
		t.Errorf("status %d:\n%s%s", r.status, r.stdout, r.stderr)
	}
}

func TestADrillMovesAConsumerGroupAndCountsItsRows(t *testing.T) {
	t.Parallel()
	r := watershed(t, nil, "drill", "run", untimedDrill(t, "consumer-failover.yaml"), "--output", "json")
	var report struct {
		Group struct {
			Regions    []string
			Rows, Lost int
		}
	}
	err := json.Unmarshal(r.stdout, &report)
	if g := report.Group; err != nil || r.status != 0 || !slices.Equal(g.Regions, []string{east, west, east}) || g.Rows == 0 || g.Lost != 0 {
		t.Errorf("status %d, %v:\n%s%s", r.status, err, r.stdout, r.stderr)
	}
}

// interruptDrill interrupts a drill when it has cut the regions apart.
func (d *dev) interruptDrill() {
	d.t.Helper()
	cut := writeDrill(d.t, "  - cut: ["+east+", "+west+"]\n  - wait: 10m\n", "{}")
	cmd := exec.Command(binary(d.t), "drill", "run", cut, "--data", d.dir)
	said := new(child.Tail)
	cmd.Stderr, cmd.Env = said, environment()
	p, err := child.Start(cmd)
	if err != nil {
		d.t.Fatal(err)
	}
	defer p.Stop(stopWithin)
	await(d.t, settleWithin, "the cut", func() (bool, string) { return strings.Contains(said.String(), "wait 10m"), said.String() })
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		d.t.Fatal(err)
	}
	if err := wait(p); err == nil || !strings.Contains(said.String(), "heal "+west+" and "+east) {
		d.t.Errorf("it ends with %v:\n%s", err, said)
	}
}
