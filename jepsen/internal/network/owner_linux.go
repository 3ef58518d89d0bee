package network

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// owner returns the host whose process has the socket that sends from peer to public, or "".
func owner(protocol string, peer, public netip.AddrPort, hosts map[int]string) string {
	number := inode(protocol, peer, public)
	if number == "" || number == "0" {
		return "" // its process has closed it. A search would read all of /proc, just when diallers give up on a slow proxy
	}
	socket := "socket:[" + number + "]"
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
	if protocol == "tcp" {
		if number, ok := diagnose(peer, public); ok {
			return strconv.FormatUint(uint64(number), 10)
		}
	}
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

// diagnose asks sock_diag(7) for the inode of a TCP socket. The table in /proc takes milliseconds to read, and can skip a row
// while other sockets come and go.
func diagnose(local, remote netip.AddrPort) (inode uint32, ok bool) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0, false
	}
	defer unix.Close(fd)
	const requestSize, inodeAt = 56, 68 // of struct inet_diag_req_v2, and in struct inet_diag_msg
	message := make([]byte, unix.SizeofNlMsghdr+requestSize, 1024)
	binary.NativeEndian.PutUint32(message, uint32(len(message)))
	binary.NativeEndian.PutUint16(message[4:], unix.SOCK_DIAG_BY_FAMILY)
	binary.NativeEndian.PutUint16(message[6:], unix.NLM_F_REQUEST)
	body := message[unix.SizeofNlMsghdr:cap(message)]
	body[0], body[1] = unix.AF_INET, unix.IPPROTO_TCP
	binary.BigEndian.PutUint16(body[8:], local.Port())
	binary.BigEndian.PutUint16(body[10:], remote.Port())
	copy(body[12:], local.Addr().Unmap().AsSlice())
	copy(body[28:], remote.Addr().Unmap().AsSlice())
	binary.NativeEndian.PutUint64(body[48:], math.MaxUint64) // any cookie
	if _, err := unix.Write(fd, message); err != nil {
		return 0, false
	}
	n, err := unix.Read(fd, message[:cap(message)])
	if err != nil || n < unix.SizeofNlMsghdr+inodeAt+4 || binary.NativeEndian.Uint16(message[4:]) != unix.SOCK_DIAG_BY_FAMILY {
		return 0, false
	}
	return binary.NativeEndian.Uint32(body[inodeAt:]), true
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
