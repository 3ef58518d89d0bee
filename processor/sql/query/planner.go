package query

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// table is a translated node of the plan, or anything else that gives rows.
type table struct {
	columns []Column
	// untyped has, by their columns, the constants that take their types from the other side of a UNION.
	untyped map[int]sql.Expr
	edges   int   // as a Relation's
	own     []int // the same
	key     []int // the same
	mixes   bool  // it is a SELECT with aggregates, OVER or set functions
	// window is nil unless the rows are in windows. sessions says that those are sessions, which the table itself forms.
	window   *windowColumns
	sessions bool
	// inFrom is what stands for the table after FROM, if that has further columns; see withBounds.
	inFrom *table
	// run may be called many times, but not from within itself.
	run func(request) error
}

// request asks a table for its rows.
type request struct {
	bounds    map[int]Bound // by column. The table may leave out the rows beyond them
	again     bool          // more requests follow, so the table should hold what does not change
	edgesOnly bool          // as a Scan's
	row       sink
}

// sink takes a row, which it neither changes nor keeps.
type sink = func([]crdt.Value) error

// Joins, series and recursion can make any number of rows from few. A query may go through maxMadeRows of those, and madePerRead more for
// each row that it reads. Unlike a time, this limit does not depend on how busy the node is.
const (
	maxMadeRows = 20_000_000
	madePerRead = 10
)

// maxSelects bounds the SELECTs of a query.
const maxSelects = 2000

// maxParts bounds the nodes of expressions that are translated for a query. Some forms translate an operand twice, and can be nested.
const maxParts = 1_000_000

// ticksPerCheck is how many short steps of work go between two looks at the clock.
const ticksPerCheck = 64

// planner translates a query's plan, either to describe it or to run it once.
type planner struct {
	*Query
	ctx      context.Context
	meter    *pace.Meter // it counts all work, but not while a source or the caller has its turn
	memory   *memory
	catalog  *pgcatalog.Catalog
	reader   scalar.Reader
	literals int // bytes of constants that were translated
	selects  int
	parts    int
	ticks    int
	made     int // see maxMadeRows

	bodies    map[*sql.Call]sql.Expr // of the calls of declared functions
	callDepth int                    // of those that are being translated

	running bool
	session Session
	args    []crdt.Value
	written int          // bytes of args in translations
	checker expr.Checker // one for all terms, which so share its limits
	noticed []string

	// While the query is described, by the place of a parameter:
	texts   map[sql.Pos]bool // it is a text
	refused map[sql.Pos]int  // how many of its stand-ins did not fit
}

func (q *Query) planner(ctx context.Context, s Session) *planner {
	p := &planner{Query: q, ctx: ctx, meter: pace.NewMeter(ctx), memory: &memory{at: q.sel}, session: s, checker: newChecker()}
	p.bodies = map[*sql.Call]sql.Expr{}
	p.checker.Interrupt = p.meter.Check
	p.catalog = &pgcatalog.Catalog{Database: s.Database, User: s.User, Settings: s.Settings, List: p.listRelations, Definition: p.fileOf}
	p.reader.Midnights = s.Midnights
	if s.Zone != nil && s.Zone.String() != "UTC" {
		p.reader.Zone = s.Zone.String()
	}
	return p
}

// count is called for each node that is translated.
func (p *planner) count(e sql.Node) error {
	p.parts++
	if p.parts > maxParts {
		return sql.Errorf(e, sql.TooComplex, "fewer expressions within each other", "the query is too large")
	}
	return p.meter.Check()
}

// tick is called for each short step of work. It keeps the query within the readers' share, and ends it with its context.
func (p *planner) tick() error {
	p.ticks++
	if p.ticks%ticksPerCheck != 0 {
		return nil
	}
	return p.meter.Check()
}

// spend is tick for a row that counts towards maxMadeRows.
func (p *planner) spend(at sql.Node) error {
	p.made++
	if p.made > maxMadeRows {
		return sql.Errorf(at, tooLarge, "a join on equal columns, a WHERE that leaves fewer rows, or a job that does this work",
			"the query goes through more than %d million pairs or generated rows", maxMadeRows/1_000_000)
	}
	return p.tick()
}

// notice tells the caller a text once, however many scans say it.
func (p *planner) notice(text string) {
	if p.session.Notice != nil && !slices.Contains(p.noticed, text) {
		p.noticed = append(p.noticed, text)
		p.session.Notice(text)
	}
}

// run calls out with each row of the result.
func (q *Query) run(ctx context.Context, s Session, args []crdt.Value, out sink) error {
	if len(args) != len(q.Params) {
		return sql.Errorf(q.sel, unknownParam, "", "the query has %d parameters, and %d are given", len(q.Params), len(args))
	}
	p := q.planner(ctx, s)
	p.running = true
	p.args = args
	defer p.memory.release()
	t, err := p.table(q.plan, surroundings{})
	if err != nil {
		return err
	}
	result := make([]crdt.Value, len(q.Columns))
	return t.run(request{row: func(row []crdt.Value) (err error) {
		for i, c := range q.Columns {
			if result[i], err = p.shown(row[i], t.columns[i].Type, c.Type); err != nil {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		p.meter.Stop()
		defer p.meter.Start()
		return out(result)
	}})
}

// shown returns a value of a type as the caller expects it. A parameter's value may have given it another type than was described.
func (p *planner) shown(v crdt.Value, has, described sqltype.Type) (crdt.Value, error) {
	switch {
	case has.Base() == described.Base():
		return v, nil
	case pgcatalog.IsReference(has):
		return p.catalog.NameOf(has, v)
	}
	return conform(p.sel, v, described)
}
