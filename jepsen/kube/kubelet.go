package kube

import (
	"fmt"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/port"
)

const (
	lookEvery = 250 * time.Millisecond
	volumes   = 12
)

// Kubelet stands in for those of all machines, and for the cluster's network. It runs each pod that the scheduler has placed as a process,
// with a loopback address and folders in place of the pod's network and mounts.
type Kubelet struct {
	*Cluster
	binary  string
	network string // the first three numbers of its addresses
	running sync.WaitGroup

	mu        sync.Mutex
	seen      *objects
	addresses map[string]string   // of pods and Services, by namespace and name
	processes map[string]*process // by the pod's UID
	fewest    map[string]int      // ready nodes, by namespace
}

// StartKubelet adds machines in three zones, volumes and the scheduler. Every image stands for binary.
func (c *Cluster) StartKubelet(binary string, machines int) *Kubelet {
	k := &Kubelet{Cluster: c, binary: binary, network: port.Network(c.t), addresses: map[string]string{}, processes: map[string]*process{},
		fewest: map[string]int{}}
	for i := range machines {
		c.create("nodes", `{"metadata": {"name": "machine-%d", "labels": {"kubernetes.io/hostname": "machine-%[1]d", "topology.kubernetes.io/zone": "zone-%d"}},
			"status": {"capacity": {"cpu": "8", "memory": "32Gi", "pods": "20"}, "conditions": [{"type": "Ready", "status": "True"}]}}`, i, i%3)
	}
	for i := range volumes {
		c.create("persistentvolumes", `{"metadata": {"name": "volume-%d"},
			"spec": {"capacity": {"storage": "50Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/never/mounted"}}}`, i)
	}
	c.control("kube-scheduler")
	k.running.Go(func() {
		served := map[string]bool{}
		for clock.Sleep(c.t.Context(), lookEvery) {
			if o, err := c.objects(); err == nil {
				k.startPods(o)
				k.startServices(o, served)
			}
		}
	})
	c.t.Cleanup(k.running.Wait)
	return k
}

func (k *Kubelet) startPods(o *objects) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.seen = o
	for _, p := range o.pods.Items {
		if p.Spec.NodeName != "" && k.processes[p.Metadata.UID] == nil {
			started := &process{kubelet: k, pod: p, container: p.Spec.Containers[0]}
			k.processes[p.Metadata.UID] = started
			k.running.Go(started.run)
		}
	}
}

func (k *Kubelet) latest() *objects {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seen
}

// Address returns the IP address of a pod or a Service, which need not exist yet.
func (k *Kubelet) Address(namespace, name string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	key := namespace + "/" + name
	if k.addresses[key] == "" {
		k.addresses[key] = fmt.Sprint(k.network, ".", len(k.addresses)+1)
	}
	return k.addresses[key]
}

// Programs returns a folder with a script NAMESPACE/POD for each pod, which runs the binary as `kubectl exec` would.
func (k *Kubelet) Programs() string { return k.folder + "/exec" }

// Fewest returns how many of a namespace's nodes were ready at the worst moment since the last call.
func (k *Kubelet) Fewest(namespace string) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	fewest := k.fewest[namespace]
	k.fewest[namespace] = k.readyNodes(namespace)
	return fewest
}

func (k *Kubelet) setState(p *process, s state) {
	k.mu.Lock()
	defer k.mu.Unlock()
	p.state = s
	namespace := p.Metadata.Namespace
	k.fewest[namespace] = min(k.fewest[namespace], k.readyNodes(namespace))
}

func (k *Kubelet) readyNodes(namespace string) (n int) {
	for _, p := range k.processes {
		if p.Metadata.Namespace == namespace && p.Args[0] == "node" && p.state == ready {
			n++
		}
	}
	return n
}
