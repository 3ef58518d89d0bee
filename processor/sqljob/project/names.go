package project

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// linker has the files of a project, and those of the deployed jobs that it reads.
type linker struct {
	Project
	files    []*file
	declared map[string][]*statement // in files, by name
	deployed []*file
	asked    map[string]bool // the jobs for which Deployed was called
	catalog  *Catalog        // nil until a name needs it
	stored   map[string]*statement
}

func newLinker(p Project) *linker {
	l := &linker{Project: p, declared: map[string][]*statement{}, asked: map[string]bool{}, stored: map[string]*statement{}}
	scripts := slices.ContainsFunc(p.Files, func(f File) bool { return sqljob.IsSQL(f.Name) && dialect.IsScript(sqljob.Decode(f.Text)) })
	for _, written := range p.Files {
		f := parse(written, scripts)
		l.files = append(l.files, f)
		for _, s := range f.statements {
			l.declared[s.name.Text] = append(l.declared[s.name.Text], s)
		}
	}
	return l
}

// statements returns those of the project's files.
func (l *linker) statements() []*statement {
	return slices.Concat(lists.Map(l.files, func(f *file) []*statement { return f.statements })...)
}

// resolve finds what each statement needs: in its own file, then in the others, then in the deployment.
func (l *linker) resolve() error {
	for _, f := range l.files {
		if f.script && (len(l.files) == 1 || f.isWholeScript()) {
			continue
		}
		for _, s := range f.statements {
			s.resolve(func(name string) []*statement { return l.declared[name] })
		}
	}
	return l.resolveInDeployment(lists.Filter(l.statements(), func(s *statement) bool { return s.kind != sink && !s.file.script }))
}

// resolveInDeployment finds the names that the files lack.
func (l *linker) resolveInDeployment(readers []*statement) error {
	for _, s := range readers {
		for _, name := range s.unknown {
			if err := l.load(name.Text); err != nil && !l.isStored(name.Text) {
				return fmt.Errorf("%s:%d:%d: relation %q is not declared, and job %s can't be read in its place: %w",
					s.file.label(), name.Line, name.Column, name.Text, strict.JobName(name.Text), err)
			}
		}
	}
	for _, s := range readers {
		var unknown []sql.Name
		for _, name := range s.unknown {
			found, err := l.relationInDeployment(s, name.Text)
			if err != nil {
				return err
			}
			s.needs = append(s.needs, found...)
			if found == nil {
				unknown = append(unknown, name)
			}
		}
		s.unknown = unknown
		for _, name := range s.uncalled {
			found, err := l.inCatalog(function, name)
			if err != nil {
				return err
			}
			s.needs = append(s.needs, found...)
		}
	}
	return nil
}

// isStored reports whether the deployment stores a declaration of a relation. Its reader needs no grant on a job of that name.
func (l *linker) isStored(name string) bool {
	found, err := l.inCatalog(relation, name)
	return err == nil && len(found) > 0 && found[0].file.stored
}

// resolve finds the statement's names among some declarations. Those of its own file hide the others.
func (s *statement) resolve(named func(string) []*statement) {
	find := func(name string, kinds ...kind) []*statement {
		all := lists.Filter(named(name), func(d *statement) bool { return d != s && slices.Contains(kinds, d.kind) })
		if own := lists.Filter(all, func(d *statement) bool { return d.file == s.file }); own != nil {
			return own
		}
		return lists.Filter(all, func(d *statement) bool { return !d.imported })
	}
	uses := sql.UsesOf(s.Statement)
	for _, from := range uses.Relations {
		found := find(from.Name.Text, relation, job)
		if s.kind == sink {
			found = find(from.Name.Text, job)
		}
		if found == nil {
			s.unknown = append(s.unknown, from.Name)
		}
		s.needs = append(s.needs, found...)
	}
	for _, call := range uses.Calls {
		switch found := find(call.Name, function); {
		case found == nil && !rewrite.IsClause(call) && !IsBuiltIn(call.Name):
			s.uncalled = append(s.uncalled, call.Name)
		case found != nil && found[0].file != s.file && scalar.RefuseUnknown(call) == nil:
			s.overrides = append(s.overrides, found...)
		default:
			s.needs = append(s.needs, found...)
		}
	}
}

// load fetches the SQL of the job that has a view's name, unless the project defines that job itself.
func (l *linker) load(view string) error {
	name := strict.JobName(view)
	if l.Deployed == nil || l.asked[name] || slices.ContainsFunc(l.declared[view], (*statement).runs) {
		return nil
	}
	l.asked[name] = true
	text, err := l.Deployed(name)
	if err != nil || text == "" {
		return err
	}
	f, err := parseDeployed(name, text)
	if err != nil {
		return fmt.Errorf("its script is no longer accepted: %w", err)
	}
	l.deployed = append(l.deployed, f)
	return nil
}

func (f *file) named(name string) []*statement {
	return lists.Filter(f.statements, func(s *statement) bool { return s.name.Text == name })
}

// relationInDeployment returns the deployed view of a name, or else the declaration that the deployment stores, or else what the SQL of
// the deployed views that are read declares under it, or else what that of any job does.
func (l *linker) relationInDeployment(reader *statement, name string) ([]*statement, error) {
	var ofRead []*statement
	for _, f := range l.deployed {
		for _, s := range f.named(name) {
			switch {
			case s.kind == job && f.job == strict.JobName(name) && reader.name.Text != name:
				return []*statement{s}, nil
			case s.kind == relation:
				ofRead = append(ofRead, s)
			}
		}
	}
	found, err := l.inCatalog(relation, name)
	if ofRead != nil && (found == nil || !found[0].file.stored) {
		found = ofRead
	}
	return found, err
}

