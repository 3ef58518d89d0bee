package kafka

import (
	"context"
	"io"
	"net"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/clock"
)

func TestOnlyAFetchAfterASmallOneWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, broker := net.Pipe()
		defer client.Close()
		go func() { _, _ = io.Copy(io.Discard, broker) }()
		conn := &throttledConn{Conn: client}
		for i, step := range []struct {
			request      kmsg.Request
			waits, takes time.Duration
			brings       int
		}{
			{kmsg.NewPtrFetchRequest(), 0, time.Millisecond, 100},
			{kmsg.NewPtrMetadataRequest(), 0, 0, 100},
			{kmsg.NewPtrFetchRequest(), fetchEvery - time.Millisecond, 0, smallFetch},
			{kmsg.NewPtrFetchRequest(), 0, fetchEvery, 100},
			{kmsg.NewPtrFetchRequest(), 0, 0, 100},
		} {
			began := time.Now()
			if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, step.request, 1)); err != nil {
				t.Fatal(err)
			}
			if waited := time.Since(began); waited != step.waits {
				t.Errorf("request %d waited for %v, want %v", i, waited, step.waits)
			}
			clock.Sleep(t.Context(), step.takes) // by the test's own clock
			go func() { _, _ = broker.Write(make([]byte, step.brings)) }()
			if _, err := io.ReadFull(conn, make([]byte, step.brings)); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestAReaderDialsPacedConnections(t *testing.T) {
	broker, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	address := broker.Addr().String()
	config, err := prepare(Config{Brokers: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	r, err := NewConsumer(&Client{config: config}, ConsumerConfig{}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	conn, err := r.cl.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))(t.Context(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	inner := reflect.ValueOf(conn).Elem().FieldByName("Conn").Interface() // of the bypass
	if _, ok := inner.(*throttledConn); !ok {
		t.Errorf("the reader dials a %T", inner)
	}
}
