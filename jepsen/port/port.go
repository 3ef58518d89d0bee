// Package port reserves ports of 127.0.0.1 for servers of tests that start later, or start again.
//
// A port that the kernel chose is not safe for that: while nothing listens on it, the kernel may give it to another listener or to
// an outgoing connection. These ports lie below the kernel's range and below that of `watershed dev`. A process reserves one by
// listening on its twin, a fixed distance above it, so that test binaries that run side by side never get the same.
package port

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/internal/kernel"
)

// The ports from first on are handed out, and as many above them are their twins.
const first, count = 10000, 2500

// twins keeps the listeners from the garbage collector, which would close them.
var twins sync.Map

// Reserve returns a port on which nothing listens. It is the caller's until the process ends.
func Reserve() (int, error) {
	start := rand.IntN(count)
	for i := range count {
		p := first + (start+i)%count
		twin, err := net.Listen("tcp", Address(p+count))
		if err != nil {
			continue
		}
		twins.Store(p, twin)
		if kernel.Running() || free(p) { // a simulation has no other programs
			return p, nil
		}
	}
	return 0, fmt.Errorf("no port from %d to %d is free", first, first+count-1)
}

// Claim keeps Reserve from returning a port that an earlier process had reserved.
func Claim(port int) error {
	twin, err := net.Listen("tcp", Address(port+count))
	if err == nil {
		twins.Store(port, twin)
	}
	return err
}

// For is Reserve for a test.
func For(t testing.TB) int {
	t.Helper()
	p, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Address returns the address of a port.
func Address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// free binds the port but does not listen: a child that is being started holds a copy of every socket for a moment, and a
// copy that listens would keep the caller from using the port.
func free(port int) bool {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	return syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) == nil &&
		syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == nil
}

// Network returns the first three numbers of loopback addresses that no other test has, for programs whose ports are fixed.
func Network(t testing.TB) string {
	t.Helper()
	n := For(t)
	network := "127." + strconv.Itoa(n>>8) + "." + strconv.Itoa(n&255)
	l, err := net.Listen("tcp", network+".1:7401")
	if err != nil {
		leftout.Skip(t, "further loopback addresses", err)
	}
	l.Close()
	return network
}
