package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// outwardMembers are the members of a file that make its plan.Outward.
var outwardMembers = []string{"hide", "row_keys", "json_columns"}

// outward reads how the job's rows look to sinks and readers. It follows the last stage, which may be a hidden one.
func (p *parser) outward(m map[string]strict.Pair) {
	j := p.job
	j.Plan.Outward.PlainKeys = p.choice(m["row_keys"], "row_keys", "opaque", "plain") == "plain"
	j.Plan.Outward.JSONColumns = p.choice(m["json_columns"], "json_columns", sinks.JSONAsDocument, sinks.JSONAsText)
	switch {
	case len(p.Errs) > 0:
	case j.Plan.Fold != nil:
		p.without(m, "a fold", "only the values that its function gives", "hide", typesMember)
	default:
		p.hide(m["hide"])
	}
}

// noteDocuments tells the sinks that are not flat which values are JSON. Flat ones have the types of their columns. It follows the sinks.
func (j *draft) noteDocuments() {
	isFlat := func(s sinks.Sink) bool { return sinks.TraitsOf(s).Flat != nil }
	if j.Plan.Types.Partial || lists.All(j.Plan.Emit.Sinks, isFlat) {
		return
	}
	for _, c := range j.ValueColumns() {
		if t := j.Plan.Types.Rows[j.Plan.Outward.Written.NameOf(c.Name)]; t.Declared().HasJSON() {
			j.Plan.Outward.Documents = append(j.Plan.Outward.Documents, sinks.DocumentsIn(c.Name, t))
		}
	}
}

// hide reads the members of the key that sinks and readers don't get.
func (p *parser) hide(m strict.Pair) {
	if !m.Given() {
		return
	}
	j := p.job
	members := j.Key[:len(j.Inputs[0].Key)]
	expected := "a list of key columns: " + strings.Join(members, ", ")
	for _, item := range p.Items(m.Value, "hide", expected) {
		switch name, ok := p.Text(item, "a part of hide", expected); {
		case !ok:
		case !slices.Contains(members, name):
			p.Fail(item, expected, "hide: unknown key column %q%s", strict.Shorten(name), strict.DidYouMean(name, members))
		case slices.Contains(j.Plan.Outward.Hidden, name):
			p.Fail(item, "each name once", "duplicate %q in hide", name)
		default:
			j.Plan.Outward.Hidden = append(j.Plan.Outward.Hidden, name)
		}
	}
	shown := slices.Concat(j.shownMembers(), j.valueNames())
	if j.hidesMembers() && slices.Contains(shown, plan.RowMember) {
		p.Fail(m.Key, "another name for it", "a column is named %q, which is reserved for the id of rows whose key is hidden", plan.RowMember)
	}
}

func (j *draft) hidesMembers() bool {
	return len(j.Plan.Outward.Hidden) > 0 && !j.Plan.Outward.PlainKeys
}

// shownMembers returns the members of the key that the file does not hide, without the name of a selected row.
func (j *draft) shownMembers() []string {
	return lists.Filter(j.Key[:len(j.Inputs[0].Key)], func(name string) bool { return !slices.Contains(j.Plan.Outward.Hidden, name) })
}

// publicKey returns the names in the key of plan.Stage.Public.
func (j *draft) publicKey() []string {
	if !j.hidesMembers() {
		return j.Key
	}
	return append(j.shownMembers(), plan.RowMember)
}

// publicKeyColumns describes those.
func (j *draft) publicKeyColumns() []plan.RowColumn {
	columns := j.KeyColumns()
	if !j.hidesMembers() {
		return columns
	}
	shown := j.shownMembers()
	columns = lists.Filter(columns, func(c plan.RowColumn) bool { return slices.Contains(shown, c.Name) })
	return append(columns, plan.RowColumn{Name: plan.RowMember, Type: plan.RowText})
}

func sinkColumnsOf(columns []plan.RowColumn) []sinks.Column {
	return lists.Map(columns, func(c plan.RowColumn) sinks.Column {
		return sinks.Column{Name: c.Name, Type: c.Type.String(), Scale: c.Scale}
	})
}

// plainKeyWarnings tells of the columns that row_keys keeps from being hidden.
func (j *draft) plainKeyWarnings() []string {
	if !j.Plan.Outward.PlainKeys || len(j.Plan.Outward.Hidden) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("sinks and readers get %s, which the job does not select, because it has plain row_keys, as do all jobs of earlier releases: "+
		"set row_keys to opaque, name new targets for sinks that are not flat, and apply the file with --replace", strings.Join(j.Plan.Outward.Hidden, ", "))}
}
