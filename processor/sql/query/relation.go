package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
)

// named returns the job, the table or the part of the catalog that FROM names.
func (p *planner) named(from *sql.From) (*table, error) {
	name := from.Name.Text
	if from.Schema.Text != "" && !pgcatalog.IsSchema(from.Schema.Text) {
		return p.part(from)
	}
	if from.Schema.Text != "" && from.Schema.Text != pgcatalog.Public {
		return p.system(from)
	}
	r, known := p.relations[name]
	if !known && !p.running {
		var err error
		r, err = p.find(from.Name)
		if err != nil && (from.Schema.Text != "" || codeOf(err) != sql.UnknownTable || pgcatalog.Find("", name) == nil) {
			return nil, err
		}
		known = err == nil
		if known {
			p.relations[name] = r
		}
	}
	if !known { // a job goes before a system table of its name
		return p.system(from)
	}
	return p.tableOf(r, from.Name), nil
}

func (p *planner) tableOf(r Relation, at sql.Node) *table {
	return &table{columns: r.Columns, edges: r.Edges, own: r.Own, key: r.Key, run: func(asked request) error { return p.scan(r, at, asked) }}
}

// listedOf returns the positions of the columns that * stands for. own is as in a Relation.
func listedOf(columns []Column, own []int) []int {
	if own == nil {
		return upTo(len(columns))
	}
	return own
}

// part returns the stage or the stored input that FROM names as JOB.NAME.
func (p *planner) part(from *sql.From) (*table, error) {
	name := fmt.Sprintf("%q.%q", from.Schema.Text, from.Name.Text)
	if r, known := p.relations[name]; known {
		return p.tableOf(r, from.Name), nil
	}
	job, err := p.find(from.Schema)
	if err != nil && codeOf(err) != sql.UnknownTable {
		return nil, err
	}
	if job.Part == nil {
		return nil, sql.Errorf(from.Schema, sql.UnknownTable, pgcatalog.Public+", which has all jobs and tables; or a job, for its stages and stored inputs",
			"schema %q does not exist", strict.Shorten(from.Schema.Text))
	}
	r, err := job.Part(p.ctx, from.Name.Text)
	if err != nil {
		return nil, err
	}
	if r.NoRows != "" {
		return nil, sql.Errorf(from.Name, sql.UnknownTable, "", "%s", r.NoRows)
	}
	if !p.running {
		p.relations[name] = r
	}
	return p.tableOf(r, from.Name), nil
}

// fileOf gives the catalog the file of a job or a pipe.
func (p *planner) fileOf(name string) (string, error) {
	defer p.meter.Start()
	r, err := p.findAny(sql.Name{Text: name})
	if err != nil {
		return "", err
	}
	if r.Definition == nil {
		return "", sql.Errorf(sql.Pos{}, noRows, "a job; `watershed table show` describes a table", "%s is a table, which no file defines", r.Name)
	}
	return r.Definition(p.ctx)
}

// find is findAny for a relation that must have rows.
func (p *planner) find(written sql.Name) (Relation, error) {
	r, err := p.findAny(written)
	if err == nil && r.NoRows != "" {
		return r, sql.Errorf(written, noRows, "", "%s", r.NoRows)
	}
	return r, err
}

// findAny returns the relation of a name. An underscore may stand for a dash, which would need quotes.
func (p *planner) findAny(written sql.Name) (Relation, error) {
	p.meter.Stop()
	name := written.Text
	all, err := candidates(p.ctx, p.source, name)
	if err != nil {
		return Relation{}, err
	}
	r, ok := lists.Find(all, func(r Relation) bool { return r.Name == name || r.View == name })
	if !ok {
		r, ok = lists.Find(all, func(r Relation) bool { return undashed(r.Name) == name })
	}
	if !ok { // a job of an earlier release does not say what its view is called
		r, ok = lists.Find(all, func(r Relation) bool { return r.FromSQL && r.View == "" && r.Name == strict.JobName(name) })
	}
	if !ok {
		names := lists.Map(all, Relation.written)
		return r, sql.Errorf(written, sql.UnknownTable, "the name of a job or table", "relation %q does not exist%s", strict.Shorten(name), strict.DidYouMean(name, names))
	}
	return r, nil
}

