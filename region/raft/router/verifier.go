package router

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/watershed-db/watershed/internal/clock"
)

// redialAfter is how long a connection to another node than the wanted one stays open, and fails all calls. gRPC would connect again
// without a pause.
const redialAfter = 200 * time.Millisecond

// verifier makes sure that each connection of a gRPC client leads to its Target. It asks the other end first, and calls wait for the
// answer. A connection that fails is closed, so the next one resolves the address again.
//
// It is the client's PerRPCCredentials, since only these see a call when its connection is known and nothing is sent yet.
type verifier struct {
	target  Target
	far     bool // the target is in another region
	logger  hclog.Logger
	header  map[string]string
	client  *grpc.ClientConn
	repeats clock.LogLimiter
}

var _ credentials.PerRPCCredentials = (*verifier)(nil)

func newVerifier(target Target, far bool, logger hclog.Logger) *verifier {
	return &verifier{target: target, far: far, logger: logger, header: map[string]string{wantedKey: target.encode()}}
}

// open returns the client. The dialer among the options must pass each connection through opened, last.
func (v *verifier) open(options []grpc.DialOption) (_ *grpc.ClientConn, err error) {
	v.client, err = grpc.NewClient("passthrough:///"+v.target.Address, append(slices.Clone(options), grpc.WithPerRPCCredentials(v))...)
	return v.client, err
}

// verifiedConn is a TCP connection with the outcome of its verification.
type verifiedConn struct {
	net.Conn
	end     context.CancelFunc
	decided chan struct{}
	err     error // of every call; set before decided is closed
}

// localAddr is the only thing of a connection that gRPC shows to a call.
type localAddr struct {
	net.Addr
	conn *verifiedConn
}

func (c *verifiedConn) LocalAddr() net.Addr { return localAddr{c.Conn.LocalAddr(), c} }

func (c *verifiedConn) Close() error {
	c.end()
	return c.Conn.Close()
}

// verifying is the context key for the connection that a call is to verify.
type verifying struct{}

// opened begins to verify a new connection.
func (v *verifier) opened(conn net.Conn) net.Conn {
	ctx, end := context.WithCancel(context.Background())
	c := &verifiedConn{Conn: conn, end: end, decided: make(chan struct{})}
	go func() { // ends with the connection
		if err := v.verify(context.WithValue(ctx, verifying{}, c)); err != nil {
			c.err = WithReason(codes.Unavailable, ReasonNotReached, "can't reach %s at %s: %s", v.target, v.target.Address, status.Convert(err).Message())
		}
		close(c.decided)
		if c.err != nil && clock.Sleep(ctx, redialAfter) {
			c.Close()
		}
	}()
	return c
}

// verify asks the other end whether it is the wanted node.
func (v *verifier) verify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ConnectWithin+2*MaxRoundTrip)
	defer cancel()
	err := v.client.Invoke(ctx, pingMethod, new(emptypb.Empty), new(emptypb.Empty), grpc.WaitForReady(true))
	switch {
	case Detail(err).GetReason() == ReasonNotReached:
		return v.noteStale(err)
	case Temporary(err) || ctx.Err() != nil:
		return err
	}
	return nil // after any other refusal too, which a call explains better: a node checks each call's Target
}

// certified reports whether the other end's certificate proves all that matters: that it is in the wanted region. Calls then save
// a round trip between regions.
func (v *verifier) certified(other *peer.Peer) bool {
	return v.far && other.AuthInfo != nil && other.AuthInfo.AuthType() != "insecure"
}

// noteStale logs a refusal now and then, and returns it.
func (v *verifier) noteStale(refusal error) error {
	if v.repeats.Due("") {
		v.logger.Warn("a node is not at its gRPC address. That is normal while DNS is stale after a restart; if it lasts, check the address",
			"wants", v.target.String(), "address", v.target.Address, "reason", status.Convert(refusal).Message())
	}
	return refusal
}

// GetRequestMetadata lets a call go once its connection is verified.
func (v *verifier) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	other, _ := peer.FromContext(ctx)
	c := other.LocalAddr.(localAddr).conn
	if asked := ctx.Value(verifying{}); asked != nil {
		if asked != c {
			return nil, status.Error(codes.Unavailable, "the connection has ended")
		}
		return v.header, nil
	}
	if call, _ := credentials.RequestInfoFromContext(ctx); call.Method == pingMethod || v.certified(other) && !clock.Closed(c.decided) {
		return v.header, nil
	}
	select {
	case <-c.decided:
		return v.header, c.err
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (*verifier) RequireTransportSecurity() bool { return false }
