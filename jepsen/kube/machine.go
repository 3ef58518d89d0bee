package kube

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const machineName = "machine"

// Machine is a whole cluster on one machine: the control plane, a kubelet, containerd, kube-proxy and CoreDNS.
type Machine struct {
	*Cluster
	home string // outlasts the test, which ends while its volumes are mounted
}

// StartMachine runs a cluster until the process ends, which Host must have started. Its namespace is as those of Start.
func StartMachine(t *testing.T, namespace string) *Machine {
	if !OnMachine() {
		t.Fatal("a kubelet would change this machine: call Host first")
	}
	m := &Machine{Cluster: &Cluster{t: t}, home: os.Getenv(folderVariable)}
	groups, err := ownCgroups()
	m.must(err)
	m.must(mountMachine(m.home, groups))
	m.addBridge()
	m.start(Gateway, []string{namespace}, "--service-cluster-ip-range="+serviceNetwork, "--kubelet-preferred-address-types=InternalIP")
	m.control("kube-controller-manager", "--root-ca-file", m.folder+"/apiserver.crt", "--service-account-private-key-file", m.folder+"/key",
		"--flex-volume-plugin-dir=/var/lib/plugins", "--controllers=*,-node-lifecycle-controller") // it would evict pods when the machine is busy
	m.control("kube-scheduler")
	m.startContainerd()
	m.startNetwork()
	m.startKubelet()
	m.addVolumes()
	t.Cleanup(m.describeFailure)
	return m
}

func (m *Machine) do(program string, args ...string) {
	m.t.Helper()
	if said, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		m.t.Fatalf("%s %s: %v: %s", program, strings.Join(args, " "), err, said)
	}
}

func (m *Machine) startContainerd() {
	plugins, networks := m.configureCNI()
	m.run("containerd", "--config", m.write("containerd.toml", fmt.Sprintf(`version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "/var/lib/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/%s:1"
# A user namespace has no right to these.
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = %q
conf_dir = %q
`, pauseImage, plugins, networks)))
	m.importImages()
}

func (m *Machine) startKubelet() {
	settings := m.writeJSON("kubelet.json", object{
		"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
		"containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
		"volumePluginDir":          "/var/lib/plugins",
		"clusterDNS":               []string{Gateway}, "clusterDomain": domain, "resolvConf": "",
		"syncFrequency": "5s", // so that changed Secrets arrive soon
		// Only the API server can reach it, and has no certificate to show.
		"authentication": object{"anonymous": object{"enabled": true}, "webhook": object{"enabled": false}},
		"authorization":  object{"mode": "AlwaysAllow"},
		// The kernel's settings, the disk and the memory are the host's affair.
		"featureGates": object{"KubeletInUserNamespace": true}, "oomScoreAdj": 0, "makeIPTablesUtilChains": false, "failSwapOn": false, "failCgroupV1": false,
		"evictionHard": object{"memory.available": "0%"}, "imageGCHighThresholdPercent": 100, "localStorageCapacityIsolation": false,
	})
	m.run("kubelet", "--config", settings, "--kubeconfig", m.kubeconfig(), "--node-ip", Gateway)
	// Without this label, the rule that keeps a region's pods apart does not apply.
	m.await("the kubelet", func() error {
		return m.call(http.MethodPatch, "/api/v1/nodes/"+machineName, `{"metadata": {"labels": {"kubernetes.io/hostname": null}}}`, nil)
	})
}

// addVolumes adds folders as volumes. Each belongs to root and has a lost+found, as a new disk does.
func (m *Machine) addVolumes() {
	for i := range volumes {
		folder := filepath.Join(m.home, "volumes", fmt.Sprint(i))
		m.must(errors.Join(os.MkdirAll(folder, 0o755), os.Mkdir(filepath.Join(folder, "lost+found"), 0o700)))
		m.create("persistentvolumes", `{"metadata": {"name": "volume-%d"}, "spec": {"capacity": {"storage": "50Gi"}, "accessModes": ["ReadWriteOnce"],
			"local": {"path": %q}, "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/os", "operator": "Exists"}]}]}}}}`,
			i, folder)
	}
}

// describeFailure logs the pods, their events and the ends of their logs, if the test has failed.
func (m *Machine) describeFailure() {
	if !m.t.Failed() {
		return
	}
	cmd := exec.Command("bash", "-c", `kubectl get pods --output wide
kubectl get events --field-selector type=Warning | tail -n 20
kubectl logs --selector app.kubernetes.io/name --prefix --tail 40`)
	cmd.Env = append(os.Environ(), m.Env...)
	said, err := cmd.CombinedOutput()
	m.t.Logf("the cluster (%v):\n%s", err, said)
}
