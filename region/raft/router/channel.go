package router

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/watershed-db/watershed/region/base/watchdog"
)

// channel is a gRPC client of one node, with the TCP connections that it makes one after the other.
type channel struct {
	conns    *Conns
	address  string
	options  []grpc.DialOption
	verifier *verifier
	client   *grpc.ClientConn
	current  atomic.Pointer[trackedConn] // the newest; nil before the first
}

// open returns the client. A connection that hangs is closed as quickly as one to a dead node. Between regions that would be too
// hasty, since a lost packet takes longer there, so only connections within the region are channels.
func (h *channel) open() (_ *grpc.ClientConn, err error) {
	options := append(slices.Clone(h.options), grpc.WithContextDialer(h.dial),
		grpc.WithChainUnaryInterceptor(h.watchCall), grpc.WithChainStreamInterceptor(h.watchStream))
	h.client, err = h.verifier.open(options)
	return h.client, err
}

func (h *channel) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c := h.conns
	w := &trackedConn{Conn: conn, conns: c, address: address}
	w.watchdog = watchdog.New(watchdog.Options{Ping: h.ping, Dial: h.dialAnother, Slack: c.slack, Hung: func() {
		c.logger.Warn("a gRPC connection hangs although its node responds: reconnecting", "address", address)
		w.Close()
	}})
	h.current.Store(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.wires[address] == nil {
		c.mu.wires[address] = make(map[*trackedConn]struct{})
	}
	c.mu.wires[address][w] = struct{}{}
	return h.verifier.opened(w), nil
}

// ping calls a method that does not exist, since gRPC has no call that sends an HTTP/2 ping. The refusal waits for no disk.
// While the connection has as many streams as the node allows, ping waits, and so the watchdog gives no verdict.
func (h *channel) ping(ctx context.Context) {
	_, _ = h.client.NewStream(ctx, &grpc.StreamDesc{}, pingMethod) // it ends with ctx
}

// dialAnother returns nil if the node completes the handshake of a new connection.
func (h *channel) dialAnother(ctx context.Context) error {
	other, err := grpc.NewClient("passthrough:///"+h.address, h.options...)
	if err != nil {
		return err
	}
	defer other.Close()
	other.Connect()
	for {
		state := other.GetState()
		if state == connectivity.Ready {
			return nil
		}
		if state == connectivity.TransientFailure || !other.WaitForStateChange(ctx, state) {
			return fmt.Errorf("can't connect to %s", h.address)
		}
	}
}

// expect tells the watchdog of a request. Not every write is one: gRPC also acknowledges the server's keepalives.
func (h *channel) expect() {
	if w := h.current.Load(); w != nil {
		w.watchdog.Expect()
	}
}

func (h *channel) watchCall(ctx context.Context, method string, in, out any, cc *grpc.ClientConn, next grpc.UnaryInvoker,
	o ...grpc.CallOption,
) error {
	h.expect()
	return next(ctx, method, in, out, cc, o...)
}

func (h *channel) watchStream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, next grpc.Streamer,
	o ...grpc.CallOption,
) (grpc.ClientStream, error) {
	h.expect()
	stream, err := next(ctx, desc, cc, method, o...)
	if err != nil || slices.Contains(o, grpc.CallOption(OneWay{})) {
		return stream, err
	}
	return watchedStream{stream, h}, nil
}

// OneWay is the option of a stream whose messages get no responses. Without it, each of them would cause a ping.
type OneWay struct{ grpc.EmptyCallOption }

// watchedStream is a stream whose messages count as requests.
type watchedStream struct {
	grpc.ClientStream
	channel *channel
}

func (s watchedStream) SendMsg(m any) error {
	s.channel.expect()
	return s.ClientStream.SendMsg(m)
}

// trackedConn is a TCP connection that Conns knows of.
type trackedConn struct {
	net.Conn
	conns    *Conns
	address  string
	watchdog *watchdog.Watchdog
}

func (w *trackedConn) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	w.watchdog.Received()
	return n, err
}

func (w *trackedConn) Write(b []byte) (int, error) {
	w.watchdog.Writing(len(b))
	return w.Conn.Write(b)
}

func (w *trackedConn) Close() error {
	w.watchdog.Stop()
	w.conns.mu.Lock()
	delete(w.conns.mu.wires[w.address], w)
	w.conns.mu.Unlock()
	return w.Conn.Close()
}
