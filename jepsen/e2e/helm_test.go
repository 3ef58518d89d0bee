package e2e

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/kube"
)

var allOfKubernetes = flag.Bool("kubernetes.all", false, "run all of the chart's tests, as jepsen/kubernetes.sh does")

// chartDesk is a terminal for docs/operations/kubernetes.md, with a cluster of four machines.
type chartDesk struct {
	*terminal
	kubelet         *kube.Kubelet
	install, settle string
}

func newChartDesk(t *testing.T, namespaces ...string) *chartDesk {
	x := newTerminal(t, "operations/kubernetes.md")
	if _, err := exec.LookPath("helm"); err != nil {
		leftout.Skip(t, "the Helm chart", err)
	}
	k := kube.Start(t, namespaces...).StartKubelet(binary(t), 4)
	kubectl, err := exec.LookPath("kubectl")
	noError(t, err)
	x.program("kubectl", fmt.Sprintf(`[ "$1" = exec ] || exec %q "$@"
exec sh "%s/$(%[1]q config current-context)/$2" "${@:5}"`, kubectl, k.Programs()))
	desk := chartDeskIn(x, k.Cluster)
	desk.kubelet = k
	return desk
}

// chartDeskIn leads a terminal to a cluster.
func chartDeskIn(x *terminal, c *kube.Cluster) *chartDesk {
	clear(x.left) // several tests share the page
	x.env = append(x.env, c.Env...)
	blocks := x.blocks("Install with Helm")
	return &chartDesk{terminal: x, install: blocks[0], settle: blocks[1]}
}

// ofNodes returns the command that prints a field of the nodes' pods.
func ofNodes(field string) string {
	return "kubectl get pods --selector app.kubernetes.io/name=watershed --output 'jsonpath={.items[*]." + field + "}'"
}

func (x *chartDesk) available(n int) {
	x.t.Helper()
	x.eventually("kubectl get statefulset watershed --output 'jsonpath={.status.availableReplicas}/{.status.replicas}'", fmt.Sprint(n, "/", n))
}

func TestTheChartLosesNoMajorityAndNoRow(t *testing.T) {
	t.Parallel()
	x := newChartDesk(t, "watershed")
	kafka, _ := broker(t, "")
	x.describe("Install with Helm", strings.NewReplacer("kafka.us.example.org:9092", kafka.ListenAddrs()[0]))
	if !*allOfKubernetes {
		x.edit("helm: {", "helm: {minReadySeconds: 0, preStopSeconds: 1, ")
	}
	x.run(x.install)
	x.run(x.settle)
	x.available(3)
	x.kubelet.Fewest("watershed")
	flow := newFlow(t, kafka.ListenAddrs()[0], 1)
	file := strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows, form: rows, from: owner}}", 1)
	x.run("kubectl exec watershed-0 -- watershed job apply --timeout 1m " + writeJob(t, file))
	flow.goesOn()

	steps := []func(){func() { x.stops(kafka.ListenAddrs()[0], freeAddress(t), "kafka: ") }, x.rollOut}
	if *allOfKubernetes {
		steps = append(steps, x.addTarget, x.drain, x.scale)
	}
	for _, step := range steps {
		step()
		flow.goesOn()
	}
	if fewest := x.kubelet.Fewest("watershed"); fewest != 2 {
		t.Errorf("at the worst moment %d nodes were ready", fewest)
	}
	(&checkedSink{read: flow.committed, ordered: true}).check(t, "the topic", flow.end(file))
}

func (x *chartDesk) rollOut() {
	x.edit("v0.7.0", "v0.8.0")
	x.run(x.install, x.settle)
	if images := x.run(ofNodes("spec.containers[0].image")); strings.Count(images, "v0.8.0") != 3 {
		x.t.Errorf("after the rollout the pods have %s", images)
	}
	if on := x.run(ofNodes("spec.nodeName")); strings.Count(on, "machine-1") != 1 || strings.Count(on, "machine-2") != 1 { // the others share a zone
		x.t.Errorf("the pods are on %s", on)
	}
}

// holds waits until the controller holds a change for a failed check. That keeps `helm upgrade --wait` from reporting success.
func (x *chartDesk) holds(check string) {
	x.t.Helper()
	const controllers = "kubectl get pods --selector app.kubernetes.io/name=watershed-controller --output 'jsonpath={.items[*].status.podIP}'"
	x.eventually("for ip in $("+controllers+"); do curl -s $ip:7405/readyz || true; done | grep 'fails these checks'", check)
	x.refuses(strings.TrimSpace(x.install)+" --wait --timeout 3s", "watershed-controller")
}

// stops makes a change that breaks a check, sees that it reaches one pod, and undoes it in the file.
func (x *chartDesk) stops(from, to, check string) {
	x.t.Helper()
	x.edit(from, to)
	x.run(x.install)
	x.holds(check)
	revision := x.run("kubectl get statefulset watershed --output 'jsonpath={.status.updateRevision}'")
	if pods := x.run(ofNodes("metadata.labels.controller-revision-hash")); strings.Count(pods, revision) != 1 {
		x.t.Errorf("%s is held, and the pods have %s", revision, pods)
	}
	x.edit(to, from)
}

