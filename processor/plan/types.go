package plan

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/keyspace"
)

// Types is what a job's columns are to SQL. A RowType only says how values are held: a date is a time there, and JSON a text.
type Types struct {
	// View is the name of the job's view, or "" if that is the job's with underscores for dashes.
	View string
	// Columns has the job's own columns, in their order. It is nil if the file does not list them.
	Columns []string
	// Rows has the types of the job's columns by name, as far as they are known.
	Rows map[string]sqltype.Type
	// Stages has those of the entries of `stages`, by the entry's name.
	Stages map[string]map[string]sqltype.Type
	// Partial says that the file is of a release which has noted only dates and JSON.
	Partial bool
	// TextKeys says that its sinks have begun to write the JSON in keys as texts. They go on, or a table would have each row under two keys.
	TextKeys bool
}

// Holds reports whether a column of rows may have the values of a type.
func (t RowType) Holds(typ sqltype.Type) bool {
	switch base := typ.Base(); {
	case t == RowAny, base == sqltype.Any:
		return true
	case base.IsNumber():
		return t.numeric() || t == RowDecimal
	case base == sqltype.Text, base == sqltype.Timestamptz:
		return t == RowText || t == RowTime
	case base == sqltype.List:
		return t == RowList
	}
	return t == RowBool
}

// ColumnTypes returns the types of the job's columns by name, as far as they are known.
func (p *Plan) ColumnTypes() map[string]sqltype.Type {
	if !p.Stored.UntypedNumbers {
		return p.Types.Rows
	}
	// Such a generation began before SQL had dates, so its times need not be midnights. That holds also when it is applied again.
	types := map[string]sqltype.Type{}
	for name, t := range p.Types.Rows {
		if t.IsJSON() {
			types[name] = t
		}
	}
	return types
}

// TimePlaces returns 3 or 6 for a value that is a time to SQL, and that the stage has as milliseconds or microseconds. It is 0 for others.
func (s *Stage) TimePlaces(value string) int {
	if s.Stored != nil && !s.Stored.Holder.Keys().Grouped {
		s = s.Stored.Holder
	}
	switch t := s.Plan.Types.Stages[s.Name][value]; {
	case !t.IsTime():
		return 0
	case t.Micros:
		return 6
	}
	return 3
}

// OwnColumns returns the names of the columns that the job's author has selected, in their order. Unless the file lists them, they are
// those of a flat sink.
func (p *Plan) OwnColumns() (names []string) {
	if p.Types.Columns != nil {
		return p.Types.Columns
	}
	last := p.Last()
	if last.Selection() == nil && last.Window.Kind != keyspace.Global && !last.HidesBounds() {
		names = []string{WindowStart, WindowEnd}
	}
	names = append(names, lists.Filter(last.members(), func(name string) bool { return !slices.Contains(p.Outward.Hidden, name) })...)
	return append(names, lists.Map(last.ValueColumns(), last.NameOf)...)
}

// JSONMembers returns the members of the job's rows that hold JSON, given the types of its columns. With texts, all texts may be JSON;
// see sinks.PostgresSink.ParsesTexts.
func (p *Plan) JSONMembers(types map[string]sqltype.Type, texts bool) (members []sinks.FlatColumn) {
	last := p.Last()
	columns := last.ValueColumns()
	if !p.Types.TextKeys {
		columns = slices.Concat(last.KeyColumns(), columns)
	}
	for _, c := range columns {
		member := sinks.DocumentsIn(c.Name, types[last.NameOf(c)])
		if texts && c.Type == RowText && !member.JSON {
			member.Kind, member.JSON = sqltype.Text, true
		}
		if member.HasJSON() {
			members = append(members, member)
		}
	}
	return members
}
