package dev

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"syscall"
)

// ErrPortInUse says that another process listens on a port that belongs to the deployment.
var ErrPortInUse = errors.New("port is in use")

// Ports are chosen below the range for outgoing connections, which could otherwise take one while the deployment is down. They
// come in blocks. A running deployment listens on the first port of each of its blocks, and new deployments take no ports from
// a block that is held like this. So a node that was down finds its ports free when it comes back.
const lowestPort, highestPort, portBlock = 15000, 32000, 40

// freePorts returns n ports of 127.0.0.1 on which nothing listens.
func freePorts(n int) ([]int, error) {
	var ports []int
	var held []net.Listener
	defer func() { release(held) }()
	const blocks = (highestPort - lowestPort) / portBlock
	start := rand.IntN(blocks)
	for i := range blocks {
		first := lowestPort + (start+i)%blocks*portBlock
		for p := first; p < first+portBlock && len(ports) < n; p++ {
			l, err := net.Listen("tcp", local(p))
			if err != nil && p == first {
				break
			}
			if err != nil {
				continue
			}
			if held = append(held, l); p > first {
				ports = append(ports, p)
			}
		}
		if len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("found only %d free TCP ports from %d to %d, and the deployment needs %d", len(ports), lowestPort, highestPort, n)
}

// holdBlocks listens on the first port of each block that has one of the ports. It skips ports in use.
func holdBlocks(ports []int) (held []net.Listener) {
	seen := map[int]bool{}
	for _, p := range ports {
		seen[p] = true
	}
	for _, p := range ports {
		first := p - (p-lowestPort)%portBlock
		if seen[first] {
			continue
		}
		seen[first] = true
		if l, err := net.Listen("tcp", local(first)); err == nil {
			held = append(held, l)
		}
	}
	return held
}

func release(held []net.Listener) {
	for _, l := range held {
		_ = l.Close() // it never accepted a connection
	}
}

func local(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// listen listens on one of the deployment's ports. what names it in errors.
func listen(what string, port int) (net.Listener, error) {
	l, err := net.Listen("tcp", local(port))
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("%s: %s: %w; a deployment reuses its ports at every start: stop the process that listens there, or use another data directory",
			what, local(port), ErrPortInUse)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	return l, nil
}

// checkFree fails with ErrPortInUse if something already listens on a port.
func checkFree(what string, port int) error {
	l, err := listen(what, port)
	if err != nil {
		return err
	}
	return l.Close()
}
