package httpapi

import (
	"context"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/proto/client"
)

type connKey struct{}

func withConn(ctx context.Context, conn grpc.ClientConnInterface) context.Context {
	return context.WithValue(ctx, connKey{}, conn)
}

// callersConn returns the connection whose calls count as those of the request that ctx belongs to.
func callersConn(ctx context.Context) grpc.ClientConnInterface {
	return ctx.Value(connKey{}).(grpc.ClientConnInterface)
}

// newClient returns the client that the commands use, with its retries and its sessions. It dials nothing: each call goes to the
// callersConn of its context.
func newClient(options ...client.Option) (*client.Client, error) {
	unary := func(ctx context.Context, method string, in, out any, _ *grpc.ClientConn, _ grpc.UnaryInvoker, o ...grpc.CallOption) error {
		return callersConn(ctx).Invoke(ctx, method, in, out, o...)
	}
	stream := func(ctx context.Context, d *grpc.StreamDesc, _ *grpc.ClientConn, method string, _ grpc.Streamer, o ...grpc.CallOption) (grpc.ClientStream, error) {
		return callersConn(ctx).NewStream(ctx, d, method, o...)
	}
	redirect := client.WithDialOptions(grpc.WithUnaryInterceptor(unary), grpc.WithStreamInterceptor(stream))
	return client.New([]string{"node:0"}, append(options, client.WithAccess(""), client.WithRegion(""), redirect)...)
}
