package keyspace

import "testing"

func TestAStrideFollowsTheDistanceOfKeys(t *testing.T) {
	var s Stride
	tries := func(near bool) (n int) {
		for range 1000 {
			if s.Steps() {
				n++
			}
			if s.Steps() && near {
				s.Reached()
			} else {
				s.Sought()
			}
		}
		return n
	}
	if first, scattered, again := tries(true), tries(false), tries(true); first != 1000 || scattered > 100 || again < 980 {
		t.Errorf("steps were tried for %d close keys, %d scattered ones, and then %d close ones, of 1000 each", first, scattered, again)
	}
}
