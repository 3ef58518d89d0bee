package router

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/watershed-db/watershed/region/base/watchdog"
	"github.com/watershed-db/watershed/region/base/watchdog/watchdogtest"
)

// The connections here have no keepalives, so only the watchdog can end a call before its deadline.
func TestAGRPCConnectionThatHangsIsReplaced(t *testing.T) {
	l, server := watchdogtest.Listen(t), grpc.NewServer()
	healthv1.RegisterHealthServer(server, health.NewServer())
	go func() { _ = server.Serve(l) }()
	defer server.Stop()
	conns := NewConns(grpc.WithNoProxy(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	defer conns.Close()
	conn, err := conns.To("", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	client, request := healthv1.NewHealthClient(conn), &healthv1.HealthCheckRequest{}
	for name, call := range map[string]func() error{
		"call": func() error {
			_, err := client.Check(ctx, request, grpc.WaitForReady(true))
			return err
		},
		"stream": func() error {
			stream, err := client.Watch(ctx, request, grpc.WaitForReady(true))
			if err == nil {
				_, err = stream.Recv()
			}
			return err
		},
	} {
		if err := call(); err != nil {
			t.Fatalf("a %s on a new connection: %v", name, err)
		}
		l.Hang()
		// A frame that was sent before the hang may still arrive, and pass for a response. Later calls find the hang then.
		done := make(chan error, 1)
		go func() { done <- call() }()
		for waiting := true; waiting; {
			select {
			case err = <-done:
				waiting = false
			case <-time.After(time.Second):
				go func() { _ = call() }()
			}
		}
		if status.Code(err) != codes.Unavailable {
			t.Fatalf("a %s on a connection that hangs: %v", name, err)
		}
	}
}

// The node allows one stream, and a watch holds that.
func TestAGRPCConnectionWithoutAFreeStreamIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, server := bufconn.Listen(1<<16), grpc.NewServer(grpc.MaxConcurrentStreams(1))
		healthv1.RegisterHealthServer(server, health.NewServer())
		go func() { _ = server.Serve(l) }()
		defer server.Stop()
		h, wire := new(channel), new(trackedConn)
		wire.conns = NewConns()
		wire.watchdog = watchdog.New(watchdog.Options{Ping: h.ping, Dial: func(context.Context) error { return nil },
			Hung: func() { t.Error("the connection is given up") }})
		h.current.Store(wire)
		var err error
		h.client, err = grpc.NewClient("passthrough:///node", grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithChainUnaryInterceptor(h.watchCall), grpc.WithContextDialer(func(ctx context.Context, _ string) (_ net.Conn, err error) {
				wire.Conn, err = l.DialContext(ctx)
				return wire, err
			}))
		if err != nil {
			t.Fatal(err)
		}
		defer h.client.Close()
		client, request := healthv1.NewHealthClient(h.client), &healthv1.HealthCheckRequest{}
		watching, cancel := context.WithCancel(t.Context())
		defer cancel()
		if _, err := client.Watch(watching, request); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		began := time.Now()
		time.AfterFunc(time.Minute, cancel)
		if _, err := client.Check(t.Context(), request); err != nil || time.Since(began) != time.Minute {
			t.Errorf("a call that waits a minute for the stream ends after %v: %v", time.Since(began), err)
		}
	})
}
