package bind

import (
	"cmp"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// owner is the materialized view or the pipe whose query is being bound.
type owner struct {
	view    *sql.CreateView // nil for the job itself
	options []sql.Option
	scoped  string // the values of its Job.ScopedOptions
	path    string // those of its readers too, where they differ
}

// enter returns the owner for a view that the present one reads.
func (b *binder) enter(view *sql.CreateView, options []sql.Option) owner {
	values := lists.Map(b.job.ScopedOptions, func(path string) string { return cmp.Or(optionAt(options, path), new(sql.Literal)).Text })
	inner := owner{view: view, options: options, scoped: strings.Join(values, ","), path: b.owner.path}
	if inner.scoped != b.owner.scoped {
		inner.path += ";" + inner.scoped
	}
	return inner
}

// option returns the value of an option of the owner, or nil.
func (b *binder) option(path string) *sql.Literal { return optionAt(b.owner.options, path) }

func optionAt(options []sql.Option, path string) *sql.Literal {
	o, _ := lists.Find(options, func(o sql.Option) bool { return strings.Join(o.Path, ".") == path })
	return o.Value
}

// inZone returns a query of the file whose expressions go by the owner's time zone.
func (b *binder) inZone(q *sql.Select) *sql.Select {
	if b.job.Zone == nil || b.job.Zone(b.owner.options) == "" {
		return q
	}
	return sql.CopyInZone(q, b.job.Zone(b.owner.options))
}
