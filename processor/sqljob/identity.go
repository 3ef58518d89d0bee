package sqljob

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// writeIdentity tells the job file the key of a deduplication, so that a sink which appends each row once gets no second row when a
// record arrives after its duplicate. The rows of a global window need none, since their names don't depend on time.
func (s *script) writeIdentity(root *node, last *stage) {
	if s.appendsOnce == nil || last.grouped || globalStages(s.stages)[last] {
		return
	}
	id := s.derived.IdentityOf(s.bound.Root)
	if id == nil {
		return
	}
	positions := lists.Map(id.Key, func(c *logical.Column) int { return slices.Index(s.bound.Root.Columns(), c) })
	if slices.Min(positions) < 0 || slices.Max(positions) >= len(s.outputs) {
		return
	}
	if s.keepsPlainIDs(last) {
		s.orderNotes = append(s.orderNotes, dialect.Note{Pos: s.appendsOnce[0].Pos, Text: fmt.Sprintf("ignored: the key of the deduplication in %s, "+
			"so a record that arrives after its duplicate is appended too. The job keeps the row ids that it began with: replay it into a new topic", s.result)})
		return
	}
	columns := lists.Map(positions, func(i int) *node { return text(s.view, "", s.outputs[i].Member) })
	identity := mapping(s.view, plan.IdentityMember, list(s.view, "columns", columns...))
	if id.Within > 0 {
		identity.add(text(s.view, "within", strict.FormatDuration(id.Within)))
	}
	root.add(identity)
}

// keepsPlainIDs reports whether a running job has appended rows without an identity to a sink that the script has too.
func (s *script) keepsPlainIDs(last *stage) bool {
	running := s.running
	hasFiles := slices.ContainsFunc(s.sinks, func(c *sql.CreateSink) bool {
		_, shared := s.stored.find(c)
		return shared && appendsFiles(c)
	})
	if hasFiles && s.imported.running != nil { // files need no order, so s.running may be nil
		running = orderOf(s.imported.running)
	}
	return running.holdsFor(last) && !running.identified
}
