package job

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// This file tells which stages the corrections of numbers, time and SQL concern. A shard has only the job file, so it knows a fault of the
// first translation by what that wrote.

// sqlCorrected came with the corrected translation. It brings expr.Checker.SQLNumbers.
var sqlCorrected = builtinRow{"nulls", 2, format.RevisedSQL}

func (j *Job) sqlNumbers() bool { return j.sqlNulls && j.versions.of("nulls") > 1 }

// hasPart reports whether any part of the stage's expressions matches.
func (j *Job) hasPart(matches func(*expr.Node) bool) bool {
	all := []*expr.Program{j.Having}
	for _, in := range j.Inputs {
		all = append(append(all, in.Where, in.Unique), in.Key...)
	}
	for _, a := range j.Aggregates {
		all = append(all, a.Arg, a.By, a.Where)
	}
	for _, d := range j.Derived {
		all = append(all, d.Program)
	}
	if j.selects != nil {
		all = append(all, j.selects.Values()...)
	}
	if j.Needs().Pairs {
		all = append(append(all, j.selects.Join.On), j.selects.Join.Over.Programs()...)
		all = append(all, j.selects.Join.Range.Programs()...)
	}
	if j.Pipe != nil {
		all = append(all, j.Pipe.Select...)
	}
	return slices.ContainsFunc(all, func(p *expr.Program) bool { return p != nil && expr.Tree(p).Has(matches) })
}

func inSQL(matches func(*expr.Node) bool) func(*Job) bool {
	return func(j *Job) bool { return j.sqlNulls && j.hasPart(matches) }
}

func isCall(n *expr.Node, function string) bool { return n.Op == expr.Call && n.Name == function }

func castsLargeDecimals(j *Job) bool {
	return j.hasPart(func(n *expr.Node) bool {
		return isCall(n, "decimal") && n.Fields() != nil && (j.sqlNulls || n.Args[0].Numbers != 0 || n.Args[0].Op == expr.Index)
	})
}

func usesQuotient(j *Job) bool { return j.hasPart((*expr.Node).UsesQuotient) }

// totalsPin brings expr.Checker.Totals.
const totalsPin = "totals"

func computesWithSums(j *Job) bool {
	reads := func(p *expr.Program) bool { return p != nil && expr.Tree(p).Has(j.namesSum) }
	derives := slices.ContainsFunc(j.Derived, func(d plan.Derived) bool { return reads(d.Program) })
	return !j.sqlNulls && (derives || reads(j.Having) || (j.number > 0 && j.hasPart(j.namesSum)))
}

// namesSum reports whether a part is a field that has the name of one of the job's sums.
func (j *Job) namesSum(n *expr.Node) bool {
	return n.Op == expr.Field && slices.ContainsFunc(j.Stages(), func(s *Job) bool {
		return slices.ContainsFunc(s.Aggregates, func(a plan.Aggregate) bool { return a.Op == crdt.OpSum && a.Name == n.Name })
	})
}

func hasCompositeID(j *Job) bool {
	return slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return in.Unique != nil && expr.Tree(in.Unique).Op == expr.Row })
}

func computesNumbers(j *Job) bool {
	if !j.sqlNulls || !j.Needs().Queries {
		return false
	}
	untyped := func(c plan.RowColumn) bool {
		return c.Type == plan.RowNumber && !slices.ContainsFunc(j.Aggregates, func(a plan.Aggregate) bool { return a.Name == c.Name })
	}
	ranked := func(n *expr.Node) bool { return isCall(n, "int") && n.Args[0].Op == expr.Index }
	return slices.ContainsFunc(slices.Concat(j.KeyColumns(), j.ValueColumns()), untyped) || (j.wiring.IsFed() && j.hasPart(ranked))
}

func cutsQuotient(j *Job) bool {
	return j.sqlNulls && j.hasPart(func(n *expr.Node) bool {
		return (n.Op == expr.Binary && n.Name == "/" && n.Numbers == expr.Decimals) || (isCall(n, "div") && n.Has(j.namesSum))
	})
}

func readsTextAsFloat(n *expr.Node) bool { return isCall(n, "float") && isCall(n.Args[0], "trim") }

// cutsMicros reports whether the stage reads a time other than the event time, which may be finer than milliseconds.
func cutsMicros(j *Job) bool {
	return j.sqlNulls && j.readsTopics() && j.hasPart(func(n *expr.Node) bool {
		if !isCall(n, "timestamp") || n.Args[0].Op != expr.Field || (len(n.Args) > 1 && slices.Contains([]string{"s", "ms"}, n.Args[1].Value.Text())) {
			return false
		}
		return !j.Needs().Time || !slices.ContainsFunc(j.Inputs, func(in plan.Input) bool {
			return !in.Staged && in.Time.Field >= 0 && in.Fields[in.Time.Field].Name == strings.TrimPrefix(n.Args[0].Name, in.As+".")
		})
	})
}

func readsMonthTwice(n *expr.Node) bool {
	if !isCall(n, "parse_time") {
		return false
	}
	layout := n.Args[1].Value.Text()
	return strings.Count(layout, "01")+strings.Count(layout, "Jan") > 1
}

func writesMidnight(n *expr.Node) bool {
	return isCall(n, "format_time") && isCall(n.Args[0], "truncate_time") && strings.HasSuffix(n.Args[1].Value.Text(), ".999")
}

func filtersSessions(j *Job) bool {
	return j.sqlNulls && j.Window.Kind == keyspace.Session && j.Inputs[0].Where != nil
}

func readsBoundsOfOuterJoin(j *Job) bool {
	bound := func(n *expr.Node) bool {
		return n.Op == expr.Field && (n.Name == plan.WindowStart || n.Name == plan.WindowEnd)
	}
	return j.sqlNulls && j.number == 1 && j.First().Needs().Pairs && j.First().selects.Join.Type != plan.Inner && j.hasPart(bound)
}

func cutsSeconds(n *expr.Node) bool {
	return isCall(n, "timestamp") && len(n.Args) > 1 && n.Args[1].Value.Text() == "s" &&
		(n.Args[0].Numbers == expr.Floats || n.Args[0].Numbers == expr.Decimals)
}

func roundsToEven(j *Job) bool {
	numeric := func(n *expr.Node) bool {
		average := func(a plan.Aggregate) bool { return a.Op == crdt.OpAvg && a.Name == n.Name }
		return isCall(n, "millis") ||
			(n.Op == expr.Field && slices.ContainsFunc(j.Stages(), func(s *Job) bool { return slices.ContainsFunc(s.Aggregates, average) }))
	}
	return j.sqlNulls && j.hasPart(func(n *expr.Node) bool { return isCall(n, "round_even") && n.Has(numeric) })
}

func slicesStatelessRows(j *Job) bool {
	return j.properties.Stateless && j.Window.Kind != keyspace.Global
}

func tablesCloseWindows(j *Job) bool {
	return j == j.Last() && plan.TablesCloseWindows(lists.Map(j.Stages(), (*Job).stage))
}
