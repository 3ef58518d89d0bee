package e2e

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

// machines stands in for ssh, sudo and systemd. Each machine is a loopback address, and a folder in place of its root.
type machines struct {
	x       *terminal
	network string

	mu        sync.Mutex
	services  map[string]*child.Process // by the unit's file
	said      map[string]*child.Tail
	restarted int
}

func newMachines(x *terminal) *machines {
	if _, err := exec.LookPath("curl"); err != nil {
		leftout.Skip(x.t, "the installer", err)
	}
	m := &machines{x: x, network: port.Network(x.t), services: map[string]*child.Process{}, said: map[string]*child.Tail{}}
	systemd := httptest.NewServer(http.HandlerFunc(m.systemctl))
	x.t.Cleanup(func() {
		systemd.Close()
		for _, p := range m.services {
			p.Kill()
		}
		if x.t.Failed() {
			x.t.Log(m.logs())
		}
	})
	x.program("ssh", fmt.Sprintf(`[ "$1" != -n ] || shift
export ROOT=%s
mkdir -p "$ROOT/etc/systemd/system"
inside="s#/etc/|/var/lib/#$ROOT&#g; s#/usr/local/bin/#%s/#"
bash -c "$(sed -E "$inside" <<<"${*:2}")"
[[ $2 != *"tar -C"* ]] || find "$ROOT/etc/watershed/.new" -maxdepth 1 -type f -exec sed -Ei "$inside" {} +`, m.root("$1"), x.bin))
	x.program("systemctl", `exec curl --silent --fail "`+systemd.URL+`/$1?unit=$ROOT/etc/systemd/system/${!#}.service"`)
	x.program("sudo", `exec "$@"`)
	x.program("systemd-run", `while [[ $1 == --* ]]; do shift; done; exec "$@"`)
	x.program("useradd", "")
	x.program("chown", "")
	return m
}

func (m *machines) host(n int) string { return fmt.Sprint(m.network, ".", n) }

func (m *machines) root(host string) string { return m.x.dir + "/machines/" + host }

var execStart = regexp.MustCompile(`(?m)^ExecStart=(.*)$`)

func (m *machines) systemctl(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	unit := r.FormValue("unit")
	active := m.services[unit] != nil && !m.services[unit].Ended()
	switch r.URL.Path {
	case "/is-active":
		if !active {
			w.WriteHeader(http.StatusNotFound)
		}
	case "/stop", "/disable":
		if active {
			m.services[unit].Stop(time.Minute)
		}
	case "/restart":
		if active {
			m.services[unit].Stop(time.Minute)
			m.restarted++
		}
		if err := m.start(unit); err != nil {
			m.x.t.Error(err)
			w.WriteHeader(http.StatusInternalServerError)
		}
	}
}

func (m *machines) start(unit string) error {
	text, err := os.ReadFile(unit)
	if err != nil {
		return err
	}
	args := strings.Fields(string(execStart.FindSubmatch(text)[1]))
	cmd, said := exec.Command(args[0], args[1:]...), new(child.Tail)
	cmd.Env, cmd.Stdout, cmd.Stderr = m.x.env, said, said
	p, err := child.Start(cmd)
	if err == nil {
		m.services[unit], m.said[unit] = p, said
	}
	return err
}

// crash kills the services of a machine.
func (m *machines) crash(host string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for unit, p := range m.services {
		if strings.HasPrefix(unit, m.root(host)+"/") {
			p.Kill()
		}
	}
}

func (m *machines) restarts() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.restarted
}

func (m *machines) logs() (all string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for unit, said := range m.said {
		all += fmt.Sprintf("%s:\n%s\n", unit, said)
	}
	return all
}

var allOfInit = flag.Bool("init.all", false, "install all of the production page's hosts, and every kind of change over a running deployment")

