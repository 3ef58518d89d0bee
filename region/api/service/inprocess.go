package service

import (
	"cmp"
	"context"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/answer"
)

// inProcessWindow bounds what a stream in this process sends ahead of its reader.
const inProcessWindow = 256 << 10

// Connect returns a connection to the public services that stays within this process. Its calls count as those of client, a connection
// to another port, and pass the same checks and limits as any call. The caller closes it.
func (s *Server) Connect(client net.Conn) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///"+s.o.Node, s.InProcess(client)...)
}

// InProcess returns the options that make a connection to any address one of Connect.
func (s *Server) InProcess(client net.Conn) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return s.inProcess.dial(ctx, client) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(answer.MaxBytes)),
		grpc.WithStaticStreamWindowSize(inProcessWindow), grpc.WithStaticConnWindowSize(inProcessWindow),
	}
}

// serveInProcess answers the calls of Connect until Stop.
func (s *Server) serveInProcess() error { return s.serve(cmp.Or(s.clients, s.grpc), s.inProcess) }

// pipes is a listener whose connections are pipes in memory.
type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
	close  sync.Once
}

func newPipes() *pipes { return &pipes{conns: make(chan net.Conn), closed: make(chan struct{})} }

func (l *pipes) dial(ctx context.Context, client net.Conn) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.conns <- onBehalf{far, client}:
		return near, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipes) Close() error {
	l.close.Do(func() { close(l.closed) })
	return nil
}

func (l *pipes) Addr() net.Addr { return &net.UnixAddr{Net: "pipe"} }

// onBehalf is a pipe that has the address and the identity of a client.
type onBehalf struct {
	net.Conn
	client net.Conn
}

func (c onBehalf) RemoteAddr() net.Addr { return c.client.RemoteAddr() }

// Peer implements secure.Conn. Only a server with TLS calls it, and all clients of such a node are known.
func (c onBehalf) Peer() secure.Peer { return c.client.(secure.Conn).Peer() }
