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

func TestTheRoundTripIsTheShortestOfTheLatest(t *testing.T) {
	c := NewConns()
	c.RecordRoundTrip("b", time.Millisecond)
	for range roundTripsKept {
		if got := c.RoundTrip("b"); got != time.Millisecond {
			t.Fatalf("slow responses have raised the round trip to %v", got)
		}
		c.RecordRoundTrip("b", time.Second)
	}
	if b, other := c.RoundTrip("b"), c.RoundTrip("c"); b != time.Second || other != 0 {
		t.Errorf("the round trip is %v over a longer route, and %v to a region that was never measured", b, other)
	}
}

// With fixed addresses, connections open so rarely that old measurements would count for ever.
func TestANewConnectionReplacesOldRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewConns()
		c.RecordRoundTrip("b", time.Millisecond)
		<-time.After(2 * roundTripsSpan)
		if got := c.RoundTrip("b"); got != time.Millisecond {
			t.Errorf("without a new measurement the round trip is %v", got)
		}
		if c.RecordRoundTrip("b", time.Second); c.RoundTrip("b") != time.Second {
			t.Errorf("after a new measurement the round trip is %v", c.RoundTrip("b"))
		}
	})
}
