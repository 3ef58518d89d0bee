package plan

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
)

// A row's key is what its state is stored by, so it may have members that the job's author has not selected. And the name in its
// RowMember is made of the keys of earlier stages. Sinks and readers get neither: they know the last stage as Stage.Public has it, and
// package rowid gives them each row's key in that form.

// Outward says how a job's rows look to its sinks and readers.
type Outward struct {
	// Hidden names the members of the key that they don't get.
	Hidden []string
	// Written has the names under which readers and flat sinks get some of the values.
	Written sinks.Written
	// PlainKeys says that they get the key as it is stored all the same.
	PlainKeys bool
	// Documents has the values that are JSON, or have such parts, for the sinks that are not flat.
	Documents []sinks.FlatColumn
	// JSONColumns is what the file says of those: sinks.JSONAsText, sinks.JSONAsDocument, or "".
	JSONColumns string
}

// Public returns the stage as sinks and readers know it. It describes their rows, and must not be used to read or make any.
func (s *Stage) Public() *Stage {
	if !s.Opaque || s.publicKey {
		return s
	}
	public := *s
	public.Key, public.publicKey = lists.Map(s.publicColumns, func(c RowColumn) string { return c.Name }), true
	public.columns = slices.Concat(s.publicColumns, s.columns[len(s.Key):])
	public.labels = labelsOf(slices.Concat(s.publicColumns, s.ValueColumns()))
	return &public
}

// IsPublic reports whether Public has made the stage of an Opaque one.
func (s *Stage) IsPublic() bool { return s.publicKey }

// ShownMembers returns the positions of the members that the public key of an Opaque stage has before its RowMember. Callers must not
// change it.
func (s *Stage) ShownMembers() []int { return s.shown }

// HidesMembers reports whether the public key lacks members.
func (s *Stage) HidesMembers() bool { return s.Opaque && len(s.shown) < len(s.Inputs[0].Key) }

// NameOf returns the name that readers know one of the stage's values by.
func (s *Stage) NameOf(value RowColumn) string {
	if s.Plan == nil || s.Stored != nil || !s.Original().IsLast() {
		return value.Name
	}
	return s.Plan.Outward.Written.NameOf(value.Name)
}

// Documents returns the values that sinks which are not flat write as JSON.
func (s *Stage) Documents() []sinks.FlatColumn {
	if s.Plan == nil || s.Plan.Outward.JSONColumns == sinks.JSONAsText || !s.IsLast() {
		return nil
	}
	return s.Plan.Outward.Documents
}

// planOutward makes the last stage Opaque if its key tells more than its rows may.
func (p *Plan) planOutward() {
	last := p.Last()
	if p.Outward.PlainKeys || !last.Needs().Queries || len(last.Inputs) == 0 {
		return
	}
	last.Opaque = len(p.Outward.Hidden) > 0 || p.namesTellMore()
	if !last.Opaque {
		return
	}
	for i, name := range last.members() {
		if !slices.Contains(p.Outward.Hidden, name) {
			last.shown, last.publicColumns = append(last.shown, i), append(last.publicColumns, last.columns[i])
		}
	}
	last.publicColumns = append(last.publicColumns, RowColumn{Name: RowMember, Type: RowText})
}

// namesTellMore reports whether the names of the job's rows are made of values that those lack. The time and the position of a record
// don't count. It follows the names backwards, and knows for each stage on their way which of its columns reach the job's rows.
func (p *Plan) namesTellMore() bool {
	last := p.Last()
	reaching := map[int][]string{last.Number: lists.Map(last.columns, func(c RowColumn) string { return c.Name })}
	for _, s := range slices.Backward(p.Stages) {
		columns, names := reaching[s.Number]
		if !names {
			continue
		}
		if s.namesByOthers(columns) {
			return true
		}
		for _, e := range s.Edges {
			if !s.namesBy(e.Input) {
				continue
			}
			fields := s.fieldsBehind(e.Input, columns)
			if other, known := reaching[e.From]; known {
				fields = lists.Filter(fields, func(f string) bool { return slices.Contains(other, f) })
			}
			reaching[e.From] = fields
		}
	}
	return false
}

// namesBy reports whether the names of an input's records or rows go into those of the stage's rows.
func (s *Stage) namesBy(input int) bool {
	switch join := s.Join(); {
	case join == nil:
		return s.Selection() != nil
	case join.Kind == Lookup:
		return input != join.Table
	default:
		return input == 0 || !join.Type.Filters()
	}
}

// namesByOthers reports whether the stage itself makes names of other values than some of its columns.
func (s *Stage) namesByOthers(columns []string) bool {
	lacksKey := !lists.All(s.members(), func(name string) bool { return slices.Contains(columns, name) })
	if s.Selection() == nil {
		return lacksKey
	}
	if _, traced := s.Identifies(); (traced || s.TracesMatches()) && lacksKey {
		return true
	}
	for i := range s.Inputs {
		in := &s.Inputs[i]
		if s.namesBy(i) && (in.deduplicates() || in.Envelope == JobRows || (in.Table && lacksKey)) {
			return true
		}
	}
	return false
}

func (p *Plan) describeOutward(d *description) {
	if p.Last().Opaque {
		d.meaning("hide", "%q", slices.Sorted(slices.Values(p.Outward.Hidden)))
	}
	if written := p.Outward.Written; written != nil {
		d.inPlace("the names of columns", "%q", written)
	}
	if documents := p.Last().Documents(); documents != nil {
		d.inPlace("documents", "%v", documents)
	}
}
