package network

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// owner returns the host whose process has the socket that sends from peer to public, or "".
func owner(protocol string, peer, public netip.AddrPort, hosts map[int]string) string {
	socket := "socket:[" + inode(protocol, peer, public) + "]"
	for pid, host := range hosts {
		if holds(pid, socket) {
			return host
		}
	}
	if holds(os.Getpid(), socket) {
		return ""
	}
	for _, name := range names("/proc") {
		pid, _ := strconv.Atoi(name)
		if host := hostOf(pid, hosts, parent); host != "" && holds(pid, socket) {
			return host
		}
	}
	return ""
}

// inode returns the number of the socket that sends from peer to public, or "".
func inode(protocol string, peer, public netip.AddrPort) string {
	local, remote := fmt.Sprintf(":%04X", peer.Port()), fmt.Sprintf(":%04X", public.Port())
	for _, table := range []string{protocol, protocol + "6"} { // a socket of IPv6 can send IPv4 too
		text, _ := os.ReadFile("/proc/net/" + table)
		for line := range strings.Lines(string(text)) {
			if !strings.Contains(line, local) {
				continue
			}
			f := strings.Fields(line)
			if len(f) > 9 && f[9] != "0" && strings.HasSuffix(f[1], local) && (protocol == "udp" || strings.HasSuffix(f[2], remote)) {
				return f[9]
			}
		}
	}
	return ""
}

// holds reports whether a process has a file open.
func holds(pid int, file string) bool {
	dir := "/proc/" + strconv.Itoa(pid) + "/fd/"
	buf := make([]byte, len(file)+1)
	for _, fd := range names(dir) {
		if n, err := unix.Readlink(dir+fd, buf); err == nil && string(buf[:n]) == file {
			return true
		}
	}
	return false
}

// parent returns the id of a process's parent, or 0.
func parent(pid int) (ppid int) {
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	var state string
	_, _ = fmt.Sscan(string(stat[bytes.LastIndexByte(stat, ')')+1:]), &state, &ppid)
	return ppid
}

// names lists a directory of /proc. That of a process that has ended is empty.
func names(dir string) []string {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()
	list, _ := f.Readdirnames(0)
	return list
}
