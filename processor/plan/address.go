package plan

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
)

// Address is what tells a row from the others of its window, in terms that a reader knows. It never has the RowMember.
type Address struct {
	// Columns are all other members of the key, and then the values that are needed too.
	Columns []string
	// Ranked says that the number of the row's item in an exploded list follows, since no column has it.
	Ranked bool
}

// Address returns that of the last stage's rows. The rows of records have none, nor those of a union, or those that lack a part of one.
// Sinks name rows by it, so it never changes for a plan.
func (p *Plan) Address() (a Address, ok bool) {
	var all []addressed
	for _, s := range p.Stages {
		all = append(all, s.address(all))
	}
	last := all[len(all)-1]
	return last.Address, last.ok && !p.Last().Opaque
}

// addressed is the Address of a stage's rows, if they have one.
type addressed struct {
	Address
	ok     bool
	joined bool // since the last aggregates
}

// address returns that of the stage's rows, given those of the earlier stages.
func (s *Stage) address(earlier []addressed) (a addressed) {
	switch body := s.Body.(type) {
	case *Windows:
		a.Columns = s.Key
		a.ok = body.Window.Kind != keyspace.Session || s.IsLast()
	case *Select:
		members := s.Key[:len(s.Key)-1]
		switch {
		case body.Join != nil || !s.IsFed():
			a.Columns = members
			a.ok = s.hasOneRowForEachKey(body, earlier)
			a.joined = body.Join != nil
		case len(s.Edges) == 1 && earlier[s.Edges[0].From].ok:
			a = earlier[s.Edges[0].From]
			a.Address, a.ok = body.passOn(a.Address, members, &s.Inputs[0])
		}
		// A pair's RowMember changes with its partner. Without a key the row then moves to another shard, whose revisions differ.
		if a.joined && len(members) == 0 {
			a.ok = false
		}
	}
	return a
}

// hasOneRowForEachKey reports whether a stage reads only tables by their primary keys, and stages by their addresses and windows.
func (s *Stage) hasOneRowForEachKey(b *Select, earlier []addressed) bool {
	if b.Join != nil && b.Join.Type == Full {
		return false
	}
	for _, e := range s.Edges {
		in, from := &s.Inputs[e.Input], earlier[e.From]
		if !s.Inherits || !from.ok || from.Ranked || in.Explode != "" || !lists.All(from.Columns, in.keyHas) {
			return false
		}
	}
	return lists.All(s.Inputs, func(in Input) bool { return in.Staged || (in.Table && in.Envelope != JobRows) })
}

// keyHas reports whether a field is a member of the input's key.
func (in *Input) keyHas(field string) bool {
	return slices.ContainsFunc(in.Key, func(p *expr.Program) bool {
		f, bare := p.Bare()
		return bare && in.Fields[f].Name == field
	})
}

// passOn returns the address of a later select's rows, given that of the rows which it reads.
func (b *Select) passOn(before Address, members []string, in *Input) (a Address, ok bool) {
	a.Columns = slices.Clone(members)
	add := func(field string) bool {
		copies := func(p *expr.Program) bool {
			f, bare := p.Bare()
			return bare && in.Fields[f].Name == field && field != in.Explode
		}
		if slices.ContainsFunc(in.Key, copies) {
			return true
		}
		i := slices.IndexFunc(b.Kept[0], copies)
		if i >= 0 {
			a.Columns = append(a.Columns, b.Gives[i].Name)
		}
		return i >= 0
	}
	for _, column := range before.Columns {
		if !add(column) {
			return Address{}, false
		}
	}
	a.Ranked = in.Explode != "" && !add(Rank)
	return a, !before.Ranked
}
