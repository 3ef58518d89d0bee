package journal

import (
	"cmp"
	"slices"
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
