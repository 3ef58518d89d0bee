package compose

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/region/api/ddl"
)

// way is one of those in which a user can run a combination.
type way struct {
	name string
	// depth is the least number of operators for which it differs from the ways before it.
	depth int
	// limits is the heading under which the page of limits lists its rejections.
	limits string
	run    func(*runner, context.Context, combination) (result, error)
}

var ways = []way{
	{"as a query", 1, "Queries", (*runner).asQuery},
	{"as a view", 1, "Views", (*runner).asView},
	{"as two views", 2, "Views", (*runner).asTwoViews},
	{"statement by statement", 1, "Views", (*runner).byStatements},
}

// rejection is an error that a user gets before anything runs.
type rejection struct{ error }

func (r rejection) Unwrap() error { return r.error }

// runner runs combinations over the test's records, in one time zone.
type runner struct {
	zone       string
	topics     string // a directory with their files
	deployment *deployment
	// results has those of the job files of one combination. Most ways give the same file.
	results map[string]result
	// firstViews has the files of views that read no other, by their statements. Many combinations begin with each.
	firstViews map[string][]byte
}

// relations stand in for the sources, whose topics a query would read from Kafka.
type relations []relation

func (all relations) Relations(context.Context) ([]query.Relation, error) {
	return lists.Map(all, func(r relation) query.Relation {
		return query.Relation{Name: r.name, Columns: r.columns, Scan: func(_ context.Context, s query.Scan) error {
			for _, row := range r.rows {
				if err := s.Row(row); err != nil {
					return err
				}
			}
			return nil
		}}
	}), nil
}

var sources = relations{clicks(), events(), users()}

func (r *runner) asQuery(ctx context.Context, c combination) (out result, _ error) {
	statements, err := sql.Parse(c.text(0, len(c), "events"))
	if err != nil {
		return out, rejection{err}
	}
	q, err := query.Prepare(ctx, &ddl.Sources{API: ddl.API{Client: r.deployment.client}, Jobs: sources}, statements[0].(*sql.Select), nil)
	if err != nil {
		return out, rejection{err}
	}
	out.columns = lists.Map(q.Columns, func(c query.Column) column { return column{c.Name, pgcatalog.TypeOf(c.Type).OID} })
	session := query.Session{Now: nowAsTime()}
	session.Zone, err = zone.Load(r.zone)
	if err != nil {
		return out, err
	}
	for row, err := range q.Rows(ctx, session, nil) {
		if err != nil {
			return out, err
		}
		out.rows = append(out.rows, line(row))
	}
	return out, nil
}

func nowAsTime() time.Time {
	t, _ := time.Parse(time.RFC3339, now) // it is a constant
	return t
}

func view(name, query string) string {
	return "CREATE MATERIALIZED VIEW " + name + " AS " + query + ";\n"
}

// viewInZone is view for a file, which has no session and so names the time zone.
func (r *runner) viewInZone(name, query string) string {
	if r.zone != "UTC" {
		name += " WITH (time_zone = '" + r.zone + "')"
	}
	return view(name, query)
}

func (r *runner) asView(ctx context.Context, c combination) (result, error) {
	return r.ofFile(ctx, r.viewInZone("result", c.text(0, len(c), "events")))
}

func (r *runner) asTwoViews(ctx context.Context, c combination) (result, error) {
	cut := 1 + c.hash()%(len(c)-1)
	return r.ofFile(ctx, r.viewInZone("lower", c.text(0, cut, "events"))+r.viewInZone("result", c.text(cut, len(c), "lower")))
}

// ofFile returns the rows of the view named result.
func (r *runner) ofFile(ctx context.Context, views string) (result, error) {
	files, err := sqljob.OpenAll("views.sql", []byte(declarations+views), nil)
	if err != nil {
		return result{}, rejection{err}
	}
	f, err := sqljob.Pick(files, "result")
	if err != nil {
		return result{}, err
	}
	return r.ofJob(ctx, f.Text)
}

// byStatements creates a materialized view for each operator, as a client of the SQL port does.
func (r *runner) byStatements(ctx context.Context, c combination) (result, error) {
	r.deployment.dropJobs()
	in := "events"
	for i := range c {
		name := fmt.Sprint("step", i+1)
		if i == len(c)-1 {
			name = "result"
		}
		statement := view(name, c.text(i, i+1, in))
		if file := r.firstViews[statement]; file != nil {
			r.deployment.put(name, file)
		} else if err := r.deployment.run(ctx, statement, r.zone); err != nil {
			return result{}, rejection{err}
		} else if i == 0 {
			r.firstViews[statement] = r.deployment.file(name)
		}
		in = name
	}
	return r.ofJob(ctx, r.deployment.file("result"))
}

// load returns the plan of a job file, unless a node would reject it.
func load(file []byte) (*plan.Plan, error) {
	p, err := job.LoadEither("views.sql", file)
	if err == nil {
		err = p.Review.Unfit
	}
	return p, err
}

func (r *runner) ofJob(ctx context.Context, file []byte) (result, error) {
	translation := string(sourcemap.Strip(file))
	if known, ok := r.results[translation]; ok {
		return known, nil
	}
	p, err := load(file)
	if err != nil {
		return result{}, rejection{err}
	}
	computed, err := r.compute(ctx, p)
	if err == nil {
		r.results[translation] = computed
	}
	return computed, err
}

func (r *runner) compute(ctx context.Context, p *plan.Plan) (out result, _ error) {
	config := bounded.Config{Job: p, RecordTime: log.NoTimestamp, Now: nowAsTime()}
	for _, source := range p.Sources() {
		in := bounded.Input{Region: bounded.DefaultRegion, Topic: source.Topic, File: filepath.Join(r.topics, source.Topic)}
		if !source.Clock && !slices.Contains(config.Inputs, in) {
			config.Inputs = append(config.Inputs, in)
		}
	}
	run, err := bounded.New(config)
	if err != nil {
		return out, err
	}
	defer run.Close()
	if _, err := run.Read(ctx); err != nil {
		return out, err
	}
	members := lists.Map(slices.Concat(p.Last().KeyColumns(), p.Last().ValueColumns()), func(c plan.RowColumn) string { return c.Name })
	var places []int
	for _, name := range p.OwnColumns() {
		if !slices.Contains(members, name) {
			return out, fmt.Errorf("the view's column %s is none of %v", name, members)
		}
		places = append(places, slices.Index(members, name))
		out.columns = append(out.columns, column{name, pgcatalog.TypeOf(p.ColumnTypes()[name]).OID})
	}
	err = run.Rows(func(row *rows.Row) error {
		values := slices.Concat(row.KeyValues, row.Values)
		out.rows = append(out.rows, line(lists.Map(places, func(i int) crdt.Value { return values[i] })))
		return nil
	})
	for _, left := range run.LeftOut() {
		out.notes = errors.Join(out.notes, fmt.Errorf("%d %s records are left out: %s", left.Events, left.Outcome, left.Reason))
	}
	return out, err
}
