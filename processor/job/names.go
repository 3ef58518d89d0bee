package job

import (
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// This file has the rules for the names of a row's members.

// taken says what already has a name.
type taken struct {
	what string
	line int
}

// claim takes a name for a member of rows. It reports a malformed name, and one that is taken.
func (p *parser) claim(n *yaml.Node, what, name string) bool {
	if what != "key" && (name == "" || len(name) > expr.MaxFieldName || strings.ContainsRune(name, 0)) {
		p.Fail(n, "a name of 1 to 1024 bytes, without NUL", "the %s is named %q", what, strict.Shorten(name))
		return false
	}
	if t, ok := p.names[name]; ok {
		p.Fail(n, "a unique name for each key column, aggregate and derived value",
			"duplicate name %q of the %s, taken by the %s at line %d", name, what, t.what, t.line)
		return false
	}
	if why := p.reserved(what, name); why != "" {
		p.Fail(n, "another name", "the %s is named %q, %s", what, name, why)
		return false
	}
	p.names[name] = taken{what, p.sourceMap.Line(n.Line, n.Column)}
	return true
}

// stageFields are what a stage can name beside the members of the one before.
var stageFields = []string{plan.Rank, plan.Order}

// reserved says why a name of the stage's rows is not free, or returns "". what is as for claim.
func (p *parser) reserved(what, name string) string {
	isValue := what != "key"
	read := !p.stage.last || p.stage.joins // by another stage
	switch {
	case p.job.Plan.Pipe != nil:
	case isValue && plan.IsBound(name) && (!p.job.Plan.SQLNulls || p.job.Plan.Fold != nil): // else it hides the bound
		return "as a member of every row is"
	case isValue && slices.Contains(rowMembers, name) && p.job.Plan.Fold != nil:
		return "as a member of every row is"
	case read && plan.IsBound(name), !p.stage.last && name == plan.Rank:
		return "which is reserved for a field that the next stage receives"
	case isValue && p.stage.last: // see renameValues
	case name == plan.RowMember && p.stage.selects:
		return "which is reserved for the last key column of every selected row"
	case read && name == plan.Rank:
		return "which is reserved for a field that the next stage receives"
	}
	return ""
}

// renameValues gives the prefix the_ to the values of the last stage whose names its rows need for something else. The file, readers and
// flat sinks still know them by their own names. m has the members of the file.
func (p *parser) renameValues(m map[string]strict.Pair) sinks.Written {
	j := p.job
	if j.Plan.Fold != nil {
		return nil
	}
	needed := p.neededNames(m)
	written := sinks.Written{}
	rename := func(name *string) {
		if plan.IsBound(*name) || !slices.Contains(needed, *name) {
			return
		}
		stem := "the_" + strings.TrimPrefix(*name, "$")
		member := stem
		for n := 2; p.names[member] != (taken{}); n++ {
			member = stem + "_" + strconv.Itoa(n)
		}
		p.names[member], written[member] = p.names[*name], *name
		*name = member
	}
	for i := range j.windows.Aggregates {
		rename(&j.windows.Aggregates[i].Name)
	}
	for i := range j.windows.Derived {
		rename(&j.windows.Derived[i].Name)
	}
	if j.selects != nil {
		for i := range j.selects.Gives {
			rename(&j.selects.Gives[i].Name)
		}
	}
	if len(written) == 0 {
		return nil
	}
	return written
}

// neededNames returns the names that the job's rows, or its sinks, have beside its values.
func (p *parser) neededNames(m map[string]strict.Pair) []string {
	names := slices.Clone(rowMembers)
	plainKeys := m["row_keys"].Given() && m["row_keys"].Value.Value == "plain"
	if p.stage.selects || (m["hide"].Given() && !plainKeys) {
		names = append(names, plan.RowMember)
	}
	if p.stage.joins {
		names = append(names, stageFields...)
	}
	if p.stage.joins || p.job.Plan.Revises() {
		names = append(names, stagedMembers...)
	}
	if list := memberOf(m["emit"].Value, "sinks"); list != nil && slices.ContainsFunc(list.Content, hasRankColumns) {
		names = append(names, sinks.RankMembers...)
	}
	return names
}

// hasRankColumns reports whether a sink keeps the sinks.RankMembers beside a row's values.
func hasRankColumns(sink *yaml.Node) bool {
	if files := memberOf(sink, "files"); files != nil {
		form := memberOf(files, "form")
		return form == nil || form.Value == sinks.RowsForm
	}
	return memberOf(sink, sinks.KafkaKind) == nil && memberOf(sink, "mysql") == nil
}
