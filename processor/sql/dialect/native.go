package dialect

import (
	"context"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// This file is the dialect of Watershed's own SQL. Its sources need no translation, and its expressions no rules.

// nativeFile has the declarations of a file in Watershed's SQL.
type nativeFile struct {
	pass      *rewrite.Pass
	survey    *rewrite.Survey
	sources   map[string]*sql.CreateSource
	views     map[string]*sql.CreateView
	functions map[string]*sql.CreateFunction
	bound     map[*sql.Select]rewrite.Rows // the queries of jobs, once they are bound
	open      map[*sql.CreateView]bool     // the views that are being bound
	copied    map[sql.Statement]bool       // the plain views that a job has taken into its WITH
}

// translateNative rewrites each job that has a form which the planner lacks. The other jobs stay as they are written.
func translateNative(ctx context.Context, text string, full rewrite.FullRanks) (*Translation, error) {
	statements, err := sql.Parse(text)
	if err != nil {
		return nil, WithoutSecrets(text, err)
	}
	notes := map[Note]bool{}
	f := newNativeFile(statements)
	f.pass = rewrite.NewPass(ctx, transpile.Rewriter{Engine: transpile.Watershed, Note: func(at sql.Node, text string) {
		notes[Note{at.Place(), "replaced: " + text}] = true
	}})
	f.pass.FullRanks = full
	f.survey = f.pass.NewSurvey(f.views)
	if err := rewrite.Catch(ctx, func() { statements = f.rewrite(statements) }); err != nil {
		return nil, err
	}
	return &Translation{Statements: statements, Report: InOrder(notes)}, nil
}

// newNativeFile leaves it to the planner to refuse a name that is declared twice.
func newNativeFile(statements []sql.Statement) *nativeFile {
	f := &nativeFile{
		sources: map[string]*sql.CreateSource{}, views: map[string]*sql.CreateView{}, functions: map[string]*sql.CreateFunction{},
		bound: map[*sql.Select]rewrite.Rows{}, open: map[*sql.CreateView]bool{}, copied: map[sql.Statement]bool{},
	}
	for _, statement := range statements {
		switch st := statement.(type) {
		case *sql.CreateSource:
			f.sources[st.Name.Text] = st
		case *sql.CreateView:
			if !st.Materialized || f.views[st.Name.Text] == nil { // a job may have the name of a view that it reads
				f.views[st.Name.Text] = st
			}
		case *sql.CreateFunction:
			f.functions[st.Name.Text] = st
		}
	}
	return f
}

// rewrite returns the statements for the planner.
func (f *nativeFile) rewrite(statements []sql.Statement) []sql.Statement {
	out := slices.Clone(statements)
	jobs := 0
	for i, statement := range statements {
		if v, ok := statement.(*sql.CreateView); ok && v.Materialized {
			jobs++
			if f.survey.Rewriting(v.Select) {
				rewritten := *v
				rewritten.Select = f.rowsOf(v.Select, true).Select
				out[i] = &rewritten
			}
		} else if pipe, ok := statement.(*sql.CreateSink); ok && pipe.Select != nil {
			jobs++
			if f.survey.Rewriting(pipe.Select) {
				rewritten := *pipe
				rewritten.Select = f.rowsOf(pipe.Select, true).Select
				out[i] = &rewritten
			}
		}
	}
	if jobs > 1 { // another job may read them, and the planner then allows views that nothing reads
		return out
	}
	return lists.Filter(out, func(s sql.Statement) bool { return !f.copied[s] })
}

// rowsOf binds a job's query. If that is rewritten, it has all plain views that it reads in its WITH, whose names depend on no other
// job's query. Otherwise the rows have only columns. needsNames is false if the job declares their names.
func (f *nativeFile) rowsOf(q *sql.Select, needsNames bool) rewrite.Rows {
	if rows, ok := f.bound[q]; ok {
		return rows
	}
	j := &nativeJob{nativeFile: f, query: q, inputs: map[string]*rewrite.Input{}}
	j.binder = rewrite.NewBinder(f.pass.WithOwnNames(slices.Concat(lists.SortedKeys(f.sources), lists.SortedKeys(f.views))), j)
	var rows rewrite.Rows
	if f.survey.Rewriting(q) {
		rows = j.binder.Query(q)
		rewrite.RefuseUnlimited(rows.Columns...)
		rows.With = j.with
	} else {
		rows.Columns = j.binder.ColumnsOf(q)
	}
	if needsNames {
		rewrite.NameAll(rows.Columns)
	}
	f.bound[q] = rows
	return rows
}

// nativeJob is the rewrite.Dialect of one job in Watershed's SQL.
type nativeJob struct {
	*nativeFile
	rewrite.Indifferent
	query  *sql.Select
	binder *rewrite.Binder
	inputs map[string]*rewrite.Input
	with   []*sql.CreateView
}

// Read returns a source or a view of the file.
func (j *nativeJob) Read(f *sql.From) *rewrite.Input {
	name := f.Name.Text
	switch view := j.views[name]; {
	case f.Schema.Text != "":
		refuse(f.Schema, "the name alone, or the schema public", "schema %q does not exist", f.Schema.Text)
	case j.inputs[name] != nil:
	case j.sources[name] != nil:
		j.inputs[name] = nativeSource(j.sources[name])
	case view == nil || view.Select == j.query:
		others := lists.Filter(lists.SortedKeys(j.views), func(name string) bool { return j.views[name].Select != j.query })
		panic(sql.Undeclared(f.Name, slices.Concat(lists.SortedKeys(j.sources), others)))
	case j.open[view]:
		refuse(f.Name, "views that each read a source or another view", "%s reads itself", view.Name.Written)
	default:
		j.open[view] = true
		j.inputs[name] = j.readView(view)
		j.open[view] = false
	}
	return j.inputs[name]
}

func (j *nativeJob) readView(v *sql.CreateView) *rewrite.Input {
	switch {
	case v.Materialized && v.Columns != nil: // the planner checks its options, and follows its declared columns
		return &rewrite.Input{Name: v.Name, Columns: columnsOf(transpile.Watershed, v.Columns)}
	case v.Materialized:
		return &rewrite.Input{Name: v.Name, Columns: j.rowsOf(v.Select, true).Columns}
	}
	j.copied[v] = v.Options == nil // the planner refuses those
	return j.AddView(v.Name, j.binder.View(v))
}

// nativeSource returns the columns of a source, in the order that * gives them.
func nativeSource(s *sql.CreateSource) *rewrite.Input {
	in := &rewrite.Input{Name: s.Name, Arrival: func() *rewrite.Column { return &rewrite.Column{Name: recordTime} }}
	var fields []string // a query may spell a column as the records do
	for _, o := range s.Options {
		if len(o.Path) == 3 && o.Path[0] == "process" && o.Path[1] == "gives" {
			in.Columns = append(in.Columns, rewrite.Stored(rewrite.Column{Name: o.Path[2]}))
			fields = append(fields, o.Path[2])
		}
	}
	for _, def := range s.Columns {
		fields = append(fields, def.Name.Written)
		if def.Metadata != nil {
			fields = append(fields, strings.TrimPrefix(def.Metadata.Text, "field."))
		}
	}
	in.HasUnlisted = func(n sql.Name) bool {
		isListed := slices.ContainsFunc(in.Columns, func(c *rewrite.Column) bool { return c.Name == n.Text })
		return strings.HasPrefix(n.Written, "$") || (slices.Contains(fields, n.Written) && !isListed)
	}
	in.Columns = append(in.Columns, columnsOf(transpile.Watershed, s.Columns)...)
	return in
}

func columnsOf(engine transpile.Engine, defs []sql.ColumnDef) []*rewrite.Column {
	return lists.Map(defs, func(def sql.ColumnDef) *rewrite.Column {
		return rewrite.Stored(rewrite.Column{Name: def.Name.Text, Type: engine.TypeOf(def.Type)})
	})
}

// Written returns a plain view that may consist of VALUES.
func (j *nativeJob) Written(name sql.Name) (*sql.CreateView, *rewrite.Constants) {
	view := j.views[name.Text]
	if view == nil || view.Materialized {
		return nil, nil
	}
	j.copied[view] = view.Options == nil
	return view, nil
}

// AddView adds an entry to the job's WITH.
func (j *nativeJob) AddView(name sql.Name, q rewrite.Rows) *rewrite.Input {
	j.with = append(j.with, &sql.CreateView{Pos: name.Pos, Name: name, Select: q.Select})
	return &rewrite.Input{Name: name, Columns: q.Columns, Arrival: q.Arrival}
}

// Node keeps a call of a declared function, whatever its name is. An unknown function is reported before its arguments, which may
// be no columns, as in datediff(DAY, a, b).
func (j *nativeJob) Node(sc *rewrite.Scope, e sql.Expr) (none transpile.Typed) {
	c, ok := e.(*sql.Call)
	if !ok {
		return none
	}
	if j.functions[c.Name] == nil {
		isUnknown := func(arg sql.Expr) bool {
			name, ok := arg.(*sql.Column)
			return ok && !sc.Has(name)
		}
		if !rewrite.IsClause(c) && scalar.RefuseUnknown(c) != nil && slices.ContainsFunc(c.Args, isUnknown) {
			panic(scalar.RefuseUnknown(c))
		}
		return none
	}
	return transpile.Typed{Expr: sc.Translate(c, c).Expr, Type: transpile.Watershed.TypeOf(j.functions[c.Name].Returns)}
}

// TableCall binds the arguments of UNNEST or of a table function. The planner checks the rest.
func (j *nativeJob) TableCall(sc *rewrite.Scope, f *sql.From) (_ *sql.Call, list transpile.Type, columns []*rewrite.Column) {
	call := *f.Call
	call.Args = nil
	for _, arg := range f.Call.Args {
		x := sc.Expr(arg)
		call.Args = append(call.Args, x.Expr)
		if call.Name == "unnest" && len(f.Call.Args) == 1 {
			list = x.Type
		}
	}
	if own := j.functions[call.Name]; own != nil {
		columns = columnsOf(transpile.Watershed, own.Table)
	}
	return &call, list, columns
}

// Window keeps windows as they are written.
func (j *nativeJob) Window(by *rewrite.Column, w sql.Window) (*sql.Window, []*rewrite.Column) {
	return &w, []*rewrite.Column{{Name: rewrite.WindowStart, Type: by.Type}, {Name: rewrite.WindowEnd, Type: by.Type}}
}
