package logical

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/sql"
)

// Match is MATCH_RECOGNIZE. It has a row for each match: its last row, and the values of its variables.
type Match struct {
	sql.Pos
	Input     Node
	Partition []sql.Expr
	Order     []sql.Order   // never empty
	Rules     pattern.Rules // without their functions. The Op of a Value only tells whether it picks a row, and which
	Define    []sql.Expr    // the test of each of their Conditions, or nil. The node's columns are those of the match so far
	Values    []MatchValue  // one for each of theirs
	// Owner is the materialized view below the job in whose query the node stands, or nil.
	Owner *sql.CreateView
	// Lookback is 0, or the milliseconds before a match after which older rows are forgotten.
	Lookback int64
	// Expires says that its job has a ttl. Such a job can have no windows, so its rows keep their event time only if the Timing says so.
	Expires bool
}

// MatchValue is an aggregate of the rows of a variable. If it picks one of them, that is a call of first or last.
type MatchValue struct {
	*Column
	Aggregate *sql.Call
}

// Columns implements Node.
func (m *Match) Columns() []*Column {
	return slices.Concat(m.Input.Columns(), lists.Map(m.Values, func(v MatchValue) *Column { return v.Column }))
}

// Exprs implements Node.
func (m *Match) Exprs() []sql.Expr {
	return slices.Concat(m.Partition, sortedBy(m.Order), lists.Filter(m.Define, func(e sql.Expr) bool { return e != nil }))
}

func (m *Match) inputs() []*Node { return []*Node{&m.Input} }

func (m *Match) sources(note func(*Column, sql.Expr)) {
	for _, v := range m.Values {
		note(v.Column, v.Aggregate)
	}
}

// FollowsTime reports whether the rows of a node's input are append-only, and its order is that of their event time.
func (d *Deriver) FollowsTime(m *Match) bool { return m.followsTime(d.Of(m.Input)) }

// KeepsTime reports whether the rows of a node have an event time, which is that of a match's last row.
func (d *Deriver) KeepsTime(m *Match) bool { return !m.Expires || d.KeepsEventTime }

func (m *Match) followsTime(p *Properties) bool {
	rises := p.Fact(m.Order[0].Expr).rises
	return !p.Updating && !m.Order[0].Descending && (rises == risesEvenly || rises == risesInTurn && m.Rules.Within == 0)
}

func (m *Match) need(*Deriver) need {
	return need{input: m.Input, time: m.Order[0].Expr, level: required, met: m.followsTime}
}

func (m *Match) derive(d *Deriver) *Properties {
	p := d.read(m.Input)
	p.leaveWindows()
	p.stored()
	p.Waits, p.Global = true, m.Lookback == 0
	p.Keys = nil // several matches may end at one row
	p.updateAll(func(f *Fact) { f.Timed = f.IsEventTime() && d.KeepsTime(m) })
	for _, v := range m.Values {
		p.facts[v.Column] = Fact{NotNull: v.Aggregate.Name == "count"}
	}
	return p
}

func (m *Match) describe(*Deriver) string {
	r := &m.Rules
	var text strings.Builder
	fmt.Fprintf(&text, "Match (%s)", r.Pattern)
	if r.Shortest {
		text.WriteString(" SHORTEST")
	}
	if r.Within > 0 {
		text.WriteString(" WITHIN " + strict.FormatDuration(r.Within/1000))
	}
	text.WriteString(" SKIP " + r.SkipText() + clause("PARTITION BY", m.Partition...) + orderBy(m.Order))
	for i, v := range r.Values {
		of := "all rows"
		if v.Variable != pattern.AnyVariable {
			of = r.Variables[v.Variable]
		}
		if v.Offset+v.Back > 0 {
			of += fmt.Sprintf(" at offset %d, %d back", v.Offset, v.Back)
		}
		fmt.Fprintf(&text, ", %s of %s AS %s", format(m.Values[i].Aggregate), of, m.Values[i].Column)
	}
	for i, test := range m.Define {
		text.WriteString(clause("DEFINE "+r.Variables[i]+" AS", test))
	}
	return text.String()
}
