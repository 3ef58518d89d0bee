package kube

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
)

const (
	// Gateway is the address at which pods reach the machine, and so the servers of a test.
	Gateway                    = "10.88.0.1"
	podNetwork, serviceNetwork = "10.88.0.0/24", "10.89.0.0/24"
	bridge, domain             = "pods", "cluster.local"
)

// addBridge makes the machine's only network.
func (m *Machine) addBridge() {
	m.do("ip", "link", "set", "lo", "up")
	m.do("ip", "link", "add", bridge, "address", "02:00:0a:58:00:01", "up", "type", "bridge") // or it would change with the pods' addresses
	m.do("ip", "address", "add", Gateway+"/24", "dev", bridge)
	m.do("ip", "route", "add", serviceNetwork, "dev", bridge)
}

// assign is a CNI plugin. It asks the usual one for the address in a file with the pod's name, if there is such a file.
const assign = `#!/usr/bin/env bash
if [[ $CNI_ARGS =~ K8S_POD_NAME=([^\;]+) ]] && address=$(cat "%s/${BASH_REMATCH[1]}" 2>/dev/null); then CNI_ARGS+=";IP=$address"; fi
exec "$CNI_PATH/host-local"
`

func (m *Machine) assigned() string { return filepath.Join(m.folder, "assigned") }

// configureCNI returns the folders with the plugins and with their configuration.
func (m *Machine) configureCNI() (plugins, networks string) {
	plugins, networks = filepath.Join(m.folder, "plugins"), filepath.Join(m.folder, "networks")
	m.must(errors.Join(os.Mkdir(plugins, 0o700), os.Mkdir(networks, 0o700), os.Mkdir(m.assigned(), 0o700)))
	for _, name := range []string{"bridge", "host-local", "loopback"} {
		m.must(os.Symlink(filepath.Join(os.Getenv(cniVariable), name), filepath.Join(plugins, name)))
	}
	m.must(os.WriteFile(filepath.Join(plugins, "assign"), fmt.Appendf(nil, assign, m.assigned()), 0o700))
	addresses := object{"type": "assign", "subnet": podNetwork, "gateway": Gateway, "routes": []object{{"dst": serviceNetwork}}}
	m.writeJSON("networks/pods.conflist", object{"cniVersion": "1.0.0", "name": bridge,
		"plugins": []object{{"type": "bridge", "bridge": bridge, "isGateway": true, "hairpinMode": true, "ipam": addresses}}})
	return plugins, networks
}

// startNetwork serves Services and their names.
func (m *Machine) startNetwork() {
	m.run("kube-proxy", "--config", m.writeJSON("proxy.json", object{
		"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration",
		"clientConnection": object{"kubeconfig": m.kubeconfig()}, "mode": "nftables", "clusterCIDR": podNetwork,
		// With zeros it leaves the kernel's settings alone.
		"oomScoreAdj": 0, "conntrack": object{"maxPerCore": 0, "tcpEstablishedTimeout": "0s", "tcpCloseWaitTimeout": "0s"},
	}))
	m.run("coredns", "-conf", m.write("Corefile", fmt.Sprintf(`%[3]s {
	bind %[1]s
	cache 5
	hosts %[2]s {
		reload 1s
		fallthrough
	}
	kubernetes {
		kubeconfig %[4]s %[5]s
	}
}
`, Gateway, m.write("pinned", ""), domain, m.kubeconfig(), m.context)))
}

// Assign has a pod get an IP address whenever it is created from now on. It waits for the pod that has that address to go.
func (m *Machine) Assign(pod, address string) { m.write(filepath.Join("assigned", pod), address) }

// Pin has DNS answer with these addresses for some names below svc, whatever becomes of their pods, as a stale cache would. It replaces
// the earlier pins.
func (m *Machine) Pin(addresses map[string]string) {
	var lines string
	for name, address := range addresses {
		lines += fmt.Sprintf("%s %s.svc.%s\n", address, name, domain)
	}
	m.must(replace(filepath.Join(m.folder, "pinned"), []byte(lines)))
}

// AwaitName waits until DNS answers with an address for a name below svc.
func (m *Machine) AwaitName(name, address string) {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(Gateway, "53"))
	}}
	m.await("the name "+name, func() error {
		found, err := resolver.LookupHost(m.t.Context(), name+".svc."+domain+".")
		if err == nil && !slices.Equal(found, []string{address}) {
			return fmt.Errorf("it leads to %v, and not to %s", found, address)
		}
		return err
	})
}
