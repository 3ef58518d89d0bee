package e2e

import (
	"context"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/jepsen/kube"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

var realKubernetes = flag.Bool("kubernetes.real", false, "run the chart on a real kubelet, as `.ci/run cluster` does")

const (
	// clusterReleaseEnv names a folder with the binary and the directory deploy of the previous release, which is installed first.
	clusterReleaseEnv = "WATERSHED_RELEASE"
	// staleFor is how long DNS leads to the wrong pods after all of them run again.
	staleFor = 15 * time.Second
)

// clusterDesk is a terminal for docs/operations/kubernetes.md, on the machine of a real cluster.
type clusterDesk struct {
	*chartDesk
	machine *kube.Machine
	kafka   string
}

func TestNothingIsLostOnARealCluster(t *testing.T) {
	if !kube.OnMachine() {
		hostCluster(t)
		return
	}
	began := time.Now()
	x := newClusterDesk(t)
	x.use(os.Getenv(clusterReleaseEnv)+"/watershed", os.Getenv(clusterReleaseEnv)+"/deploy")
	x.apply(1)
	flow := newFlow(t, x.kafka, 1)
	file := strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows, form: rows, from: owner}}", 1)
	noError(t, os.WriteFile(x.dir+"/job.yaml", []byte(file), 0o600))
	endpoint := x.run("kubectl get service watershed --output 'jsonpath={.spec.clusterIP}'") + ":7401"
	x.run("source rides/env; export WATERSHED_ENDPOINT=" + endpoint + `
watershed job apply --timeout 1m job.yaml
echo '{name: writes, type: owned, durability: quorum}' > table.yaml; watershed table apply table.yaml`)
	writes := startQuorumWrites(t, endpoint, x.dir+"/rides/operator")

	for _, step := range []struct {
		name string
		take func()
	}{
		{"installed", func() {}},
		{"grown to three nodes", x.grow},
		{"upgraded", x.upgrade},
		{"addresses rotated", x.rotate},
		{"bad changes held", x.changeBadly},
		{"volume replaced", x.loseVolume},
		{"scaled up and down", x.scaleDown},
	} {
		step.take()
		flow.goesOn()
		t.Logf("%s after %v, with %d acknowledged writes", step.name, time.Since(began).Round(time.Second), writes.goOn())
		if restarts := x.run(ofNodes("status.containerStatuses[0].restartCount")); strings.Trim(restarts, "0 ") != "" {
			t.Errorf("%s: the containers have restarted %s times", step.name, restarts)
		}
	}

	writes.check()
	want := flow.end(file)
	(&checkedSink{read: flow.committed, ordered: true}).check(t, "the topic", want)
	x.beside("exec kubectl port-forward service/watershed 7401")
	x.eventually("source rides/env; watershed topology", "watershed-2")
	awaitOraclesRows(t, "localhost:7401", want, client.AccessVariable+"="+x.dir+"/rides/operator")
}

func hostCluster(t *testing.T) {
	if !*realKubernetes {
		t.Skip("`.ci/run cluster` runs it")
	}
	kube.Host(t, func() (map[string]string, []string) {
		release, old := t.TempDir(), buildOf(t, previousRelease)
		noError(t, os.Symlink(old, release+"/watershed"))
		if said, err := exec.Command("bash", "-o", "pipefail", "-c", `git -C ../.. archive "$0" deploy/helm | tar -x -C "$1"`, previousRelease, release).CombinedOutput(); err != nil {
			t.Fatalf("the chart of %s: %v: %s", previousRelease, err, said)
		}
		return map[string]string{previousRelease: old, "new": binary(t)}, []string{binaryEnv + "=" + binary(t), clusterReleaseEnv + "=" + release}
	})
}

func newClusterDesk(t *testing.T) *clusterDesk {
	machine := kube.StartMachine(t, "watershed")
	listen := func(string, string) (net.Listener, error) { return net.Listen("tcp", kube.Gateway+":0") }
	kafka, _ := brokerWith(t, kfake.NumBrokers(1), kfake.ListenFn(listen))
	hook, err := listen("", "")
	noError(t, err)
	go func() { _ = http.Serve(hook, http.NotFoundHandler()) }() // it ends with the machine

	x := &clusterDesk{chartDeskIn(newTerminal(t, "operations/kubernetes.md"), machine.Cluster), machine, kafka.ListenAddrs()[0]}
	x.describe("Install with Helm", strings.NewReplacer(
		"kafka.us.example.org:9092", x.kafka,
		"{nodes: 3}", "{nodes: 1}\n    replication: 1",
		"registry.example.org/watershed:v0.7.0", "watershed:"+previousRelease,
		"helm: {", "helm: {minReadySeconds: 5, preStopSeconds: 1, resources: {requests: {cpu: 200m, memory: 1Gi}, limits: {memory: 1Gi}}, ",
		"regions:", `targets: {webhook: [{name: hook, url: "file:secrets/hook"}]}`+"\nregions:"))
	x.run("mkdir secrets; echo http://" + hook.Addr().String() + " > secrets/hook")
	return x
}

// use has the terminal run a build's binary and chart.
func (x *clusterDesk) use(binary, deploy string) {
	x.run(fmt.Sprintf("ln -sf %q %q; ln -sfn %q deploy", binary, filepath.Join(x.bin, "watershed"), deploy))
}

// apply installs the file, and waits for the controller and some pods.
func (x *clusterDesk) apply(pods int) {
	x.t.Helper()
	x.run(strings.TrimSpace(x.install) + " --wait --timeout 5m")
	x.available(pods)
}

