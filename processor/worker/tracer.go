package worker

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/outcome"
)

// Tracer follows a sample of records.
type Tracer interface {
	// Reading is called before some records of a source are judged. It returns what to call for each of them in place of done.
	Reading(g crdt.GenerationID, job string, s crdt.Source, records []log.Record, done func(*log.Record, outcome.Decision)) func(*log.Record, outcome.Decision)
}