// candidates returns relations among which a name is. If it is neither among them nor that of a system table, they are all.
func candidates(ctx context.Context, source Source, name string) ([]Relation, error) {
	if finder, ok := source.(Finder); ok && !strings.HasSuffix(name, "_table") { // that may be a table with a job's name
		dashed := strings.ReplaceAll(name, "_", "-")
		some, err := finder.Find(ctx, strict.JobName(name))
		if err != nil || slices.ContainsFunc(some, func(r Relation) bool { return r.Name == dashed || r.View == name }) || pgcatalog.Find("", name) != nil {
			return some, err
		}
	}
	return source.Relations(ctx)
}

// written returns the name that SQL knows the relation by.
func (r Relation) written() string { return cmp.Or(r.View, undashed(r.Name)) }

func undashed(name string) string { return strings.ReplaceAll(name, "-", "_") }

func (p *planner) scan(r Relation, at sql.Node, asked request) error {
	s := Scan{Bounds: make([]Bound, len(r.Columns)), Notice: p.notice, Region: p.session.Region, EdgesOnly: asked.edgesOnly}
	for i, b := range asked.bounds {
		s.Bounds[i] = b.tidied()
	}
	if slices.ContainsFunc(s.Bounds, Bound.empty) {
		return nil
	}
	// The relation is not to take an error of another scan for its own.
	var failed error
	s.Row = func(row []crdt.Value) error {
		defer p.meter.Stop()
		p.made -= madePerRead
		if failed = p.meter.Check(); failed == nil {
			failed = asked.row(row)
		}
		if failed == nil || errors.Is(failed, ErrEnough) {
			return failed
		}
		return errFailed
	}
	p.meter.Stop()
	defer p.meter.Start()
	switch err := r.Scan(p.ctx, s); {
	case failed != nil:
		return failed
	case errors.Is(err, ErrGone):
		return sql.Errorf(at, sql.UnknownTable, "", "%s was deleted", r.Name)
	case errors.Is(err, ErrChanged):
		e := sql.Errorf(at, sql.Unsupported, "", "%s has other columns than when the query was prepared: prepare it again", r.Name)
		e.Cause = err
		return e
	default:
		return err
	}
}

var errFailed = errors.New("the query has failed")

// system returns a table of pg_catalog or information_schema.
func (p *planner) system(from *sql.From) (*table, error) {
	schema := from.Schema
	t := pgcatalog.Find(schema.Text, from.Name.Text)
	switch {
	case t == nil && pgcatalog.IsSchema(schema.Text):
		return nil, sql.Errorf(from.Name, sql.UnknownTable, "", "%s has no table %q here", schema.Text, strict.Shorten(from.Name.Text))
	case t == nil:
		return nil, sql.Errorf(schema, sql.UnknownTable, pgcatalog.Public+", which has all jobs and tables", "schema %q does not exist", strict.Shorten(schema.Text))
	}
	return &table{columns: lists.Map(t.Columns, func(c pgcatalog.Column) Column { return Column(c) }), run: func(r request) error {
		return p.catalog.Scan(t.OfKinds(kindsIn(t, r.bounds)), func(row []crdt.Value) error {
			if err := p.tick(); err != nil {
				return err
			}
			return r.row(row)
		})
	}}, nil
}

// kindsIn returns the only values of a table's relkind that are within some bounds, or nil for any.
func kindsIn(t *pgcatalog.Table, bounds map[int]Bound) []string {
	for i, b := range bounds {
		if t.Columns[i].Name == "relkind" {
			return lists.Map(b.tidied().Values, crdt.Value.Text)
		}
	}
	return nil
}

// listRelations gives the catalog the relations that have rows. Every job is a table. The name that its SQL gives it is a view of that.
func (p *planner) listRelations() (listed []pgcatalog.Relation, _ error) {
	p.meter.Stop()
	defer p.meter.Start()
	all, err := p.source.Relations(p.ctx)
	for _, r := range all {
		if r.NoRows != "" {
			continue
		}
		entry := pgcatalog.Relation{Name: r.Name, Table: r.Table}
		entry.Columns = lists.Map(listedOf(r.Columns, r.Own), func(i int) pgcatalog.Column { return pgcatalog.Column(r.Columns[i]) })
		entry.Materialized = r.FromSQL && r.written() == r.Name
		listed = append(listed, entry)
		if written := r.written(); r.FromSQL && !slices.ContainsFunc(all, func(other Relation) bool { return other.Name == written }) {
			listed = append(listed, pgcatalog.Relation{Name: written, ViewOf: r.Name, Materialized: true, Columns: entry.Columns})
		}
	}
	return listed, err
}
