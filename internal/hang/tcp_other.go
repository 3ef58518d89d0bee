//go:build !linux

package hang

import "net"

// retransmissions returns 0, since only Linux tells.
func retransmissions(*net.TCPConn) int { return 0 }
