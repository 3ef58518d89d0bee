package job

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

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
			p.Fail(n, windowExpected, "window specifies %d types%s", len(kinds), listed(kinds))
		}
		return false
	}
	p.lengths(n, m)
	if len(p.Errs) == before {
		p.alignment(m)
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
	w.Months = inMonths.MatchString(size.Value) && w.Kind != keyspace.Session
	w.Size, ok = p.length(size, "window."+w.Kind.String(), 1)
	if !sliced {
		return
	}
	if !every.Given() {
		p.Fail(n, fmt.Sprintf("such as {%s: 1m, every: 10s}", w.Kind), "a %s window lacks \"every\"", w.Kind)
		return
	}
	w.Every, ok2 = p.length(every.Value, "window.every", 1)
	length, step := p.formatLength(w.Size), p.formatLength(w.Every)
	switch {
	case !ok || !ok2:
	case w.Months && !inMonths.MatchString(every.Value.Value) && (w.Kind == keyspace.Hopping || keyspace.Day%w.Every != 0):
		p.Fail(every.Value, "whole months, such as 1mo; or for a cumulative window a divisor of 1d", "window.every %s does not fit every month", every.Value.Value)
	case w.Every > w.Size:
		p.Fail(every.Value, "at most "+length+", so that every event is in a window", "window.every %s is longer than %s %s", step, w.Kind, length)
	case w.Kind == keyspace.Cumulative && w.Size%w.Every != 0:
		p.Fail(every.Value, "a divisor of "+length, "window.cumulative %s is no multiple of every %s", length, step)
	case w.Size > keyspace.MaxSlices*w.Every:
		p.Fail(every.Value, fmt.Sprintf("at most %d slices", keyspace.MaxSlices), "a %s window of %d slices", w.Kind, (w.Size+w.Every-1)/w.Every)
	}
}

// inMonths matches a number of months or years, such as 3mo or 1y.
var inMonths = regexp.MustCompile(`^([1-9]\d{0,2})(mo|y)$`)

// length reads a duration of the window, in its wall-clock time.
func (p *parser) length(n *yaml.Node, what string, least int64) (int64, bool) {
	m := inMonths.FindStringSubmatch(n.Value)
	switch {
	case m == nil:
		return p.Duration(n, what, least)
	case !p.job.Window.Months:
		p.Fail(n, "a duration such as 30d; only tumbling, hopping and cumulative windows of months have months", "%s is %s", what, n.Value)
		return 0, false
	}
	months, _ := strconv.ParseInt(m[1], 10, 64)
	if m[2] == "y" {
		months *= 12
	}
	return months * keyspace.Month, true
}

func (p *parser) formatLength(ms int64) string {
	if p.job.Window.Months && ms%keyspace.Month == 0 {
		return fmt.Sprint(ms/keyspace.Month, "mo")
	}
	return strict.FormatDuration(ms)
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
	offset, ok := p.length(&length, "window.offset", 0)
	switch {
	case !ok:
	case w.Months && !inMonths.MatchString(length.Value) && (negative || offset >= keyspace.ShortestMonth):
		p.Fail(n, "0s to less than 28d, which every month has; or whole months", "window.offset is %s", strict.Shorten(n.Value))
	case offset >= w.Period():
		p.Fail(n, "less than "+p.formatLength(w.Period())+", the time from one window's start to the next", "window.offset is %s", strict.Shorten(n.Value))
	case negative && offset > 0:
		w.Offset = w.Period() - offset
	default:
		w.Offset = offset
	}
}

func (p *parser) windowZone(m strict.Pair) {
	w := &p.job.Window
	switch place := p.location(m.Value, "window.zone"); {
	case place == nil:
	case w.Size%keyspace.Day != 0 || w.Period()%keyspace.Day != 0:
		p.Fail(m.Key, "whole days, such as {tumbling: 1d}; or no zone, and an offset, such as {tumbling: 1h, offset: 30m}",
			"a window with a zone is %s long and begins every %s", strict.FormatDuration(w.Size), strict.FormatDuration(w.Period()))
	default:
		w.Zone = place
	}
}

// location reads the name of a time zone. It returns nil for UTC, and after a mistake.
func (p *parser) location(n *yaml.Node, what string) *time.Location {
	const expected = "a name of the time zone database, such as UTC, Europe/Zurich or America/New_York"
	name, ok := p.Text(n, what, expected)
	if !ok || name == "UTC" {
		return nil
	}
	place, err := zone.Load(name)
	if err != nil || name == "" {
		p.Fail(n, expected, "%s is %q%s", what, strict.Shorten(name), strict.DidYouMean(name, zone.Names()))
		return nil
	}
	return place
}

// repeatedHour reads Input.RepeatedHour. Joins and later stages rely on a record being in the window of its own time.
func (p *parser) repeatedHour(m strict.Pair, what string) *time.Location {
	if !m.Given() {
		return nil
	}
	if p.stage.selects || p.job.Window.Kind != keyspace.Tumbling {
		p.Fail(m.Key, "aggregates in tumbling windows directly over the source, by its watermark; or windows of whole days, or in UTC",
			"this query can't merge the hour that repeats when summer time ends")
	}
	return p.location(m.Value, what)
}
