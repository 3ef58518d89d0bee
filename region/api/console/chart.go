package console

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

// chart shows one value of some keys: as lines over time, or as bars if there is only one window. Places are in percent of the plot, so
// that its texts keep their size at any width.
type chart struct {
	Title  string
	Series []series
	Bars   bool
	X, Y   []tick
}

type tick struct{ At, Text string }

// series is the values of one key.
type series struct {
	Key    string
	points []point // the oldest first

	Latest       string // its last value
	Width        string // of its bar
	Closed, Open string // paths: Open leads to windows that may still change
	Dots         []dot
}

type point struct {
	end      int64 // of its window
	value    float64
	text     string
	complete bool
}

type dot struct{ X, Y, Title string }

// newChart returns nil if there is nothing to draw. A line has a gap where a key has no row for more than step ms.
func newChart(title string, all []series, step int64) *chart {
	c := &chart{Title: title, Series: lists.Filter(all, func(s series) bool { return len(s.points) > 0 })}
	if c.Series == nil {
		return nil
	}
	first, last, low, high := int64(math.MaxInt64), int64(math.MinInt64), 0.0, 0.0
	for i, s := range c.Series {
		for _, p := range s.points {
			first, last, low, high = min(first, p.end), max(last, p.end), min(low, p.value), max(high, p.value)
		}
		c.Series[i].Latest = s.points[len(s.points)-1].text
	}
	if first == last {
		c.Bars = true
		for i, s := range c.Series {
			c.Series[i].Width = percent(math.Abs(s.points[0].value) / cmp.Or(max(high, -low), 1))
		}
		return c
	}
	// A key keeps its colour when it overtakes another.
	slices.SortFunc(c.Series, func(a, b series) int { return strings.Compare(a.Key, b.Key) })
	unit := niceUnit(high/4 - low/4)
	bottom, top := math.Floor(low/unit), max(math.Ceil(high/unit), math.Floor(low/unit)+1) // in units
	for n := bottom; n <= top; n++ {
		c.Y = append(c.Y, tick{percent((top - n) / (top - bottom)), axisText(n * unit)})
	}
	layout := timeLayout(last - first)
	for _, at := range []float64{0, 0.5, 1} {
		c.X = append(c.X, tick{percent(at), time.UnixMilli(first + int64(at*float64(last-first))).UTC().Format(layout)})
	}
	for i := range c.Series {
		c.Series[i].trace(step, func(p point) (x, y string) {
			return percent(float64(p.end-first) / float64(last-first)), percent((top - p.value/unit) / (top - bottom))
		})
	}
	return c
}

func (s *series) trace(step int64, place func(point) (x, y string)) {
	for i, p := range s.points {
		x, y := place(p)
		s.Dots = append(s.Dots, dot{x, y, fmt.Sprintf("%s in the window up to %s", p.text, utc(p.end))})
		if i == 0 || p.end-s.points[i-1].end > step+step/2 { // days and months differ in length
			continue
		}
		stroke := fmt.Sprintf("M%s %sL%s %s", s.Dots[i-1].X, s.Dots[i-1].Y, x, y)
		if p.complete {
			s.Closed += stroke
		} else {
			s.Open += stroke
		}
	}
}

func percent(part float64) string { return strconv.FormatFloat(100*part, 'f', 1, 64) }

// niceUnit returns the least of 1, 2 and 5 times a power of ten that is at least x, or 1 if x is next to nothing.
func niceUnit(x float64) float64 {
	if x < 1e-300 {
		return 1
	}
	power := math.Pow(10, math.Floor(math.Log10(x)))
	for _, factor := range []float64{1, 2, 5} {
		if x <= factor*power {
			return factor * power
		}
	}
	return 10 * power
}

func axisText(y float64) string {
	switch size := math.Abs(y); {
	case size == 0:
		return "0"
	case size < 1000 || size >= 1e12:
		return strconv.FormatFloat(y, 'g', 3, 64)
	case y < 0:
		return "-" + rate(size)
	}
	return rate(y)
}

// timeLayout returns the layout for the times of an axis that spans so many ms.
func timeLayout(ms int64) string {
	switch {
	case ms < (2 * time.Hour).Milliseconds():
		return time.TimeOnly
	case ms < (10 * 24 * time.Hour).Milliseconds():
		return "Jan 2 15:04"
	}
	return time.DateOnly
}
