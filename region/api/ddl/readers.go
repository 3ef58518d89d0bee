package ddl

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/processor/sqljob/project"
)

// applyWithReaders applies a draft, and gives its definition to the jobs that read the object which it replaces. old may be nil.
func (s Session) applyWithReaders(ctx context.Context, d draft, old *project.Object) error {
	files, err := d.translate(ctx, s.API, replays.Deployment(ctx, s.Client))
	if err != nil {
		return err
	}
	own, err := s.prepare(ctx, d, files)
	if err != nil {
		return err
	}
	var readers []*change
	if old != nil && old.Runs() {
		if readers, err = s.prepareReaders(ctx, d.catalog, d.catalog.With(definitionOf(files[0])), old); err != nil {
			return err
		}
	}
	return s.applyAll(ctx, append([]*change{own}, readers...))
}

// definitionOf returns what the catalog has of a translated file once it is applied.
func definitionOf(f *sqljob.File) project.Definition {
	p, _ := f.Plan() // the translation has checked it
	return project.Definition{Name: f.Job, SQL: p.SourceMap().Text(), Job: !f.Pipe, Pipe: f.Pipe}
}

// prepareReaders returns the changes of the jobs whose copies of an object differ from that in a later catalog, each after those that it
// reads. It fails unless all can follow. old may be nil.
func (s Session) prepareReaders(ctx context.Context, c, later *project.Catalog, old *project.Object) (all []*change, _ error) {
	if old == nil {
		return nil, nil
	}
	for _, reader := range slices.Backward(lists.Filter(c.Dependents(old), (*project.Object).Runs)) {
		text := strings.Join(append([]string{reader.SQL()}, sinksOf(c, reader.Job)...), "\n")
		d := draft{catalog: later, job: reader.Job, text: text, pending: true}
		files, err := d.translate(ctx, s.API, replays.Deployment(ctx, s.Client))
		if err != nil {
			return nil, errLeftBehind(reader, old, err)
		}
		next := later.With(definitionOf(files[0]))
		changed, err := c.Follows(reader.Job, old, next)
		if err != nil {
			return nil, errLeftBehind(reader, old, err)
		}
		if !changed {
			continue
		}
		x, err := s.prepare(ctx, d, files)
		if err != nil {
			return nil, errLeftBehind(reader, old, err)
		}
		all, later = append(all, x), next
	}
	return all, nil
}

func errLeftBehind(reader, old *project.Object, why error) error {
	return &sql.Error{
		Code: hasDependents, Cause: why, What: fmt.Sprintf("%s reads %s, and can't follow its new definition: %v", describe(reader), old.Name, why),
		Expected: "a change or a DROP of that reader first, or `watershed job export` and `watershed job apply --replace` to change both",
	}
}
