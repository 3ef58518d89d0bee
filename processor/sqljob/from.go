package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Bounds of the work on one file. Views that name each other's columns twice would double it each time.
const (
	maxViews = 100 // within each other
	maxParts = 200_000
)

// planner turns queries into a chain of stages.
type planner struct {
	version scalar.Version
	inPipe  bool
	defined []*definition // all that the file has
	depth   int
	parts   int // of the expressions so far
	bytes   int // of their constants
}

// definition is a source, a view or a query of WITH.
type definition struct {
	name       sql.Name
	source     *sql.CreateSource // nil for the others
	query      *sql.Select
	sees       []*definition // what the query can read, the nearest first
	read, open bool
}

// plan returns the stages of a query, each with its node.
func plan(file *script, q *sql.Select, inPipe bool) ([]*stage, error) {
	p := &planner{version: file.version, inPipe: inPipe}
	if err := p.defineAll(file.relations); err != nil {
		return nil, err
	}
	s, err := p.query(q, slices.Clone(p.defined), true)
	if err != nil {
		return nil, err
	}
	if d, ok := lists.Find(p.defined, func(d *definition) bool { return !d.read }); ok {
		return nil, sql.Errorf(d.name, sql.Unsupported, "only what the job reads; CREATE SINK says where rows go", "nothing reads %s", d.name.Written)
	}
	if inPipe && (s.grouped || s.join != nil || s.in.before != nil || s.in.table) {
		return nil, sql.Errorf(q, sql.Unsupported, viewAndSink, "a sink's own query is a pipe, which has no aggregates, rankings, joins or tables")
	}
	return s.finish()
}

func (p *planner) defineAll(relations []sql.Statement) error {
	names := map[string]bool{}
	for _, statement := range relations {
		d := new(definition)
		switch st := statement.(type) {
		case *sql.CreateSource:
			d.name, d.source = st.Name, st
		case *sql.CreateView:
			if st.Options != nil {
				return sql.Errorf(st.Options[0], sql.Unsupported, "them after the name of the MATERIALIZED VIEW", "a plain view has no options")
			}
			d.name, d.query = st.Name, st.Select
		}
		if names[d.name.Text] {
			return sql.Errorf(d.name, sql.WrongValue, "another name", "the name %q is taken", d.name.Text)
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
	d := &definition{name: f.Name, query: f.Query, sees: sees}
	if f.Query == nil {
		if d, err = findDefinition(f, sees); err != nil {
			return nil, nil, err
		}
	}
	r = &relation{names: lists.Filter([]string{f.Name.Text, f.As.Text}, func(name string) bool { return name != "" })}
	if d.source != nil {
		s, err = p.topic(d.source, f)
	} else {
		s, err = p.view(d, f)
	}
	if err != nil {
		return nil, nil, err
	}
	d.read = true
	if d.source != nil {
		r.source, s.in.names = s.in, r.names
	}
	if r.show(s); f.Window != nil {
		if s.ranking.pending() {
			return nil, nil, s.ranking.unbounded()
		}
		if s, err = cut(s, r, f.Window); err != nil {
			return nil, nil, err
		}
		r.show(s)
	}
	return s, r, nil
}

// show makes the relation that of a stage's rows.
func (r *relation) show(s *stage) { r.items, r.windows = s.items, s.windows }

func findDefinition(f *sql.From, sees []*definition) (*definition, error) {
	if f.Schema.Text != "" {
		return nil, sql.Errorf(f.Schema, sql.Unsupported, "the source's name alone", "sources have no schemas")
	}
	if d, ok := lists.Find(sees, func(d *definition) bool { return d.name.Text == f.Name.Text }); ok {
		return d, nil
	}
	return nil, sql.Errorf(f.Name, sql.UnknownTable, "CREATE SOURCE "+f.Name.Written+" (...) WITH (format = 'json') in this file",
		"unknown source %q%s", f.Name.Text, strict.DidYouMean(f.Name.Text, lists.Map(sees, func(d *definition) string { return d.name.Text })))
}

// topic returns the records of a source.
func (p *planner) topic(c *sql.CreateSource, f *sql.From) (*stage, error) {
	in, err := newSource(p.version, c, p.inPipe)
	if err != nil {
		return nil, err
	}
	items := lists.Map(in.columns, func(c *column) sql.Item { return sql.Item{Expr: c.at(f.Name), As: sql.Name{Text: c.name}} })
	return &stage{Pos: f.Name.Pos, version: p.version, in: in, items: items}, nil
}

// view returns the rows of a view. A stage that ends in it gets its name.
func (p *planner) view(d *definition, f *sql.From) (*stage, error) {
	switch {
	case d.open:
		return nil, sql.Errorf(f.Name, sql.Unsupported, "views that each read a source or another view", "%s reads itself", d.name.Written)
	case p.depth == maxViews:
		return nil, sql.Errorf(f.Name, sql.TooComplex, "", "more than %d queries within each other", maxViews)
	}
	d.open, p.depth = true, p.depth+1
	s, err := p.query(d.query, d.sees, false)
	d.open, p.depth = false, p.depth-1
	if err == nil && (s.grouped || s.join != nil) {
		s.name = cmp.Or(s.name, d.name.Text, f.As.Text)
	}
	return s, err
}

// count takes an expression from what a file may have.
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
	return nil
}
