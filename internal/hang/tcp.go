package hang

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

// lostAfter is how many retransmissions of one packet show a dead connection. They take at least 1.4 seconds.
const lostAfter = 3

// dialer's connections are probed every second while they are silent, so one that dies after a request has arrived ends too.
var dialer = net.Dialer{
	Timeout:         30 * time.Second,
	KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: int(after / time.Second)},
}

// DialTCP connects to a server that can't be asked whether it is working, and that must not get a request twice for being slow. The
// connection ends only if the server's host stops acknowledging what is sent. Its user must keep reading, as package http does.
func DialTCP(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := dialer.DialContext(ctx, network, address)
	socket, isTCP := conn.(*net.TCPConn)
	if !isTCP {
		return conn, err
	}
	w := &Watch{
		AlwaysReads: true,
		Busy:        func(context.Context, string) bool { return retransmissions(socket) < lostAfter },
		Hung:        func(string) { _ = socket.SetLinger(0) }, // or the kernel may still deliver the request, after its retry
	}
	watched := w.Wrap(socket)
	watched.Start("")
	return watched, nil
}

// Died reports whether an error is that of a connection of DialTCP which has ended so.
func Died(err error) bool { return errors.Is(err, ErrHangs) || errors.Is(err, syscall.ETIMEDOUT) }
