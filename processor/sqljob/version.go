package sqljob

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/sql/translation"
)

// version is a version of the whole translation.
type version = scalar.Version

var newest = scalar.Newest

// versionsOf returns the versions in which a text may be running, the newest first.
func versionsOf(text string) []version {
	all := []version{newest, {Version: translation.SixthRelease}, {Version: translation.FifthRelease}, {Version: translation.FourthRelease}, {Version: 4}}
	if dialect.IsScript(text) {
		return append(all, version{Version: 3}, version{Version: 2})
	}
	all = append(all, version{Version: translation.ThirdRelease})
	for v := translation.Newest; v >= translation.FifthRelease; v-- { // the first that has variants
		all = append(all, version{Version: v, Types: scalar.OldNumbers}, version{Version: v, Types: scalar.OldLayout})
	}
	return all
}

// nameOf returns a version as jobs record it.
func nameOf(v version) string { return strings.TrimSpace(fmt.Sprintf("%d %s", v.Version, v.Types)) }

// runningAs returns the version of a job that was translated from the result's text, and has recorded a version's name or "".
// A job that the newest version would give the same file has that version, so that it gains what an edit of its text adds.
func (r result) runningAs(running *plan.Plan, recorded string) (_ version, ok bool) {
	r = r.like(running)
	v, known := lists.Find(versionsOf(r.text), func(v version) bool { return nameOf(v) == recorded })
	switch {
	case !known:
		return r.searchVersion(running)
	case v != newest && sourcemap.Same(r.textIn(newest), running.File):
		return newest, true
	}
	return v, true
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

// Outdated returns a warning if the file of a running job or pipe is an earlier translation of its SQL, and a new one would differ.
func Outdated(ctx context.Context, file []byte) []string {
	source := sourcemap.Of(file)
	if source.Text() == "" {
		return nil
	}
	running, err := job.LoadEither(source.File, file)
	if err != nil {
		return nil
	}
	r := result{ctx: ctx, file: source.File, text: source.SQL, edition: source.Edition, name: running.Name, beside: schemasOf(file)}
	if v, ok := r.runningAs(running, source.Version); !ok || v == newest || r.isVariant(file) {
		return nil
	}
	return r.like(running).keptWarnings(running)
}

// Retranslate returns the newest translation of a running job's SQL. It is nil if the job has no SQL, or a new one would be refused.
func Retranslate(ctx context.Context, running *plan.Plan) *plan.Plan {
	source := sourcemap.Of(running.File)
	if source.Text() == "" {
		return nil
	}
	f, err := result{ctx: ctx, file: source.File, text: source.SQL, edition: source.Edition, name: running.Name, beside: schemasOf(running.File)}.openNewest()
	if err != nil {
		return nil
	}
	p, err := f.Plan()
	if err != nil {
		return nil
	}
	return p
}

// keptWarnings tells how a new job would differ from one that keeps an earlier translation.
func (r result) keptWarnings(kept *plan.Plan) []string {
	var corrected *plan.Plan
	f, err := r.openNewest()
	f, err = Deployment{}.orReleased(r, f, err)
	if err == nil {
		corrected, err = f.Plan()
	}
	if err != nil {
		return []string{fmt.Sprintf("the %s runs on, but a new one would be refused: %v", kept.Kind(), err)}
	}
	what := "its SQL"
	if corrected.Meaning() == kept.Meaning() {
		_, settings := corrected.Diff(kept)
		if settings == nil {
			return nil
		}
		what += ", which differs in " + strings.Join(settings, ", ")
	}
	how := "apply it under a new name"
	if kept.Needs().Shards {
		how = fmt.Sprintf("watershed job replay %s --job %s", kept.Name, r.file)
	}
	if r.isVariant(kept.File) {
		how += "; the types of its columns change only with new targets (docs/upgrade.md#output-layouts)"
	}
	if f.keyJobs != nil {
		how += ", switch to it, and apply the file again: a sink moves to a job of its own (docs/upgrade.md)"
	}
	if needs := formatOf(corrected); needs > formatOf(kept) {
		how = fmt.Sprintf("with format %d in force, %s", needs, how)
	}
	return []string{fmt.Sprintf("the %s keeps an earlier translation of %s; for the corrected one, %s", kept.Kind(), what, how)}
}

// formatOf returns the first format in which a job's file is valid.
func formatOf(p *plan.Plan) uint32 {
	needs := uint32(format.Newest)
	for needs > 1 && fitsFormat(p, needs-1) {
		needs--
	}
	return needs
}

func fitsFormat(p *plan.Plan, inForce uint32) bool {
	_, err := job.Load(p.Name, p.File, job.BuiltinsAt(inForce))
	return err == nil && max(p.Review.SinkFormat, p.Review.SyntaxFormat) <= inForce
}

// Schemas returns the schema files that a valid job file has, by their names.
func Schemas(file []byte) map[string]string {
	var bundled struct{ Schemas map[string]string }
	if !bytes.Contains(file, []byte("schemas:")) || yaml.Unmarshal(file, &bundled) != nil {
		return nil
	}
	return bundled.Schemas
}
