package net

import "context"

// Sim is the simulated network.
var Sim interface {
	Dial(ctx context.Context, address string) (Conn, error)
	Listen(address string) (Listener, error)
	ListenPacket(address string) (PacketConn, error)
}
