package job

import (
	"regexp"
	"slices"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// FilesSink is a set of files below one of the nodes' targets, a folder or a place in a bucket.
type FilesSink struct {
	Store   string // the name of the target
	Path    string // below it
	Parquet bool   // else JSON Lines
	Every   int64  // the least time between two batches of a shard
	// Types are the Parquet types of columns where the file declares them: one of FileTypes, by the column's name.
	Types map[string]string
}

// Kind implements Sink.
func (FilesSink) Kind() string { return "files" }

// Target implements Sink.
func (s FilesSink) Target() string { return s.Store + "/" + s.Path }

// FileTypes are the types that a column of a Parquet file may be declared to have.
var FileTypes = []string{"bool", "int", "float", "text", "json"}

// filesPath keeps a job below its target. Readers skip names that begin with a dot or an underscore.
var filesPath = sync.OnceValue(func() *regexp.Regexp { // every start would take milliseconds longer
	return regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}(/[A-Za-z0-9][A-Za-z0-9._-]{0,62}){0,3}$`)
})

// Every returns the least time between two batches of an outlet, in ms.
func (e Emit) Every(outlet string) int64 {
	for _, s := range e.Sinks {
		if files, ok := s.(FilesSink); ok && OutletOf(s) == outlet {
			return files.Every
		}
	}
	return 0
}

// maxEvery bounds FilesSink.Every: the rows that wait keep their windows in the state.
const maxEvery = 3_600_000

// folderColumns are the columns that readers make of the names of folders.
var folderColumns = []string{"window_day", "window_hour"}

func (p *parser) filesSink(n *yaml.Node, what string) Sink {
	m := p.Fields(n, what, "target", "path", "format", "every", "types")
	s := FilesSink{Path: p.job.Name, Every: 10_000}
	store, named := p.targetName(n, m, what)
	if f := m["path"]; f.Given() {
		const expected = "up to four names of letters, digits, dots, dashes and underscores that begin with a letter or digit, such as rides/surge"
		var ok bool
		s.Path, ok = p.Text(f.Value, what+".path", expected)
		if ok && !filesPath().MatchString(s.Path) {
			p.Fail(f.Value, expected, "%s.path is %q", what, strict.Shorten(s.Path))
		}
	}
	s.Parquet = p.choice(m["format"], what+".format", "parquet", "jsonl") != "jsonl"
	if f := m["every"]; f.Given() {
		s.Every, _ = p.Duration(f.Value, what+".every", 100)
		if s.Every > maxEvery {
			p.Fail(f.Value, "at most 1h", "%s.every is %s", what, strict.FormatDuration(s.Every))
		}
	}
	columns := p.flatColumns(n, what, folderColumns...)
	if f := m["types"]; f.Given() && !s.Parquet {
		p.Fail(f.Key, "types only with format: parquet", "%s has types, and JSON Lines have none", what)
	} else if f.Given() {
		s.Types = p.fileTypes(f.Value, what+".types", columns)
	}
	s.Store = store
	if !named {
		return nil
	}
	return s
}

// fileTypes reads the declared types of columns. columns is nil if the job's are not known.
func (p *parser) fileTypes(n *yaml.Node, what string, columns []RowColumn) map[string]string {
	types := map[string]string{}
	for _, m := range p.Pairs(n, what, "columns and their types, such as {highest: float}") {
		name := m.Key.Value
		declared, ok := p.Choice(m.Value, what+"."+name, FileTypes...)
		i := slices.IndexFunc(columns, func(c RowColumn) bool { return c.Name == name })
		switch {
		case !ok || columns == nil:
		case i < 0:
			p.Fail(m.Key, "a name from key, aggregates or derive", "%s has %q, which is no column of the job", what, strict.Shorten(name))
		case !mayHold(declared, columns[i].Type):
			p.Fail(m.Value, "a type that can hold them", "%s.%s is %s, and its values are of type %s", what, name, declared, columns[i].Type)
		}
		types[name] = declared
	}
	return types
}

// mayHold reports whether a column of a declared type can hold any value of a type.
func mayHold(declared string, t RowType) bool {
	switch {
	case t == RowAny || declared == "text" || declared == "json":
		return true
	case declared == "bool":
		return t == RowBool
	}
	return t.numeric()
}
