package sqljob

import (
	"strings"

	"github.com/watershed-db/watershed/internal/sql"
)

// These have the fields of a job file that are no options, each with how SQL says it.
var (
	sourceSays = map[string]string{
		"columns": "columns in the parentheses after the source's name", "not_null": "NOT NULL after a column's type",
		"time.field": watermarkExample, "where": "WHERE in the view", "key": "GROUP BY in the view", "aggregates": "aggregates in the view's SELECT",
	}
	viewSays = map[string]string{
		"name": "the view's name", "sources": "CREATE SOURCE", "schemas": "schema = 'FILE' among the source's options",
		"derive": "expressions in the SELECT", "show": "the list of the SELECT", "having": "HAVING", "emit.sinks": "CREATE SINK",
		"nulls": "none: null is always as in SQL", "fold": "a job file in YAML",
		"window.tumbling": "TUMBLE after FROM", "window.hopping": "HOP after FROM", "window.cumulative": "CUMULATE after FROM",
		"window.session": "SESSION after FROM", "window.global": "GROUP BY without a window",
	}
)

// listOptions are the fields that hold a list. Such an option is written once for each item.
var listOptions = map[string]bool{"csv.nulls": true}

// maxOptions bounds the options of a statement, and the names in one.
const maxOptions = 1000

// setOptions adds options to a mapping, each at its path.
func setOptions(to *node, options []sql.Option, says map[string]string) error {
	for i, o := range options {
		if i == maxOptions || len(o.Path) > maxOptions {
			return sql.Errorf(o, sql.TooComplex, "", "more than %d options, or names in one", maxOptions)
		}
		if err := setOption(to, o, says); err != nil {
			return err
		}
	}
	return nil
}

func setOption(parent *node, o sql.Option, says map[string]string) error {
	for i, name := range o.Path {
		path, last := strings.Join(o.Path[:i+1], "."), i == len(o.Path)-1
		if says[path] != "" {
			return sql.Errorf(o, sql.Unsupported, says[path], "%s is no option", path)
		}
		n := parent.part(name)
		switch {
		case n == nil && !last:
			n = mapping(o, name)
			parent.add(n)
		case n == nil && listOptions[path]:
			parent.add(list(o, name, optionValue(o, "")))
		case n == nil:
			parent.add(optionValue(o, name))
		case last && n.kind == listKind:
			n.add(optionValue(o, ""))
		case last && n.kind == mappingKind && len(n.parts) > 0:
			return sql.Errorf(o, sql.WrongValue, "one of its fields: "+path+".NAME = ...", "%s has several fields, and no value of its own", path)
		case last || n.kind != mappingKind:
			return sql.Errorf(o, sql.WrongValue, "one setting", "%s is set already, in line %d", path, n.Line)
		}
		parent = n
	}
	return nil
}

func optionValue(o sql.Option, name string) *node {
	n := text(o.Value, name, o.Value.Text)
	n.nameAt = o.Pos
	if o.Value.Kind != sql.String {
		n.kind = bareKind
	}
	return n
}
