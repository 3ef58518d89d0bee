package sqljob

import (
	"context"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
)

// MaxResults bounds the results of a file: its materialized views, and its sinks with queries. Each is a job or pipe of its own.
const MaxResults = 100

// MaxDepth bounds the views and subqueries that a job reads within each other.
const MaxDepth = bind.MaxDepth

// resultName names a job or a pipe.
type resultName struct {
	name string
	pipe bool
}

// resultsOf returns the names of the jobs and pipes in a text. Pipes come first: a job that does not know of the pipe before it would
// take its topic for idle. An error is an *sql.Error.
func resultsOf(statements []sql.Statement, parts sourcemap.Parts) ([]resultName, error) {
	var pipes, views []sql.Name
	var sinks []*sql.CreateSink
	for _, statement := range statements {
		if err := new(script).add(statement); err != nil {
			return nil, err
		}
		if parts.Imports(statement.Place().Line) {
			continue
		}
		if v, ok := statement.(*sql.CreateView); ok && v.Materialized {
			views = append(views, v.Name)
		} else if s, ok := statement.(*sql.CreateSink); ok && s.Select != nil {
			pipes = append(pipes, s.Name)
		} else if ok {
			sinks = append(sinks, s)
		}
	}
	var names []resultName
	for i, n := range slices.Concat(pipes, views) {
		name := strict.JobName(n.Text)
		switch {
		case i == MaxResults:
			return nil, sql.Errorf(n, sql.TooComplex, "a second file", "more than %d jobs and pipes", MaxResults)
		case slices.ContainsFunc(names, func(other resultName) bool { return other.name == name }):
			return nil, sql.Errorf(n, sql.WrongValue, "another name", "relation %q already exists", n.Text)
		}
		names = append(names, resultName{name, i < len(pipes)})
	}
	if names == nil {
		return nil, sql.Errorf(sql.Pos{Line: 1, Column: 1}, sql.Syntax, viewExample, "the file has no materialized view")
	}
	return names, checkSinks(sinks, views)
}

// checkSinks fails for a sink that is from none of some views.
func checkSinks(sinks []*sql.CreateSink, views []sql.Name) error {
	for _, s := range sinks {
		switch {
		case views == nil:
			return sql.Errorf(s, sql.Unsupported, sourcemap.ViewAndSink, "a second sink of a pipe is not supported")
		case !slices.ContainsFunc(views, func(n sql.Name) bool { return n.Text == s.From.Text }):
			written := lists.Map(views, func(n sql.Name) string { return n.Written })
			return sql.Errorf(s.From, sql.UnknownTable, "FROM "+strings.Join(written, " or "), "materialized view %q does not exist in this file", s.From.Text)
		}
	}
	return nil
}

// scriptOf returns what one result needs of a file's statements.
func scriptOf(ctx context.Context, statements []sql.Statement, result string) (*script, error) {
	s := &script{ctx: ctx, result: result}
	for _, statement := range statements {
		if err := s.add(statement); err != nil {
			return nil, err
		}
	}
	if s.view == nil && s.pipe == nil {
		return nil, sql.Errorf(sql.Pos{Line: 1, Column: 1}, sql.UnknownTable, viewExample, "the file has no job %q", result)
	}
	return s, s.inherit()
}

// optionAt returns the value of an option, or nil.
func optionAt(options []sql.Option, path string) *sql.Literal {
	o, _ := lists.Find(options, func(o sql.Option) bool { return strings.Join(o.Path, ".") == path })
	return o.Value
}

// optionsUnder returns the options whose paths begin with some names.
func optionsUnder(options []sql.Option, names ...string) []sql.Option {
	return lists.Filter(options, func(o sql.Option) bool { return len(o.Path) >= len(names) && slices.Equal(o.Path[:len(names)], names) })
}

// hasOption reports whether there is an option of a path, or one below it.
func hasOption(options []sql.Option, path ...string) bool {
	return len(optionsUnder(options, path...)) > 0
}
