package watchdog

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/base/overload"
)

func TestOnlyAConnectionThatHangsIsGivenUp(t *testing.T) {
	const never, ms = time.Hour, time.Millisecond
	for _, c := range []struct {
		name           string
		bytes          int           // of the request
		response, pong time.Duration // how long the request and the ping take
		handshake      time.Duration
		fullFor        time.Duration // how long the ping waits for room in the connection
		downFor        time.Duration
		slack          time.Duration
		pings          int64
		hungAfter      time.Duration // 0 if it does not hang
	}{
		{name: "a prompt response", response: 100 * ms},
		{name: "a slow request", response: never, pong: ms, pings: 1},
		{name: "a retransmitted ping", response: never, pong: 210 * ms, pings: 1},
		{name: "a slow network", response: never, pong: 900 * ms, handshake: 400 * ms, pings: 1},
		{name: "a large request", bytes: 4 << 20, response: never, pong: 3 * time.Second, pings: 1},
		{name: "a full connection", response: 30 * time.Second, fullFor: never, pings: 1},
		{name: "a ping that has waited for room", response: never, fullFor: 5 * time.Second, pong: 210 * ms, pings: 1},
		{name: "a hang once there is room", response: never, fullFor: 5 * time.Second, pong: never, pings: 1, hungAfter: 5400 * ms},
		{name: "a node that is down", response: never, pong: never, downFor: never, pings: 1},
		{name: "an overload", response: never, pong: 1200 * ms, slack: time.Second, pings: 1},
		{name: "a hang under overload", response: never, pong: never, slack: time.Second, pings: 1, hungAfter: 1400 * ms},
		{name: "a hang", bytes: 1000, response: never, pong: never, pings: 1, hungAfter: 400 * ms},
		{name: "a hang that outlasts a partition", response: never, pong: never, downFor: 400 * ms, pings: 1, hungAfter: 600 * ms},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				var pings, hungAfter atomic.Int64
				var w *Watchdog
				var slack overload.Slack
				slack.Set(c.slack)
				w = New(Options{
					Slack: &slack,
					Ping: func(ctx context.Context) {
						pings.Add(1)
						if clock.Sleep(ctx, c.fullFor) {
							time.AfterFunc(c.pong, w.Received)
						}
					},
					Dial: func(ctx context.Context) error {
						if time.Since(began) < c.downFor || !clock.Sleep(ctx, c.handshake) {
							return errors.New("refused")
						}
						return nil
					},
					Hung: func() { hungAfter.Store(int64(time.Since(began))) },
				})
				defer w.Stop()
				w.Expect()
				w.Writing(c.bytes)
				time.AfterFunc(c.response, w.Received)
				<-time.After(time.Minute)
				if got := time.Duration(hungAfter.Load()); got != c.hungAfter || pings.Load() != c.pings {
					t.Errorf("given up after %v, with %d pings; want %v and %d", got, pings.Load(), c.hungAfter, c.pings)
				}
			})
		})
	}
}

// The ping is stuck behind a queue of requests, which the node answers one after the other.
func TestAConnectionThatMakesProgressIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(Options{
			Ping: func(context.Context) {},
			Dial: func(context.Context) error { return nil },
			Hung: func() { t.Error("the connection is given up") },
		})
		defer w.Stop()
		for range 100 {
			w.Expect()
			clock.Sleep(t.Context(), pingAfter+dialAfter+grace-time.Millisecond)
			w.Received()
		}
	})
}
