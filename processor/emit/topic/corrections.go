package topic

import (
	"errors"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/rows"
)

// fate is what a flat topic does with a version of a row.
type fate uint8

const (
	written fate = iota
	skipped
	rejected
)

// fateOf decides that by how the version differs from the one that the topic has.
func fateOf(s sinks.KafkaSink, row *rows.Row) fate {
	switch {
	case s.Flat.Upsert && row.Change == rows.Unchanged:
		return skipped
	case !s.Flat.RejectsCorrections || row.Change == rows.Added:
		return written
	case row.Change == rows.Corrected:
		return rejected
	}
	return skipped
}

// The reasons for which a topic that appends each row once rejects a version.
var (
	errCorrection = errors.New("correction: a record behind the watermark has changed a row that was appended before. The sink's topic is append-only, so its consumers keep the row's old values. To make this rarer, raise the source's `out_of_orderness` or `idle_after`")
	errRetraction = errors.New("correction: a record behind the watermark has removed a row that was appended before. The sink's topic is append-only, so its consumers keep the row. To make this rarer, raise the source's `out_of_orderness` or `idle_after`")
)

func whyCorrected(row *rows.Row) error {
	if row.Hidden {
		return errRetraction
	}
	return errCorrection
}
