package emit

import (
	"context"
	"encoding/hex"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// Checker is an Opener that can tell, without calling anybody, that this node can't write to a sink.
type Checker interface {
	Check(sink sinks.Sink) error
}

// Locator is an Opener whose targets may have several names.
type Locator interface {
	// Place returns where a sink's database, folder or bucket is, or "". It calls nobody.
	Place(sink sinks.Sink) string
}

// Fitter is an Opener whose targets take the rows of some jobs only.
type Fitter interface {
	// Fit fails with ErrShape if a shared sink can't take the rows of the spec's job beside those of its Siblings, or can't take a
	// correction. It may ask the target, and changes nothing there. The spec names no generation, shard or epoch.
	Fit(ctx context.Context, spec Spec) error
}

// Correction is what a correction adds to revisions, so that its rows rank above those that they replace.
const Correction = sinks.Correction

// Shared reports whether the sink follows the job's timeline, so that it may hold rows of other generations.
func (s Spec) Shared() bool { return s.Began != crdt.GenerationID{} || len(s.Others()) > 0 }

// Others returns what Siblings does, or nothing.
func (s Spec) Others() []*plan.Stage {
	if s.Siblings == nil {
		return nil
	}
	return s.Siblings()
}

// Named returns the generation that rows name, with its tag.
func (s Spec) Named() (id crdt.GenerationID, tag string) {
	if s.Began == (crdt.GenerationID{}) {
		return s.Generation, s.Tag
	}
	return s.Began, s.BeganTag
}

// GenerationName returns what tables, files and requests call the generation that rows name: its id and its tag. With the tag, a job that
// was deleted and applied again has another one. Its revisions and epochs can't be compared with the earlier ones.
func (s Spec) GenerationName() string {
	id, tag := s.Named()
	return hex.EncodeToString(id[:]) + tag
}

// AppendRanked appends the JSON of a row or its retraction, with epoch and generation as its last members.
func (s Spec) AppendRanked(b []byte, row *rows.Row) []byte {
	if b = rows.NewJSON(s.Stage).AppendSent(b, row); s.Staged() {
		b = s.AppendShard(b, row)
	}
	return s.AppendRank(b[:len(b)-1])
}

// AppendRank ends the JSON of a row, which lacks its closing brace, with epoch and generation.
func (s Spec) AppendRank(b []byte) []byte {
	b = strconv.AppendUint(append(b, `,"epoch":`...), s.Epoch, 10)
	id, tag := s.Named()
	b = hex.AppendEncode(append(b, `,"generation":"`...), id[:])
	return append(append(b, tag...), `"}`...)
}

// AppendKey appends a row's key as a JSON object.
func (s Spec) AppendKey(b []byte, key []crdt.Value) []byte {
	return rows.NewJSON(s.Stage).AppendKey(b, key)
}

// Printer writes the rows of a stage as JSON, for sinks that print many in turn.
type Printer struct {
	json    rows.JSON
	printer rows.Printer
}

// Printer returns one for the outlet's rows.
func (s Spec) Printer() Printer { return Printer{json: *rows.NewJSON(s.Stage)} }

// AppendKey is Spec.AppendKey.
func (p *Printer) AppendKey(b []byte, key []crdt.Value) []byte { return p.json.AppendKey(b, key) }

// Append is rows.Printer.Append.
func (p *Printer) Append(b []byte, r *rows.Row) (_, row, key []byte) {
	return p.printer.Append(&p.json, b, r)
}
