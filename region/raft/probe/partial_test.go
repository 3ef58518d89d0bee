package probe

import (
	"testing"
	"time"
)

// partialPartitions runs a world, and returns the pair that each node has found at any time.
func (w *world) partialPartitions(d time.Duration) (found [3]pair) {
	var seen [3]partialPartition
	nodes := []string{"a", "b", "c"}
	for end := w.now.Add(d); w.now.Before(end); {
		w.run(DefaultTiming().Interval)
		for i, node := range nodes {
			if det := w.detectors[node]; !w.silent[node] {
				seen[i].see(w.now, det.cutPair(w.now, det.Views(w.now, nodes)))
			}
			if p := seen[i].nodes(); p != (pair{}) {
				found[i] = p
			}
		}
	}
	return found
}

func TestOnlyOneLastingCutIsAPartialPartition(t *testing.T) {
	for _, c := range []struct {
		name    string
		cut     [][2]string
		silent  string
		stalled string
		restart string
		lasts   time.Duration
		want    pair
	}{
		{name: "both ways", cut: [][2]string{{"b", "c"}, {"c", "b"}}, lasts: 1300 * time.Millisecond, want: pair{"b", "c"}},
		{name: "one way", cut: [][2]string{{"c", "a"}}, lasts: 1300 * time.Millisecond, want: pair{"a", "c"}},
		{name: "brief", cut: [][2]string{{"b", "c"}, {"c", "b"}}, lasts: 800 * time.Millisecond},
		{name: "no fault"},
		{name: "dead node", silent: "c"},
		{name: "dead node and a restart", silent: "c", restart: "a"},
		{name: "nobody hears a node", cut: [][2]string{{"c", "a"}, {"c", "b"}}},
		{name: "a node hears nobody", cut: [][2]string{{"a", "c"}, {"b", "c"}}},
		{name: "the third node is dead", cut: [][2]string{{"b", "c"}}, silent: "a"},
		{name: "the third node's disk hangs", cut: [][2]string{{"b", "c"}}, stalled: "a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, "a", 0)
			w.run(time.Second)
			for _, link := range c.cut {
				w.cut[link] = true
			}
			w.silent[c.silent], w.stalled[c.stalled] = true, true
			w.detectors[c.restart] = NewDetector(c.restart, DefaultTiming())
			if c.lasts == 0 {
				c.lasts = 5 * time.Second
			}
			for i, got := range w.partialPartitions(c.lasts) {
				if node := string(rune('a' + i)); got != c.want && node != c.stalled {
					t.Errorf("node %s finds %q, want %q", node, got, c.want)
				}
			}
		})
	}
}

func TestAFrozenNodeWaitsForAPartialPartitionAgain(t *testing.T) {
	var p partialPartition
	p.see(start, pair{"a", "b"})
	p.see(start.Add(time.Minute), pair{"a", "b"})
	if got := p.nodes(); got != (pair{}) {
		t.Errorf("%q after two ticks, want none", got)
	}
}
