package sqljob

import (
	"context"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
)

// MaxResults bounds the results of a file: its materialized views, and its sinks with queries. Each is a job or pipe of its own.
const MaxResults = 100

// resultsOf returns the names of the jobs and pipes in a text. Pipes come first: a job that does not know of the pipe before it would
// take its topic for idle. An error is an *sql.Error.
func resultsOf(statements []sql.Statement, parts sourcemap.Parts) ([]string, error) {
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
	var names []string
	for i, n := range slices.Concat(pipes, views) {
		switch {
		case i == MaxResults:
			return nil, sql.Errorf(n, sql.TooComplex, "a second file", "more than %d jobs and pipes", MaxResults)
		case slices.Contains(names, strict.JobName(n.Text)):
			return nil, sql.Errorf(n, sql.WrongValue, "another name", "relation %q already exists", n.Text)
		}
		names = append(names, strict.JobName(n.Text))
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
	return s, nil
}

// rowOptions are the options of a view that change its rows.
var rowOptions = []string{joinTTLOption, "window.zone", "window.offset", "window.inclusive", "allowed_lateness", "max_session", "start", "ttl", "regions", eventTimeOption}

// checkRead fails if the script's result would see other rows of a materialized view than that view's own job has. It computes them
// again, under its own options.
func (s *script) checkRead(read *sql.CreateView) error {
	if err := s.checkScope(read); err != nil {
		return err
	}
	for _, path := range rowOptions {
		theirs := optionAt(read.Options, path)
		if theirs == nil {
			continue
		}
		if path == "window.offset" {
			return sql.Errorf(theirs, sql.Unsupported, "it as the last argument of the window", "another view reads this one, and can't follow its window.offset")
		}
		if s.view == nil || optionAt(s.view.Options, path) == nil || optionAt(s.view.Options, path).Text != theirs.Text {
			return sql.Errorf(theirs, sql.WrongValue, "the same in both", "%s computes the rows of %s again, and has another %s", s.result, read.Name.Written, path)
		}
	}
	return nil
}

// checkScope keeps a global result from reading a regional view, whose state it would give to all regions, and the other way round.
func (s *script) checkScope(read *sql.CreateView) error {
	switch own, theirs := isRegional(s.view), isRegional(read); {
	case theirs && !own:
		return sql.Errorf(read.Name, sql.WrongValue, "a view with the same scope, or a source over its sink with envelope = 'regional-rows'",
			"%s computes the rows of %s again, so their records would leave their region", s.result, read.Name.Written)
	case own && !theirs:
		return sql.Errorf(read.Name, sql.WrongValue, "the same scope in both",
			"%s computes the rows of %s again, from one region's records alone", s.result, read.Name.Written)
	}
	return nil
}

// isRegional reports whether a view, which may be nil, has scope = 'region'.
func isRegional(v *sql.CreateView) bool {
	if v == nil {
		return false
	}
	scope := optionAt(v.Options, "scope")
	return scope != nil && scope.Text == "region"
}

// optionAt returns the value of an option, or nil.
func optionAt(options []sql.Option, path string) *sql.Literal {
	o, _ := lists.Find(options, func(o sql.Option) bool { return strings.Join(o.Path, ".") == path })
	return o.Value
}
