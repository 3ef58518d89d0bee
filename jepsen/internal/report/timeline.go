package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
)

// A timeline is drawn from buckets, so its size does not depend on the number of operations.
const (
	buckets  = 200 // across; page.html has this as the width of its pictures
	maxLanes = 60  // of faults, and of series
	// A series that begins nothing for longer than this is drawn as idle.
	idleAfter = 3 * time.Second
)

// Latencies fall into levels, perDecade of them for each power of ten from 1 ms to 100 s. page.html labels the powers.
const (
	perDecade = 6
	levels    = 5*perDecade + 1
)

// timeline is the picture of one play. Places across are in percent.
type timeline struct {
	Faults                 []faultLane
	Series                 []seriesLane
	MoreFaults, MoreSeries int // that have no lane
	Latency                []shape
	Ticks                  []tick
	Healed                 float64 // 0 if the play did not get so far
}

// bar is a stretch of time.
type bar struct{ X, Width float64 }

// shape is an SVG path, with the class that colors it.
type shape struct{ Class, Path string }

type tick struct {
	X    float64
	Text string
}

type faultLane struct {
	journal.Fault
	bar
	For time.Duration
}

type seriesLane struct {
	Name                string
	Shapes              []shape
	OK, Failed, Unknown int
	Median, Slowest     time.Duration // of the operations that have succeeded
	Gap                 time.Duration // the longest
	Longest             *bar          // set if that is the longest gap of the play
}

// axis is the time that a timeline shows.
type axis struct{ from, to time.Duration }

// axisOf spans the load and the faults. It leaves out the start of the nodes, and the checks in the end.
func axisOf(p *Play) axis {
	a := axis{p.Loaded, max(p.Healed, p.Loaded+time.Second)}
	for _, o := range p.Ops {
		a.to = max(a.to, o.End)
	}
	for _, f := range p.Faults {
		a.to = max(a.to, f.Begin, f.End)
	}
	return a
}

func (a axis) percent(at time.Duration) float64 {
	return round(100 * float64(min(max(at, a.from), a.to)-a.from) / float64(a.to-a.from))
}

func round(percent float64) float64 { return math.Round(percent*100) / 100 }

func (a axis) bucket(at time.Duration) int { return min(int(a.percent(at)*buckets/100), buckets-1) }

// bar is wide enough to be seen, however short the time.
func (a axis) bar(from, to time.Duration) bar {
	const least = 100.0 / buckets
	x := min(a.percent(from), 100-least)
	return bar{x, max(round(a.percent(to)-x), least)}
}

// ticks returns at most eight round times. They are on the journal's clock, like the times that findings name.
func (a axis) ticks() (ticks []tick) {
	step := time.Second
	for i := 0; (a.to-a.from)/step >= 8; i++ {
		step = step * []time.Duration{4, 5, 4}[i%3] / 2 // 1, 2, 5, 10, ...
	}
	for at := (a.from + step - 1).Truncate(step); at <= a.to; at += step {
		ticks = append(ticks, tick{a.percent(at), span(at)})
	}
	return ticks
}

// draw makes the timeline of a play. gaps are those of its operations, the longest first.
func draw(p *Play, gaps []journal.Gap) timeline {
	a := axisOf(p)
	t := timeline{Ticks: a.ticks(), Healed: a.percent(p.Healed), Latency: latencies(a, p.Ops), MoreFaults: max(len(p.Faults)-maxLanes, 0)}
	for _, f := range p.Faults[:len(p.Faults)-t.MoreFaults] {
		end := cmp.Or(f.End, a.to)
		t.Faults = append(t.Faults, faultLane{f, a.bar(f.Begin, end), end - f.Begin})
	}
	series := map[string][]journal.Op{}
	for _, o := range p.Ops {
		series[o.Series] = append(series[o.Series], o)
	}
	for _, name := range lists.SortedKeys(series) {
		own := slices.DeleteFunc(slices.Clone(gaps), func(g journal.Gap) bool { return g.Series != name })
		lane := measure(name, series[name])
		lane.Shapes = availability(a, series[name], own)
		if len(own) > 0 {
			lane.Gap = own[0].Length()
			if own[0] == gaps[0] {
				lane.Longest = new(a.bar(own[0].From, own[0].To))
			}
		}
		t.Series = append(t.Series, lane)
	}
	if len(t.Series) > maxLanes { // those with the longest gaps stay
		slices.SortStableFunc(t.Series, func(a, b seriesLane) int { return cmp.Compare(b.Gap, a.Gap) })
		t.MoreSeries, t.Series = len(t.Series)-maxLanes, slices.Clone(t.Series[:maxLanes])
	}
	return t
}

