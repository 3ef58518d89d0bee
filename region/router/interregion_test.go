package router

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

func TestOnlyASilentAttemptToConnectIsGivenUpEarly(t *testing.T) {
	for name, c := range map[string]struct{ firstByte, measured, ends time.Duration }{
		"a distant node": {firstByte: time.Second, measured: time.Second, ends: time.Second + time.Minute},
		"a silent one":   {firstByte: time.Hour, ends: MaxRoundTrip},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				if clock.Sleep(t.Context(), c.firstByte) {
					_, _ = far.Write([]byte{1})
					clock.Sleep(t.Context(), time.Minute)
				}
			}()
			var measured time.Duration
			began := time.Now()
			conn, err := awaitFirstBytes(near, func(d time.Duration) { measured = d })
			for err == nil {
				_, err = conn.Read(make([]byte, 1))
			}
			if took := time.Since(began); took != c.ends || measured != c.measured {
				t.Errorf("%s: the round trip is %v, and the connection ends after %v: %v", name, measured, took, err)
			}
		})
	}
}
