package sqljob

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

const viewAndSink = "CREATE MATERIALIZED VIEW name AS SELECT ..., and CREATE SINK FROM name"

// These have the fields of a job file that are no options, each with how SQL says it.
var (
	sourceSays = map[string]string{
		"columns": "columns in the parentheses after the source's name", "not_null": "NOT NULL after a column's type",
		"time.field": watermarkExample, "where": "WHERE in the view", "key": "GROUP BY in the view", "aggregates": "aggregates in the view's SELECT",
		"table": "PRIMARY KEY", "as": "a name after the source in FROM", "stage": "CREATE VIEW", "select": "the list of the SELECT",
	}
	viewSays = map[string]string{
		"name": "the view's name", "sources": "CREATE SOURCE", "schemas": "schema = 'FILE' among the source's options",
		"derive": "expressions in the SELECT", "show": "the list of the SELECT", "having": "HAVING", "emit.sinks": "CREATE SINK",
		"nulls": "none: null is always as in SQL", "fold": "a job file in YAML",
		"window.tumbling": "TUMBLE after FROM", "window.hopping": "HOP after FROM", "window.cumulative": "CUMULATE after FROM",
		"window.session": "SESSION after FROM", "window.global": "GROUP BY without a window",
		"stages": "CREATE VIEW, or WITH before SELECT", "select": "the list of the SELECT", "join.type": "LEFT JOIN or FULL JOIN",
		"join.on": "ON", "join.between": "BETWEEN in the join's ON", "join.lookup": "FOR SYSTEM_TIME AS OF",
	}
	pipeSays = map[string]string{
		"name": "the sink's name", "from": "CREATE SOURCE", "select": "the list of the SELECT", "keep": "the list of the SELECT",
		"nulls": "none: null is always as in SQL", "process": "a pipe's file in YAML", "copy": "a pipe's file in YAML",
		"to": "kafka.topic = 'NAME'", "postgres": viewAndSink, "files": viewAndSink, "webhook": viewAndSink, "valkey": viewAndSink, "pulsar": viewAndSink,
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

// setViewOptions adds a view's options to its job. Those of windows and of the join go to the stages that have them.
func setViewOptions(stages []*stage, options []sql.Option) error {
	root := stages[len(stages)-1]
	if len(stages) == 1 && root.node.part("window") != nil || len(options) > maxOptions {
		return setOptions(root.node, options, viewSays)
	}
	for _, o := range options {
		var to []*stage
		switch path := strings.Join(o.Path, "."); {
		case o.Path[0] == "join":
			intervals := slices.ContainsFunc(stages, func(s *stage) bool { return s.join != nil && s.join.interval })
			to = lists.Filter(stages, func(s *stage) bool { return s.join != nil && s.join.interval == intervals })
		case path == "window.zone":
			to = lists.Filter(stages, func(s *stage) bool { return s.windows.ofDays() })
		case o.Path[0] == "window" && root.node.part("window") == nil && root.windows == nil:
			root.node.add(globalWindow(o))
		}
		if to == nil {
			to = []*stage{root}
		}
		for _, s := range to {
			if err := setOptions(s.node, []sql.Option{o}, viewSays); err != nil {
				return err
			}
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
