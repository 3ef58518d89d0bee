package network

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/jepsen/child"
)

const (
	deviceName = "tun0"
	// firstPort and lastPort bound the ports that are handed out. They lie below those of outgoing connections.
	firstPort, lastPort = 7000, 9999
)

// subnet holds the address of every host. It exists only inside the namespaces, which have no other route.
var subnet = netip.MustParsePrefix("10.77.0.0/16")

// namespaces is the carrier that gives each host a network namespace with a TUN device. Clients keeps the caller's.
type namespaces struct {
	life    *lifetime
	router  *router
	streams *streams
	home    *os.File // the caller's namespace
	hosts   map[string]*namespace
	last    netip.Addr
}

type namespace struct {
	file     *os.File
	address  netip.Addr
	nextPort uint16
}

func newNamespaces(life *lifetime, links *links) (carrier, error) {
	if err := checkEmpty(); err != nil {
		return nil, err
	}
	if err := bringUp("lo"); err != nil {
		return nil, err
	}
	n := &namespaces{
		life: life, router: newRouter(life, links), streams: newStreams(life, links),
		hosts: map[string]*namespace{}, last: subnet.Addr(),
	}
	var err error
	n.home, err = n.current()
	if err != nil {
		return nil, err
	}
	// Coming home takes the same right as making a namespace, so the first host will not fail for want of it.
	if err := enter(n.home); err != nil {
		return nil, err
	}
	return n, n.attach(Clients, n.home)
}

// checkEmpty fails unless the caller's namespace is cut off from every real network.
func checkEmpty() error {
	interfaces, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0 {
			return fmt.Errorf("the caller's namespace is in use: %s is up", i.Name)
		}
	}
	routes, err := os.ReadFile("/proc/thread-self/net/route")
	if err != nil {
		return err
	}
	if strings.Count(string(routes), "\n") > 1 { // the first line names the columns
		return errors.New("the caller's namespace is in use: it has a route")
	}
	return nil
}

// current opens the namespace of the calling thread.
func (n *namespaces) current() (*os.File, error) {
	f, err := os.Open("/proc/thread-self/ns/net")
	if err == nil {
		n.life.own(f)
	}
	return f, err
}

func enter(namespace *os.File) error {
	return os.NewSyscallError("setns", unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET))
}

// away calls f on a thread that f may move to another namespace. What f opens or starts there stays there.
func (n *namespaces) away(f func() error) error {
	if n.life.ctx.Err() != nil {
		return net.ErrClosed
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := f()
	if err := enter(n.home); err != nil {
		panic(err) // any goroutine could run on this thread next, and would send as the wrong host
	}
	return err
}

// inside calls f in the namespace of a host.
func (n *namespaces) inside(host string, f func() error) error {
	return n.away(func() error {
		if err := enter(n.hosts[host].file); err != nil {
			return err
		}
		return f()
	})
}

func (n *namespaces) addHost(name string) error {
	return n.away(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return os.NewSyscallError("unshare", err)
		}
		if err := bringUp("lo"); err != nil {
			return err
		}
		file, err := n.current()
		if err != nil {
			return err
		}
		return n.attach(name, file)
	})
}

// attach connects the namespace of the calling thread to the router.
func (n *namespaces) attach(host string, file *os.File) error {
	n.last = n.last.Next()
	if _, _, isAlias := parseAlias(n.last); isAlias {
		return errors.New("the network has no address left: it takes 255 hosts")
	}
	device, err := openTUN(deviceName, netip.PrefixFrom(n.last, subnet.Bits()))
	if err != nil {
		return err
	}
	n.hosts[host] = &namespace{file: file, address: n.last, nextPort: firstPort}
	n.router.attach(host, n.last, device)
	return nil
}

// addServer gives the server a namespace too, with a forwarder in it, so that the packets of Clients also pass the router.
func (n *namespaces) addServer(name, target string) (string, error) {
	if n.hosts[name] == nil {
		if err := n.addHost(name); err != nil {
			return "", err
		}
	}
	public, _, err := n.port(name)
	if err != nil {
		return "", err
	}
	return public, n.inside(name, func() error {
		l, err := net.Listen("tcp4", public)
		if err == nil {
			// The router applies the faults, so the forwarder's own link is one that nothing impairs.
			n.streams.serve(l, func(netip.AddrPort) (string, direction) { return target, direction{name, name} })
		}
		return err
	})
}

func (n *namespaces) port(host string) (string, string, error) {
	h := n.hosts[host]
	if h.nextPort > lastPort {
		return "", "", fmt.Errorf("host %q has no port left", host)
	}
	address := netip.AddrPortFrom(h.address, h.nextPort).String()
	h.nextPort++
	return address, address, nil
}

func (n *namespaces) start(host string, cmd *exec.Cmd) (*child.Process, error) {
	return child.StartWith(cmd, func() error { return n.inside(host, cmd.Start) })
}

func (n *namespaces) hang(i *Impairment) { n.router.hang(i) }