func (x *clusterDesk) grow() {
	x.edit("{nodes: 1}\n    replication: 1", "{nodes: 3}")
	x.edit("regions:", "replication: 3\nregions:")
	x.apply(3)
}

func (x *clusterDesk) upgrade() {
	deploy, err := filepath.Abs("../../deploy")
	noError(x.t, err)
	x.use(binary(x.t), deploy)
	x.edit("watershed:"+previousRelease, "watershed:new")
	x.apply(3)
	if images := x.run(ofNodes("spec.containers[0].image")); strings.Count(images, "watershed:new") != 3 {
		x.t.Fatalf("after the upgrade the pods have %s", images)
	}
	x.eventually(fmt.Sprint("kubectl exec watershed-0 -- watershed upgrade --to ", format.Newest), fmt.Sprint(format.Newest))
}

// rotate restarts all pods with each other's addresses, while DNS keeps the old ones. So each node finds itself under a peer's name.
func (x *clusterDesk) rotate() {
	name := func(i int) string { return fmt.Sprintf("watershed-%d.watershed-nodes.watershed", i) }
	before, stale := strings.Fields(x.run(ofNodes("status.podIP"))), map[string]string{}
	after := []string{before[1], before[2], before[0]}
	for i := range before {
		stale[name(i)] = before[i]
		x.machine.Assign(fmt.Sprint("watershed-", i), after[i])
	}
	x.machine.Pin(stale)
	x.run("kubectl delete pods --selector app.kubernetes.io/name=watershed")
	x.eventually(ofNodes("status.podIP"), strings.Join(after, " "))
	x.eventually(ofNodes("status.containerStatuses[0].started"), "true true true")
	pause(x.t.Context(), staleFor)
	for i := range before {
		x.machine.AwaitName(name(i), before[i])
	}
	x.machine.Pin(nil)
	for i := range after {
		x.machine.AwaitName(name(i), after[i])
	}
	x.available(3)
}

// changeBadly tries a change that replaces pods, and one that reaches them in a Secret.
func (x *clusterDesk) changeBadly() {
	const nobody = kube.Gateway + ":9"
	x.stops(x.kafka, nobody, "kafka: ")
	x.apply(3)
	x.run("mv secrets/hook hook; echo http://"+nobody+" > secrets/hook", x.install)
	x.holds("targets.webhook hook: ")
	x.run("mv hook secrets/hook")
	x.apply(3)
}

func (x *clusterDesk) loseVolume() {
	const volume = "kubectl get pvc data-watershed-1 --output 'jsonpath={.spec.volumeName}'"
	before := x.run(volume)
	x.run(x.blocks("A volume is lost")...)
	x.eventually("kubectl wait pod watershed-1 --for condition=Ready", "condition met")
	if x.run(volume) == before {
		x.t.Fatal("the pod still has ", before)
	}
	x.available(3)
}

// scaleDown adds a fourth node first, since each shard has three replicas.
func (x *clusterDesk) scaleDown() {
	x.scale()
	x.run("kubectl delete pvc data-watershed-3", x.settle)
}

// quorumWrites puts new keys into a table without pause, and remembers those that are acknowledged.
type quorumWrites struct {
	t     *testing.T
	table *client.Table
	stop  func()

	mu           sync.Mutex
	tried        map[string]bool
	acknowledged []string
}

func startQuorumWrites(t *testing.T, endpoint, access string) *quorumWrites {
	c, err := client.New([]string{endpoint}, client.WithAccess(access))
	noError(t, err)
	w := &quorumWrites{t: t, table: c.Table("writes"), tried: map[string]bool{}}
	going, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for range 3 {
		writers.Go(func() {
			for ; going.Err() == nil; pause(going, 100*time.Millisecond) {
				w.put(going)
			}
		})
	}
	w.stop = func() { stop(); writers.Wait() }
	t.Cleanup(func() { w.stop(); c.Close() })
	return w
}

func (w *quorumWrites) put(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	w.mu.Lock()
	key := fmt.Sprint("key-", len(w.tried))
	w.tried[key] = true
	w.mu.Unlock()
	if _, err := w.table.Put(ctx, key, []byte(key)); err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.acknowledged = append(w.acknowledged, key)
	}
}

func (w *quorumWrites) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acknowledged)
}

// goOn waits for more acknowledged writes, and returns their number.
func (w *quorumWrites) goOn() int {
	w.t.Helper()
	before := w.count()
	await(w.t, settleWithin, "more acknowledged writes", func() (bool, string) { return w.count() > before+30, fmt.Sprint(before, " are there") })
	return w.count()
}

// check ends the writes. The table must have each acknowledged one, and nothing that nobody wrote.
func (w *quorumWrites) check() {
	w.stop()
	found := map[string]bool{}
	noError(w.t, w.table.Scan(w.t.Context(), "", 0, func(v *watershedv1.TableValue) error {
		key := v.GetKey().GetText()
		if found[key] = true; !w.tried[key] || string(v.GetBytes()) != key {
			w.t.Errorf("nobody has written %v", v)
		}
		return nil
	}))
	var lost []string
	for _, key := range w.acknowledged {
		if !found[key] {
			lost = append(lost, key)
		}
	}
	if len(lost) > 0 {
		w.t.Errorf("%d of %d acknowledged writes are lost, the first is %s", len(lost), len(w.acknowledged), lost[0])
	}
	w.t.Logf("%d writes were tried, %d acknowledged, and %d are stored", len(w.tried), len(w.acknowledged), len(found))
}
