package job

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/times"
)

const timeExpected = "the name of a field (RFC 3339), {field: ts, unit: ms} or " +
	`{field: ts, layout: "2006-01-02 15:04:05", zone: UTC}`

func (p *parser) time(n *yaml.Node, what string, s *scope) plan.Time {
	if isComputed(n) {
		return p.computedTime(n, what, s)
	}
	t := plan.Time{Field: -1, Given: true}
	at := n
	if n.Kind == yaml.MappingNode {
		m := p.Fields(n, what, "field", "unit", "layout", "zone")
		f, ok := p.Need(n, m, what, "field", timeExpected)
		p.timeForm(m, what, &t)
		if !ok {
			return t
		}
		at, what = f, what+".field"
	}
	name, ok := p.Text(at, what, timeExpected)
	if !ok {
		return t
	}
	prog := p.field(at, name, s)
	if prog == nil {
		return t
	}
	t.Field, _ = prog.Bare()
	if s.fields[t.Field].Item {
		p.Fail(at, "a field outside the array", "%s: %s belongs to an array element, but all elements of a record share one event time", what, name)
	}
	want, typ := expr.Text, declaredType(s.fields[t.Field].Type)
	if t.Unit != "" {
		want |= expr.Number // or texts that spell them
	}
	if typ&want == 0 {
		p.Fail(at, "a column of "+want.String(), "%s: the column %q is %s", what, name, typ)
	}
	return t
}

func (p *parser) timeForm(m map[string]strict.Pair, what string, t *plan.Time) {
	unit, layout, zone := m["unit"], m["layout"], m["zone"]
	t.Unit = p.choice(unit, what+".unit", "ms", "s", "us", "ns")
	if layout.Given() {
		if unit.Given() {
			p.Fail(layout.Key, "unit or layout", "%s has both unit and layout", what)
		}
		l, ok := p.Text(layout.Value, what+".layout", "a layout such as 2006-01-02 15:04:05")
		t.Layout = l
		if ok && !layoutOK(l) {
			p.Fail(layout.Value, "a layout of Go's reference time with year, month and day, such as 2006-01-02 15:04:05",
				"%s.layout is %q", what, strict.Shorten(l))
		}
	}
	if zone.Given() {
		p.zone(zone, unit.Given(), what, t)
	}
}

func (p *parser) zone(m strict.Pair, unit bool, what string, t *plan.Time) {
	if unit {
		p.Fail(m.Key, "zone only for times that are strings", "%s has both unit and zone: a number of units counts from 1970 in UTC", what)
	}
	const expected = "a name of the time zone database, such as UTC, Europe/Zurich or America/New_York"
	z, ok := p.Text(m.Value, what+".zone", expected)
	if !ok || z == "UTC" {
		return
	}
	t.Zone = z
	if !zone.Known(z) {
		p.Fail(m.Value, expected, "%s.zone is %q%s", what, strict.Shorten(z), strict.DidYouMean(z, zone.Names()))
	}
}

// layoutOK reports whether a layout keeps a date.
func layoutOK(layout string) bool { return len(layout) <= times.MaxLayout && times.KeepsDate(layout) }

// timeOf implements expr.Scope.TimeOf. Only the event time, and a field that may have a schema's type, have a time of their own.
func (s *scope) timeOf(path []string) (slot int, ok bool) {
	if s.other != nil {
		return s.other.timeOf(path)
	}
	name := strings.Join(path, ".")
	of, known := s.slots[name]
	if !s.record || s.ofKey || !known || of < s.given {
		return 0, false
	}
	from := 0
	if in := s.input; s.before != nil {
		from, ok = s.before.timeOf(path)
	} else if in != nil {
		ok = in.Time.IsIn(of) || s.fields[of].Own == plan.OwnTimestamp ||
			in.Encoding != nil || in.Envelope != plan.NoEnvelope || path[0] == "payload"
	}
	if !ok {
		return 0, false
	}
	key := "\xfe" + name // as in slotName
	if slot, known = s.slots[key]; !known {
		slot = len(s.fields)
		s.slots[key], s.fields = slot, append(s.fields, plan.Field{Name: plan.TimePrefix + name, Own: plan.OwnTime})
		if s.before != nil {
			s.kept = append(s.kept, from)
		}
	}
	return slot, true
}

// knowTime says whether the member of a row that was added last is a time. It follows know.
func (s *scope) knowTime(is bool) {
	slot := len(s.names) - 1
	b := s.exact[slot]
	b.Time = is
	s.exact[slot] = b
}

// keyIsTime reports whether a member of the key is a time in every source.
func (p *parser) keyIsTime(i int) bool {
	return lists.All(p.job.Inputs, func(in plan.Input) bool { return i < len(in.Key) && in.Key[i] != nil && expr.Tree(in.Key[i]).Time })
}

// settleMicros says whether the times of a stage's topics keep their microseconds, which costs time for each record.
func (j *draft) settleMicros(read bool) {
	for i := range j.Inputs {
		j.Inputs[i].KeepsMicros = read && !j.Inputs[i].Staged && j.Plan.Pipe == nil
	}
}
