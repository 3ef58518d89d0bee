package hang

import (
	"net"

	"golang.org/x/sys/unix"
)

// retransmissions returns how often in a row the oldest unacknowledged packet has timed out. None is sent while the receiver's window is
// full, so a server may be slow to read. TCP_USER_TIMEOUT would not allow that.
func retransmissions(socket *net.TCPConn) (n int) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) { // it fails only if the socket is closed
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			n = int(info.Retransmits)
		}
	})
	return n
}
