package evaluator

import (
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/rowheader"
	"github.com/watershed-db/watershed/processor/rows"
)

// revisionIn returns the revision in the headers of another job's upsert, or zero. It leaves out the number of corrections, which a
// repair raises in only one region. The series includes the row, since a reader may give two rows one key.
func revisionIn(headers []crdt.Header) rows.Revision {
	var revision rows.Revision
	var hasSeries, hasRecords bool
	for _, h := range headers {
		switch h.Key {
		case rowheader.Job, rowheader.Row, rowheader.Series:
			revision.Series = xxh3.HashSeed(h.Value, revision.Series)
			hasSeries = hasSeries || h.Key == rowheader.Series
		case rowheader.Revision:
			n, err := strconv.ParseUint(string(h.Value), 10, 64)
			revision.Records, hasRecords = n%sinks.Correction, err == nil
		}
	}
	if !hasSeries || !hasRecords {
		return rows.Revision{}
	}
	return revision
}
