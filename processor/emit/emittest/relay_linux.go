package emittest

import (
	"errors"
	"net"

	"golang.org/x/sys/unix"
)

// dropPackets makes the kernel discard all that arrives for a connection, without an acknowledgement.
func dropPackets(c net.Conn) error {
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		return err
	}
	acceptNothing := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	closed := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &acceptNothing)
	})
	return errors.Join(closed, err)
}
