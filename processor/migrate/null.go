package migrate

import (
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"
)

const nullField = `$["null"]`

// wordOrText matches a quoted text, and a name with the dot that may precede it.
var wordOrText = regexp.MustCompile(`"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|` + "`[^`]*`" + `|(?:\.\s*)?[\pL\pN_$]+`)

// quoteNull quotes a field that is named null. The first version of expressions read the word as a field everywhere, and the second
// where it stood alone, unless the job has pinned function.null.
func quoteNull(root *yaml.Node, pins Pins) {
	if pins["function.null"] > 0 {
		return
	}
	for _, stage := range stagesOf(root) {
		for _, n := range expressionsOverNull(stage) {
			if n != nil && n.Kind == yaml.ScalarNode && n.ShortTag() == "!!str" && (pins["expression"] < 2 || n.Value == "null") {
				n.Value = wordOrText.ReplaceAllStringFunc(n.Value, quoteIfNull)
			}
		}
	}
}

func quoteIfNull(word string) string {
	if word == "null" {
		return nullField
	}
	return word
}

// expressionsOverNull returns the expressions of a stage whose scope may have a field named null. Some may be nil.
func expressionsOverNull(stage *yaml.Node) (all []*yaml.Node) {
	inRow := valueOf(valueOf(stage, "derive"), "null") != nil
	for _, source := range itemsOf(valueOf(stage, "sources")) {
		key, aggregates, columns := valueOf(source, "key"), valueOf(source, "aggregates"), valueOf(source, "columns")
		if valueOf(source, "topic") != nil && (columns == nil || valueOf(columns, "null") != nil) {
			all = slices.Concat(append(all, valueOf(source, "where")), valuesOf(key), valuesOf(aggregates))
		}
		listed := slices.ContainsFunc(itemsOf(key), func(name *yaml.Node) bool { return name.Value == "null" })
		inRow = inRow || listed || valueOf(key, "null") != nil || valueOf(aggregates, "null") != nil
	}
	if inRow {
		all = append(append(all, valueOf(stage, "having")), valuesOf(valueOf(stage, "derive"))...)
	}
	return all
}
