package job

import (
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
)

// show reads which of the aggregates and derived values rows have, and in what order.
func (p *parser) show(m strict.Pair) {
	if !m.Given() {
		return
	}
	if p.job.Plan.Fold != nil {
		p.Fail(m.Key, "show with a window only", "a fold has no \"show\"")
		return
	}
	const expected = "a list of aggregates and derived values; rows always have their window and key"
	names, sound := p.job.valueNames(), len(p.Errs) == 0
	show := []int{}
	for _, item := range p.Items(m.Value, "show", expected) {
		name, ok := p.Text(item, "a part of show", expected)
		switch i := slices.Index(names, name); {
		case !ok || i < 0 && !sound: // the value's own mistake is told already
		case i < 0:
			p.Fail(item, expected, "show: unknown value %q%s", strict.Shorten(name), strict.DidYouMean(name, names))
		case slices.Contains(show, i):
			p.Fail(item, "each name once", "duplicate %q in show", name)
		default:
			show = append(show, i)
		}
	}
	p.job.windows.Show = show
}
