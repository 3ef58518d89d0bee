package bind

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// The engine's sessions merge records and never split, so they must read a topic's own events. Sessions of any other rows are found by
// window functions: a row begins one if the row before it is a gap away, and each row gets the latest such beginning.
//
//	SELECT k, start, max(ts) + gap, ... FROM (
//	  SELECT *, max(CASE WHEN previous IS NULL OR ts >= previous + gap THEN ts END) OVER (PARTITION BY k ORDER BY ts) AS start FROM (
//	    SELECT *, lag(ts) OVER (PARTITION BY k ORDER BY ts) AS previous FROM ...))
//	GROUP BY k, start
//
// No watermark closes those, as with all windows whose bounds are columns.

// No text has a name with a zero in it.
const previousTime, sessionStart = "\x00previous", "\x00start"

// sessionsByOver returns a query that groups the operand's sessions as one that finds them so. It returns nil if the engine can cut them,
// or if the query needs their bounds before the groups exist.
func (o *operand) sessionsByOver(q *sql.Select) *sql.Select {
	w, ok := o.node.(*logical.Window)
	if !ok || w.Call.Kind != logical.Session || q.GroupBy == nil || o.from != q.From || q.From.Columns != nil {
		return nil
	}
	if rows := o.known.Of(w.Input); rows.Records != nil && !rows.Updating && rows.Window == nil && rows.Fact(w.Time).Field != nil {
		return nil
	}
	s := sessions{o, w}
	keys, bounds := lists.Partition(lists.Map(q.GroupBy, func(key sql.Expr) sql.Expr { return o.selected(key, q.Items) }), s.isBound)
	if bounds == nil || s.readsBounds(q.Where) || slices.ContainsFunc(keys, s.readsBounds) || q.SelectsOver() || selectsStar(q) {
		return nil
	}
	partition := lists.Map(w.Call.PartitionBy, func(name sql.Name) sql.Expr { return sql.Reference(name) })
	if partition == nil {
		partition = keys
	}
	o.OpenSessions = append(o.OpenSessions, w.Pos)

	groups := *q
	groups.From, groups.Where = s.withStarts(q, partition), nil
	groups.GroupBy = append(slices.Clip(keys), s.start())
	groups.Having = s.ofGroup(q.Having)
	groups.Items = lists.Map(q.Items, func(item sql.Item) sql.Item {
		return sql.Item{Expr: s.ofGroup(item.Expr), As: cmp.Or(item.As, sql.NameAt(item.Expr, nameOf(item)))}
	})
	return &groups
}

// sessions are those after the FROM of one query.
type sessions struct {
	*operand
	window *logical.Window
}

// bound returns the name of the bound that an expression consists of, or "".
func (s sessions) bound(e sql.Expr) string {
	if name, ok := e.(*sql.Column); ok {
		if found := s.names.lookUp(name); len(found) == 1 && slices.Contains(s.window.Bounds, logical.ColumnOf(found[0].Expr)) {
			return found[0].As.Text
		}
	}
	return ""
}

func (s sessions) isBound(e sql.Expr) bool     { return s.bound(e) != "" }
func (s sessions) readsBounds(e sql.Expr) bool { return sql.HasPart(e, s.isBound) }
func (s sessions) start() sql.Expr             { return sql.Reference(sql.NameAt(s.window, sessionStart)) }

// millis returns a time as the engine's sessions have it.
func (s sessions) millis(time sql.Expr) sql.Expr {
	return sql.Fill(s.window, "date_trunc('milliseconds', $1)", time)
}

// withStarts returns the rows of a query's FROM and WHERE, each with the start of its session.
func (s sessions) withStarts(q *sql.Select, partition []sql.Expr) *sql.From {
	at, time, gap := s.window.Pos, sql.Reference(s.window.Call.Time), s.window.Size()
	over := &sql.Over{Pos: at, PartitionBy: partition, OrderBy: []sql.Order{{Expr: time}}}
	adding := func(from *sql.From, where sql.Expr, name, function string, of sql.Expr) *sql.From {
		added := sql.Item{Expr: &sql.Call{Pos: at, Name: function, Args: []sql.Expr{of}, Over: over}, As: sql.NameAt(at, name)}
		rows := &sql.Select{Pos: at, Items: []sql.Item{{Expr: &sql.Star{Pos: at}}, added}, From: from, Where: where}
		return &sql.From{Name: sql.Name{Pos: at}, As: cmp.Or(q.From.As, q.From.Name), Query: rows}
	}
	plain := *q.From
	plain.Window = nil
	begins := "CASE WHEN $2 IS NULL OR $1 >= $2 + $3 THEN $1 END"
	if s.window.Inclusive {
		begins = "CASE WHEN $2 IS NULL OR $1 > $2 + $3 THEN $1 END"
	}
	withPrevious := adding(&plain, sql.And(q.Where, sql.IsNotNull(time)), previousTime, "lag", s.millis(time))
	return adding(withPrevious, nil, sessionStart, "max", sql.Fill(at, begins, s.millis(time), sql.Reference(sql.NameAt(at, previousTime)), gap))
}

// ofGroup returns an expression over a session, with its bounds computed from the group.
func (s sessions) ofGroup(whole sql.Expr) sql.Expr {
	end := sql.Fill(s.window, "max($1) + $2", s.millis(sql.Reference(s.window.Call.Time)), s.window.Size())
	return sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
		switch bound := s.bound(e); {
		case scalar.Aggregates(e) && s.readsBounds(e):
			fail(MisplacedBound(e, s.bound(sql.FirstPart(e, s.isBound))))
		case bound == logical.WindowStart:
			return s.start()
		case bound == logical.WindowEnd:
			return end
		case bound == logical.WindowTime:
			return logical.LastMillisecond(end)
		}
		return nil
	})
}
