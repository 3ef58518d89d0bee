package plan

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr"
)

// item is one thing that a plan says, in a form that does not depend on how it is written.
type item struct {
	name  string
	value string
	// inPlace marks what changes no result and can change while a generation lives: sinks and side outputs, emission,
	// and what only drives commands (idle flags, horizons).
	inPlace bool
}

// description is a list of items. It is never stored, so its form may change with any release.
type description []item

func (d *description) meaning(name, format string, args ...any) {
	*d = append(*d, item{name, fmt.Sprintf(format, args...), false})
}

func (d *description) inPlace(name, format string, args ...any) {
	*d = append(*d, item{name, fmt.Sprintf(format, args...), true})
}

// describe returns everything that a plan says.
func (p *Plan) describe() description {
	var d description
	for i := range p.Stages {
		d.stage(p.Stages[i])
		if p.Stages[i].Name == "" {
			break // what follows the file's own stage is hidden, and says nothing new
		}
	}
	if p.SQLNulls {
		d.meaning("nulls", "sql")
	}
	if p.Consistent {
		d.meaning("consistent", "true")
	}
	p.Start.describe(&d)
	p.Scope.describe(&d)
	p.describeExpiry(&d)
	p.describeOrder(&d)
	p.describeIdentity(&d)
	p.describeOutward(&d)
	if p.Last().Body.Needs().Shards {
		d.inPlace("retention", "%d", p.Retention)
		if len(p.Stages) > 1 && p.SessionGap() > 0 { // longer sessions feed nothing
			d.meaning("max_session", "%d", p.MaxSession)
		} else {
			d.inPlace("max_session", "%d", p.MaxSession)
		}
		if p.Parallelism > 0 {
			d.inPlace("parallelism", "%d", p.Parallelism)
		} else if p.Autoscales {
			d.inPlace("parallelism", "auto")
		}
		d.inPlace("emit.from", "%t", p.Emit.EveryRegion)
		if p.Emit.Auto {
			d.inPlace("emit.unreachable", "auto")
		} else {
			d.inPlace("emit.unreachable", "%t %d", p.Emit.Partial, p.Emit.PartialAfter)
		}
		if p.Emit.MaxLag > 0 {
			d.inPlace("emit.unreachable.max_lag", "%d", p.Emit.MaxLag)
		}
		d.inPlace("emit.sinks", "%s", p.describeOutputs(Rows))
		if p.Emit.early != nil {
			d.inPlace("emit.sinks.early", "%v", p.Emit.early)
		}
		if p.Emit.from != nil {
			d.inPlace("emit.sinks.from", "%v", p.Emit.from)
		}
		if p.Emit.waiting != nil {
			d.inPlace("emit.sinks.unreachable", "%v", p.Emit.waiting)
		}
		d.inPlace("side_outputs", "%s", p.describeOutputs(SetAside))
	}
	return d
}

// stage adds a stage. The items of an entry of `stages` are named by its number, so its name is no part of the meaning.
func (d *description) stage(s *Stage) {
	first := len(*d)
	s.Body.describe(d, s)
	if i := slices.IndexFunc((*d)[first:], func(it item) bool { return it.name == "window.every" }); i >= 0 && s.EachChange {
		(*d)[first+i].value = "change"
	}
	if s.Number > 0 {
		d.meaning("window.inherited", "%t", s.Inherits)
	}
	if s.ClosesItself {
		d.meaning("late", "by-own-slices")
	}
	for _, e := range s.Edges {
		if !s.Chained() {
			d.meaning(fmt.Sprintf("sources[%d].stage's number", e.Input), "%d", e.From)
		}
	}
	if s.Name == "" {
		return
	}
	d.inPlace("name", "%s", s.Name)
	for i := first; i < len(*d); i++ {
		(*d)[i].name = fmt.Sprintf(stageItem+"%s", s.Number, (*d)[i].name)
	}
}

// keyedInputs adds the inputs of a stage, and its key.
func (d *description) keyedInputs(s *Stage) {
	for i := range s.Inputs {
		s.Inputs[i].describe(d, fmt.Sprintf("sources[%d].", i), s.Key)
	}
	d.meaning("key", "%q", s.Key)
}

