package migrate

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// A stored job without a retention keeps its rows like any other, since that changes neither its meaning nor its state's layout.
// These are the defaults that do.
const (
	formerRetention = "7d"
	longestSession  = "36500d"
)

// keepMaxSession writes out which sessions a later stage gets: those that were no longer than the job's retention.
func keepMaxSession(root *yaml.Node, _ Pins) {
	stages := stagesOf(root)
	hasSessions := func(stage *yaml.Node) bool { return valueOf(valueOf(stage, "window"), "session") != nil }
	if len(stages) < 2 || !slices.ContainsFunc(stages, hasSessions) {
		return
	}
	length := formerRetention
	if isGlobal(root, stages[:len(stages)-1], root) || slices.ContainsFunc(stages, readsByEventTime) {
		length = longestSession
	}
	switch retention := valueOf(root, "retention"); {
	case retention == nil, retention.Value == "delivery": // a script that is applied again says that
	case retention.Value == "forever":
		length = longestSession
	default:
		length = retention.Value
	}
	writeOut(root, "max_session", length)
}

// stagesOf returns the entries of a job's `stages`, and then its own.
func stagesOf(root *yaml.Node) []*yaml.Node {
	return append(valuesOf(valueOf(root, "stages")), root)
}

// readsByEventTime reports whether a stage puts the rows of a global one into windows.
func readsByEventTime(stage *yaml.Node) bool {
	return slices.ContainsFunc(itemsOf(valueOf(stage, "sources")), func(source *yaml.Node) bool {
		time := valueOf(source, "time")
		return valueOf(source, "stage") != nil && time != nil && time.Value == "event"
	})
}

// isGlobal reports whether a stage has a global window, named or implied. earlier has the stages that it may read.
func isGlobal(root *yaml.Node, earlier []*yaml.Node, stage *yaml.Node) bool {
	join, over := valueOf(stage, "join"), valueOf(stage, "over")
	switch window := valueOf(stage, "window"); {
	case window != nil:
		return valueOf(window, "global") != nil
	case valueOf(join, "between") != nil, valueOf(join, "lookup") != nil:
		return false
	case over != nil && (valueOf(over, "order_by") != nil || !all(valuesOf(valueOf(over, "values")), isBoundedRange)):
		return true
	}
	return slices.ContainsFunc(itemsOf(valueOf(stage, "sources")), func(source *yaml.Node) bool {
		if name := valueOf(source, "stage"); name != nil {
			i := slices.Index(earlier, valueOf(valueOf(root, "stages"), name.Value))
			return i >= 0 && isGlobal(root, earlier[:i], earlier[i])
		}
		var isTable bool
		table := valueOf(source, "table")
		return table != nil && table.Decode(&isTable) == nil && isTable
	})
}

// isBoundedRange reports whether a frame of `over` reaches back for a limited time.
func isBoundedRange(frame *yaml.Node) bool {
	bounds := itemsOf(valueOf(frame, "range"))
	return len(bounds) > 0 && bounds[0].Value != "unbounded"
}

func all(nodes []*yaml.Node, test func(*yaml.Node) bool) bool {
	return !slices.ContainsFunc(nodes, func(n *yaml.Node) bool { return !test(n) })
}
