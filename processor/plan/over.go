package plan

import (
	"fmt"
	"math"
	"slices"

	"github.com/watershed-db/watershed/processor/expr"
)

// Over gives each record of one input the aggregates of its neighbours: the records of its key, in the order of time. That is a join
// of the input with itself, and its slots are those of one. It is an Interval join if all frames reach back by a time, and else global.
//
// All its expressions, and its Join's Values, are over the results of the frames followed by what is kept of a record.
type Over struct {
	Frames []Frame
	Micros *expr.Program // nil without; the event time in microseconds, of which the last three digits count
	Order  *expr.Program // nil without; it decides among records of one time, before their offsets do

	// OrderBy, if set, takes the place of event time, Micros and Order. The input is then a stage, whose rows may change and move.
	OrderBy []SortKey

	Pattern *Pattern // nil, unless the rows are matches
}

// Sorted reports whether the rows go by OrderBy. o may be nil.
func (o *Over) Sorted() bool { return o != nil && o.OrderBy != nil }

// Frame is an aggregate of some neighbours of a record.
type Frame struct {
	Aggregate
	// From and To are the first and the last neighbour, counted from the record: in rows, or in ms if ByTime. From may be Unbounded.
	// By time, To is at most 0, and no frame has a record that Over.Order puts after its own.
	// If the Over is Sorted, ByTime measures its first key, and To may be positive or LastRow.
	From, To int64
	ByTime   bool
	// WithoutLaterPeers says that a frame by event time ends with its own record, and lacks the later ones of the same time.
	WithoutLaterPeers bool
	Ranks             Ranks
}

// Ranks says that a Frame of a Sorted Over gives a rank in place of its aggregate, which is a running count.
type Ranks uint8

// The kinds of Ranks.
const (
	NoRank      Ranks = iota
	RankOfRow         // SQL's rank: the number of the row's first peer
	RankOfPeers       // SQL's dense_rank: the number of its peer group
)

// Column describes the frame's results.
func (f *Frame) Column() RowColumn { return AggregateColumn(f.Aggregate, true) }

// Unbounded is the From of a frame that begins with its key's first record.
const Unbounded = math.MinInt64

// LastRow is the To of a frame that has all rows of its key.
const LastRow = math.MaxInt64

// MaxDistance bounds the offsets of a range along Over.OrderBy.
const MaxDistance = 1_000_000_000_000_000_000

// MaxFrameRows is how far from its record a frame of rows may begin or end.
const MaxFrameRows = 100_000

// Over returns that of the stage, or nil.
func (s *Stage) Over() *Over {
	if b, ok := s.Body.(*Select); ok && b.Join != nil {
		return b.Join.Over
	}
	return nil
}

// Running reports whether any frame is Unbounded.
func (o *Over) Running() bool {
	return slices.ContainsFunc(o.Frames, func(f Frame) bool { return f.From == Unbounded })
}

// HasWholeFrame reports whether any frame ends at the LastRow.
func (o *Over) HasWholeFrame() bool {
	return slices.ContainsFunc(o.Frames, func(f Frame) bool { return f.To == LastRow })
}

// Forgets reports whether no row depends on a record that is older than the Extent's Reach.
func (o *Over) Forgets() bool {
	if o.Pattern != nil {
		return o.Pattern.Lookback > 0
	}
	return !o.Sorted() && !o.Running() && !slices.ContainsFunc(o.Frames, func(f Frame) bool { return !f.ByTime })
}

// Extent is how far from a record the bounds of its frames lie, apart from those that are Unbounded.
type Extent struct {
	Back, Ahead int   // in rows
	Reach       int64 // back, in ms or along the first key
	ReachAhead  int64 // along that key
}

// Extent returns that of all frames.
func (o *Over) Extent() (e Extent) {
	if o.Pattern != nil {
		return Extent{Reach: o.Pattern.Lookback}
	}
	for _, f := range o.Frames {
		if f.To == LastRow {
			continue
		}
		earliest := f.From
		if earliest == Unbounded {
			earliest = f.To
		}
		if f.ByTime {
			e.Reach = max(e.Reach, -earliest)
			e.ReachAhead = max(e.ReachAhead, f.To)
		} else {
			e.Back = max(e.Back, int(-earliest))
			e.Ahead = max(e.Ahead, int(f.To))
		}
	}
	return e
}

// Programs returns all expressions, some of which are nil. o may be nil.
func (o *Over) Programs() []*expr.Program {
	if o == nil {
		return nil
	}
	all := []*expr.Program{o.Micros, o.Order}
	for _, f := range o.Frames {
		all = append(all, f.Arg, f.By, f.Where)
	}
	for _, k := range o.OrderBy {
		all = append(all, k.By)
	}
	if o.Pattern != nil {
		all = append(all, o.Pattern.Define...)
	}
	return all
}

func (o *Over) describe(d *description) {
	for _, f := range o.Frames {
		d.meaning("over.values."+f.Name, "%s %d %d %t", f.describe(), f.From, f.To, f.ByTime)
		if f.WithoutLaterPeers {
			d.meaning("over.values."+f.Name+".range", "row")
		}
		if f.Ranks != NoRank {
			d.meaning("over.values."+f.Name+".rank", "%d", f.Ranks)
		}
	}
	for i, k := range o.OrderBy {
		d.meaning(fmt.Sprintf("over.order_by[%d]", i), "%s %t %t", canon(k.By), k.Descending, k.NullsFirst)
	}
	if o.Pattern != nil {
		o.Pattern.describe(d, o.Frames)
	}
	d.meaning("over.micros", "%s", canon(o.Micros))
	d.meaning("over.order", "%s", canon(o.Order))
}