// inCatalog returns the stored declaration of a name, or else those that jobs have under it. If they differ, the caller reports that.
func (l *linker) inCatalog(k kind, name string) (_ []*statement, err error) {
	if l.Catalog == nil {
		return nil, nil
	}
	if l.catalog == nil {
		l.catalog, err = l.Catalog()
		if err != nil {
			return nil, fmt.Errorf("look for %q in the deployment: %w", name, err)
		}
	}
	stored := l.catalog.declarations[name]
	if stored == nil || stored.own.kind != k {
		return l.catalog.implied[key{k, name}], nil
	}
	s := l.stored[name]
	if s == nil { // what it names may be in the project's files
		s = parseStored(name, stored.SQL)
		l.stored[name] = s
		s.resolve(func(name string) []*statement { return l.declared[name] })
		err = l.resolveInDeployment([]*statement{s})
	}
	return []*statement{s}, err
}

// IsBuiltIn reports whether a function needs no declaration.
func IsBuiltIn(function string) bool { return scalar.RefuseUnknown(&sql.Call{Name: function}) == nil }

// check returns the project's conflicts, cycles and unknown names.
func (l *linker) check() (mistakes strict.ErrorList) {
	var jobs []*statement
	for _, s := range l.statements() {
		if s.file.script {
			continue
		}
		conflicts := func(earlier *statement) bool { return earlier.file != s.file && s.conflictsWith(earlier) }
		if earlier, ok := lists.Find(jobs, conflicts); ok && s.runs() {
			mistakes = append(mistakes, s.file.mistake(s.name, "another name", "relation %q already exists, at %s", s.name.Text, earlier.where()))
		} else if earlier, ok := lists.Find(l.declaredBefore(s), conflicts); ok {
			mistakes = append(mistakes, s.differsFrom(earlier))
		}
		if s.runs() {
			jobs = append(jobs, s)
		}
		for _, name := range s.unknown {
			mistakes = append(mistakes, l.unknown(s, name))
		}
	}
	if mistakes != nil {
		return mistakes
	}
	return l.cycles()
}

func (l *linker) declaredBefore(s *statement) []*statement {
	all := l.declared[s.name.Text]
	return lists.Filter(all[:slices.Index(all, s)], func(earlier *statement) bool { return !earlier.file.script })
}

// conflictsWith reports whether two statements can't be in one project. Files may repeat a declaration, but not a job.
func (s *statement) conflictsWith(other *statement) bool {
	if s.runs() && other.runs() {
		return strict.JobName(s.name.Text) == strict.JobName(other.name.Text)
	}
	return s.declaresLike(other) && !s.imported && !other.imported && !s.sameAs(other) // an import is for its own file alone
}

// declaresLike reports whether two statements declare one name.
func (s *statement) declaresLike(other *statement) bool {
	return s.kind == other.kind && s.name.Text == other.name.Text && s.kind != sink && s.name.Text != ""
}

func (s *statement) differsFrom(earlier *statement) strict.Error {
	expected := "one declaration, or another name"
	if earlier.file.stored {
		expected = "the declaration that the deployment stores, or another name; a view that has another one must be replaced first"
	} else if earlier.file.job != "" {
		expected = "the declaration that `watershed job show " + earlier.file.job + "` prints, another name, or that job's file among those of this command"
	}
	return s.file.mistake(s.name, expected, "%q is declared differently at %s", s.name.Text, earlier.where())
}

func (l *linker) unknown(s *statement, name sql.Name) strict.Error {
	var known []string
	for _, d := range l.statements() {
		if d != s && (d.kind == job || (d.kind == relation && s.kind != sink)) {
			known = append(known, d.name.Text)
		}
	}
	if l.catalog != nil && s.kind != sink {
		known = append(known, lists.Map(l.catalog.Relations(), func(o *Object) string { return o.Name })...)
	}
	if s.kind == sink {
		return s.file.mistake(name, "the view's file among those of this command, since a sink is a part of its view's job",
			"materialized view %q does not exist in this project%s", name.Text, strict.DidYouMean(name.Text, known))
	}
	e := sql.Undeclared(name, known)
	mistake := s.file.mistake(name, e.Expected, "%s", e.What)
	mistake.State = string(e.Code)
	return mistake
}

// cycles returns a mistake for each cycle through several files. The translation reports one within a file.
func (l *linker) cycles() (mistakes strict.ErrorList) {
	var path []*statement
	done := map[*statement]bool{}
	var visit func(*statement)
	visit = func(s *statement) {
		if at := slices.Index(path, s); at >= 0 && slices.ContainsFunc(path[at:], func(other *statement) bool { return other.file != s.file }) {
			steps := lists.Map(path[at+1:], func(next *statement) string { return next.name.Text + " (" + next.where() + ")" })
			mistakes = append(mistakes, s.file.mistake(s.name, "views that don't depend on themselves",
				"%s is in a cycle: it reads %s, which reads %[1]s", s.name.Text, strings.Join(steps, ", which reads ")))
		}
		if done[s] {
			return
		}
		done[s] = true
		path = append(path, s)
		for i, needed := range s.needs {
			if !slices.Contains(s.needs[:i], needed) {
				visit(needed)
			}
		}
		path = path[:len(path)-1]
	}
	for _, s := range l.statements() {
		visit(s)
	}
	return mistakes
}
