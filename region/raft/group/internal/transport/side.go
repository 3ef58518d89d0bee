package transport

import (
	"net"
	"sync"

	"github.com/hashicorp/raft"
)

// sideShard is what the first frame of a Side's connection names in place of a shard.
const sideShard = NodeWide - 3

// Side carries connections between nodes beside Raft. They are checked, secured and framed like Raft's own.
type Side struct {
	stream  *stream
	running sync.WaitGroup
}

// NewSide begins to call serve for each such connection, on a goroutine of its own. The connection is closed when serve returns.
func NewSide(l *Listener, serve func(net.Conn)) (*Side, error) {
	s, err := newStream(l, sideShard, func(conn net.Conn) { conn.Close() })
	if err != nil {
		return nil, err
	}
	side := &Side{stream: s}
	side.running.Go(func() {
		for {
			conn, err := s.Accept()
			if err != nil {
				return
			}
			side.running.Go(func() {
				defer conn.Close()
				serve(conn)
			})
		}
	})
	return side, nil
}

// Dial connects to another node's Side. It fails with ErrNotServed if that node has none.
func (s *Side) Dial(node string) (net.Conn, error) {
	to, err := s.stream.listener.addresses.endpointOf(raft.ServerID(node))
	if err != nil {
		return nil, err
	}
	return s.stream.Dial(to.key(), maxDial)
}

// Close ends all connections, and waits for the calls of serve.
func (s *Side) Close() error {
	err := s.stream.Close()
	s.running.Wait()
	return err
}
