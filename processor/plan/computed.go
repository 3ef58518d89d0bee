package plan

import (
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/record"
)

// Computed describes a last select that is not stored. Its rows are made from the first stage whenever they are read, on the shard that has
// their input. That works where the rows that may have vanished can be named without an earlier view.
type Computed struct {
	// Places bounds the items of the ranking that it explodes. It is 0 after a join.
	Places int
	// Vanishes says that more records can take a row away.
	Vanishes bool
}

// Source returns the stage whose slots give the rows of this one. For a virtual stage that is the one that drives it.
func (s *Stage) Source() *Stage {
	switch {
	case s.Computed != nil:
		return s.Plan.First()
	case s.Virtual != nil:
		return s.Virtual.Driver
	}
	return s
}

// NamesHoldKeys reports whether the stage's rows have the key of their input only in their names; see record.AppendOfKey.
func (s *Stage) NamesHoldKeys() bool {
	return s.Computed != nil && s.Computed.Places > 0 && len(s.Key) == 1
}

// HomeOf returns what chooses the shard of a row, given its key. That does not depend on whether the row's generation stores it,
// so a row in a sink has one shard for life.
func (k Keys) HomeOf(rowKey []byte) []byte {
	if members, name := record.Cut(rowKey); k.Named && !k.Grouped && len(members) == 0 {
		if key, ok := record.KeyIn(name); ok {
			return key
		}
	}
	return k.ShardKeyOfUser(rowKey)
}

// maxKeyInName bounds the members of a key that a row's name holds.
const maxKeyInName = 4

// computable returns how the stage's rows can be made without storing them, or nil.
func (s *Stage) computable() *Computed {
	p := s.Plan
	if s.Number != 1 || len(p.Stages) != 2 || s.Selection() == nil || len(s.Inputs) != 1 || !s.Inherits {
		return nil
	}
	first := p.First()
	if s.Over() != nil || first.Over() != nil || p.TTL > 0 || p.Consistent || s.Identity != nil || s.GroupsRows() {
		return nil
	}
	if first.Join() != nil {
		return first.computablePairs()
	}
	return s.computablePlaces(first)
}

// computablePairs is computable for the hidden stage after this join. The points tell the earlier pairs of topics, and a lookup's rows have
// the names of its records.
func (s *Stage) computablePairs() *Computed {
	join := s.Join()
	looksUp := join.Kind == Lookup
	if s.Name != "" || !s.OnlyGrows(0) || !(looksUp || s.OnlyGrows(1)) {
		return nil
	}
	if looksUp {
		return &Computed{Vanishes: join.Type != Left}
	}
	return &Computed{Vanishes: join.Type != Inner && join.Type != Semi}
}

// computablePlaces is computable for a select that explodes a global ranking. A key and a place name each of its rows.
func (s *Stage) computablePlaces(first *Stage) *Computed {
	in := &s.Inputs[0]
	ranking, ok := lists.Find(first.aggregates(), func(a Aggregate) bool { return a.Name == in.Explode })
	if !ok || ranking.Op.Spec().Parameter != aggregate.LengthTies || ranking.Param.Ties() || first.Window.Kind != keyspace.Global {
		return nil
	}
	if len(first.Key) == 0 || !(keyedBy(in, first.Key) || (len(in.Key) == 0 && first.hasShortKey())) {
		return nil
	}
	return &Computed{Places: ranking.Param.Length(), Vanishes: first.Body.(*Windows).Having != nil || in.Where != nil}
}

// keyedBy reports whether an input's key is just some fields.
func keyedBy(in *Input, names []string) bool {
	return slices.EqualFunc(in.Key, names, func(p *expr.Program, name string) bool {
		f, bare := p.Bare()
		return bare && !in.Fields[f].Item && in.Fields[f].Name == name
	})
}

// hasShortKey reports whether the types of the stage's key make it fit in a name.
func (s *Stage) hasShortKey() bool {
	short := func(c RowColumn) bool { return c.Type == RowInt || c.Type == RowBool || c.Type == RowTime }
	return len(s.Key) <= maxKeyInName && lists.All(s.KeyColumns(), short)
}
