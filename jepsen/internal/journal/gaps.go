package journal

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Gap is a time in which a series had operations waiting or failing, and none succeeded.
type Gap struct {
	Series string        `json:"series"`
	From   time.Duration `json:"from"`
	To     time.Duration `json:"to"`
}

// Length returns how long the gap has lasted.
func (g Gap) Length() time.Duration { return g.To - g.From }

// Gaps returns the gaps of at least a length, the longest first. ops are in the order in which they have ended.
func Gaps(ops []Op, least time.Duration) (gaps []Gap) {
	open, served := map[string]Gap{}, map[string]time.Duration{}
	for _, o := range ops {
		g, failing := open[o.Series]
		if begin := max(o.Begin, served[o.Series]); !failing || begin < g.From {
			g.From = begin
		}
		g.Series, g.To = o.Series, o.End
		open[o.Series] = g
		if o.Outcome == OK {
			delete(open, o.Series)
			served[o.Series] = o.End
			gaps = append(gaps, g)
		}
	}
	for _, g := range open {
		gaps = append(gaps, g)
	}
	gaps = slices.DeleteFunc(gaps, func(g Gap) bool { return g.Length() < least })
	slices.SortFunc(gaps, func(a, b Gap) int {
		return cmp.Or(cmp.Compare(b.Length(), a.Length()), cmp.Compare(a.Series, b.Series))
	})
	return gaps
}

// Unexcused returns the longest part of a gap in which service was promised: no fault lasted, or only one that its series
// must outlast.
func (g Gap) Unexcused(faults []Fault) (longest Gap) {
	edges := []time.Duration{g.From, g.To}
	for _, f := range faults {
		edges = append(edges, f.Begin, f.End)
	}
	slices.Sort(edges)
	from := g.From
	for i := 1; i < len(edges); i++ {
		switch a, b := edges[i-1], edges[i]; {
		case a < g.From || b > g.To || a == b:
		case g.excused(faults, a):
			from = b
		case b-from > longest.Length():
			longest = Gap{g.Series, from, b}
		}
	}
	return longest
}

func (g Gap) excused(faults []Fault, at time.Duration) bool {
	lasting := slices.DeleteFunc(slices.Clone(faults), func(f Fault) bool { return at < f.Begin || f.End != 0 && at >= f.End })
	if len(lasting) != 1 {
		return len(lasting) > 1
	}
	promised := lasting[0].Tolerated || (lasting[0].Lost != "" && strings.HasPrefix(g.Series, NewRows))
	return !promised
}
