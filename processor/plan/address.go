package plan

import (
	"slices"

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

// Address returns that of the last stage's rows. The rows of records have none, nor those of a select that drops a part of one.
// Sinks name rows by it, so it never changes for a plan.
func (p *Plan) Address() (a Address, ok bool) {
	joined := false // since the last aggregates
	for i := range p.Stages {
		s := p.Stages[i]
		switch body := s.Body.(type) {
		case *Windows:
			a = Address{Columns: s.Key}
			ok = body.Window.Kind != keyspace.Session || i == len(p.Stages)-1
			joined = false
		case *Select:
			members := s.Key[:len(s.Key)-1]
			if i == 0 {
				a = Address{Columns: members}
				ok = body.hasOneRowForEachKey(s.Inputs)
				joined = body.Join != nil
			} else if ok {
				a, ok = body.passOn(a, members, &s.Inputs[0])
			}
			// A pair's RowMember changes with its partner. Without a key the row then moves to another shard, whose revisions differ.
			if joined && len(members) == 0 {
				ok = false
			}
		default:
			ok = false
		}
	}
	return a, ok
}

// hasOneRowForEachKey reports whether a first stage reads only tables by their primary keys.
func (b *Select) hasOneRowForEachKey(inputs []Input) bool {
	if b.Join != nil && b.Join.Type == Full {
		return false
	}
	return !slices.ContainsFunc(inputs, func(in Input) bool { return !in.Table || in.Envelope == JobRows })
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