// slots adds the names of a cell's columns, the windows that cells are kept in, and what is computed over them.
func (d *description) slots(columns []string, w *Windows) {
	d.meaning("the order of aggregates", "%q", columns)
	d.meaning("window", "%s %d %d", w.Window.Kind, w.Window.Size, w.Window.Every)
	if w.Window.Offset != 0 {
		d.meaning("window.offset", "%d", w.Window.Offset)
	}
	if w.Window.Months {
		d.meaning("window.months", "true")
	}
	if w.Window.Zone != nil {
		d.meaning("window.zone", "%s", w.Window.Zone)
	}
	d.meaning("allowed_lateness", "%d", w.Lateness)
	for _, x := range w.Derived {
		d.meaning("derive."+x.Name, "%s", canon(x.Program))
	}
	d.meaning("the order of derive", "%q", lists.Map(w.Derived, func(x Derived) string { return x.Name }))
	if w.Having != nil {
		d.meaning("having", "%s", canon(w.Having))
	}
	if w.Show != nil {
		d.meaning("show", "%d", w.Show)
	}
	d.inPlace("window.every", "%d", w.Trigger.Every)
	d.inPlace("window.count", "%d", w.Trigger.Count)
}

// canon returns the canonical form of an expression, "" of none.
func canon(p *expr.Program) string {
	if p == nil {
		return ""
	}
	return expr.Tree(p).Canon()
}

// Meaning returns the hash of what the plan means: equal for two plans exactly if no log gives them different results.
// Outputs, emission and retention are not part of it. It may differ between builds, so compare it only with that of another loaded plan.
// The catalog keeps the one that a generation began with as a part of its identity.
func (p *Plan) Meaning() [32]byte {
	h := sha256.New()
	fmt.Fprintln(h, "watershed job 1")
	for _, it := range p.describe() {
		if !it.inPlace {
			fmt.Fprintln(h, strconv.Quote(it.name), strconv.Quote(it.value))
		}
	}
	return [32]byte(h.Sum(nil))
}

// KeepsCells reports whether a change of meaning, as Diff names it, changes only what is made of the last stage's cells.
func KeepsCells(change string) bool {
	return strings.HasPrefix(change, "derive.") || slices.Contains([]string{"the order of derive", "having", "show"}, change)
}

// SameCells reports whether two plans make the same cells of a log, if they have the same Stored: their stages over topics differ at
// most in what they make of those.
func (p *Plan) SameCells(other *Plan) bool {
	describe := func(p *Plan) (d description) {
		d.meaning("nulls", "%t", p.SQLNulls)
		p.Start.describe(&d)
		p.describeExpiry(&d)
		if len(p.Stages) == 1 {
			p.describeOrder(&d)
		}
		for _, s := range p.TopicStages() {
			d.meaning("wiring", "%q %t %d", s.Prefix, s.Timed, s.placed)
			s.Body.describe(&d, s)
			d.meaning("parameters", "%v", s.Schema().Params) // a later stage may give a ranking more room
			s.Start.describe(&d)
			d.meaning("processing time", "%t", lists.Map(s.Inputs, func(in Input) bool { return in.ProcessingTime })) // later stages set its default
			d.meaning("commit time", "%t", lists.Map(s.Inputs, func(in Input) bool { return in.ByCommit }))
			d.meaning("repeats", "%t", lists.Map(s.Inputs, func(in Input) bool { return in.FiltersRepeats }))
			if s.ClosedBy != nil {
				d.slots(nil, &Windows{Window: *s.ClosedBy})
			}
		}
		return slices.DeleteFunc(d, func(it item) bool { return it.inPlace || KeepsCells(it.name) })
	}
	return slices.Equal(describe(p), describe(other)) && p.SamePeakFilters(other)
}

// Diff names what differs between two plans, in the order of the file: what changes the meaning and needs a new
// generation, and what can change in place.
func (p *Plan) Diff(other *Plan) (meaning, emission []string) {
	return p.describe().diff(other.describe())
}

func (d description) diff(other description) (meaning, emission []string) {
	tell := func(it item) {
		list := &meaning
		if it.inPlace {
			list = &emission
		}
		if !slices.Contains(*list, it.name) {
			*list = append(*list, it.name)
		}
	}
	differ := func(a, b []item) {
		values := make(map[string]string, len(b))
		for _, it := range b {
			values[it.name] = it.value
		}
		for _, it := range a {
			if v, ok := values[it.name]; !ok || v != it.value {
				tell(it)
			}
		}
	}
	differ(d, other)
	differ(other, d)
	return meaning, emission
}
