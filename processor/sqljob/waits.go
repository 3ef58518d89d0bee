package sqljob

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// waitNotes returns the lines of a script's report that say what the rows of its topics of appends wait for.
func (s *script) waitNotes(p *plan.Plan) (notes []dialect.Note) {
	var until string
	switch last := p.Last(); {
	case last.WaitsForWindow && p.ByArrival():
		until = "the clock has passed the end of its window"
	case last.WaitsForWindow:
		until = "the watermark has passed the end of its window"
	case last.WaitsForRowTime && !p.ByArrival():
		until = "the watermark has passed its time"
	default:
		return nil
	}
	for _, c := range s.appendsOnce {
		notes = append(notes, dialect.Note{Pos: c.Pos, Text: fmt.Sprintf(
			"replaced: waiting for one cluster by waiting for all regions. The topic %s gets a row once %s, so a lost region holds it back (docs/reference/flat.md)",
			c.Option("topic").Text, until)})
	}
	return notes
}
