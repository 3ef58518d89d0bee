package job

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// This file reads what a job is to SQL: the types of its columns, and the views that it reads. Neither changes its rows.

// The members of a file that say so.
const (
	typesMember     = "types"
	readsMember     = "reads"
	copyViewsMember = "copy_views"
	viewMember      = "view"
)

// columnTypes reads the types of the job's rows, and the views that it reads. It follows the last stage.
func (p *parser) columnTypes(m map[string]strict.Pair) {
	j := p.job
	j.Plan.Types = p.noted.Types
	if m[typesMember].Given() && len(p.Errs) == 0 {
		bounds := []plan.RowColumn{{Name: plan.WindowStart, Type: plan.RowTime}, {Name: plan.WindowEnd, Type: plan.RowTime}}
		values := lists.Map(j.ValueColumns(), func(c plan.RowColumn) plan.RowColumn {
			c.Name = j.Plan.Outward.Written.NameOf(c.Name)
			return c
		})
		j.Plan.Types.Columns, j.Plan.Types.Rows = p.types(m[typesMember], typesMember, slices.Concat(values, j.KeyColumns(), bounds))
	}
	if p.stageTypes != nil {
		j.Plan.Types.Stages = p.stageTypes
	}
	if view := m[viewMember]; view.Given() {
		var isText bool
		j.Plan.Types.View, isText = p.Text(view.Value, viewMember, "the name of the job's view in SQL")
		if isText && len(j.Plan.Types.View) > expr.MaxFieldName {
			p.Fail(view.Value, "at most 1024 bytes", "the view is named %q", strict.Shorten(j.Plan.Types.View))
		}
	}
	p.reads(m[readsMember])
	copies := m[copyViewsMember]
	j.Plan.CopiesViews = p.flag(copies, copyViewsMember) || p.noted.CopiesViews
	if copies.Given() && j.Plan.Reads == nil && len(p.Errs) == 0 {
		p.Fail(copies.Key, readsMember+" beside it", "%s is given, but the job reads no view", copyViewsMember)
	}
}

// packedTypes reads the types of an entry of `stages`, which has just been read. Its integers may stand for times.
func (p *parser) packedTypes(m strict.Pair) {
	if !m.Given() || len(p.Errs) > 0 {
		return
	}
	values := p.job.ValueColumns()
	_, types := p.types(m, p.stage.prefix+typesMember, lists.Map(values, func(c plan.RowColumn) plan.RowColumn { return plan.RowColumn{Name: c.Name} }))
	if p.stageTypes == nil {
		p.stageTypes = map[string]map[string]sqltype.Type{}
	}
	p.stageTypes[p.job.Name] = types
}

// types reads the types of some columns. Of two columns with one name, the first counts.
func (p *parser) types(m strict.Pair, what string, columns []plan.RowColumn) (names []string, types map[string]sqltype.Type) {
	types = map[string]sqltype.Type{}
	for _, member := range p.Pairs(m.Value, what, "a mapping such as {day: date, attrs: jsonb}") {
		name := member.Key.Value
		text, isText := p.Text(member.Value, what+"."+name, sqltype.Notations)
		t, isType := sqltype.Parse(text)
		switch c, known := lists.Find(columns, func(c plan.RowColumn) bool { return c.Name == name }); {
		case !isText:
		case !known:
			all := lists.Map(columns, func(c plan.RowColumn) string { return c.Name })
			p.Fail(member.Key, "one of "+strings.Join(all, ", "), "%s: unknown column %q%s", what, strict.Shorten(name), strict.DidYouMean(name, all))
		case !isType:
			p.Fail(member.Value, sqltype.Notations, "%s.%s is %q", what, name, strict.Shorten(text))
		case !c.Type.Holds(t):
			p.Fail(member.Value, "another type, or any", "%s.%s is %s, and the job gives it values of the type %s", what, name, strict.Shorten(text), c.Type)
		default:
			names, types[name] = append(names, name), t
		}
	}
	return names, types
}

// reads reads the names of the jobs whose definitions the file has.
func (p *parser) reads(m strict.Pair) {
	if !m.Given() {
		p.job.Plan.Reads = p.noted.Reads
		return
	}
	const expected = "a list of the names of jobs"
	for _, item := range p.Items(m.Value, readsMember, expected) {
		if name, ok := p.Text(item, "a part of "+readsMember, expected); ok {
			p.job.Plan.Reads = append(p.job.Plan.Reads, name)
		}
	}
}
