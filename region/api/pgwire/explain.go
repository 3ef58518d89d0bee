package pgwire

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// explainsQuery reports whether a statement is EXPLAIN of a SELECT that has the syntax of a query.
func explainsQuery(s sql.Statement) bool {
	e, ok := s.(*sql.Explain)
	return ok && e.Query != nil
}

// describeObjects returns the rows of EXPLAIN, or of SHOW of objects.
func (c *session) describeObjects(ctx context.Context, s sql.Statement) ([][]string, error) {
	if !explainsQuery(s) {
		return c.ddlSession().Rows(ctx, s)
	}
	e := s.(*sql.Explain)
	asQuery, noQuery := c.explainQuery(ctx, e.Query)
	if !c.server.o.DDL {
		return asQuery, noQuery
	}
	var asView [][]string
	noView := e.NoView
	if noView == nil {
		asView, noView = c.ddlSession().Rows(ctx, e)
	}
	if noQuery != nil && noView != nil {
		return nil, noQuery
	}
	first, err := section("as a query:", asQuery, noQuery)
	second, other := section("as a materialized view:", asView, noView)
	return slices.Concat(first, [][]string{{""}}, second), cmp.Or(err, other)
}

// explainQuery returns a row for each line of a query's logical plan.
func (c *session) explainQuery(ctx context.Context, s *sql.Select) ([][]string, error) {
	q, _, err := c.prepareSelect(ctx, s, nil)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(strings.TrimSuffix(q.Explain(), "\n"), "\n")
	return lists.Map(lines, func(line string) []string { return []string{line} }), nil
}

// section returns a plan under its title, or else why the SELECT is rejected that way. It returns other errors as they are.
func section(title string, plan [][]string, err error) ([][]string, error) {
	if rejected, ok := errors.AsType[*sql.Error](err); ok {
		return [][]string{{title + " rejected: " + rejected.Message()}}, nil
	}
	return slices.Concat([][]string{{title}}, plan), err
}