// The table of docs/operations/changes.md, under load.
func TestARunningDeploymentFollowsItsFile(t *testing.T) {
	if !*allOfInit {
		t.Skip("it needs -init.all")
	}
	x := newTerminal(t, "operations/changes.md")
	install := x.blocks("Any change")[0]
	clear(x.left)
	m := newMachines(x)
	us, _ := broker(t, "")
	x.run(fmt.Sprintf(`cat > rides.yaml <<END
deployment: rides
shards: 3
regions:
  - {name: us-east, hosts: [%s, %s, %s], kafka: {brokers: [%q]}}
END`, m.host(1), m.host(2), m.host(3), us.ListenAddrs()[0]), install)
	x.before = "source rides/env\n"
	flow := newFlow(t, us.ListenAddrs()[0], 1)
	file := strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows}}", 1)
	x.run("watershed job apply " + writeJob(t, file))
	flow.goesOn()

	x.edit("regions:", "residency: {topics: [events]}\nregions:")
	x.refuses("watershed init rides.yaml --check", "would stop")
	x.refuses("watershed init rides.yaml; rides/install.sh", "would stop")
	x.edit("[events]", "[customers]")
	x.run("watershed init rides.yaml --check")
	x.edit("residency: {topics: [customers]}\n", "")

	x.run("watershed cert authority --out second; cat second/ca.crt >> rides/ca.crt", install)
	x.run("mv rides/authority first; mv second rides/authority", install)
	x.run("cp rides/authority/ca.crt rides/", install)
	flow.goesOn()

	x.run("ssh " + m.host(3) + " systemctl stop watershed")
	x.edit("regions:", "limits: {scans: 7}\nregions:")
	x.refuses("watershed init rides.yaml; PATIENCE=2 rides/install.sh us-east-1", "gave up: us-east-3")
	if m.restarts() != 0 {
		t.Errorf("%d restarts for a new authority, or while another node is down", m.restarts())
	}
	if said := x.run(install); m.restarts() != 2 {
		t.Errorf("%d restarts: %s", m.restarts(), said)
	}
	flow.goesOn()

	x.edit("hosts: [", "hosts: ["+m.host(4)+", ")
	x.run(install, "watershed node remove us-east-1 --wait --timeout 3m")
	x.edit(m.host(1)+", ", "")
	x.run("ssh "+m.host(1)+" systemctl stop watershed", "watershed init rides.yaml --removed us-east-1", install)
	flow.goesOn()
	(&checkedSink{read: flow.committed, ordered: true}).check(t, "the topic", flow.end(file))

	eu, cl := broker(t, "")
	createTopic(t, cl, "events", killsPartitions)
	createTopic(t, cl, "rows", 3)
	x.edit("regions:\n", fmt.Sprintf("regions:\n  - {name: eu-west, hosts: [%s], kafka: {brokers: [%q]}}\n  - {name: tie, witness: true, hosts: [%s]}\n",
		m.host(5), eu.ListenAddrs()[0], m.host(6)))
	x.run(install)
	x.eventually("watershed region ready", west)
	x.run("watershed drill run rides/planned-flip.yaml --config rides/drill.yaml")
}

// A node that was set up by hand learns the operator's new token only when it restarts, so the installer must ask one that has.
func TestADeploymentIsAdoptedNodeByNode(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, "operations/changes.md")
	clear(x.left)
	m := newMachines(x)
	kafka, _ := broker(t, "")
	x.run(fmt.Sprintf(`cat > rides.yaml <<END
deployment: rides
shards: 1
replication: 3
regions:
  - {name: us-east, hosts: [%s, %s, %s], kafka: {brokers: [%q]}}
END`, m.host(1), m.host(2), m.host(3), kafka.ListenAddrs()[0]))

	// This stands in for a setup by hand: the nodes read their tokens from a file that the installer does not replace.
	x.run("watershed init rides.yaml --out by-hand",
		`sed -i "s#/etc/watershed/access/#$PWD/by-hand/#" by-hand/nodes/*/node.yaml`,
		"by-hand/install.sh", "rm "+m.root("*")+"/etc/watershed/watershed.started")

	x.run("mkdir rides; cp -r by-hand/authority by-hand/tokens.yaml rides/; watershed init rides.yaml")
	x.refuses("source rides/env; watershed topology", "token")
	said := x.run("rides/install.sh us-east-2", "rides/install.sh us-east-1", "rides/install.sh us-east-3")
	if m.restarts() != 3 || !strings.Contains(said, "1 of 1 shards have 3 replicas") {
		t.Errorf("%d restarts, want 3 and a confirmation of the replicas:\n%s", m.restarts(), said)
	}
}
