package project

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// View is the SQL that a deployed job has stored.
type View struct{ file *file }

// ViewOf parses a job's SQL, which may be "".
func ViewOf(job, text string) *View {
	f, _ := parseDeployed(job, text) // a script that is no longer accepted has no statements
	return &View{f}
}

// parseDeployed returns a job's SQL with its names resolved. That of a script is its translation.
func parseDeployed(job, text string) (*file, error) {
	if dialect.IsScript(text) {
		t, err := dialect.Translate(text)
		if err != nil {
			return &file{job: job}, err
		}
		text = t.String()
	}
	f := parse(File{Name: job + ".sql", Text: []byte(text)}, false)
	f.job = job
	byName := map[string][]*statement{}
	for _, s := range f.statements {
		byName[s.name.Text] = append(byName[s.name.Text], s)
	}
	for _, s := range f.statements {
		s.resolve(func(name string) []*statement { return byName[name] })
	}
	return f, nil
}

// statementsOf returns the statement of a job, if the SQL has one.
func (v *View) statementsOf(name string) []*statement {
	return lists.Filter(v.file.statements, func(s *statement) bool {
		return (s.kind == job || s.kind == pipe) && strict.JobName(s.name.Text) == name
	})
}

// IsDefined reports whether there is SQL that can be read.
func (v *View) IsDefined() bool { return len(v.file.statements) > 0 }

// Reads returns the jobs of the materialized views that the job reads itself, or through plain views.
func (v *View) Reads() (names []string) {
	own := v.statementsOf(v.file.job)
	isRead := func(s *statement) bool { return s.kind == job && !slices.Contains(own, s) }
	for _, s := range inOrder(own, func(s *statement) []*statement {
		if isRead(s) {
			return nil
		}
		return s.needs
	}) {
		if isRead(s) {
			names = append(names, strict.JobName(s.name.Text))
		}
	}
	return names
}

// HasDefinitionOf reports whether the job has another one's view as that job does, with all that it uses.
func (v *View) HasDefinitionOf(upstream *View) bool {
	definition := func(in *View) []string {
		all := inOrder(in.statementsOf(upstream.file.job), func(s *statement) []*statement { return s.needs })
		return lists.Map(all, func(s *statement) string { return sql.Format(s.Statement) })
	}
	return slices.Equal(definition(v), definition(upstream))
}
