package sqljob

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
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
		return setOptions(root.node, options, sourcemap.ViewSays)
	}
	for _, o := range options {
		var to []*stage
		switch path := strings.Join(o.Path, "."); {
		case o.Path[0] == "join":
			intervals := slices.ContainsFunc(stages, func(s *stage) bool { return s.join != nil && s.join.interval })
			to = lists.Filter(stages, func(s *stage) bool { return s.join != nil && s.join.interval == intervals })
		case o.Path[0] == "over":
			to = lists.Filter(stages, func(s *stage) bool { return s.over != nil && s.over.forgets() })
		case path == "window.zone":
			to = lists.Filter(stages, func(s *stage) bool { return s.windows.ofDays() })
		case o.Path[0] == "window" && root.node.part("window") == nil && root.windows == nil:
			root.node.add(globalWindow(o))
		}
		if to == nil {
			to = []*stage{root}
		}
		for _, s := range to {
			if err := setOptions(s.node, []sql.Option{o}, sourcemap.ViewSays); err != nil {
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
		case n == nil && path == "regions":
			parent.add(commaList(o, name))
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

// commaList returns the list whose items an option's text has between commas.
func commaList(o sql.Option, name string) *node {
	n := list(o, name)
	for item := range strings.SplitSeq(o.Value.Text, ",") {
		n.add(text(o.Value, "", strings.TrimSpace(item)))
	}
	return n
}

// readsRows reports whether a source's envelope, which may be nil, is that of another job's rows.
func readsRows(envelope *node) bool {
	return envelope != nil && (envelope.value == "rows" || envelope.value == "regional-rows")
}
