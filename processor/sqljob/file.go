// Package sqljob translates a job in SQL into a job file, which is what nodes run. It checks only what SQL adds: the job's
// parser checks the rest, and points into the SQL by the file's source map. The package is pure.
//
// A running job is applied again by a later build. So a version of the translation never changes, and OpenAt finds the one that runs.
package sqljob

import (
	"bytes"
	"errors"
	"path/filepath"
	"strings"

	"golang.org/x/text/encoding/unicode"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// File is a job file as nodes get it, in whichever language it was written.
type File struct {
	Name     string
	Text     []byte   // YAML; that of SQL ends with an sourcemap.Map
	Warnings []string // why OpenAt has chosen an earlier translation
}

// IsSQL reports whether a file's name says that it holds SQL.
func IsSQL(name string) bool { return strings.EqualFold(filepath.Ext(name), ".sql") }

// Open returns the job file of what a user wrote, with the schemas that it names. beside reads those, as for job.Bundle. The error
// is a job.ErrorList; only SQL can have one here.
func Open(name string, written []byte, beside func(name string) ([]byte, error)) (*File, error) {
	return open(scalar.Newest, name, written, beside)
}

func open(v scalar.Version, name string, written []byte, beside func(name string) ([]byte, error)) (*File, error) {
	if !IsSQL(name) {
		return &File{Name: name, Text: job.Bundle(written, beside)}, nil
	}
	source := sourcemap.Map{File: filepath.Base(name), SQL: decode(written)}
	root, err := translate(v, source.SQL)
	if e, ok := errors.AsType[*sql.Error](err); ok {
		return nil, job.ErrorList{{File: name, Line: e.Line, Column: e.Column, What: e.What, Expected: e.Expected}}
	} else if err != nil {
		return nil, err
	}
	translation, marks := write(root)
	source.Marks = marks
	source.Pipe = root.part("sources") == nil
	return &File{Name: name, Text: source.Attach(job.Bundle(translation, beside), job.MaxFileBytes)}, nil
}

// Translation returns the file as people read it: without its source map.
func (f *File) Translation() []byte { return sourcemap.Strip(f.Text) }

// ParseEither reads the file as a job or a pipe.
func (f *File) ParseEither() (*job.Job, error) { return job.ParseEither(f.Name, f.Text) }

// decode returns a file's text. Windows saves UTF-16 with a byte order mark, and other line ends, also within quotes.
func decode(b []byte) string {
	if len(b) > sql.MaxBytes { // it may have been cut, and must not shrink to a size that passes
		return string(b)
	}
	if bytes.HasPrefix(b, []byte("\xff\xfe")) || bytes.HasPrefix(b, []byte("\xfe\xff")) {
		if text, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(b); err == nil {
			b = text
		}
	}
	return strings.ReplaceAll(string(b), "\r\n", "\n")
}
