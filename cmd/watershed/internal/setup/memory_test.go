package setup

import (
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// newPodDesk has one region in Kubernetes, with some more lines at the top of its file, and some resources of its containers.
func newPodDesk(t *testing.T, settings, resources string) *desk {
	d := newDesk(t)
	d.text = "deployment: rides\n" + settings + "\nhelm: {resources: {" + resources + "}}\n" +
		`regions: [{name: us-east, kubernetes: {}, kafka: {brokers: ["kafka.example.org:9092"]}}]`
	return d
}

func TestMemoryAndTheContainersLimitFollowEachOther(t *testing.T) {
	t.Parallel()
	const udf = "processors: [{command: [udf]}]"
	for _, x := range []struct{ settings, resources, want, note string }{ // want has memory, request and limit
		{"", "", "1800MiB 2000Mi 2000Mi", ""},
		{"memory: 460MiB", "", "460MiB 511Mi 511Mi", ""},
		{"", "limits: {memory: 512Mi}", "460MiB 511Mi 512Mi", ""},
		{"", "limits: {memory: 16Gi}", "14745MiB 16383Mi 16Gi", ""},
		{"", "limits: {memory: 1.5G}, requests: {memory: 1Gi}", "1287MiB 1Gi 1.5G", ""},
		{"", "limits: {memory: 1073741824}", "921MiB 1023Mi 1073741824", ""},
		{"", "requests: {memory: 8Gi}", "7372MiB 8Gi 8192Mi", ""},
		{"", "requests: {memory: 1Gi}", "1800MiB 1Gi 2000Mi", ""},
		{"memory: 1GiB", "limits: {memory: 4Gi}", "1GiB 1137Mi 4Gi", ""},
		{"memory: 2GiB", "limits: {memory: 2Gi}", "2GiB 2048Mi 2Gi", "raise that limit to 2275Mi"},
		{"shards: 2", "limits: {memory: 256Mi}", "256MiB 256Mi 256Mi", "raise that limit to 284Mi"},
		{"memory: 0B", "", "0B 0Mi 0Mi", ""},
		{"memory: 0B", "limits: {memory: 2Gi}", "0B 0Mi 2Gi", "have no memory limit"},
		{udf, "limits: {memory: 4Gi}", "1800MiB 2000Mi 4Gi", "leave the rest to processors"},
		{udf, "limits: {memory: 1Gi}", "921MiB 1023Mi 1Gi", ""},
	} {
		d := newPodDesk(t, x.settings, x.resources)
		notes := slices.DeleteFunc(d.run().Notes, func(note string) bool { return !strings.Contains(note, "containers") })
		var values struct {
			Config    struct{ Memory string }
			Resources struct{ Requests, Limits struct{ Memory string } }
		}
		ok(t, yaml.Unmarshal([]byte(contents(t, d.Out+"/helm/us-east/values.yaml")), &values))
		got := values.Config.Memory + " " + values.Resources.Requests.Memory + " " + values.Resources.Limits.Memory
		if got != x.want || (len(notes) == 0) != (x.note == "") || !strings.Contains(strings.Join(notes, "\n"), x.note) {
			t.Errorf("%s with %s: %s, %q; want %s, %q", x.settings, x.resources, got, notes, x.want, x.note)
		}
	}
}

func TestALimitBelowTheNodesMemoryIsRefused(t *testing.T) {
	t.Parallel()
	newPodDesk(t, "memory: 1GiB", "limits: {memory: 512Mi}").refuses("rides.yaml:2:9: memory is 1GiB, more than helm.resources.limits.memory")
	newPodDesk(t, "", "limits: {memory: 128Mi}").refuses("is 128MiB, and a node of us-east needs")
	newPodDesk(t, "worker: {memory: 512MiB}", "limits: {memory: 512Mi}").refuses("a node of us-east needs")
	newPodDesk(t, "", "limits: {memory: 1Gi}, requests: {memory: 2Gi}").refuses("request 2GiB, and their limit is 1GiB")
	newPodDesk(t, "", "limits: {memory: 2GiB}").refuses("a quantity of Kubernetes")

	d := newPodDesk(t, "", "")
	d.text = strings.TrimSuffix(d.text, "]") + `,
  {name: eu-west, kubernetes: {address: eu.example.org}, kafka: {brokers: ["kafka.eu.example.org:9092"]}},
  {name: tie, witness: true, kubernetes: {address: tie.example.org}, helm: {resources: {limits: {memory: 128Mi}}}}]`
	if notes := d.run("kubernetes: {}", "kubernetes: {address: us.example.org}").Notes; !strings.Contains(strings.Join(notes, "\n"), "the nodes of tie may take") {
		t.Errorf("of a small witness it says %q", notes)
	}
}

func TestARegionWithoutALoadBalancerNeedsAForwardedPort(t *testing.T) {
	t.Parallel()
	const forward = "kubectl port-forward --context us-east --namespace watershed service/watershed 7401"
	d := newPodDesk(t, "", "")
	if next := d.run().Next; !slices.Contains(next, forward+" &") || !strings.Contains(contents(t, d.Out+"/env"), forward) {
		t.Errorf("the next commands are %q, and env is\n%s", next, contents(t, d.Out+"/env"))
	}
	if next := strings.Join(d.run("kubernetes: {}", "kubernetes: {address: us.example.org}").Next, "\n"); strings.Contains(next, "port-forward") {
		t.Errorf("with a load balancer, the next commands are %s", next)
	}
}
