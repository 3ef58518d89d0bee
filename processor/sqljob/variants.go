package sqljob

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/sql/translation"
)

var (
	oldNumbers = version{Version: translation.Newest, Types: scalar.OldNumbers}
	oldLayout  = version{Version: translation.Newest, Types: scalar.OldLayout}
)

// Variants are the translations of a job's SQL whose rows have the types of release 139ff7e5. Each is nil if its version rejects the SQL.
type Variants struct {
	OldNumbers, OldLayout, First []byte
	// Current says that the job's own file has the types of later releases.
	Current bool
}

// VariantsOf translates the SQL in a job's source map again. It reports false if there is none, if it is another engine's script, or
// if the job's file is not a translation of it.
func VariantsOf(ctx context.Context, p *plan.Plan) (v Variants, ok bool) {
	source := sourcemap.Of(p.File)
	if source.Text() == "" || dialect.IsScript(source.SQL) {
		return v, false
	}
	r := result{ctx: ctx, file: source.File, text: source.SQL, edition: source.Edition, kept: source.SQL, name: p.Name, beside: schemasOf(p.File)}.like(p)
	own, ok := r.runningAs(p, source.Version)
	if !ok || !sourcemap.Same(r.textIn(own), p.File) {
		return v, false
	}
	number := max(own.Version, translation.FifthRelease) // the first that has variants
	return Variants{
		OldNumbers: r.textIn(version{Version: number, Types: scalar.OldNumbers}),
		OldLayout:  r.textIn(version{Version: number, Types: scalar.OldLayout}),
		First:      r.textIn(version{Version: translation.ThirdRelease}),
		Current:    own.HasNumerics(),
	}, true
}

// textIn returns the job file in a version, or nil if that rejects the SQL.
func (r result) textIn(v version) []byte {
	f, err := r.open(v)
	if err != nil {
		return nil
	}
	return f.Text
}

// isVariant reports whether a job file differs from the newest translation only by its types, which a replay may have to keep.
func (r result) isVariant(file []byte) bool {
	return !dialect.IsScript(r.text) && (sourcemap.Same(r.textIn(oldNumbers), file) || sourcemap.Same(r.textIn(oldLayout), file))
}

// All returns the variants that exist, the most corrected first.
func (v Variants) All() [][]byte {
	return slices.DeleteFunc([][]byte{v.OldNumbers, v.OldLayout, v.First}, func(file []byte) bool { return file == nil })
}
