//go:build !linux

package network

import (
	"fmt"
	"net/netip"
	"os/exec"
	"strconv"
	"strings"
)

// owner returns the host whose process has the socket that sends from peer to public, or "".
func owner(protocol string, peer, public netip.AddrPort, hosts map[int]string) string {
	// lsof prints a line pPID for each process, and a line nLOCAL or nLOCAL->REMOTE for each of its sockets.
	out, _ := exec.Command("lsof", "-nP", "-Fpn", fmt.Sprintf("-i%s:%d", protocol, peer.Port())).Output()
	pid := 0
	for _, line := range strings.Fields(string(out)) {
		local, remote, connected := strings.Cut(line[1:], "->")
		switch {
		case line[0] == 'p':
			pid, _ = strconv.Atoi(line[1:])
		case line[0] == 'n' && strings.HasSuffix(local, fmt.Sprintf(":%d", peer.Port())) && (!connected || remote == public.String()):
			return hostOf(pid, hosts, parent)
		}
	}
	return ""
}

// parent returns the id of a process's parent, or 0.
func parent(pid int) int {
	out, _ := exec.Command("ps", "-o", "ppid=", "-p", strconv.Itoa(pid)).Output()
	ppid, _ := strconv.Atoi(strings.TrimSpace(string(out)))
	return ppid
}
