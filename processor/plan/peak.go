package plan

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
)

// PeakFilter says that an input of a join matches only where a field is the maximum or minimum of its window, because the other input is
// that aggregate over the same rows. The join does not store a row that an earlier one of its window has surpassed.
type PeakFilter struct {
	Input  int
	Field  int     // in the input's Fields
	Op     crdt.Op // OpMax or OpMin
	Window keyspace.Window

	// low and high bound the time of a partner minus that of a record. They are 0 in a window join.
	low, high int64
}

// PeakFilterOf returns the filter of one of the stage's inputs, or nil.
func (s *Stage) PeakFilterOf(input int) *PeakFilter {
	if s.peak == nil || s.peak.Input != input {
		return nil
	}
	return s.peak
}

// Confined reports whether a record can meet no other aggregate than that of its own window, which ends at end.
func (f *PeakFilter) Confined(time, end int64) bool {
	return time+f.low >= f.Window.Start(end) && time+f.high < f.Window.NextEnd(end)-1
}

// PeakFilterText returns a text that two inputs of topics share if their PeakFilters drop the same records. It is "" without a filter.
func (s *Stage) PeakFilterText(input int) string {
	f, in := s.PeakFilterOf(input), &s.Inputs[input]
	if f == nil || in.Staged {
		return ""
	}
	var window description
	window.slots(nil, &Windows{Window: f.Window})
	return fmt.Sprintf("%s %s %d %d %q %v", f.Op, FieldReading(in, in.Fields[f.Field]), f.low, f.high, canon(in.Where), window)
}

// SamePeakFilters reports whether the PeakFilters of two plans drop the same records of their topics.
func (p *Plan) SamePeakFilters(other *Plan) bool {
	texts := func(p *Plan) (all []string) {
		for _, s := range p.TopicStages() {
			for i := range s.Inputs {
				all = append(all, s.PeakFilterText(i))
			}
		}
		return all
	}
	return slices.Equal(texts(p), texts(other))
}

// FindPeakFilter returns the filter that one of a job's stages can have, or nil. What it finds decides which records a stored job counts.
func FindPeakFilter(stages []*Stage, s *Stage) *PeakFilter {
	join := s.Join()
	if join == nil || join.Over != nil || join.Kind == Lookup || s.TTL > 0 {
		return nil
	}
	for _, e := range s.Edges {
		own, totals := 1-e.Input, stages[e.From]
		dropsUnmatched := join.Type == Inner || (join.Type == Semi && own == 0)
		if !dropsUnmatched || !s.Inputs[e.Input].takesRowsAsTheyAre() || !s.meetsTotalsOf(own, totals, stages) {
			continue
		}
		for _, c := range s.comparisons(own) {
			op, ok := totals.extremeOf(s.Inputs[own].Fields[c.own], s.Inputs[e.Input].Fields[c.other].Name)
			if !ok || !slices.Contains(reaches[op], c.op) {
				continue
			}
			f := &PeakFilter{Input: own, Field: c.own, Op: op, Window: totals.Window, low: join.Low, high: join.High}
			if own == 1 {
				f.low, f.high = -join.High, -join.Low
			}
			return f
		}
	}
	return nil
}

// suitsCuts reports whether the filter of a stage leaves only true rows in a Consistent job. A cut at a time may have a record of a topic,
// and lack the earlier one that has surpassed it. An open window then lacks that row, which a later stage must not count on.
func (f *PeakFilter) suitsCuts(s *Stage) bool {
	combines := func(later *Stage) bool { return !later.projects() && slices.Contains(later.Upstream()[1:], s) }
	return s.Inputs[f.Input].Staged || !slices.ContainsFunc(s.Plan.Stages, combines)
}

// reaches has the comparisons of a value with an aggregate that hold only if the value is that aggregate.
var reaches = map[crdt.Op][]string{crdt.OpMax: {"==", ">="}, crdt.OpMin: {"==", "<="}}

func (in *Input) takesRowsAsTheyAre() bool { return in.Explode == "" && !in.ByStart && !in.ByEventTime }

// takesPlainEvents reports whether each record of a topic is one event, which counts at its own time.
func (in *Input) takesPlainEvents() bool {
	return !in.Table && in.Envelope == NoEnvelope && in.Process == nil && !in.deduplicates() && !in.ProcessingTime
}

