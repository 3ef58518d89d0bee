package bind

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// A stage has frames of ROWS and RANGE that end a known distance from the current row. Other frames become those in another order, which
// may go by the result of an earlier window function.

// reframed returns a call with such a frame as one that a stage can compute. It returns nil for other calls.
func (sc *scope) reframed(call *sql.Call) *sql.Call {
	if call.Over == nil || call.Over.OrderBy == nil {
		return nil
	}
	switch f := call.Over.Frame; {
	case call.Name == "lead" && call.Over.IgnoreNulls:
		return withOver(call, "lag", reverse(sc.placeBy(call, "row_number")), nil)
	case f == nil || !scalar.IsAggregate(call): // the others ignore a frame, or are composed of aggregates
		return nil
	case f.Groups:
		return sc.groupsAsRange(call)
	case isUnbounded(f.To) && f.To.Side > 0 && !isUnbounded(f.From):
		return sc.mirrored(call)
	}
	return nil
}

func isUnbounded(b sql.Bound) bool { return b.Side != 0 && b.Distance == nil }

// groupsAsRange returns a call with GROUPS as one with a RANGE of dense ranks.
func (sc *scope) groupsAsRange(call *sql.Call) *sql.Call {
	frame := *call.Over.Frame
	frame.Groups, frame.Range = false, true
	for _, b := range []sql.Bound{frame.From, frame.To} {
		if b.Distance != nil {
			numberOfRows(b.Distance)
		}
	}
	return withOver(call, call.Name, sc.placeBy(call, "dense_rank"), &frame)
}

// opposites has the aggregate that gives the same value of a frame in the reverse order.
var opposites = map[string]string{"first": "last", "last": "first", "first_value": "last_value", "last_value": "first_value"}

// listing has the aggregates that give a frame's values in its order.
var listing = []string{"array_agg", "string_agg", "listagg", "json_agg", "jsonb_agg", "json_object_agg", "jsonb_object_agg"}

// mirrored returns a call whose frame ends with its partition as one whose frame begins with that, in the reverse order.
func (sc *scope) mirrored(call *sql.Call) *sql.Call {
	if call.Name == "collect" {
		refuse(call, "array_agg(x)", "collect with a frame that ends at UNBOUNDED FOLLOWING is not supported")
	}
	written, order := call.Over.Frame, call.Over.OrderBy
	if !written.Range { // equal rows must have the order that the query's other functions give them
		order = sc.placeBy(call, "row_number")
	}
	frame := &sql.Frame{Pos: written.Pos, Range: written.Range, From: written.To, To: written.From}
	frame.From.Side, frame.To.Side = -frame.From.Side, -frame.To.Side
	mirror := withOver(call, call.Name, reverse(order), frame)
	switch {
	case call.OrderBy != nil || call.Distinct:
	case opposites[call.Name] != "":
		mirror.Name = opposites[call.Name]
	case slices.Contains(listing, call.Name):
		mirror.OrderBy = order
	}
	return mirror
}

// placeBy adds a ranking function in the order of a call, and returns the order by its result.
func (sc *scope) placeBy(call *sql.Call, ranking string) []sql.Order {
	sc.withinOver(call)
	over := &sql.Over{Pos: call.Over.Pos, PartitionBy: call.Over.PartitionBy, OrderBy: call.Over.OrderBy}
	return []sql.Order{{Expr: sc.windowCall(&sql.Call{Pos: call.Pos, Name: ranking, Over: over})}}
}

func reverse(order []sql.Order) []sql.Order {
	return lists.Map(order, func(o sql.Order) sql.Order {
		o.Descending, o.NullsFirst = !o.Descending, !o.NullsFirst
		return o
	})
}

// withOver returns a call with another function, order and frame.
func withOver(call *sql.Call, name string, order []sql.Order, frame *sql.Frame) *sql.Call {
	other, over := *call, *call.Over
	over.OrderBy, over.Frame = order, frame
	other.Name, other.Over = name, &over
	return &other
}
