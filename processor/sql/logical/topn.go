package logical

import (
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// TopN keeps the first rows of each partition, and adds their places. It stands for LIMIT, and for ROW_NUMBER() or RANK() under a filter.
type TopN struct {
	sql.Pos
	Input     Node
	Partition []sql.Expr
	Order     []sql.Order
	N         int // the last place that is kept
	// Ties says that equal rows have the same place, so that more than N may be kept.
	Ties bool
	// Rank has the place of each row.
	Rank *Column
	// Over is the clause that the query has written, or nil for LIMIT.
	Over *sql.Over
	// Owner is the materialized view below the job in whose query the node stands, or nil.
	Owner *sql.CreateView
	// Within is 0, or the milliseconds after which a deduplication forgets a row. It then drops those that have an earlier one within that time.
	Within int64
}

// Columns implements Node.
func (t *TopN) Columns() []*Column { return append(slices.Clip(t.Input.Columns()), t.Rank) }

// Exprs implements Node.
func (t *TopN) Exprs() []sql.Expr { return slices.Concat(t.Partition, sortedBy(t.Order)) }

func (t *TopN) inputs() []*Node                 { return []*Node{&t.Input} }
func (t *TopN) sources(func(*Column, sql.Expr)) {}

// DropsLaterRows reports whether a node keeps the row of each partition that has the earliest event time, for all time.
func (d *Deriver) DropsLaterRows(t *TopN) bool {
	rows := d.Of(t.Input)
	return t.Over != nil && t.N == 1 && !t.Ties && !rows.TellsWindowsApart(t.Partition) && !t.Order[0].Descending && rows.Fact(t.Order[0].Expr).IsEventTime()
}

// KeepsFirst reports whether a node keeps the first row of each partition for all time, by event time or by arrival. No later row
// can take its place, so it deduplicates.
func (d *Deriver) KeepsFirst(t *TopN) bool {
	rows := d.Of(t.Input)
	isDescending := func(o sql.Order) bool { return o.Descending }
	if t.Over == nil || t.N != 1 || t.Ties || rows.TellsWindowsApart(t.Partition) || slices.ContainsFunc(t.Order, isDescending) {
		return false
	}
	by := rows.Fact(t.Order[0].Expr)
	if rows.Records == nil {
		return len(t.Order) == 1 && by.IsEventTime() && !by.fine
	}
	from := func(origin string, f Fact) bool { return f.Field != nil && f.Field.Origin == origin }
	byOffset := lists.All(t.Order[1:], func(o sql.Order) bool { return from(LogOffset, rows.Fact(o.Expr)) })
	return byOffset && !rows.Updating && (by.IsEventTime() || from(LogTime, by))
}

func (t *TopN) derive(d *Deriver) *Properties {
	p := d.read(t.Input)
	p.facts[t.Rank] = Fact{NotNull: true, fixed: t.N == 1}
	if t.Within > 0 {
		p.leaveWindows()
		p.keepTimes(Fact.IsEventTime)
		p.stored()
		p.Waits, p.Global = true, false
		return p
	}
	before := maps.Clone(p.facts)
	p.groupBy(t.Partition)
	if d.KeepsFirst(t) {
		p.Waits = true
		for c, f := range before {
			if f.IsEventTime() && d.KeepsEventTime {
				p.update(c, func(f *Fact) { f.Timed, f.rises = true, risesEvenly })
			}
		}
	} else {
		p.Updating = p.Updating || p.Window == nil
	}
	if key := lists.Map(t.Partition, ColumnOf); !t.Ties && !slices.Contains(key, nil) {
		p.addKey(append(key, t.Rank))
	}
	return p
}

// takesWindows is as for Aggregate, but nothing may read the bounds.
func (t *TopN) takesWindows(d *Deriver) bool {
	rows := d.Of(t.Input)
	if !rows.TellsWindowsApart(t.Partition) {
		return t.Over != nil && hasOwnWindows(t.Input)
	}
	return !rows.filtersBounds && !rows.mixesBounds(t.Partition) && !rows.readsBounds(sortedBy(t.Order)...)
}

func (t *TopN) describe(*Deriver) string {
	ties := ""
	if t.Ties {
		ties = " WITH TIES"
	} else if t.Within > 0 {
		ties = " WITHIN " + strict.FormatDuration(t.Within)
	}
	return fmt.Sprintf("TopN %d%s AS %s", t.N, ties, t.Rank.String()) + clause("PARTITION BY", t.Partition...) + orderBy(t.Order)
}
