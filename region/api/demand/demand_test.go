package demand

import (
	"math"
	"testing"
	"time"
)

func TestWhatANodesWorkNeeds(t *testing.T) {
	minute := func(cores, read, lag float64) Sample {
		return Sample{At: time.Minute, CPU: time.Duration(cores * float64(time.Minute)), Cores: 4, Read: read, Lag: lag}
	}
	for name, x := range map[string]struct {
		from, to Sample
		want     float64
	}{
		"nothing is known":                 {Sample{}, Sample{}, 0},
		"half as busy as it should be":     {Sample{}, minute(1.2, 1000, 0), 0.5},
		"at its limit, and level":          {Sample{}, minute(4, 1000, 0), 1 / 0.6},
		"at its limit, and falling behind": {Sample{}, minute(4, 1000, 500), 1.55 / 0.6},
		"a backlog of ten minutes":         {Sample{Lag: 10_000}, minute(4, 1000, 10_000), 2 / 0.6},
		"a backlog of a week":              {Sample{Lag: 1e7}, minute(4, 1000, 1e7), 3 / 0.6},
		"a stuck job on a calm node":       {Sample{}, minute(1.2, 1000, 1e7), 0.5},
		"busy with queries alone":          {Sample{}, minute(3, 0, 1e7), 1.25},
		"idle, with a disk that fills":     {Sample{}, Sample{At: time.Minute, Cores: 4, Stored: 90, Room: 10}, 1.5},
		"beyond the disk's reserve":        {Sample{}, Sample{At: time.Minute, Cores: 4, Stored: 90, Room: -10}, 1 / 0.6},
	} {
		if got := Nodes(x.from, x.to); !(math.Abs(got-x.want) < 1e-9) {
			t.Errorf("%s: %v nodes, want %v", name, got, x.want)
		}
	}
}

// An autoscaler sets the number of nodes to the sum of what they say, rounded up. It comes to rest, with no backlog and no node too many.
func TestFollowingTheSumEndsWithEnoughNodes(t *testing.T) {
	const perCore, cores = 100_000.0, 4
	nodes, lag := 3.0, 0.0
	for _, x := range []struct{ rate, want float64 }{{500_000, 3}, {3_500_000, 15}, {1_400_000, 6}} {
		for range 12 {
			const span = 5 * time.Minute
			waiting := lag + x.rate*span.Seconds()
			read := min(waiting, nodes*cores*perCore*span.Seconds())
			from := Sample{Lag: lag / nodes}
			lag = waiting - read
			to := Sample{At: span, CPU: time.Duration(read / nodes / perCore * float64(time.Second)), Cores: cores, Read: read / nodes, Lag: lag / nodes}
			nodes = max(math.Ceil(nodes*Nodes(from, to)), 3)
		}
		if nodes != x.want || lag > 0 {
			t.Errorf("%.0f records a second end with %.0f nodes and a lag of %.0f, want %.0f nodes", x.rate, nodes, lag, x.want)
		}
	}
}

func TestRatesSpanAMinuteHoweverOftenAnyoneAsks(t *testing.T) {
	var h History
	for at := time.Second; at < 10*time.Minute; at += time.Second {
		var from Sample
		if h, from = h.Next(Sample{At: at}); at-from.At < min(at, window) || at-from.At > 2*window {
			t.Fatalf("at %s rates are taken from %s on", at, from.At)
		}
	}
}