func measure(name string, ops []journal.Op) seriesLane {
	lane := seriesLane{Name: name}
	var took []time.Duration
	for _, o := range ops {
		switch o.Outcome {
		case journal.OK:
			took = append(took, o.End-o.Begin)
		case journal.Failed:
			lane.Failed++
		default:
			lane.Unknown++
		}
	}
	if len(took) > 0 {
		slices.Sort(took)
		lane.OK, lane.Median, lane.Slowest = len(took), took[len(took)/2], took[len(took)-1]
	}
	return lane
}

// outcomes are in the order in which they are drawn, the later over the earlier.
var outcomes = []journal.Outcome{journal.OK, journal.Failed, journal.Unknown}

// waiting is the state of a bucket in a gap in which no operation has ended.
const waiting journal.Outcome = "waiting"

// availability draws one series, in a lane 3 high. A bucket in which something has succeeded is ok, with a low mark if something
// else has not.
func availability(a axis, ops []journal.Op, gaps []journal.Gap) (shapes []shape) {
	var state, mark [buckets]journal.Outcome
	for i, o := range ops {
		from := min(o.Begin, o.End)
		if i > 0 && o.Begin-ops[i-1].End < idleAfter {
			from = ops[i-1].End
		}
		for b := a.bucket(from); b <= a.bucket(o.End); b++ {
			state[b] = journal.OK
		}
	}
	for _, g := range gaps {
		for b := a.bucket(g.From); b <= a.bucket(g.To); b++ {
			state[b] = waiting
		}
	}
	for _, o := range ops {
		if b := a.bucket(o.End); o.Outcome == journal.OK {
			state[b] = journal.OK
		} else {
			mark[b] = o.Outcome
		}
	}
	for b := range state {
		if state[b] == waiting && mark[b] != "" {
			state[b], mark[b] = mark[b], ""
		}
	}
	for _, class := range append([]journal.Outcome{waiting}, outcomes...) {
		if path := rectangles(state[:], class, 3) + rectangles(mark[:], class, 1); path != "" {
			shapes = append(shapes, shape{string(class), path})
		}
	}
	return shapes
}

// rectangles returns a path with a rectangle for each run of buckets in a state.
func rectangles(states []journal.Outcome, state journal.Outcome, height int) string {
	var path strings.Builder
	for b := 0; b < len(states); b++ {
		from := b
		for b < len(states) && states[b] == state {
			b++
		}
		if b > from {
			fmt.Fprintf(&path, "M%d 3v-%dH%dV3z", from, height, b)
		}
	}
	return path.String()
}

// latencies draws a dot for each bucket and level in which an operation has ended.
func latencies(a axis, ops []journal.Op) (shapes []shape) {
	for _, outcome := range outcomes {
		var drawn [buckets][levels]bool
		var path strings.Builder
		for _, o := range ops {
			if o.Outcome != outcome {
				continue
			}
			decades := math.Log10(max(float64(o.End-o.Begin)/float64(time.Millisecond), 1))
			if b, level := a.bucket(o.End), min(int(math.Round(decades*perDecade)), levels-1); !drawn[b][level] {
				drawn[b][level] = true
				fmt.Fprintf(&path, "M%d %dh0", b, levels-1-level)
			}
		}
		if path.Len() > 0 {
			shapes = append(shapes, shape{string(outcome), path.String()})
		}
	}
	return shapes
}
