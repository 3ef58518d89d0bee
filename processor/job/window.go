package job

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/plan"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/keyspace"
)

const windowExpected = "one of {tumbling: 30s}, {hopping: 1m, every: 10s}, {cumulative: 1d, every: 1h}, {session: 5m}, {global: true}"

var windowKinds = []keyspace.WindowKind{keyspace.Tumbling, keyspace.Hopping, keyspace.Cumulative, keyspace.Session, keyspace.Global}

// window reads the job's window, and reports whether it is valid.
func (p *parser) window(n *yaml.Node) bool {
	before := len(p.Errs)
	m := p.Fields(n, "window", "tumbling", "hopping", "cumulative", "every", "offset", "zone", "session", "global", "count")
	if n.Kind != yaml.MappingNode {
		return false
	}
	w := &p.job.Window
	var kinds []string
	for _, k := range windowKinds {
		if m[k.String()].Given() {
			w.Kind, kinds = k, append(kinds, k.String())
		}
	}
	if len(kinds) != 1 {
		if len(p.Errs) == before {
			p.Fail(n, windowExpected, "window has %d kinds%s", len(kinds), listed(kinds))
		}
		return false
	}
	p.lengths(n, m)
	if len(p.Errs) == before {
		p.alignment(m)
	}
	if len(p.Errs) == before && !p.job.versions.has("window") && plan.PinsWindow(*w) {
		p.Fail(n, "no cumulative, offset or zone, and an every that divides the length into at most 1000 slices", "this window needs format 5")
	}
	return len(p.Errs) == before
}

// lengths reads how long windows are, and how often one ends.
func (p *parser) lengths(n *yaml.Node, m map[string]strict.Pair) {
	w := &p.job.Window
	size, every := m[w.Kind.String()].Value, m["every"]
	sliced := w.Kind == keyspace.Hopping || w.Kind == keyspace.Cumulative
	if every.Given() && !sliced && w.Kind != keyspace.Global {
		p.Fail(every.Key, "every with hopping, cumulative or global only", "a %s window has no \"every\"", w.Kind)
	}
	if count := m["count"]; count.Given() && w.Kind != keyspace.Global {
		p.Fail(count.Key, "count with global only", "a %s window has no \"count\"", w.Kind)
	}
	if w.Kind == keyspace.Global {
		p.trigger(every, m["count"])
		if size.Kind != yaml.ScalarNode || size.ShortTag() != "!!bool" || !isTrue(size) {
			p.Fail(size, "true", "window.global is %s", strict.KindOf(size))
		}
		return
	}
	var ok, ok2 bool
	w.Size, ok = p.Duration(size, "window."+w.Kind.String(), 1)
	if !sliced {
		return
	}
	if !every.Given() {
		p.Fail(n, fmt.Sprintf("such as {%s: 1m, every: 10s}", w.Kind), "a %s window lacks \"every\"", w.Kind)
		return
	}
	w.Every, ok2 = p.Duration(every.Value, "window.every", 1)
	length, step := strict.FormatDuration(w.Size), strict.FormatDuration(w.Every)
	switch {
	case !ok || !ok2:
	case w.Every > w.Size:
		p.Fail(every.Value, "at most "+length+", so that every event is in a window", "window.every %s is longer than %s %s", step, w.Kind, length)
	case w.Kind == keyspace.Cumulative && w.Size%w.Every != 0:
		p.Fail(every.Value, "a divisor of "+length, "window.cumulative %s is no multiple of every %s", length, step)
	case w.Size > keyspace.MaxSlices*w.Every:
		p.Fail(every.Value, fmt.Sprintf("at most %d slices", keyspace.MaxSlices), "a %s window of %d slices", w.Kind, (w.Size+w.Every-1)/w.Every)
	}
}

// alignment reads where windows begin.
func (p *parser) alignment(m map[string]strict.Pair) {
	w := &p.job.Window
	for _, name := range []string{"offset", "zone"} {
		if m[name].Given() && w.Period() == 0 {
			p.Fail(m[name].Key, name+" with tumbling, hopping or cumulative only", "a %s window has no %q", w.Kind, name)
			return
		}
	}
	if o := m["offset"]; o.Given() {
		p.offset(o.Value)
	}
	if z := m["zone"]; z.Given() {
		p.windowZone(z)
	}
}

// offset reads an offset. One that is negative means the same as that much before the next start.
func (p *parser) offset(n *yaml.Node) {
	w := &p.job.Window
	length, negative := *n, false
	if n.ShortTag() == "!!str" {
		length.Value, negative = strings.CutPrefix(n.Value, "-")
	}
	offset, ok := p.Duration(&length, "window.offset", 0)
	switch {
	case !ok:
	case offset >= w.Period():
		p.Fail(n, "less than "+strict.FormatDuration(w.Period())+", the time from one window's start to the next", "window.offset is %s", strict.Shorten(n.Value))
	case negative && offset > 0:
		w.Offset = w.Period() - offset
	default:
		w.Offset = offset
	}
}

func (p *parser) windowZone(m strict.Pair) {
	w := &p.job.Window
	const expected = "a name of the time zone database, such as UTC, Europe/Zurich or America/New_York"
	name, ok := p.Text(m.Value, "window.zone", expected)
	if !ok || name == "UTC" {
		return
	}
	place, err := zone.Load(name)
	switch {
	case err != nil || name == "":
		p.Fail(m.Value, expected, "window.zone is %q%s", strict.Shorten(name), strict.DidYouMean(name, zone.Names()))
	case w.Size%keyspace.Day != 0 || w.Period()%keyspace.Day != 0:
		p.Fail(m.Key, "whole days, such as {tumbling: 1d}; or no zone, and an offset, such as {tumbling: 1h, offset: 30m}",
			"a window with a zone is %s long and begins every %s", strict.FormatDuration(w.Size), strict.FormatDuration(w.Period()))
	default:
		w.Zone = place
	}
}
