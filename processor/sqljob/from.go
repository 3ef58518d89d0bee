package sqljob

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
)

// Bounds of the work on one file. Views that name each other's columns twice would double it each time.
const (
	maxViews = 100  // within each other
	maxReads = 1000 // of sources and views
	maxParts = 200_000
)

// planner turns queries into a graph of stages.
type planner struct {
	ctx       context.Context
	inPipe    bool
	views     *viewScopes
	options   []sql.Option // of the materialized view whose query is being planned
	joinTTL   int64
	choices   *choices
	timing    *timing
	sorting   *sorting
	imported  *imported
	wasPlain  bool // a binder was
	functions map[string]*function

	defined []*definition     // all that the file has
	read    map[sql.Name]bool // by their place, since a view that is planned twice defines its WITH twice
	// shared has the views whose stages have several readers, each with its rows once they are planned.
	shared map[*sql.Select]*stage
	once   map[*sql.Select]bool // the views with stages that were planned for one reader
	around []namespace          // of the queries that the current one is a subquery of
	clock  *stage               // nil until a condition needs it; see latestTick
	lost   error                // why a name could not follow its rows
	depth  int
	reads  int
	joins  int
	parts  int // of the expressions so far
	bytes  int // of their constants
}

// definition is a source, a view or a query of WITH.
type definition struct {
	name   sql.Name
	source *sql.CreateSource // nil for the others
	query  *sql.Select
	job    *sql.CreateView // if it is a materialized view
	ofFile bool            // it is a statement of the file
	sees   []*definition   // what the query can read, the nearest first
}

// errReadAgain ends a try at the second reader of a view, since the first may have added its own work to the view's stage.
var errReadAgain = errors.New("internal signal: the SQL statement reads a view more than once, so it is planned again; no action is needed")

// stagesOf returns the stages of a query, each with its node, and after those that it reads.
func stagesOf(file *script, q *sql.Select, inPipe bool) ([]*stage, error) {
	shared := map[*sql.Select]*stage{}
	var numbered []error // why rankings were tried as window functions
	for len(shared) <= plan.MaxStages {
		for view := range shared {
			shared[view] = nil
		}
		p := &planner{inPipe: inPipe, read: map[sql.Name]bool{}, shared: shared, once: map[*sql.Select]bool{}}
		stages, err := p.try(file, q)
		if call := unlimited(err); call != nil && len(numbered) < plan.MaxStages { // by event time it needs none
			numberAll(call)
			numbered = append(numbered, err)
		} else if err == nil {
			return stages, nil
		} else if !errors.Is(err, errReadAgain) && !p.revise(err) {
			if file.timing.sorts { // no ranking needs a last place
				return nil, err
			}
			return nil, cmp.Or(append(numbered, err)...)
		}
	}
	return nil, tooManyStages(q)
}

func tooManyStages(at sql.Node) error {
	return sql.Errorf(at, sql.TooComplex, "a second job that reads this one's rows, with envelope = 'rows'", "the query takes more than %d stages", plan.MaxStages+1)
}

func (p *planner) try(file *script, q *sql.Select) ([]*stage, error) {
	p.ctx = file.ctx
	p.choices = file.choices
	p.timing = &file.timing
	p.sorting = &file.sorting
	p.imported = &file.imported
	p.functions = map[string]*function{}
	q = p.beginTry(file, q)
	if err := p.sorting.follow(p.options); err != nil {
		return nil, err
	}
	if err := p.defineAll(file.relations); err != nil {
		return nil, err
	}
	s, err := p.query(q, slices.Clone(p.defined), !file.isShaped(), nil)
	if err = cmp.Or(p.lost, err); err != nil {
		return nil, err
	}
	if err := file.listColumns(s); err != nil {
		return nil, err
	}
	file.reads = nil
	for _, d := range lists.Filter(p.defined, func(d *definition) bool { return d.job != nil && p.read[d.name] }) {
		file.reads = append(file.reads, strict.JobName(d.name.Text))
	}
	if err := p.checkUnread(file); err != nil {
		return nil, err
	}
	if p.inPipe && (!s.readsTopic() || s.in.table) {
		return nil, sql.Errorf(q, sql.Unsupported, sourcemap.ViewAndSink, "a sink's own query is a pipe, which has no aggregates, rankings, joins, unions, tables or OVER")
	}
	if s, err = file.shape(s); err != nil {
		return nil, err
	}
	if optionAt(p.options, "window.every") != nil && s.readsTopic() && !s.in.table && s.windows == nil { // only an earlier select can be global
		if s, err = s.close(); err != nil {
			return nil, err
		}
		s.prompt = true
	}
	return s.finish(file.showsAppendOnly())
}