// The only pod is gone before its successor runs, so the controller has to remember how it fared.
func TestTheChartHoldsABadChangeOfASinglePod(t *testing.T) {
	if !*allOfKubernetes {
		t.Skip("jepsen/kubernetes.sh runs it")
	}
	x := newChartDesk(t, "watershed")
	kafka, _ := brokerWith(t, kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "app", "right"))
	hook := httptest.NewServer(http.NotFoundHandler())
	defer hook.Close()
	x.describe("Install with Helm", strings.NewReplacer("{nodes: 3}", "{nodes: 1}\n    replication: 1", "helm: {", "helm: {minReadySeconds: 0, preStopSeconds: 1, ",
		`kafka.us.example.org:9092"]`, kafka.ListenAddrs()[0]+`"], sasl: {mechanism: plain, user: app, password: "file:secrets/kafka"}`,
		"regions:", fmt.Sprintf("targets: {webhook: [{name: hook, url: %q}]}\nregions:", hook.URL)))
	x.run("mkdir secrets; echo right > secrets/kafka", x.install, x.settle)

	x.stops(kafka.ListenAddrs()[0], freeAddress(t), "kafka: ")
	x.run("helm rollback watershed 1 --wait --timeout 5m")
	x.stops("sasl: {", "tls: {ca: /etc/missing.crt}, sasl: {", "missing.crt")
	x.stops(hook.URL, "http://"+freeAddress(t), "targets.webhook hook: ")
	x.stops("regions:", `checkpoints: {url: "s3://rides/a?region=b&endpoint=http://`+freeAddress(t)+"\"}\nregions:", "checkpoints: ")
	x.run(x.install, x.settle)

	before := x.run(ofNodes("metadata.uid"))
	x.run("echo wrong > secrets/kafka", x.install)
	x.holds("kafka: ")
	x.run("echo right > secrets/kafka", x.install, x.settle)
	if after := x.run(ofNodes("metadata.uid")); after != before {
		t.Error("a new password has replaced the pod")
	}

	kafka.Close()
	x.run("kubectl delete pod watershed-0")
	x.available(1)
	x.edit("v0.7.0", "v0.8.0")
	x.run(x.install, x.settle)
}

func (x *chartDesk) addTarget() {
	before := x.run(ofNodes("metadata.uid"))
	x.run("mkdir secrets; echo http://" + freeAddress(x.t) + " > secrets/hook")
	x.edit("regions:", "targets: {webhook: [{name: hook, url: \"file:secrets/hook\"}]}\nregions:")
	validate := "kubectl exec watershed-0 -- watershed job validate " + writeJob(x.t, strings.NewReplacer("SINKS", "{webhook: {target: hook}}", "name: ", "name: hooked-").Replace(killsJob))
	x.eventually(validate, "targets.webhook")
	x.run(x.install, x.settle)
	x.eventually(validate+` | grep -v "can't write"`, `"valid":true`)
	if after := x.run(ofNodes("metadata.uid")); after != before {
		x.t.Error("a new target has replaced pods")
	}
}

// drain empties two machines at once. The first pod finds the spare machine, and the second none.
func (x *chartDesk) drain() {
	x.run("kubectl cordon machine-1 machine-2")
	said := x.run("kubectl drain machine-1 --delete-emptydir-data & kubectl drain machine-2 --delete-emptydir-data; wait $!")
	if !strings.Contains(said, "violate the pod's disruption budget") {
		x.t.Errorf("no eviction was refused: %s", said)
	}
	x.eventually(ofNodes("status.conditions[*].reason"), "Unschedulable")
	x.run("kubectl uncordon machine-1 machine-2")
	x.available(3)
}

func (x *chartDesk) scale() {
	x.edit("nodes: 3", "nodes: 4")
	x.run(x.install)
	x.available(4)
	x.edit("nodes: 4", "nodes: 3")
	x.refuses(x.install, "watershed-3 still serves")
	x.run(x.blocks("Scale with Helm")...)
	x.run("kubectl wait pod watershed-3 --for condition=Ready=False --timeout 2m", x.install)
	x.available(3)
}

// A namespace stands for each region's cluster.
func TestTheChartsReleasesFormOneDeployment(t *testing.T) {
	if !*allOfKubernetes {
		t.Skip("jepsen/kubernetes.sh runs it")
	}
	regions := []string{east, west, "tie"}
	x := newChartDesk(t, regions...)
	us, _ := broker(t, "")
	eu, cl := broker(t, "")
	pairs := []string{"kafka.us.example.org:9092", us.ListenAddrs()[0], "kafka.eu.example.org:9092", eu.ListenAddrs()[0]}
	for _, r := range regions {
		pairs = append(pairs, r+".example.org", x.kubelet.Address(r, "watershed-regions"))
	}
	x.describe("Several regions", strings.NewReplacer(pairs...))
	for _, r := range regions {
		x.run("kubectl config use-context "+r, strings.ReplaceAll(x.install, east, r))
		x.eventually("kubectl get pod watershed-0 --output 'jsonpath={.status.phase}'", "Running")
	}
	for _, r := range regions {
		x.run("kubectl config use-context "+r, x.settle)
	}
	x.eventually(x.blocks("Several regions")[0], west)

	newFlow(t, us.ListenAddrs()[0], 1)
	createTopic(t, cl, "events", killsPartitions)
	createTopic(t, cl, "rows", 3)
	x.run("source rides/env; watershed job apply " + writeJob(t, strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows, form: rows, from: owner}}", 1)))
	receives(t, cl, "us-east.events", `"ts"`)
	x.eventually("source rides/env; watershed region ready", west)
}
