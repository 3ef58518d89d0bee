package plan

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/record"
)

// Provenance tells from a row's name which event the row is made of. It has the topic of each route; see record.AppendRoute.
type Provenance map[string]string

// Provenance returns nil unless each of the job's rows is made of one event, and has that event's offset in its name.
func (p *Plan) Provenance() Provenance { return p.Last().provenance() }

// maxRoutes bounds a Provenance, since each union of a stage with itself doubles the routes.
const maxRoutes = 1 << 10

func (s *Stage) provenance() Provenance {
	join := s.Join()
	if s.Selection() == nil || s.Identity != nil || s.Window.Kind == keyspace.Global || HasUnique(s.Inputs) || (join != nil && join.Kind != Lookup) {
		return nil
	}
	all := Provenance{}
	for i := range s.Inputs {
		if join != nil && join.Table == i {
			continue
		}
		routes := s.provenanceOf(i)
		if routes == nil || len(all)+len(routes) > maxRoutes {
			return nil
		}
		maps.Copy(all, routes)
	}
	return all
}

// provenanceOf returns that of the stage's rows which come by one input.
func (s *Stage) provenanceOf(input int) Provenance {
	in, step := &s.Inputs[input], string(record.AppendInput(nil, input))
	if in.Table {
		return nil
	}
	if !in.Staged {
		return Provenance{step: in.Topic}
	}
	edge, _ := lists.Find(s.Edges, func(e Edge) bool { return e.Input == input })
	from := s.Plan.StageAt(edge.From)
	earlier := from.provenance()
	if len(s.Inputs) == 1 && (from.PassesNamesTo(in) || s.GroupsRows()) {
		return earlier
	}
	if earlier == nil || !s.BySource {
		return nil
	}
	united := Provenance{}
	for route, topic := range earlier {
		united[route+step] = topic
	}
	return united
}

// PassesNamesTo reports whether the stage's rows have names that tell them apart under the next stage's key. Rows with different keys can
// have one name, so the next key must have every member.
func (s *Stage) PassesNamesTo(to *Input) bool {
	members := s.Key[:len(s.Inputs[0].Key)] // all but a name
	return len(members) < len(s.Key) && !slices.ContainsFunc(members, func(member string) bool {
		return !slices.ContainsFunc(to.Key, func(p *expr.Program) bool {
			f, bare := p.Bare()
			return bare && to.Fields[f].Name == member && !to.Fields[f].Item
		})
	})
}

// TakesNames reports whether the stage's rows have the names of those that it reads from another. Those that are named after their
// events need no key to tell them apart.
func (s *Stage) TakesNames(from *Stage, input int) bool {
	return from.PassesNamesTo(&s.Inputs[input]) || (s.GroupsRows() && from.provenance() != nil)
}

// Of returns the partition and the offset of a row's event, given the row's key. The source has no input, and shares the key's bytes.
func (p Provenance) Of(key []byte) (source crdt.Source, offset int64, ok bool) {
	_, name := record.Cut(key)
	if source, offset, ok = record.Place(name); ok {
		var route [8]byte
		source.Topic, ok = p[string(record.AppendRoute(route[:0], name))]
	}
	return source, offset, ok
}

// Has reports whether the events of a topic give rows.
func (p Provenance) Has(topic string) bool {
	for _, t := range p {
		if t == topic {
			return true
		}
	}
	return false
}

// SwitchesByOffset reports whether two generations of a job can divide its records by their offsets.
func SwitchesByOffset(a, b *Plan) bool {
	return (a.Last().Stateless || b.Last().Stateless) && a.Provenance() != nil && b.Provenance() != nil
}