// checkUnread rejects a view that a file's only job does not read. A source need only be valid, so that files can share their sources.
func (p *planner) checkUnread(file *script) error {
	for _, d := range p.defined {
		switch {
		case p.read[d.name] || file.several:
		case d.source == nil || d.source.Options == nil: // a bare table was meant as a sink
			return sql.Errorf(d.name, sql.Unsupported, "only what the job reads; CREATE SINK says where rows go", "nothing reads %s", d.name.Written)
		default:
			if _, err := newSource(d.source, false); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *planner) defineAll(relations []sql.Statement) error {
	names := map[string]bool{}
	for _, statement := range relations {
		d := new(definition)
		switch st := statement.(type) {
		case *sql.CreateFunction:
			if err := p.defineFunction(st); err != nil {
				return err
			}
			continue
		case *sql.CreateSource:
			d.name, d.source = st.Name, st
		case *sql.CreateView:
			if st.Materialized {
				d.job = st
			} else if st.Options != nil {
				return sql.Errorf(st.Options[0], sql.Unsupported, "them after the name of the MATERIALIZED VIEW", "a plain view has no options")
			}
			d.name, d.query, d.ofFile = st.Name, st.Select, true
		}
		if names[d.name.Text] {
			return sql.Errorf(d.name, sql.WrongValue, "another name", "relation %q already exists", d.name.Text)
		}
		names[d.name.Text], p.defined = true, append(p.defined, d)
	}
	for _, d := range p.defined {
		d.sees = slices.Clip(p.defined)
	}
	return nil
}

// with returns what a SELECT can read, after its WITH.
func (p *planner) with(views []*sql.CreateView, sees []*definition) ([]*definition, error) {
	for i, v := range views {
		if i == maxViews {
			return nil, sql.Errorf(v, sql.TooComplex, "", "WITH has more than %d queries", maxViews)
		}
		d := &definition{name: v.Name, query: v.Select, sees: sees}
		p.defined, sees = append(p.defined, d), append([]*definition{d}, sees...)
	}
	return sees, nil
}

// from returns the rows of one relation after FROM.
func (p *planner) from(f *sql.From, sees []*definition) (s *stage, r *relation, err error) {
	if f.Call != nil {
		return nil, nil, sql.Errorf(f.Name, sql.Unsupported, "it after the relation whose column it takes: FROM orders, UNNEST(items)", "%s can't be the first after FROM", f.Call.Name)
	}
	if err := p.ctx.Err(); err != nil {
		return nil, nil, err
	}
	p.reads++
	if p.reads > maxReads {
		return nil, nil, sql.Errorf(f.Name, sql.TooComplex, "", "sources and views are read more than %d times", maxReads)
	}
	d := &definition{name: f.Name, query: f.Query, sees: sees}
	if f.Query == nil {
		var ok bool
		if d, ok = lists.Find(sees, func(d *definition) bool { return d.name.Text == f.Name.Text && f.Schema.Text == "" }); !ok {
			return nil, nil, sql.Undeclared(f.Name, nil)
		}
	}
	r = &relation{from: f, names: lists.Filter([]string{f.Name.Text, f.As.Text}, func(name string) bool { return name != "" })}
	switch {
	case d.source != nil:
		s, err = p.topic(d.source, f)
	case f.AsOf != nil:
		s, err = p.lookedUpView(d, f)
	default:
		s, err = p.view(d, f)
	}
	if err != nil {
		return nil, nil, err
	}
	p.read[d.name] = true
	if d.source != nil {
		r.source, s.in.names = s.in, r.names
	}
	if len(p.around) > 0 { // the name may be that of an outer relation
		r.dropName()
	}
	if r.show(s); f.Window != nil {
		if s.ranking.pending() {
			return nil, nil, s.ranking.unbounded()
		}
		if s, err = p.cut(s, r, f.Window); err != nil {
			return nil, nil, err
		}
		r.show(s)
	}
	return s, r, r.rename(f.Columns)
}

// show makes the relation that of a stage's rows.
func (r *relation) show(s *stage) { r.items, r.windows = s.items, s.windows }

// topic returns the records of a source.
func (p *planner) topic(c *sql.CreateSource, f *sql.From) (*stage, error) {
	in, err := newSource(c, p.inPipe)
	if err != nil {
		return nil, err
	}
	items := lists.Map(in.columns, func(c *column) sql.Item { return sql.Item{Expr: c.at(f.Name), As: sql.Name{Text: c.name}} })
	return &stage{Pos: f.Name.Pos, in: in, items: items}, nil
}

// view returns the rows of a view. A stage that ends in it gets its name.
func (p *planner) view(d *definition, f *sql.From) (_ *stage, err error) {
	d = p.inScope(d)
	s, shared := p.shared[d.query]
	switch {
	case p.once[d.query]:
		p.shared[d.query] = nil
		return nil, errReadAgain
	case s == nil:
		s, err = p.rowsOfView(d)
		if err == nil {
			s, err = p.imported.keepStage(d, s)
		}
		if err != nil {
			return nil, err
		}
	}
	if s.combines() {
		s.name = cmp.Or(s.name, d.name.Text, f.As.Text)
	}
	if !shared {
		// What has no stage yet, or is completed by its reader, is planned anew for each.
		p.once[d.query] = !s.readsTopic() && !s.ranking.pending() && (s.combines() || !s.cuts())
		return s, nil
	}
	if s, err = s.reader(); err != nil {
		return nil, err
	}
	p.shared[d.query] = s
	s, _ = s.fork(s.windows.next())
	return s, nil
}

// nested returns the rows of a query within another one. l is nil, unless that is in an expression.
func (p *planner) nested(q *sql.Select, sees []*definition, l *link) (*stage, error) {
	if p.depth == maxViews {
		return nil, sql.Errorf(q, sql.TooComplex, "", "more than %d queries within each other", maxViews)
	}
	p.depth++
	defer func() { p.depth-- }()
	return p.query(q, sees, false, l)
}

// count takes an expression from what a file may have. It also fails once the caller has left.
func (p *planner) count(e sql.Expr) error {
	sql.Walk(e, func(part sql.Expr) bool {
		if constant, ok := part.(*sql.Literal); ok {
			p.bytes += len(constant.Text)
		}
		p.parts++
		return p.parts <= maxParts
	})
	if p.bytes > sql.MaxConstantBytes {
		return sql.TooManyConstants(e)
	}
	if p.parts > maxParts {
		return sql.Errorf(e, sql.TooComplex, "fewer columns that are computed from each other", "the query is too large")
	}
	return p.ctx.Err()
}
