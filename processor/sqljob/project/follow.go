package project

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// With returns the catalog as it would be after a job or a declaration has been given other SQL.
func (c *Catalog) With(changed Definition) *Catalog {
	all := []Definition{changed}
	for _, name := range lists.SortedKeys(c.declarations) {
		if changed.Job || changed.Pipe || name != changed.Name {
			all = append(all, c.declarations[name].Definition)
		}
	}
	for _, name := range lists.SortedKeys(c.jobs) {
		if e := c.jobs[name]; !(changed.Job || changed.Pipe) || name != changed.Name {
			all = append(all, e.Definition)
		} else {
			all[0].Digest, all[0].Schemas = e.Digest, e.Schemas
		}
	}
	return NewCatalog(all)
}

// SQLOf returns the SQL of a job or a pipe, or "".
func (c *Catalog) SQLOf(job string) string {
	if e := c.jobs[job]; e != nil {
		return e.SQL
	}
	return ""
}

// Follows compares a job with its version in a later catalog, which was made of the job's own statement after an object was replaced.
// It reports whether the job's copies have changed. It fails if one of them was the job's own, and has given way to another of its name.
func (c *Catalog) Follows(name string, replaced *Object, later *Catalog) (changed bool, _ error) {
	was, now := c.jobs[name], later.jobs[name]
	if slices.EqualFunc(was.uses, now.uses, (*statement).sameAs) {
		return false, nil
	}
	if dialect.IsScript(was.SQL) {
		return true, fmt.Errorf("job %s is a script of another engine", name)
	}
	for _, old := range was.uses {
		next, stays := lists.Find(now.uses, old.declaresLike)
		if stays && !old.sameAs(next) && old.kind != job && !old.isFromDeclaration() && !old.declaresLike(replaced.statement) {
			kind, _ := sql.Created(old.Statement)
			return true, fmt.Errorf("job %s has come with another %s %s than the deployment's", name, kind, old.name.Text)
		}
	}
	return true, nil
}
