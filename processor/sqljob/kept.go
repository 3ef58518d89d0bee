package sqljob

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// An earlier build may have translated a running job's SQL into another file than this one does. The job keeps that file until it is
// replayed, or until an edit concerns it. An edit of a comment, or of another view in the same text, does not.

// orStored returns the translation of a running job's SQL, or the job's stored file if the SQL means what it did.
func (d Deployment) orStored(r result, f *File, stored []byte) (*File, error) {
	source := sourcemap.Of(stored)
	if source.Text() == "" || sourcemap.Same(f.Text, stored) {
		return f, nil
	}
	before := r
	before.text, before.unused = source.SQL, nil
	before.beside = schemasOf(stored)
	if unedited, err := before.open(); err != nil || !sourcemap.Same(unedited.Text, f.Text) {
		return f, nil
	}

	kept := *f
	kept.Text, kept.Kept = stored, true
	kept.Warnings = differences(stored, f)
	if edited := sourcemap.Of(f.Text); edited.Text() != "" && edited.SQL != source.SQL {
		kept.Text = source.WithSQLOf(edited).Attach(sourcemap.Strip(stored), job.MaxFileBytes)
	}
	kept.keyJobs = nil
	for _, key := range f.keyJobs { // the stored file itself writes the sinks of those that don't run
		running, err := d.Running(key.jobName(r.name), false)
		if err != nil {
			return nil, err
		}
		if running != nil {
			kept.keyJobs = append(kept.keyJobs, key)
		}
	}
	return &kept, nil
}

// unedited returns the stored files of a text that can't be translated, if all its jobs and pipes run as it is. Otherwise it returns nil.
func (d Deployment) unedited(ctx context.Context, name, text string, beside func(name string) ([]byte, error), refusal error) []*File {
	if d.WithSQL == nil {
		return nil
	}
	var files []*File
	for _, stored := range d.WithSQL(dialect.Redact(text)) {
		source := sourcemap.Of(stored)
		if source == nil || !hasSchemas(stored, beside) {
			return nil
		}
		head := headOf(stored)
		files = append(files, &File{Name: name, Text: stored, Job: head.Name, Pipe: source.Pipe, Reads: slices.Concat(head.Reads, source.Former.Reads), Kept: true})
	}
	_, results, _ := resultsIn(ctx, text)
	runs := func(result resultName) bool {
		return slices.ContainsFunc(files, func(f *File) bool { return f.Job == result.name })
	}
	if files == nil || !lists.All(results, runs) {
		return nil
	}
	for _, f := range files {
		f.Several = len(files) > 1 || sourcemap.Of(f.Text).Parts != nil
	}
	files[0].Warnings = []string{refusedAnew(refusal)}
	pipes := lists.Filter(files, func(f *File) bool { return f.Pipe })
	return append(pipes, lists.Filter(files, func(f *File) bool { return !f.Pipe })...)
}

func refusedAnew(refusal error) string {
	return fmt.Sprintf("the job runs on, but a new one would be refused: %v", refusal)
}

// Retranslate returns the file that a replay of a running job gets from the job's SQL. It is nil if the job has no SQL.
func Retranslate(ctx context.Context, running *plan.Plan) (*File, error) {
	return retranslate(ctx, running, Deployment{Replay: true})
}

func retranslate(ctx context.Context, running *plan.Plan, d Deployment) (*File, error) {
	source := sourcemap.Of(running.File)
	if source.Text() == "" {
		return nil, nil
	}
	files, err := openEach(ctx, source.File, []byte(source.SQL), schemasOf(running.File), func(r result) (*File, error) {
		switch {
		case r.jobName() == running.Name:
			return d.like(r, running.File).open()
		case r.key == nil && IsKeyJob(running.Name, r.name):
			return r.open()
		}
		return &File{Name: r.file}, nil
	})
	if err != nil {
		return nil, err
	}
	f, ok := lists.Find(files, func(f *File) bool { return f.Job == running.Name })
	if !ok {
		return nil, fmt.Errorf("%s defines no job %s", source.File, running.Name)
	}
	f.Warnings = nil // the report is of the whole text
	if f.keyJobs != nil && !sourcemap.Same(f.Text, running.File) {
		f.Warnings = []string{"some sinks of the view need jobs of their own: after the switch, apply " + source.File + " again"}
	}
	return f, nil
}

// Outdated returns a warning if a new translation of a running job's or pipe's SQL would differ from its file.
func Outdated(ctx context.Context, running *plan.Plan) []string {
	switch f, err := retranslate(ctx, running, Deployment{}); {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		return []string{refusedAnew(err)}
	case f == nil || sourcemap.Same(f.Text, running.File):
		return nil
	default:
		return differences(running.File, f)
	}
}

// differences tells how the new translation of some SQL differs from the stored one.
func differences(stored []byte, anew *File) []string {
	corrected, err := anew.Plan()
	if err != nil {
		return []string{refusedAnew(err)}
	}
	what := "its SQL"
	if kept, err := job.LoadEither(anew.Name, stored); err == nil && kept.Meaning() == corrected.Meaning() {
		if applied, err := job.KeepTopics(anew.Name, corrected, kept); err == nil {
			corrected = applied
		}
		_, settings := corrected.Diff(kept)
		if local := lostTimestamps(kept, corrected); local != nil {
			settings = append(settings, "the type of "+strings.Join(local, " and ")+" (queries get timestamptz for timestamp)")
		}
		if settings == nil {
			return nil
		}
		what += ", which differs in " + strings.Join(settings, ", ")
	}
	how := "apply it under a new name"
	if corrected.Needs().Shards {
		how = "watershed job replay " + corrected.Name
	}
	return []string{fmt.Sprintf("the %s keeps an earlier translation of %s; for the current one, %s", corrected.Kind(), what, how)}
}

// lostTimestamps returns the columns that have no zone by the job's SQL, which its kept file does not say.
func lostTimestamps(kept, corrected *plan.Plan) []string {
	return lists.Filter(corrected.Types.Columns, func(name string) bool {
		return kept.Types.Partial && corrected.Types.Rows[name].Kind == sqltype.Timestamp
	})
}

// fileHead has what this package reads of a job file without checking it.
type fileHead struct {
	Name    string
	Reads   []string
	Schemas map[string]string
	Emit    storedSinks
}

func headOf(file []byte) (head fileHead) {
	if yaml.Unmarshal(file, &head) != nil {
		return fileHead{}
	}
	return head
}

// Schemas returns the schema files that a valid job file has, by their names.
func Schemas(file []byte) map[string]string {
	if !bytes.Contains(file, []byte("schemas:")) {
		return nil
	}
	return headOf(file).Schemas
}

// schemasOf returns what reads the schemas that are bundled in a job file.
func schemasOf(file []byte) func(name string) ([]byte, error) {
	return func(name string) ([]byte, error) {
		if schema, ok := Schemas(file)[name]; ok {
			return []byte(schema), nil
		}
		return nil, fs.ErrNotExist
	}
}

// hasSchemas reports whether the schemas in a job file are those that beside reads.
func hasSchemas(file []byte, beside func(name string) ([]byte, error)) bool {
	for name, bundled := range Schemas(file) {
		if text, err := beside(name); err != nil || strings.TrimPrefix(string(text), "\ufeff") != bundled {
			return false
		}
	}
	return true
}