// meetsTotalsOf reports whether another stage has one row for each window, in which all rows of an input of the join count.
func (s *Stage) meetsTotalsOf(input int, totals *Stage, stages []*Stage) bool {
	if len(totals.Inputs) != 1 || len(totals.Key) > 0 {
		return false
	}
	own, summed := &s.Inputs[input], &totals.Inputs[0]
	if own.Staged != summed.Staged || !own.takesRowsAsTheyAre() || !summed.takesRowsAsTheyAre() {
		return false
	}
	if own.Staged {
		from := stages[s.Edges[input].From]
		inWindows := from.Selection() == nil && from.Window.Kind != keyspace.Global && from.Window.Kind != keyspace.Session
		return inWindows && totals.Edges[0].From == from.Number && summed.Where == nil && totals.Inherits && s.Inherits
	}
	inWindows := totals.Window.Kind == keyspace.Tumbling && (s.Join().Kind == Interval || SameWindow(s.Window, totals.Window))
	return inWindows && readSameEvents(own, summed) && (summed.Where == nil || canon(summed.Where) == canon(own.Where))
}

func readSameEvents(a, b *Input) bool {
	var ofA, ofB description
	a.describeTopic(&ofA, "")
	b.describeTopic(&ofB, "")
	changes, _ := ofA.diff(ofB)
	alike := lists.All(changes, func(name string) bool { return name == "$fields" }) // those only say what each one reads
	return alike && a.takesPlainEvents() && b.takesPlainEvents() && !a.Startup.Transient()
}

// SameWindow reports whether two windows divide time alike.
func SameWindow(a, b keyspace.Window) bool {
	if a.Zone.String() != b.Zone.String() {
		return false
	}
	a.Zone = b.Zone
	return a == b
}

// extremeOf returns the aggregate of a column, if it is over a field. The stage must aggregate nothing else: a row for which another
// argument fails would be missing from this column too.
func (s *Stage) extremeOf(field Field, column string) (_ crdt.Op, ok bool) {
	body, ok := s.Body.(*Windows)
	if !ok {
		return 0, false
	}
	cannotFail := func(a Aggregate) bool {
		if a.Arg == nil {
			return true
		}
		slot, bare := fieldOf(a.Arg)
		in := &s.Inputs[0]
		return bare && a.Where == nil && a.By == nil && FieldReading(in, in.Fields[slot]) == FieldReading(in, field)
	}
	a, ok := lists.Find(body.Aggregates, func(a Aggregate) bool { return a.Name == column })
	return a.Op, ok && lists.All(body.Aggregates, cannotFail)
}

// fieldOf returns the field that an expression consists of.
func fieldOf(p *expr.Program) (slot int, ok bool) {
	tree := expr.Tree(p)
	return tree.Slot, tree.Op == expr.Field
}

// comparison is a condition of a join on one of the Fields of each input.
type comparison struct {
	op         string
	own, other int
}

var mirrored = map[string]string{"==": "==", ">=": "<=", "<=": ">="}

// comparisons returns those that hold for all pairs of the stage's join, as seen from one input.
func (s *Stage) comparisons(own int) (all []comparison) {
	add := func(op string, ofOwn, ofOther *expr.Program) {
		a, isField := fieldOf(ofOwn)
		if b, bothAre := fieldOf(ofOther); isField && bothAre {
			all = append(all, comparison{op, a, b})
		}
	}
	for i, member := range s.Inputs[own].Key {
		add("==", member, s.Inputs[1-own].Key[i])
	}
	body := s.Selection()
	if body.Join.On == nil {
		return all
	}
	kept := slices.Concat(body.Kept...)
	isOwn := func(n *expr.Node) bool { return (n.Slot < len(body.Kept[0])) == (own == 0) }
	for _, n := range Conjuncts(expr.Tree(body.Join.On)) {
		if n.Op != expr.Binary || n.Args[0].Op != expr.Field || n.Args[1].Op != expr.Field {
			continue
		}
		switch x, y := n.Args[0], n.Args[1]; {
		case isOwn(x) && !isOwn(y):
			add(n.Name, kept[x.Slot], kept[y.Slot])
		case isOwn(y) && !isOwn(x):
			add(mirrored[n.Name], kept[y.Slot], kept[x.Slot])
		}
	}
	return all
}

// Conjuncts returns the conditions that must all hold for one to hold.
func Conjuncts(n *expr.Node) []*expr.Node {
	if n.Op == expr.Binary && n.Name == "&&" {
		return append(Conjuncts(n.Args[0]), Conjuncts(n.Args[1])...)
	}
	return []*expr.Node{n}
}
