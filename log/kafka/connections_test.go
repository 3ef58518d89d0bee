package kafka

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

func TestASilentConnectionTakesOnlyTheOtherSilentOnesWithIt(t *testing.T) {
	for name, c := range map[string]struct {
		waited time.Duration
		want   bool // the idle one is closed
	}{"given up as silent": {silentAfter, true}, "cancelled early": {silentAfter / 2, false}} {
		synctest.Test(t, func(t *testing.T) {
			all, brokers := newConnections(Config{}), map[string]net.Conn{}
			dial := func(name, address string) net.Conn {
				near, far := net.Pipe()
				brokers[name], all.dial = far, func(context.Context, string, string) (net.Conn, error) { return near, nil }
				go io.Copy(io.Discard, far)
				t.Cleanup(func() { far.Close() })
				conn, _ := all.Dial(t.Context(), "tcp", address)
				return conn
			}
			isClosed := func(conn net.Conn) bool {
				_, err := conn.Write([]byte{0})
				return err != nil
			}
			asking, idle, busy, elsewhere := dial("asking", "a:1"), dial("idle", "a:1"), dial("busy", "a:1"), dial("elsewhere", "b:1")
			clock.Sleep(t.Context(), time.Second)
			asking.Write([]byte{0})
			clock.Sleep(t.Context(), c.waited)
			go brokers["busy"].Write([]byte{0})
			busy.Read(make([]byte, 1))
			later := dial("later", "a:1")

			asking.Close()
			synctest.Wait()
			if isClosed(idle) != c.want || isClosed(busy) || isClosed(elsewhere) || isClosed(later) {
				t.Errorf("%s: closed are idle %t, busy %t, elsewhere %t, later %t", name, isClosed(idle), isClosed(busy), isClosed(elsewhere), isClosed(later))
			}
		})
	}
}

func TestABrokerReturnsWithItsFirstResponseAfterAFailedConnection(t *testing.T) {
	all := newConnections(Config{})
	connect := func(address string, broker func(net.Conn)) {
		near, far := net.Pipe()
		all.dial = func(context.Context, string, string) (net.Conn, error) { return near, nil }
		go broker(far)
		conn, _ := all.Dial(t.Context(), "tcp", address)
		_, _ = io.ReadFull(conn, make([]byte, 2))
		conn.Close()
	}
	responds := func(c net.Conn) { _, _ = c.Write([]byte{0, 0}) }
	for name, fail := range map[string]func(){
		"behind a proxy": func() { connect("a:1", func(c net.Conn) { c.Close() }) },
		"after a response": func() {
			connect("a:1", func(c net.Conn) { _, _ = c.Write([]byte{0}); c.Close() })
		},
		"refused": func() {
			all.dial = func(context.Context, string, string) (net.Conn, error) { return nil, io.ErrClosedPipe }
			_, _ = all.Dial(t.Context(), "tcp", "a:1")
		},
	} {
		outage := all.untilReturn()
		connect("a:1", responds)
		fail()
		connect("b:1", responds)
		if outage.Err() != nil {
			t.Errorf("%s: the broker has returned before it has responded", name)
		}
		connect("a:1", responds)
		if outage.Err() == nil || all.untilReturn().Err() != nil {
			t.Errorf("%s: the return is not reported once", name)
		}
	}
}
