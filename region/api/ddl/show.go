package ddl

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/processor/sql/remote"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/processor/sqljob/project"
)

// Columns names those of a *sql.ShowObjects or an *sql.Explain. All are texts.
func Columns(statement sql.Statement) []string {
	switch show, ok := statement.(*sql.ShowObjects); {
	case !ok:
		return []string{"QUERY PLAN"}
	case show.Name.Text != "":
		return []string{"name", "create_sql"}
	case show.Kind == sql.KindSource:
		return []string{"name", "topic"}
	case show.Kind == sql.KindSink:
		return []string{"name", "job", "type"}
	}
	return []string{"name"}
}

// Rows answers such a statement.
func (s Session) Rows(ctx context.Context, statement sql.Statement) ([][]string, error) {
	c, err := replays.Catalog(ctx, s.Client, false)
	if err != nil {
		return nil, err
	}
	show, ok := statement.(*sql.ShowObjects)
	switch {
	case !ok:
		lines, err := s.explain(ctx, c, statement.(*sql.Explain))
		return lists.Map(lines, func(line string) []string { return []string{line} }), err
	case show.Name.Text != "":
		text, err := s.definition(ctx, c, show)
		return [][]string{{show.Name.Text, text}}, err
	case show.Kind == sql.KindTable:
		return s.tables(ctx, c)
	}
	written := lists.Filter(c.Objects(show.Kind), func(o *project.Object) bool { return o.Statement() != nil })
	return lists.Map(written, func(o *project.Object) []string {
		switch o.Kind {
		case sql.KindSource:
			return []string{o.Name, o.Topic()}
		case sql.KindSink:
			return []string{o.Name, o.Job, o.Type()}
		}
		return []string{o.Name}
	}), nil
}

// tables lists those of CREATE TABLE beside the jobs and key-value tables, which clients know as tables too.
func (s Session) tables(ctx context.Context, c *project.Catalog) ([][]string, error) {
	relations, err := remote.New(s.Conn).Relations(ctx)
	names := lists.Map(c.Objects(sql.KindTable), func(o *project.Object) string { return o.Name })
	for _, r := range relations {
		if r.NoRows == "" {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	return lists.Map(slices.Compact(names), func(name string) []string { return []string{name} }), err
}

// definition returns an object's statement. Clients list a job as a table or a view too, so for that it returns the job's file.
func (s Session) definition(ctx context.Context, c *project.Catalog, show *sql.ShowObjects) (string, error) {
	o, missing := find(c, show.Kind, show.Name)
	if missing == nil && !o.Runs() {
		return o.SQL(), checkUnique(o, show.Name)
	}
	relations, err := remote.New(s.Conn).Relations(ctx)
	r, ok := lists.Find(relations, func(r query.Relation) bool {
		return r.View == show.Name.Text || undashed(r.Name) == undashed(show.Name.Text)
	})
	switch {
	case err != nil:
		return "", err
	case ok && r.Definition != nil && show.OfJobs != nil:
		return r.Definition(ctx)
	case ok && r.Table:
		return "", sql.Errorf(show.Name, sql.WrongObject, "`watershed table show`", "%s is a key-value table, which no statement defines", r.Name)
	}
	return "", cmp.Or(missing, sql.Errorf(show.Name, sql.UnknownTable, "", "%s was deleted", show.Name.Text))
}

func undashed(name string) string { return strings.ReplaceAll(name, "-", "_") }

// explain returns the lines that describe a job: the one that runs, or the one that a statement would give.
func (s Session) explain(ctx context.Context, c *project.Catalog, e *sql.Explain) (lines []string, _ error) {
	if e.Of == nil {
		o, missing := find(c, sql.KindMaterializedView, e.Running)
		if missing != nil {
			return nil, missing
		}
		shown, err := s.Client.ShowJobBriefly(ctx, o.Job)
		if err != nil {
			return nil, err
		}
		p, err := job.LoadEither(o.Job, shown.GetJob().GetFile())
		if err != nil {
			return nil, err
		}
		return linesOf(p), nil
	}
	if kind, _ := sql.Created(e.Of.What); kind != sql.KindMaterializedView && kind != sql.KindSink {
		return nil, sql.Errorf(e.Of, sql.Unsupported, "EXPLAIN SELECT, CREATE MATERIALIZED VIEW or CREATE SINK", "a %s has no plan", kind)
	}
	if err := checkWritten(e.Of); err != nil {
		return nil, err
	}
	var old *project.Object
	at := replays.Deployment(ctx, s.Client)
	if e.IsQuery { // it has no name on which a grant could be
		at = sqljob.Deployment{}
	} else if e.Of.OrReplace {
		old = rival(c, e.Of)
	}
	d, err := draftJob(c, s.inZone(e.Of), old)
	if err != nil {
		return nil, err
	}
	files, err := d.translate(ctx, s.API, at)
	if err != nil {
		return nil, err
	}
	if !e.IsQuery {
		found, err := s.validate(ctx, files)
		if err != nil {
			return nil, err
		}
		if s.report(found.GetWarnings(), nil); found.GetFindings().GetRefusal() != "" {
			s.Warn(found.GetFindings().GetRefusal())
		}
		if found.GetCopyOf() != "" {
			lines = append(lines, "starts with a copy of the state of "+found.GetCopyOf())
		}
	}
	for _, f := range files {
		p, err := f.Plan()
		if err != nil {
			return nil, err
		}
		lines = slices.Concat(lines, linesOf(p), f.LogicalPlan())
	}
	return lines, nil
}

// linesOf returns what `watershed job validate` says of a job's stages, and then its file.
func linesOf(p *plan.Plan) []string {
	lines := []string{p.Kind() + " " + p.Name}
	if p.Needs().Shards {
		for _, stage := range p.Stages {
			lines = append(lines, jobview.NewPlannedStage(stage, stage == p.Last(), p.Retention).Line())
		}
		lines = append(lines, lists.Map(jobview.NewPlannedEdges(p), jobview.PlannedEdge.Line)...)
	}
	file := strings.TrimSuffix(string(sourcemap.Strip(p.File)), "\n")
	return slices.Concat(lines, []string{""}, strings.Split(file, "\n"))
}
